/** How many apps are shown at once. Thousands of rows would slow the browser down. */
const ROWS = 200;
let shownRows = ROWS;
/** The status that is chosen above the list. */
let chosenStatus = null;

const linkTo = (id, kind, ...content) => element(kind, { href: `#${encodeURI(id)}` }, ...content);
const parentOf = id => id.slice(0, id.lastIndexOf("/")) || "/";
const isIn = (id, group) => group === "/" || id.startsWith(`${group}/`);
const statusText = (status, text = status) => element(`span.status.${STATUSES[status]}`, {}, text);

/** How many of an app's tasks run, as a bar. */
const taskBar = app => {
  const { tasksRunning: running = 0, tasksUnhealthy: unhealthy = 0, tasksStaged: staged = 0 } = app;
  const missing = Math.max(0, app.instances - running - staged);
  const parts = [
    ["good", running - unhealthy],
    ["bad", unhealthy],
    ["info", staged],
    ["none", missing],
  ].filter(([, count]) => count > 0);
  const bar = element(
    "span.bar",
    {},
    parts.map(([style, count]) => element(`i.${style}`, { style: `flex-grow: ${count}` })),
  );
  return element("span", {}, app.instances || running ? `${running} of ${plural(app.instances, "task")}` : "no tasks", bar);
};

const appRow = app => {
  const name = element("b", {}, app.id.slice(app.id.lastIndexOf("/") + 1));
  const program = element("span.program", {}, app.container?.docker?.image ?? app.cmd ?? app.args?.join(" "));
  const row = linkTo(
    app.id,
    "a.row.app",
    element("span", {}, name, program),
    statusText(statusOf(app)),
    taskBar(app),
    element("span.amount.dim", {}, `${plural(app.cpus, "CPU")}, ${size(app.mem)}`),
  );
  return element("li", { id: `app:${app.id}` }, row);
};

/** How many tasks a deployment waits for, and why it waits for the first. */
const readinessNote = deployment => {
  const results = unreadyResults(deployment);
  const tasks = new Set(results.map(result => result.taskId));
  return (
    tasks.size > 0 &&
    element("span.wide.dim", {}, `Waiting for ${plural(tasks.size, "task")} to become ready. ${describeUnready(results[0])}.`)
  );
};

const deploymentRow = deployment =>
  element(
    "li",
    { id: `deployment:${deployment.id}` },
    element(
      "div.row.deployment",
      {},
      element(
        "span",
        {},
        element("span.status.info", {}, deed(deployment)),
        " ",
        element("span.dim", {}, `step ${deployment.currentStep} of ${deployment.totalSteps}, started `, ago(deployment.version)),
      ),
      element(
        "div.actions",
        {},
        element("button", { type: "button", onclick: () => stopDeployment(deployment) }, "Stop …"),
        element("button", { type: "button", onclick: () => rollBack(deployment) }, "Roll back …"),
      ),
      readinessNote(deployment),
    ),
  );

const deploymentList = deployments =>
  deployments.length > 0 &&
  element(
    "section",
    { id: "deployments" },
    element("h2", {}, "Deployments in progress"),
    element("ul.card", {}, deployments.map(deploymentRow)),
  );

/** The way to a group or an app, with links to the groups above. */
const path = id =>
  element(
    "nav.dim",
    { "aria-label": "Group" },
    linkTo("/", "a", "All apps"),
    id
      .split("/")
      .slice(1, -1)
      .map((name, index, names) => [" / ", linkTo(`/${names.slice(0, index + 1).join("/")}`, "a", name)]),
  );

const deploymentsPage = () => [
  path("/"),
  deploymentList(state.deployments) || element("p.card.empty", {}, "No deployment is in progress."),
];

/** The apps of a group that the search finds. */
const groupPage = group => {
  const words = document.getElementById("search").value.toLowerCase().split(/\s+/);
  const inGroup = state.apps.filter(app => isIn(app.id, group));
  const textOf = app =>
    [app.id, app.cmd, app.container?.docker?.image, ...Object.entries(app.labels ?? {}).flat()].join(" ").toLowerCase();
  const found = inGroup.filter(app => words.every(word => textOf(app).includes(word)));
  const byStatus = Map.groupBy(found, statusOf);
  if (!byStatus.has(chosenStatus)) chosenStatus = null;
  const chip = (status, text, count) =>
    element(
      "button",
      {
        type: "button",
        "aria-pressed": status === chosenStatus,
        onclick: () => {
          chosenStatus = status;
          draw();
        },
      },
      text,
      " ",
      element("span.dim", {}, count.toLocaleString("en")),
    );
  const statuses = Object.keys(STATUSES).filter(status => byStatus.has(status));
  const shown = chosenStatus ? byStatus.get(chosenStatus) : found;
  const groups = Map.groupBy(shown.slice(0, shownRows), app => parentOf(app.id));
  return [
    group !== "/" && [
      path(group),
      element(
        "div.title",
        {},
        element("h1", {}, group),
        inGroup.length > 0 &&
          element(
            "div.actions",
            {},
            element("button", { type: "button", onclick: () => remove(group, inGroup) }, "Delete group …"),
          ),
      ),
    ],
    found.length > 0 &&
      element(
        "div.chips",
        { role: "group", "aria-label": "Status" },
        chip(null, "All", found.length),
        statuses.map(status => chip(status, statusText(status), byStatus.get(status).length)),
      ),
    words.join("") === "" &&
      deploymentList(
        state.deployments.filter(deployment => (deployment.affectedApps ?? []).some(id => isIn(id, group)) || group === "/"),
      ),
    [...groups]
      .sort(([a], [b]) => byName(a, b))
      .map(([id, apps]) =>
        element(
          "section",
          { id: `group:${id}` },
          id !== group && element("h2.group", {}, linkTo(id, "a", id)),
          element("ul.card", {}, apps.map(appRow)),
        ),
      ),
    shown.length > shownRows &&
      element(
        "p.empty",
        {},
        element(
          "button",
          {
            type: "button",
            onclick: () => {
              shownRows += ROWS;
              draw();
            },
          },
          `Show more of ${plural(shown.length, "app")}`,
        ),
      ),
    found.length === 0 &&
      element(
        "div.card.empty",
        {},
        ...(inGroup.length
          ? [element("p", {}, "No app matches the search.")]
          : group === "/"
            ? [
                element("h1", {}, "No apps yet"),
                element("p.dim", {}, "An app is a program that Marathon keeps running on Mesos."),
                element("button.primary", { type: "button", onclick: () => edit(null, "/") }, "Create an app"),
              ]
            : [element("p", {}, `There is no app or group ${group}.`)]),
      ),
  ];
};
