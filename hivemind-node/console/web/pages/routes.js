// All HTTP routes.

import { h } from "../dom.js";
import { followRoutes, matchesRoute, routeTable } from "../parts/route-list.js";
import { param } from "../router.js";
import { field, heading, hint, pending } from "../widgets.js";

const NO_ROUTES = "No routes yet. Add `[[http]]` with `names` and `service` to a host file.";

/** @type {Page} */
export function routes(signal) {
  const list = followRoutes(signal);
  return () => [
    heading("Routes", field("Name, URL, service or host", "search")),
    h("section.card", {}, list.data ? content(list.data) : pending(list)),
  ];
}

/** @param {HttpRoute} route */
const isFound = (route) => matchesRoute(route, param("search"));

/** @param {HttpRoutes} list */
function content(list) {
  const hasRoutes = list.routes.length > 0;
  return [
    hint(!list.complete && "This node is still collecting the routes of some hosts."),
    hint(list.complete && hasRoutes && !list.proxies.length && "No host has the role `nginx`, so no proxy serves these routes."),
    routeTable(list.routes.filter(isFound), hasRoutes ? "No route matches." : NO_ROUTES),
  ];
}
