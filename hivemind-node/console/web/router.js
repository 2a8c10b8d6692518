// The URL of each view: `#/hosts?name=web1`.

import { redraw } from "./dom.js";

/** Adds the parameters that have a value. @param {string} path @param {Query} query */
export function withQuery(path, query = {}) {
  const given = Object.entries(query).filter(([, value]) => value !== undefined && value !== "");
  return path + given.map(([name, value], place) => `${place ? "&" : "?"}${name}=${encodeURIComponent(String(value))}`).join("");
}

const parameters = () => new URLSearchParams(location.hash.split("?")[1]);

export const pageName = () => location.hash.slice(2).split("?")[0] || "overview";

/** @param {string} name */
export const param = (name) => parameters().get(name) ?? "";

/** @param {string} page @param {Query} [query] */
export const href = (page, query) => withQuery(`#/${page}`, query);

/** The URL of this view with other parameters. @param {Query} changes */
export const here = (changes) => href(pageName(), { ...Object.fromEntries(parameters()), ...changes });

/** Changes parameters, and loads the data again. @param {Query} changes */
export function go(changes) {
  location.hash = here(changes);
}

/** Changes parameters that only select among the loaded data. @param {Query} changes */
export function narrow(changes) {
  history.replaceState(null, "", here(changes));
  redraw();
}
