/* global age, call, change, element, facts, openForm, pathOf, plural, wrongInput */
/* exported showVersions */

/** Lists the versions of an app, shows the chosen one, and rolls the app back to it. */
const showVersions = app => {
  const list = element("select", { size: 6, autofocus: true });
  const preview = element("div.preview", { role: "status" }, "Loading …");
  const path = `apps/${pathOf(app.id)}/versions`;
  // Nobody should roll back to a version that they have not seen.
  let shown = null;

  const showError = error => preview.replaceChildren(element("p.bad", {}, `Cannot read the versions: ${error.message}`));
  const showChosen = async () => {
    const version = list.value;
    shown = null;
    preview.replaceChildren("Loading …");
    const definition = await call("GET", `${path}/${encodeURI(version)}`);
    if (version !== list.value) return;
    shown = version;
    preview.replaceChildren(element("p", {}, plural(definition.instances, "instance")), facts(definition));
  };
  const option = version => {
    const note = version === app.version ? "current" : `${age(version)} ago`;
    return element("option", { value: version }, `${new Date(version).toLocaleString()} (${note})`);
  };
  const showList = async () => {
    const { versions } = await call("GET", path);
    const newestFirst = [...new Set([app.version, ...versions])].sort().reverse();
    list.append(...newestFirst.map(option));
    list.value = newestFirst.find(version => version < app.version) ?? app.version;
    await showChosen();
  };
  list.onchange = () => showChosen().catch(showError);

  openForm({
    title: `Versions of ${app.id}`,
    action: "Roll back",
    dialog: "dialog.versions",
    content: [element("label", {}, element("span", {}, "Version"), list), preview],
    send: force => {
      if (!shown || shown === app.version) throw wrongInput("Choose an earlier version.");
      return change(app, force, { version: shown });
    },
  });
  showList().catch(showError);
};
