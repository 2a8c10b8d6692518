// Services with the health of their instances.

import { h } from "../dom.js";
import { number } from "../format.js";
import { table } from "../table.js";
import { badge, chips, link, rankOf, toneOf } from "../widgets.js";
import { healthOf } from "./instances.js";

/** @param {string} name @param {Instance[]} instances */
export function serviceOf(name, instances) {
  const failed = instances.filter((one) => toneOf(healthOf(one)) === "bad").length;
  const drained = instances.filter((one) => healthOf(one) === "drained").length;
  const healthy = instances.length - failed - drained;
  // A drain is intended, so it is a failure only if the check fails too.
  let state = healthy ? "healthy" : "drained";
  // An instance without an address passes its check, but clients do not get it.
  const shared = instances.filter((one) => !one.withheld_addresses && !one.worker);
  const isImpaired = shared.some((one) => one.reason && !one.served && !one.only_in_dns && ["passing", "unchecked"].includes(one.status));
  if (failed || isImpaired) state = healthy ? "degraded" : "down";
  return { name, instances, healthy, state };
}

/** @typedef {ReturnType<typeof serviceOf>} Service */

/** The worst first. @param {Iterable<Instance>} instances */
export function servicesOf(instances) {
  const services = [...Map.groupBy(instances, ({ name }) => name)].map(([name, own]) => serviceOf(name, own));
  return services.toSorted((a, b) => rankOf(a.state) - rankOf(b.state) || (a.name < b.name ? -1 : 1));
}

/** @param {Service} service */
export const healthyShare = ({ healthy, instances }) => `${number(healthy)} of ${number(instances.length)}`;

/** @param {string} name @param {string[]} zones */
export const dnsNames = (name, zones) => zones.map((zone) => h("p.mono", {}, `${name}.service.${zone}`));

/** @param {Service} service */
const tagsOf = ({ instances }) => instances.flatMap(({ tags, all_tags }) => all_tags ?? tags);

/** @param {Service[]} services @param {string[]} zones @param {string} ifEmpty */
export function serviceTable(services, zones, ifEmpty) {
  return table(
    services,
    ({ name }) => name,
    {
      Service: ({ name }) => link("services", name),
      State: { cell: ({ state }) => badge(state), order: ({ state }) => rankOf(state) },
      Healthy: { cell: healthyShare, order: ({ healthy }) => healthy },
      Instances: {
        cell: ({ instances }) =>
          [...Map.groupBy(instances, healthOf)].map(([state, some]) => badge(state, `${number(some.length)} ${state}`)),
        order: ({ instances }) => instances.length,
      },
      "DNS name": zones.length > 0 && (({ name, instances }) => !instances.every((one) => one.worker) && dnsNames(name, zones)),
      Tags: services.some((one) => tagsOf(one).length) && ((one) => chips([...new Set(tagsOf(one))].slice(0, 8))),
    },
    ifEmpty,
  );
}
