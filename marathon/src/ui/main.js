const main = document.querySelector("main");
const search = document.getElementById("search");

/** The id of the app or group that is open. It is in the page's address, so that it can be shared. */
const opened = () => route(location.hash).id;
const go = id => {
  location.hash = encodeURI(id);
};

/** Whether the page has scrolled to the part that its link refers to. */
let hasScrolled = false;

const draw = () => {
  const { id, view } = route(location.hash);
  const app = state.apps?.find(app => app.id === id);
  document.title = id === "/" ? "Marathon" : `Marathon: ${id}`;
  if (!state.apps) return;
  const content = app ? appPage(app, view) : view === "deployments" ? deploymentsPage() : groupPage(id);
  blendContent(main, [...element("div", {}, content).childNodes]);
  // The tasks arrive later, and move what is below them.
  if (hasScrolled || state.details?.id !== id) return;
  document.getElementById(view === "configuration" ? "definition" : `task:${view}`)?.scrollIntoView({ block: "center" });
  hasScrolled = true;
};

window.onhashchange = event => {
  shownRows = ROWS;
  hasScrolled = false;
  scrollTo(0, 0);
  draw();
  // Those who use the keyboard come back to where they were.
  const before = route(new URL(event.oldURL).hash).id;
  document.getElementById(`app:${before}`)?.querySelector("a").focus();
  readDetails().then(draw, refreshSoon);
};

search.oninput = () => {
  shownRows = ROWS;
  // The search finds apps of all groups.
  const { id, view } = route(location.hash);
  if (id !== "/" || view) go("/");
  else draw();
};
search.onkeydown = event => {
  if (event.key === "Enter") main.querySelector("a.app")?.click();
};
document.getElementById("create").onclick = () =>
  edit(null, state.apps?.some(app => app.id === opened()) ? parentOf(opened()) : opened());

document.onkeydown = event => {
  if (event.ctrlKey || event.metaKey || event.altKey || document.querySelector("dialog")) return;
  const isTyping = /^(INPUT|TEXTAREA)$/.test(event.target.nodeName);
  if (event.key === "/" && !isTyping) {
    event.preventDefault();
    search.select();
  } else if (event.key === "Escape" && state.apps?.some(app => app.id === opened())) {
    // Back to what the search has found, or to the app's group.
    event.preventDefault();
    go(search.value ? "/" : parentOf(opened()));
  } else if (event.key === "Escape" && search.value) {
    search.value = "";
    draw();
  } else if (event.key === "Escape") {
    search.blur();
    go(parentOf(opened()));
  }
};

setInterval(draw, 10e3);
keepFresh();
listen();
