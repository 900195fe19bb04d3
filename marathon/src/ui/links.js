/* global state, isIn */
/* exported route */

const decoded = text => {
  try {
    return decodeURIComponent(text);
  } catch {
    return "";
  }
};

/**
 * What the fragment of a URL refers to: the `id` of an app or a group, and a `view` of it, which is a tab or a task of the original's page.
 *
 * This page's own links are `#/shop/web`. The original's are `#/apps/%2Fshop%2Fweb[/VIEW]`, `#/group/%2Fshop`, `#/apps` and `#/deployments`.
 * Only the last two can be mistaken for an id, and then the app or group of that name takes precedence.
 */
const route = hash => {
  const [path] = hash.slice(1).split("?");
  const [, id, view] = /^\/?(?:apps|group)\/([^/]*%2F[^/]*)(?:\/([^/]*))?/i.exec(path) ?? [];
  if (id) return { id: `/${decoded(id).split("/").filter(Boolean).join("/")}`, view: decoded(view ?? "") };
  const [, tab] = /^\/?(apps|deployments)\/?$/.exec(path) ?? [];
  const isTaken = state.apps?.some(app => isIn(`${app.id}/`, `/${tab}`));
  return tab && !isTaken ? { id: "/", view: tab } : { id: decoded(path) || "/", view: "" };
};
