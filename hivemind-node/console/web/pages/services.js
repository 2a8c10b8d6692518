// All services, and one with its instances and history.

import { h } from "../dom.js";
import { count, matches } from "../format.js";
import { dnsZones, followDescriptions } from "../parts/descriptions.js";
import { historyCard } from "../parts/entries.js";
import { NO_SERVICES, healthOf, instanceTable, liveInstances } from "../parts/instances.js";
import { followRoutes, routeLink, servedBadge } from "../parts/route-list.js";
import { dnsNames, healthyShare, serviceOf, serviceTable, servicesOf } from "../parts/service-list.js";
import { href, param } from "../router.js";
import { advice, badge, card, facts, field, heading, hint, pending } from "../widgets.js";

const LINKED_ROUTES = 8;

/** @type {Page} */
export function services(signal) {
  const name = param("name");
  const list = liveInstances(signal);
  const history = name && historyCard(signal, "History", { service: name });
  const routes = name ? followRoutes(signal, name) : undefined;
  followDescriptions(signal);
  return () => {
    const all = [...(list.items?.values() ?? [])];
    const search = param("search");
    const isFound = (/** @type {Instance} */ one) =>
      matches(search, one.name, one.written_name, one.host, healthOf(one), ...(one.all_tags ?? one.tags));
    const incomplete = hint(list.complete === false && "This node is still collecting the services of some hosts.");
    if (!history) {
      const found = servicesOf(all).filter(({ instances }) => instances.some(isFound));
      const rows = serviceTable(found, dnsZones().zones, all.length ? "No service matches." : NO_SERVICES);
      return [
        heading("Services", field("Name, host or tag", "search")),
        h("section.card", {}, incomplete, list.items ? rows : pending(list)),
      ];
    }
    const own = all.filter((one) => one.name === name || one.written_name === name);
    const rows = instanceTable(
      own.filter(isFound),
      "host",
      own.length ? "No instance matches." : "No host has this service. Its history may say why.",
    );
    return [
      heading(name),
      own.length > 0 && summary(serviceOf(own[0].name, own), routes?.data?.routes ?? []),
      card("Instances", [incomplete, list.items ? rows : pending(list)], field("Host or tag", "search")),
      history(),
    ];
  };
}

/** @param {import("../parts/service-list.js").Service} service @param {HttpRoute[]} routes */
function summary(service, routes) {
  const { zones, reason } = dnsZones();
  const dnsName = zones.length ? dnsNames(service.name, zones) : h("span.note", {}, advice(reason));
  const entries = {
    State: [badge(service.state), `${healthyShare(service)} healthy`],
    "DNS name": service.instances.every((one) => one.worker) ? "None: a worker has no clients" : dnsName,
    ...(routes.length > 0 && {
      Routes: routes.slice(0, LINKED_ROUTES).map((route) => h("p", {}, routeLink(route), " ", servedBadge(route))),
    }),
    ...(routes.length > LINKED_ROUTES && {
      "All routes": h("a", { href: href("routes", { search: service.name }) }, count(routes.length, "route")),
    }),
  };
  return h("section.card", {}, facts(entries));
}
