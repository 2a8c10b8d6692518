// The search box for pages, hosts, services, keys, applications, streams and runs.

import { get, getAll, v1 } from "./api.js";
import { openDialog } from "./dialogs.js";
import { h, patch, valueOf } from "./dom.js";
import { matches } from "./format.js";
import { storedPrefix, writtenKey } from "./key-names.js";
import { href } from "./router.js";

const PER_KIND = 6;

/** @param {string[]} pages */
export function openSearch(pages) {
  const requests = new AbortController();
  const { signal } = requests;
  /** The names on each page. @type {Record<string, string[]>} */
  const names = { hosts: [], services: [], keys: [], applications: [], streams: [], runs: [] };
  let text = "";
  // What the user may not read is not found.
  const load = (/** @type {string} */ page, /** @type {Promise<string[]>} */ found) =>
    void found.then(
      (list) => {
        names[page] = [...new Set([...list, ...names[page]])];
        patch(dialog, view());
      },
      () => {},
    );
  const namesOf = (/** @type {string} */ list) =>
    getAll(list, signal).then((/** @type {{name: string}[]} */ items) => items.map(({ name }) => name));
  const loadKeys = () =>
    load(
      "keys",
      get(v1(["folder"], { prefix: storedPrefix(text), limit: 100, consistency: "local" }), signal).then((folder) =>
        folder.names.map(writtenKey),
      ),
    );
  const result = (/** @type {string} */ kind, /** @type {string} */ label, /** @type {string} */ url) =>
    h("a", { key: url, href: url, onclick: () => dialog.close() }, label, h("span.note", {}, kind));
  const results = () => [
    pages.filter((page) => matches(text, page)).map((page) => result("page", page, href(page))),
    text &&
      Object.entries(names).map(([page, list]) =>
        list
          .filter((name) => matches(text, name))
          .slice(0, PER_KIND)
          .map((name) => result(page.slice(0, -1), name, href(page, name.endsWith("/") ? { prefix: name } : { name }))),
      ),
    text && result("logs", `Messages with “${text}”`, href("logs", { text })),
  ];
  const oninput = (/** @type {Event} */ event) => {
    text = valueOf(event).trim();
    loadKeys();
    patch(dialog, view());
  };
  const view = () =>
    h(
      "div.search",
      {},
      h("input", { placeholder: "A name, or the beginning of a key", "aria-label": "Search", oninput }),
      h("div", {}, results()),
    );
  const dialog = openDialog("Search", view());
  dialog.addEventListener("close", () => requests.abort());
  dialog.addEventListener("keydown", (event) => {
    const stops = [...dialog.querySelectorAll("input"), ...dialog.querySelectorAll("a")];
    const at = stops.findIndex((stop) => stop === document.activeElement);
    if (event.key === "Enter") stops[Math.max(1, at)]?.click();
    else if (event.key === "ArrowDown") stops[at + 1]?.focus();
    else if (event.key === "ArrowUp") stops[at - 1]?.focus();
    else return;
    event.preventDefault();
  });
  load("hosts", namesOf("members"));
  load("hosts", namesOf("failed"));
  load("services", namesOf("services"));
  load("streams", namesOf("streams"));
  load("applications", get("app", signal).then(Object.keys));
  load(
    "runs",
    get(v1(["runs"]), signal).then((/** @type {{runs: Run[]}} */ { runs }) => runs.map(({ id }) => id)),
  );
  loadKeys();
}
