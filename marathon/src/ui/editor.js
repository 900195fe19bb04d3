/** The parts of a definition that have a field of their own: name, place, and kind. */
const FIELDS = [
  ["ID", "id"],
  ["Command", "cmd"],
  ["Docker image", "container/docker/image"],
  ["Instances", "instances", "number"],
  ["CPUs", "cpus", "number"],
  ["Memory, MB", "mem", "number"],
];
/** What Marathon adds to a definition. */
const ADDED = /^(version|versionInfo|deployments|tasks.*|taskStats|lastTaskFailure|lastTaskKill|readinessCheckResults)$/;
/** Marathon's words for common mistakes. */
const MISTAKES = {
  "error.expected.jsnumber": "must be a number",
  "error.expected.jsstring": "must be text",
  "error.expected.jsboolean": "must be true or false",
  "error.expected.jsobject": "must be an object",
  "error.expected.jsarray": "must be a list",
  "error.min": "is too small",
  "error.max": "is too large",
  "error.minLength": "must not be empty",
  "error.pattern": "has characters that are not allowed here",
};
const mistake = error => MISTAKES[error] ?? (/^'.*' is undefined on object/.test(error) ? "is missing" : error);

const valueAt = (definition, path) => path.split("/").reduce((value, key) => value?.[key], definition);
const setValueAt = (definition, path, value) => {
  const [key, ...rest] = path.split("/");
  const inner = rest.length ? setValueAt({ ...definition[key] }, rest.join("/"), value) : value;
  if (inner === undefined || (Object.keys(inner).length === 0 && typeof inner === "object")) delete definition[key];
  else definition[key] = inner;
  return definition;
};

/** Where the value at a place such as `/healthChecks(0)/port` is in a JSON text, or what is nearest to it. */
const findValue = (text, place) => {
  const wanted = place.split(/[/()]+/).filter(Boolean);
  const tokens = [...text.matchAll(/"(?:[^"\\]|\\.)*"|[{}[\]:,]|[^\s{}[\]:,"]+/g)];
  let next = 0;
  let found = { depth: 0, start: 0, end: 0 };
  const read = path => {
    const first = tokens[next++];
    if (/^[{[]/.test(first[0])) {
      for (let index = 0; !/^[}\]]/.test(tokens[next][0]); index++) {
        if (tokens[next][0] === ",") next++;
        let key = String(index);
        if (first[0] === "{") {
          key = JSON.parse(tokens[next][0]);
          next += 2;
        }
        read([...path, key]);
      }
      next++;
    }
    const last = tokens[next - 1];
    if (path.length > found.depth && path.every((key, index) => key === wanted[index])) {
      found = { depth: path.length, start: first.index, end: last.index + last[0].length };
    }
  };
  read([]);
  return found;
};

/** Opens the form for a new app in a group, or for one that exists. */
const edit = (app, group) => {
  const given = Object.fromEntries(
    Object.entries(app ?? { id: group.replace(/\/*$/, "/"), instances: 1, cpus: 0.1, mem: 128 }).filter(
      ([key, value]) => value !== null && !ADDED.test(key),
    ),
  );
  // Marathon 1.1 shows both, but accepts only one.
  if (given.fetch) delete given.uris;
  const text = element("textarea", { spellcheck: false, value: JSON.stringify(given, null, 2) });
  const original = text.value;
  const problem = element("small.refusal");
  const fields = FIELDS.filter(([, path]) => !app || path !== "id").map(([name, path, kind = "text"]) => {
    const field = element("input", { type: kind, min: 0, step: "any", autofocus: path === "id", spellcheck: false });
    field.oninput = () => {
      const definition = JSON.parse(text.value);
      setValueAt(definition, path, field.value === "" ? undefined : kind === "number" ? field.valueAsNumber : field.value);
      if (path === "container/docker/image") {
        if (field.value) definition.container.type ??= "DOCKER";
        else delete definition.container;
      }
      text.value = JSON.stringify(definition, null, 2);
    };
    const label = element(
      kind === "number" ? "label" : "label.wide",
      {},
      element("span", {}, name),
      field,
      element("small.refusal"),
    );
    return { path, field, label };
  });
  const fieldset = element(
    "div.fields",
    {},
    fields.map(({ label }) => label),
  );
  const read = () => {
    problem.textContent = "";
    let definition = null;
    try {
      definition = JSON.parse(text.value);
    } catch (error) {
      problem.textContent = `This is not valid JSON: ${error.message}`;
    }
    for (const { path, field } of fields) {
      field.disabled = !definition;
      if (definition && field !== document.activeElement) field.value = valueAt(definition, path) ?? "";
    }
    return definition;
  };
  text.oninput = read;
  read();

  const mark = ({ path, errors }) => {
    const words = [errors].flat().map(mistake).join(", ");
    const place = fields.find(field => `/${field.path}` === path);
    if (place) {
      place.field.setAttribute("aria-invalid", true);
      place.label.querySelector(".refusal").textContent = words;
      return null;
    }
    const { depth, start, end } = findValue(text.value, path);
    if (!depth) return element("p", {}, path === "/" ? words : `${path}: ${words}`);
    const line = text.value.slice(0, start).split("\n").length;
    const select = () => {
      text.focus();
      text.setSelectionRange(start, end);
      text.scrollTop = (text.scrollHeight * line) / text.value.split("\n").length - text.clientHeight / 2;
    };
    return element("p", {}, element("button", { type: "button", onclick: select }, `Line ${line}, ${path}: ${words}`));
  };
  const explain = error => {
    if (!Array.isArray(error.details) || !error.details.length) return null;
    const marked = error.details.map(mark).filter(Boolean);
    (marked.map(paragraph => paragraph.querySelector("button")).find(Boolean) ?? fieldset.querySelector("[aria-invalid]"))?.[
      marked.length ? "click" : "focus"
    ]();
    return marked.length ? marked : ["Correct the marked fields."];
  };
  openForm({
    title: app ? `Edit ${app.id}` : "Create an app",
    action: app ? "Save" : "Create",
    dialog: "dialog.editor",
    explain,
    isChanged: () => text.value !== original,
    content: element(
      "div.columns",
      {},
      fieldset,
      element("label.json", {}, element("span", {}, "Definition as JSON"), text, problem),
    ),
    send: async force => {
      for (const { field, label } of fields) {
        field.removeAttribute("aria-invalid");
        label.querySelector(".refusal").textContent = "";
      }
      const definition = read();
      if (!definition) throw wrongInput("Correct the JSON first.");
      if (!app) {
        const { id } = await call("POST", `apps?${force}`, definition);
        return go(id);
      }
      if (definition.id && definition.id !== app.id)
        throw wrongInput(`The id ${app.id} cannot be changed. Create another app instead.`);
      // The whole definition, so that what was removed from the text is removed from the app.
      return call("PUT", `apps/${pathOf(app.id)}?partialUpdate=false${force}`, definition);
    },
  });
};
