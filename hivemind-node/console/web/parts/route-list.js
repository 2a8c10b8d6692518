// HTTP routes, and whether the proxies serve them.

import { v1 } from "../api.js";
import { h } from "../dom.js";
import { matches, number } from "../format.js";
import { resource } from "../live.js";
import { href } from "../router.js";
import { table } from "../table.js";
import { advice, badge, link, rankOf, time } from "../widgets.js";

const NAMED_HOSTS = 5;
/** Each request makes the node ask all proxies. */
const INTERVAL_MS = 5000;

/** @param {AbortSignal} signal @param {string} [service] @returns {import("../live.js").Resource<HttpRoutes>} */
export const followRoutes = (signal, service) => resource(signal, v1(["http-routes"], { service }), INTERVAL_MS);

/** @param {HttpRoute} route */
export const nameOf = ({ server_name, path }) => server_name + path;

/** Whether a request for a URL, a name or a path can get to this route. @param {HttpRoute} route @param {string} address */
function covers({ server_name, path }, address) {
  const [, host, wanted] = /^(?:\w+:\/\/)?([^/:?#]*)(?::\d+)?([^?#]*)/.exec(address.trim()) ?? [];
  const name = host.toLowerCase().replace(/\.$/, "");
  const hasName = name === server_name || (server_name.startsWith("*.") && name.endsWith(server_name.slice(1)));
  if (!wanted) return hasName;
  return (hasName || !name) && wanted.startsWith(path);
}

/** @param {HttpRoute} route @param {string} search */
export const matchesRoute = (route, search) =>
  covers(route, search) || matches(search, nameOf(route), route.service, route.include, ...route.publishers);

/** A line breaks only after a dot or a slash. @param {string} name */
const breakable = (name) => name.split(/(?<=[./])/).map((part) => [part, h("wbr")]);

/** @param {HttpRoute} route */
export const routeLink = (route) => h("a", { href: href("routes", { search: nameOf(route) }) }, nameOf(route));

/** @param {HttpRoute} route */
function stateOf({ proxies }) {
  const serving = proxies.filter(({ served }) => served).length;
  if (!proxies.some(({ served }) => served !== undefined)) return "unknown";
  if (serving === proxies.length) return "up";
  return serving ? "degraded" : "down";
}

/** @param {HttpRoute} route */
export function servedBadge(route) {
  const { proxies } = route;
  const share = `${number(proxies.filter(({ served }) => served).length)} of ${number(proxies.length)}`;
  return badge(stateOf(route), proxies.length ? `on ${share} ${proxies.length === 1 ? "proxy" : "proxies"}` : "no proxy");
}

/** @param {string[]} names */
const hostLinks = (names) => [
  names.slice(0, NAMED_HOSTS).map((name, place) => [place > 0 && ", ", link("hosts", name)]),
  names.length > NAMED_HOSTS && ` and ${number(names.length - NAMED_HOSTS)} more`,
];

/** Proxies with the same reason share a line. @param {HttpRoute} route */
function reasons({ proxies }) {
  const byReason = Map.groupBy(proxies, ({ reason }) => reason);
  return [...byReason].map(([reason, some]) => reason && h("p.note", {}, hostLinks(some.map(({ proxy }) => proxy)), ": ", advice(reason)));
}

/** @param {HttpRoute} route */
function healthCell({ service, healthy, instances }) {
  if (!service) return [];
  let state = healthy ? "degraded" : "down";
  if (healthy > 0 && healthy === instances) state = "healthy";
  return badge(state, `${number(healthy)} of ${number(instances)}`);
}

/** With the earliest expiry and renewal on any proxy. @param {HttpRoute} route */
function certificateCell({ certificate, proxies }) {
  const expiries = proxies.flatMap(({ certificate_expires_ms }) => certificate_expires_ms ?? []);
  const renewals = proxies.flatMap(({ certificate_renewal_ms }) => certificate_renewal_ms ?? []);
  // A proxy that does not serve the route has the same text as its reason.
  const errors = new Set(proxies.flatMap(({ served, certificate_error }) => (served && certificate_error) || []));
  return [
    certificate,
    expiries.length > 0 && h("p.note", {}, "expires ", time(Math.min(...expiries))),
    renewals.length > 0 && h("p.note", {}, "renews ", time(Math.min(...renewals))),
    [...errors].map((error) => h("p.note", {}, advice(error))),
  ];
}

/** The worst first. @param {HttpRoute[]} routes @param {string} ifEmpty */
export function routeTable(routes, ifEmpty) {
  return table(
    routes.toSorted((a, b) => rankOf(stateOf(a)) - rankOf(stateOf(b))),
    (route) => `${nameOf(route)} ${route.digest}`,
    {
      Route: (route) => h("span.mono.name", {}, breakable(nameOf(route))),
      Target: ({ service, include, redirect }) => [
        service && link("services", service),
        include && h("p.note", {}, `include ${include}`),
        redirect && ["redirect to ", h("span.mono.name", {}, breakable(redirect))],
      ],
      Healthy: { cell: healthCell, order: (route) => (route.service ? route.healthy : undefined) },
      Publishers: ({ publishers }) => hostLinks(publishers),
      Certificate: routes.some((route) => route.certificate) && certificateCell,
      Served: { cell: (route) => [servedBadge(route), reasons(route)], order: (route) => rankOf(stateOf(route)) },
    },
    ifEmpty,
  );
}
