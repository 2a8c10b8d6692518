// What each host last said about itself: version, labels and DNS zone. All views share one copy, because it rarely changes.

import { session } from "../access.js";
import { get, getAll, v1 } from "../api.js";
import { messageOf } from "../format.js";
import { repeat } from "../live.js";

const MIN_INTERVAL_MS = 3000;
/** A large cluster is asked less often: 10,000 hosts every 100 s. */
const INTERVAL_PER_HOST_MS = 10;

/** @type {{byName?: Map<string, Description>, ephemeral?: Set<string>, failure?: string}} */
export const descriptions = {};
let validUntil = 0;

/** A failure leaves the rest of a view current: it needs neither a voter nor this grant. @param {AbortSignal} signal */
export async function loadDescriptions(signal) {
  if (performance.now() < validUntil) return;
  // Each refusal would be a line in the audit log.
  if (session.access?.grants?.length === 0) {
    descriptions.failure = "your credential has no grants";
    return;
  }
  const byName = new Map();
  try {
    let after = "";
    do {
      /** @type {{hosts: Description[]}} */
      const { hosts } = await get(v1(["targets"], { after }), signal);
      for (const host of hosts) byName.set(host.name, host);
      after = hosts.at(-1)?.name ?? "";
    } while (after);
    descriptions.byName = byName;
    if (session.access?.manages_hosts) {
      /** @type {{name: string, ephemeral?: boolean}[]} */
      const admitted = await getAll("admitted", signal, {}, "hosts");
      descriptions.ephemeral = new Set(admitted.filter((host) => host.ephemeral).map((host) => host.name));
    }
    descriptions.failure = undefined;
    validUntil = performance.now() + byName.size * INTERVAL_PER_HOST_MS;
  } catch (error) {
    if (!signal.aborted) descriptions.failure = messageOf(error);
  }
}

/** @param {AbortSignal} signal */
export const followDescriptions = (signal) => void repeat(signal, MIN_INTERVAL_MS, () => loadDescriptions(signal));

/** @param {string} name */
export const labelsOf = (name) => descriptions.byName?.get(name)?.labels ?? [];

/** The zones of the DNS servers without the final dot, and the reason if there is none. */
export function dnsZones() {
  if (!descriptions.byName) return { zones: [], reason: descriptions.failure ? `unknown: ${descriptions.failure}` : "…" };
  const servers = [...descriptions.byName.values()].filter(({ roles }) => roles.includes("dns_processor"));
  // A server that is down may have missed a change of the zone.
  const running = servers.filter(({ reachable }) => reachable);
  const zones = (running.length ? running : servers).flatMap(({ dns_zone }) => dns_zone?.slice(0, -1) ?? []);
  const reason = servers.length ? "unknown: no DNS server has reported its zone yet" : "none: no host has the role `dns_processor`";
  return { zones: [...new Set(zones)], reason };
}
