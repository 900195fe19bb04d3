/** Opens a form over the page. What `send` throws is shown in it, and `explain` may put it at its place. */
const openForm = ({ title, content, action, style = "primary", dialog: kind = "dialog", send, explain, isChanged }) => {
  const refusal = element("div.refusal", { role: "alert" });
  const submit = element(`button.${style}`, { type: "submit" }, action);
  const cancel = element("button", { type: "button", onclick: () => dialog.close() }, "Cancel");
  const form = element(
    "form",
    { noValidate: true },
    element("h2", {}, title),
    content,
    refusal,
    element("footer", {}, cancel, submit),
  );
  const dialog = element(kind, { onclose: () => dialog.remove() }, form);
  let force = "";
  let isWarned = false;
  form.onsubmit = async event => {
    event.preventDefault();
    submit.disabled = true;
    refusal.replaceChildren();
    try {
      await send(force);
      dialog.close();
      refreshSoon();
    } catch (error) {
      refusal.replaceChildren(
        ...(explain?.(error) ?? [error.status || error.isInput ? error.message : "Marathon cannot be reached: try again"]),
      );
      if (error.deployments?.length) {
        refusal.replaceChildren("A deployment is still changing this. You can wait for it to finish, or stop it.");
        force = "&force=true";
        submit.textContent = `Stop it and ${action[0].toLowerCase()}${action.slice(1)}`;
      }
    }
    submit.disabled = false;
  };
  dialog.oncancel = event => {
    if (isWarned || !isChanged?.()) return;
    event.preventDefault();
    isWarned = true;
    refusal.replaceChildren("You have not saved your changes. Press Escape again to discard them.");
  };
  document.body.append(dialog);
  dialog.showModal();
  return dialog;
};

const input = (label, properties) => element("label", {}, element("span", {}, label), element("input", properties));
/** Thrown if what a person has typed cannot be sent. */
const wrongInput = message => Object.assign(new Error(message), { isInput: true });
const change = (app, force, fields) => call("PUT", `apps/${pathOf(app.id)}?partialUpdate=true${force}`, fields);

const scale = app => {
  const count = input("Instances", { type: "number", min: 0, step: 1, value: app.instances || 1, autofocus: true });
  openForm({
    title: `Scale ${app.id}`,
    content: count,
    action: "Scale",
    send: force => {
      const instances = count.querySelector("input").valueAsNumber;
      if (!(Number.isInteger(instances) && instances >= 0))
        throw wrongInput("The number of instances must be a whole number, 0 or more.");
      return change(app, force, { instances });
    },
  });
};

const restart = app =>
  openForm({
    title: `Restart ${app.id}?`,
    action: "Restart",
    content: element(
      "p",
      {},
      `New tasks will replace ${plural(app.instances, "task")}, following the app's upgrade strategy.`,
    ),
    send: force => call("POST", `apps/${pathOf(app.id)}/restart?${force}`),
  });

const suspend = app =>
  openForm({
    title: `Suspend ${app.id}?`,
    action: "Suspend",
    content: element(
      "p",
      {},
      `${plural(app.tasksRunning ?? app.instances, "running task")} will be stopped. The app stays, without tasks, until you resume it.`,
    ),
    send: force => change(app, force, { instances: 0 }),
  });

const appList = ids =>
  element(
    "ul.affected",
    {},
    ids.map(id => element("li", {}, element("code", {}, id))),
  );

/** The ids of the apps that have persistent volumes. An app that the page has not read yet may have some. */
const withVolumes = ids => {
  const hasVolumes = new Map(state.apps.map(app => [app.id, Boolean(app.container?.volumes?.some(volume => volume.persistent))]));
  return ids.filter(id => hasVolumes.get(id) ?? true);
};

/** Every dialog that deletes apps shows this warning for those with persistent volumes. */
const volumeWarning = ids =>
  ids.length > 0 &&
  element(
    "div.notice.bad.volumes",
    {},
    element("p", {}, element("b", {}, "All data in the persistent volumes of these apps will be destroyed:")),
    appList(ids),
  );

/** Asks before an app, or a group with all its apps, is deleted. */
const remove = (id, apps) => {
  const isGroup = apps[0]?.id !== id;
  const tasks = apps.reduce((sum, app) => sum + (app.tasksRunning ?? 0), 0);
  const ids = apps.map(app => app.id);
  openForm({
    title: `Delete ${isGroup ? "the group " : ""}${id}?`,
    action: `Delete ${isGroup ? plural(apps.length, "app") : "app"}`,
    style: "danger",
    content: [
      element(
        "p",
        {},
        isGroup
          ? `These apps will be deleted, with ${plural(tasks, "running task")}:`
          : `The app will be deleted, with ${plural(tasks, "running task")}.`,
      ),
      isGroup && appList(ids),
      volumeWarning(withVolumes(ids)),
      element("p", {}, "This cannot be undone."),
    ],
    send: async force => {
      await call("DELETE", `${isGroup ? "groups" : "apps"}/${pathOf(id)}?${force}`);
      go(id.slice(0, id.lastIndexOf("/")) || "/");
    },
  });
};

const rollBack = deployment => {
  const actions = (deployment.steps ?? []).flatMap(step => step.actions);
  const created = actions.filter(({ action }) => action === "StartApplication").map(({ app }) => app);
  const destroyed = withVolumes(created);
  openForm({
    title: "Roll back this deployment?",
    action: "Roll back",
    style: destroyed.length ? "danger" : "primary",
    content: [
      element("p", {}, `${listed(deployment.affectedApps ?? [], 9)}: the apps return to their previous definitions.`),
      created.length > 0 && element("p", {}, `New apps will be deleted: ${listed(created, 9)}.`),
      volumeWarning(destroyed),
    ],
    send: () => call("DELETE", `deployments/${deployment.id}`),
  });
};

const stopDeployment = deployment =>
  openForm({
    title: "Stop this deployment?",
    action: "Stop",
    style: "danger",
    content: element(
      "p",
      {},
      `${listed(deployment.affectedApps ?? [], 9)}: the apps keep their new definitions. Tasks that have not been replaced yet keep running.`,
    ),
    send: () => call("DELETE", `deployments/${deployment.id}?force=true`),
  });

const killTask = (app, task) => {
  const scales = element("input", { type: "checkbox" });
  openForm({
    title: "Kill this task?",
    action: "Kill",
    style: "danger",
    content: [
      element("p", {}, element("code", {}, task.id), ` on ${task.host}`),
      element("p", {}, "Marathon starts another task in its place, unless you scale the app down."),
      app.instances > 0 && element("label.option", {}, scales, `Scale down to ${plural(app.instances - 1, "instance")}`),
    ],
    send: force => call("DELETE", `apps/${pathOf(app.id)}/tasks/${encodeURIComponent(task.id)}?scale=${scales.checked}${force}`),
  });
};
