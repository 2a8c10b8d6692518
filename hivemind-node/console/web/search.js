// The search box for pages, hosts, services, routes, keys, applications, streams and runs.

import { mayRead } from "./access.js";
import { get, getAll, v1 } from "./api.js";
import { openDialog } from "./dialogs.js";
import { h, patch, valueOf } from "./dom.js";
import { matches, messageOf } from "./format.js";
import { storedPrefix, writtenKey } from "./key-names.js";
import { labelsOf, loadDescriptions } from "./parts/descriptions.js";
import { hostsOf } from "./parts/host-list.js";
import { matchesRoute, nameOf, servedBadge } from "./parts/route-list.js";
import { healthyShare, servicesOf } from "./parts/service-list.js";
import { href } from "./router.js";
import { advice, badge, chips, rankOf } from "./widgets.js";

const PER_KIND = 6;

/** @typedef {{name: string, mark?: Child, route?: HttpRoute}} Item */

/** @param {string[]} names @returns {Item[]} */
const named = (names) => names.map((name) => ({ name }));

/** The worst first. @param {AbortSignal} signal @returns {Promise<Item[]>} */
async function hostItems(signal) {
  const hosts = hostsOf(await getAll("members", signal), await getAll("failed", signal));
  return hosts.toSorted((a, b) => rankOf(a.state) - rankOf(b.state)).map(({ name, state }) => ({ name, mark: badge(state) }));
}

/** @param {AbortSignal} signal @returns {Promise<Item[]>} */
async function serviceItems(signal) {
  const services = servicesOf(await getAll("services", signal, { down: "true" }));
  return services.map((one) => ({ name: one.name, mark: badge(one.state, `${one.state}, ${healthyShare(one)}`) }));
}

/** @param {AbortSignal} signal @returns {Promise<Item[]>} */
async function routeItems(signal) {
  /** @type {HttpRoutes} */
  const { routes } = await get(v1(["http-routes"]), signal);
  return routes.map((route) => ({ name: nameOf(route), mark: servedBadge(route), route }));
}

/** @param {string} page @param {string} name */
function target(page, name) {
  if (page === "routes") return href(page, { search: name });
  return href(page, name.endsWith("/") ? { prefix: name } : { name });
}

/** @param {string[]} pages */
export function openSearch(pages) {
  const requests = new AbortController();
  const { signal } = requests;
  /** The items on each page. @type {Record<string, Item[]>} */
  const items = { hosts: [], services: [], routes: [], keys: [], applications: [], streams: [], runs: [] };
  let text = "";
  /** Why a kind was not searched. @type {Map<string, string>} */
  const failures = new Map();
  const load = (/** @type {string} */ page, /** @type {Promise<Item[]>} */ found) =>
    void found
      .then((list) => {
        items[page] = [...new Map([...list, ...items[page]].map((item) => [item.name, item])).values()];
        failures.delete(page);
      })
      .catch((error) => failures.set(page, messageOf(error)))
      .finally(() => patch(dialog, view()));
  const loadKeys = () =>
    load(
      "keys",
      get(v1(["folder"], { prefix: storedPrefix(text), limit: 100, consistency: "local" }), signal).then((folder) =>
        named(folder.names.map(writtenKey)),
      ),
    );
  const result = (/** @type {string} */ kind, /** @type {Child} */ label, /** @type {string} */ url) =>
    h("a", { key: url, href: url, onclick: () => dialog.close() }, h("span", {}, label), h("span.note", {}, kind));
  const resultsOn = (/** @type {string} */ page) => {
    const labels = (/** @type {string} */ name) => (page === "hosts" ? labelsOf(name) : []);
    const found = items[page].filter(({ name, route }) => (route ? matchesRoute(route, text) : matches(text, name, ...labels(name))));
    // Enter opens the first result.
    found.sort((a, b) => Number(b.name === text) - Number(a.name === text));
    const links = found.slice(0, PER_KIND).map(({ name, mark }) => {
      const content = [name, " ", mark, chips(labels(name).filter((label) => matches(text, label)))];
      return result(page.slice(0, -1), content, target(page, name));
    });
    return [links, page === "hosts" && found.length > PER_KIND && result(page, `All hosts with “${text}”`, href(page, { search: text }))];
  };
  const results = () => [
    pages.filter((page) => matches(text, page)).map((page) => result("page", page, href(page))),
    text && Object.keys(items).map(resultsOn),
    text && result("logs", `Messages with “${text}”`, href("logs", { text })),
    text && [...failures].map(([page, reason]) => h("p.note", {}, `The ${page} were not searched: `, advice(reason))),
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
      h("input", { placeholder: "A name, a label, or the beginning of a key", "aria-label": "Search", oninput }),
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
  load("hosts", hostItems(signal));
  void loadDescriptions(signal).then(() => patch(dialog, view()));
  load("services", serviceItems(signal));
  load("routes", routeItems(signal));
  load("streams", getAll("streams", signal));
  load("applications", get("app", signal).then(Object.keys).then(named));
  if (mayRead("", "runs")) {
    load(
      "runs",
      get(v1(["runs"]), signal).then((/** @type {{runs: Run[]}} */ { runs }) => runs.map(({ id }) => ({ name: id }))),
    );
  } else failures.set("runs", "that needs the grant `read global/runs`");
  loadKeys();
}
