const taskStatus = (task, unready) => {
  const name = (task.state ?? (task.startedAt ? "TASK_RUNNING" : "TASK_STAGING")).replace("TASK_", "").toLowerCase();
  // A task that is being killed, or is unreachable, still has its last results.
  if (name !== "running") return [{ staging: "info", starting: "info" }[name] ?? "busy", name];
  const results = task.healthCheckResults ?? [];
  if (results.some(result => result.alive === false)) return ["bad", "unhealthy"];
  if (unready) return ["info", "not ready"];
  return ["good", results.some(result => result.alive) ? "healthy" : name];
};

const taskRow = (app, task, unready, isLinked) => {
  const [style, words] = taskStatus(task, unready);
  const failed = (task.healthCheckResults ?? []).find(result => !result.alive && result.lastFailureCause);
  const addresses = (task.ports ?? []).map(port => `${task.host}:${port}`);
  const isOld = task.version < app.versionInfo?.lastConfigChangeAt;
  return element(
    "li",
    { id: `task:${task.id}`, "aria-current": isLinked },
    element(
      "div.row.task",
      {},
      element(
        "span",
        {},
        element(`span.status.${style}`, {}, words),
        isOld && element("span.dim", {}, ", previous version"),
        element("code.dim.id", {}, task.id),
      ),
      element(
        "span",
        {},
        addresses.length
          ? addresses.map(address =>
              element("a.address", { href: `http://${address}`, target: "_blank", rel: "noreferrer" }, address),
            )
          : task.host,
      ),
      element(
        "span.dim",
        {},
        task.startedAt ? ["started ", ago(task.startedAt)] : task.stagedAt ? ["launched ", ago(task.stagedAt)] : "",
      ),
      element(
        "div.actions",
        {},
        element("button", { type: "button", onclick: () => showOutput(task.id) }, "Output"),
        element("button", { type: "button", onclick: () => killTask(app, task) }, "Kill …"),
      ),
      unready && element("span.wide.dim", {}, `${describeUnready(unready)}.`),
      failed && element("span.wide.bad", {}, failed.lastFailureCause),
    ),
  );
};

/** What has happened to a task, and when. */
const taskNotice = (id, style, title, { timestamp, host, message, state, taskId }) =>
  element(
    `div.notice.${style}`,
    { id },
    element("p", {}, element("b", {}, title), element("span.dim", {}, " ", ago(timestamp), host && ` on ${host}`)),
    element("p", {}, message || state),
    taskId && element("button", { type: "button", onclick: () => showOutput(taskId) }, "Output"),
  );

/** Why an app waits, how its last task failed, and why its last task was killed. */
const notices = app => {
  const entry = state.queue.get(app.id);
  const { lastTaskFailure: failure, lastTaskKill: kill } = app;
  const startNow = () => call("DELETE", `queue/${pathOf(app.id)}/delay`).finally(refreshSoon);
  const waiting = entry && isHeld(entry) && reasonsToWait(app, entry);
  return [
    waiting &&
      element(
        "div.notice.busy",
        { id: "waiting" },
        element("p", {}, element("b", {}, waiting[0])),
        waiting[1].map(sentence => element("p", {}, sentence)),
        entry.delay?.timeLeftSeconds > 0 && element("button", { type: "button", onclick: startNow }, "Start now"),
      ),
    failure && taskNotice("failure", "bad", "Last failure", failure),
    kill && taskNotice("kill", "info", `Last kill: ${kill.reason.replace(/\B[A-Z]/g, " $&").toLowerCase()}`, kill),
  ];
};

const describeCheck = check => {
  const target =
    check.protocol === "COMMAND"
      ? check.command?.value
      : [check.path, check.port ? `port ${check.port}` : ""].filter(Boolean).join(" on ");
  return `${(check.protocol ?? "HTTP").replace("MESOS_", "")} ${target ?? ""} every ${check.intervalSeconds ?? 60} s`;
};

/** What an app is made of. What it does not have is left out. */
const facts = app => {
  const ports = app.container?.portMappings ?? app.container?.docker?.portMappings ?? app.portDefinitions ?? [];
  const named = ports.map(port =>
    [
      port.containerPort ?? port.port,
      port.name !== "default" && port.name,
      port.protocol !== "tcp" && port.protocol,
      port.servicePort && `(service port ${port.servicePort})`,
    ]
      .filter(Boolean)
      .join(" "),
  );
  const known = [
    ["Command", app.cmd ?? app.args?.join(" ")],
    ["Image", app.container?.docker?.image],
    [
      "Each task",
      `${plural(app.cpus, "CPU")}, ${size(app.mem)} of memory${app.disk ? `, ${size(app.disk)} of disk` : ""}${app.gpus ? `, ${plural(app.gpus, "GPU")}` : ""}`,
    ],
    ["Ports", named.join(", ")],
    ["Role", app.role !== "*" && app.role],
    [
      "Persistent volumes",
      (app.container?.volumes ?? [])
        .filter(volume => volume.persistent)
        .map(volume => `${volume.containerPath}, ${size(volume.persistent.size)}`)
        .join("\n"),
    ],
    ["Health checks", (app.healthChecks ?? []).map(describeCheck).join("\n")],
    ["Constraints", (app.constraints ?? []).map(constraint => constraint.join(" ")).join("\n")],
    // Their values may be secrets, which nobody should see by chance.
    ["Variables", Object.keys(app.env ?? {}).join(", ")],
    [
      "Labels",
      Object.entries(app.labels ?? {})
        .map(pair => pair.join(": "))
        .join("\n"),
    ],
    ["Depends on", (app.dependencies ?? []).join(", ")],
    ["Changed", app.version && ago(app.versionInfo?.lastConfigChangeAt ?? app.version)],
  ];
  return element(
    "dl.card",
    {},
    known.filter(([, value]) => value).map(([name, value]) => [element("dt", {}, name), element("dd", {}, value)]),
  );
};

/** The page of an app. `view` may be the id of a task, which is highlighted. */
const appPage = (listed, view) => {
  const details = state.details?.id === listed.id ? state.details : null;
  const app = details ?? listed;
  const tasks = (details?.tasks ?? []).toSorted((a, b) => byName(a.id, b.id));
  const deployments = state.deployments.filter(deployment => deployment.affectedApps?.includes(app.id));
  const unready = new Map(deployments.flatMap(unreadyResults).map(result => [result.taskId, result]));
  const action = (name, run) => element("button", { type: "button", onclick: () => run(app) }, name);
  const changes = app.instances
    ? [action("Scale …", scale), action("Restart …", restart), action("Suspend …", suspend)]
    : action("Resume …", scale);
  return [
    path(app.id),
    element(
      "div.title",
      {},
      element("h1", {}, app.id.slice(app.id.lastIndexOf("/") + 1)),
      statusText(statusOf(app)),
      element(
        "div.actions",
        {},
        changes,
        action("Edit …", edit),
        action("Versions …", showVersions),
        action("Delete …", () => remove(app.id, [app])),
      ),
    ),
    notices(app),
    deploymentList(deployments),
    element("h2", {}, "Tasks"),
    element(
      "ul.card",
      {},
      tasks.length
        ? tasks.map(task => taskRow(app, task, unready.get(task.id), task.id === view))
        : element(
            "li.empty.dim",
            {},
            !details ? "Loading …" : app.instances ? "No task is running at the moment." : "The app is suspended: it has no tasks.",
          ),
    ),
    element("h2", { id: "definition" }, "Definition"),
    facts(app),
  ];
};
