/** What is known of Marathon. `details` is the app that is open, with its tasks. */
const state = { apps: null, deployments: [], queue: new Map(), details: null };

/** Calls Marathon's API. All addresses are relative, so that the page also works behind proxies that serve it elsewhere. */
const call = async (method, path, body) => {
  const answer = await fetch(`../v2/${path}`, {
    method,
    cache: "no-store",
    // With the page's own policy some browsers send `Origin: null`, which Marathon refuses.
    referrerPolicy: "same-origin",
    signal: AbortSignal.timeout(60e3),
    ...(body && { body: JSON.stringify(body), headers: { "Content-Type": "application/json" } }),
  });
  const text = await answer.text();
  let value = null;
  try {
    value = JSON.parse(text);
  } catch {
    /* Proxies answer with text or a page. */
  }
  if (answer.ok) return value;
  const reason = [502, 503, 504].includes(answer.status)
    ? "there is no leading Marathon at the moment"
    : `Marathon responded with ${answer.status} ${answer.statusText}`;
  throw Object.assign(new Error(value?.message || reason), {
    status: answer.status,
    details: value?.details,
    deployments: value?.deployments,
  });
};
/** The path of an app or a group. */
const pathOf = id => id.split("/").filter(Boolean).map(encodeURIComponent).join("/");

const readDetails = async () => {
  const id = opened();
  if (!state.apps?.some(app => app.id === id)) return;
  try {
    const { app } = await call("GET", `apps/${pathOf(id)}?embed=app.lastTaskKill`);
    if (id === opened()) state.details = app;
  } catch (error) {
    // Somebody may just have deleted it.
    if (error.status !== 404) throw error;
  }
};

const refresh = async () => {
  const trouble = document.getElementById("trouble");
  try {
    const [apps, deployments, queue] = await Promise.all(["apps", "deployments", "queue"].map(path => call("GET", path)));
    state.apps = apps.apps.sort((a, b) => byName(a.id, b.id));
    state.deployments = deployments ?? [];
    state.queue = new Map((queue?.queue ?? []).map(entry => [entry.app?.id, entry]));
    await readDetails();
    trouble.hidden = true;
  } catch (error) {
    const reason = error.status ? error.message : "Marathon cannot be reached";
    trouble.replaceChildren(
      element("p", {}, element("b", {}, state.apps ? "This page is not up to date: " : "Nothing to show yet: "), reason),
    );
    if (!state.apps) document.querySelector("main").replaceChildren();
    trouble.hidden = false;
  }
  draw();
};

let isLive = false;
let isDue = false;
let wake = () => {};
const refreshSoon = () => {
  isDue = true;
  wake();
};
const seen = async () => {
  while (document.hidden) await new Promise(done => document.addEventListener("visibilitychange", done, { once: true }));
};

/** Reads everything again: soon after an event, otherwise after a while. The more there is to read, the longer it pauses. */
const keepFresh = async () => {
  for (;;) {
    await seen();
    isDue = false;
    const began = performance.now();
    await refresh();
    await sleep(Math.max(300, 4 * (performance.now() - began)));
    if (!isDue)
      await Promise.race([
        new Promise(done => {
          wake = done;
        }),
        sleep(isLive ? 30e3 : 4e3),
      ]);
  }
};

/** Follows Marathon's events. What they say is not read, because after any of them everything is. */
const listen = async () => {
  for (;;) {
    await seen();
    // Browsers open few connections to one server, which hidden pages would take from the others.
    const hidden = new AbortController();
    document.addEventListener("visibilitychange", () => hidden.abort(), { once: true });
    try {
      const answer = await fetch("../v2/events?plan-format=light", {
        headers: { Accept: "text/event-stream" },
        signal: hidden.signal,
      });
      const reader = answer.ok && answer.body.getReader();
      for (let part; reader && !(part = await reader.read()).done;) {
        isLive = true;
        // Between events there are empty lines.
        if (part.value.length > 2) refreshSoon();
      }
    } catch {
      /* It is tried again. */
    }
    isLive = false;
    await sleep(3e3);
  }
};
