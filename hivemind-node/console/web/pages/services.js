// All services, and one with its instances, requests, releases and history.

import { get, v1 } from "../api.js";
import { requestChart, sparkline } from "../charts.js";
import { h } from "../dom.js";
import { count, duration, matches, number, precise } from "../format.js";
import { cardResource } from "../live.js";
import { dnsZones, followDescriptions } from "../parts/descriptions.js";
import { historyCard } from "../parts/entries.js";
import { NO_SERVICES, healthOf, instanceTable, keyOf, liveInstances, releaseOf } from "../parts/instances.js";
import { followRoutes, routeLink, servedBadge } from "../parts/route-list.js";
import { releasesCard } from "../parts/run-list.js";
import { dnsNames, healthyShare, serviceOf, serviceTable, servicesOf } from "../parts/service-list.js";
import { href, param } from "../router.js";
import { table } from "../table.js";
import { advice, badge, card, empty, facts, field, heading, hint, pending } from "../widgets.js";

const LINKED_ROUTES = 8;
const CHART_SECONDS = 300;
const STEP_SECONDS = 10;
/** The figures of an instance cover this time, as in `hivemind services NAME`. */
const RECENT_SECONDS = 60;

/** @type {Page} */
export function services(signal) {
  const name = param("name");
  const list = liveInstances(signal);
  const history = name && historyCard(signal, "History", { service: name });
  const routes = name ? followRoutes(signal, name) : undefined;
  /** @type {ReturnType<typeof requestsCard> | undefined} */
  let requests;
  const releases = name ? releasesCard(signal, name) : undefined;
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
    // The URL can have the name as it was written, but the counts need the service's DNS label.
    if (own.some((one) => !one.worker)) requests ??= requestsCard(signal, own[0].name);
    const rows = instanceTable(
      own.filter(isFound),
      "host",
      own.length ? "No instance matches." : "No host has this service. Its history may say why.",
    );
    return [
      heading(name),
      own.length > 0 && summary(serviceOf(own[0].name, own), routes?.data?.routes ?? []),
      card("Instances", [incomplete, list.items ? rows : pending(list)], field("Host or tag", "search")),
      own.length > 0 && requests?.(own.filter(isFound)),
      releases?.(),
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

/** A card with the requests to a whole service, and to the given instances of it. @param {AbortSignal} signal @param {string} service */
function requestsCard(signal, service) {
  const path = v1(["requests"], { service, seconds: CHART_SECONDS, step: STEP_SECONDS });
  /** @type {{data?: ServiceRequests, refusal?: string}} */
  const counts = cardResource(signal, () => get(path, signal));
  return (/** @type {Instance[]} */ instances) => card("Requests", counts.data ? traffic(counts.data, instances) : pending(counts));
}

/** @param {ServiceRequests} counts @param {Instance[]} instances */
function traffic(counts, instances) {
  const silent = counts.silent_proxies.join(", ");
  if (counts.proxies.length === 0) {
    return empty(`No proxy counts requests: ${silent ? `there are no counts from ${silent}` : "no host has the role `nginx`"}.`);
  }
  const partial = hint(silent && `The requests through ${silent} are not counted.`);
  const steps = counts.instances.flatMap((one) => one.steps);
  if (steps.length === 0)
    return [partial, empty(`No proxy has reported a request to this service in the last ${duration(CHART_SECONDS)}.`)];
  return [partial, requestChart(rates(steps, "requests"), rates(steps, "errors"), CHART_SECONDS), requestTable(counts, instances)];
}

/** The amount per second in each step of the chart, the oldest first. @param {RequestStep[]} steps @param {"requests" | "errors"} kind */
function rates(steps, kind) {
  const sums = Array.from({ length: CHART_SECONDS / STEP_SECONDS }, () => 0);
  for (const step of steps) sums[step.age_s / STEP_SECONDS] += step[kind];
  return sums.map((sum) => sum / STEP_SECONDS).toReversed();
}

/** @param {RequestStep[]} steps @returns {RequestCount} */
function recentCount(steps) {
  const recent = steps.filter(({ age_s }) => age_s < RECENT_SECONDS);
  const sum = (/** @type {keyof RequestCount} */ kind) => recent.reduce((total, step) => total + step[kind], 0);
  return { requests: sum("requests"), errors: sum("errors"), time_ms: sum("time_ms") };
}

/** @param {ServiceRequests} counts @param {Instance[]} instances */
function requestTable(counts, instances) {
  const stepsById = new Map(counts.instances.map(({ host, id, steps }) => [`${host}/${id}`, steps]));
  const counted = instances.filter((one) => !one.worker);
  const rows = counted.map((instance) => {
    const steps = stepsById.get(`${instance.host}/${instance.id}`) ?? [];
    return { instance, steps, ...recentCount(steps) };
  });
  return [
    table(
      rows,
      ({ instance }) => keyOf(instance),
      {
        Instance: ({ instance }) => `${instance.host}:${instance.port}`,
        Release: counted.some(({ release }) => release) && { cell: (row) => releaseOf(row.instance), order: (row) => row.instance.release },
        Requests: {
          cell: ({ steps, requests }) => sparkline(rates(steps, "requests"), `${precise(requests / RECENT_SECONDS)}/s`),
          order: ({ requests }) => requests,
        },
        Errors: {
          cell: ({ errors, requests }) =>
            errors > 0 ? h("span.error", {}, `${number(errors)} (${precise((100 * errors) / requests)}%)`) : requests > 0 && "0",
          order: ({ errors, requests }) => (requests > 0 ? errors / requests : undefined),
        },
        Latency: {
          cell: ({ time_ms, requests }) => requests > 0 && `${number(time_ms / requests)} ms`,
          order: ({ time_ms, requests }) => (requests > 0 ? time_ms / requests : undefined),
        },
      },
      "No instance matches.",
    ),
    h("footer.note", {}, "The figures cover the last minute, summed over the proxies. The latency is the mean."),
  ];
}
