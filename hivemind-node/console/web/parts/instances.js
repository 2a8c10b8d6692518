// The instances of services, and why clients get them or not.

import { has, session } from "../access.js";
import { post, v1 } from "../api.js";
import { action } from "../dialogs.js";
import { h } from "../dom.js";
import { count } from "../format.js";
import { liveList } from "../live.js";
import { href } from "../router.js";
import { table } from "../table.js";
import { advice, badge, chips, link, rankOf, withRunLinks } from "../widgets.js";
import { drainQuestion } from "./drain-question.js";
import { drainButton } from "./host-list.js";

export const NO_SERVICES = "No services yet. On a host, run `hivemind service create web --port 8080`.";

const ONLY_ON_ITS_HOST =
  "To drain or resume only one instance, run `hivemind service drain NAME:PORT` or `hivemind service resume NAME:PORT` on its host.";

/** @param {Instance} instance */
export const keyOf = ({ name, host, port, id }) => `${name}/${host}/${port}/${id ?? ""}`;

/** @param {AbortSignal} signal */
export const liveInstances = (signal) => liveList(signal, v1(["services"], { down: "true" }), "service", keyOf);

/** @param {Instance} instance */
const isDrained = ({ status }) => status === "draining" || status === "maintenance";

/** The status of a drained instance says nothing about its checks. @param {Instance} instance */
const failsBehindDrain = (instance) =>
  isDrained(instance) && !instance.down_since_ms && Object.values(instance.checks ?? {}).some(({ status }) => status === "failing");

/** @param {Instance} instance */
export function healthOf(instance) {
  if (instance.lost_listener) return "lost listener";
  if (failsBehindDrain(instance)) return "drained, failing";
  return isDrained(instance) ? "drained" : instance.status.replace("unknown", "down");
}

/** A link to the rollout that has installed it. @param {Instance} instance */
export const releaseOf = ({ release, release_run }) =>
  release ? h("a", { href: href("runs", { name: release_run }) }, release) : h("span.note", {}, "unknown");

/** Only the node of a host can drain a single instance. @param {Instance} instance */
function buttons(instance) {
  const { name, host, port, id, status, member_id, down_since_ms } = instance;
  const path = (/** @type {string} */ verb) => v1(["host", id ? "instances" : "services", id ?? `${name}:${port}`, verb]);
  const effect = instance.worker
    ? "A failing check of this worker is then no longer a problem. Its process keeps running."
    : "DNS and proxies stop sending clients to this instance.";
  const question = () => drainQuestion(`Drain ${name} on ${host}?`, effect, (other) => keyOf(other) === keyOf(instance));
  const single =
    status === "draining"
      ? action("Resume", () => post(path("resume")))
      : action("Drain", (reason) => post(path("drain"), { reason: reason || undefined }), question);
  return [host === session.status?.name && single, member_id && !down_since_ms && drainButton(host, status === "maintenance")];
}

/** @param {Instance[]} instances @param {"service" | "host"} by @param {string} ifEmpty */
export function instanceTable(instances, by, ifEmpty) {
  const sorted = instances.toSorted((a, b) => Number(!a.reason) - Number(!b.reason) || (a.host < b.host ? -1 : 1));
  const rows = table(
    sorted,
    keyOf,
    {
      Service: by === "service" && (({ name }) => link("services", name)),
      Host: by === "host" && (({ host, member_id }) => (member_id ? link("hosts", host) : host)),
      Health: {
        cell: (one) => [
          badge(healthOf(one)),
          one.crashes !== undefined && badge("warning", `crashed ${count(one.crashes, "time")}`),
          one.output && !one.reason?.includes(one.output) && h("p.note", {}, withRunLinks(one.output)),
        ],
        order: (one) => rankOf(healthOf(one)),
      },
      Release: instances.some(({ release }) => release) && { cell: releaseOf, order: ({ release }) => release },
      Address: ({ name, port, address, host_name, withheld_addresses, tags, all_tags, meta, id, worker }) => [
        worker ? "None (worker)" : h("span.mono", {}, host_name ? `${host_name}:${port}` : (address ?? `port ${port}`)),
        withheld_addresses && h("span.note", {}, ` at ${withheld_addresses.join(", ")} in its site`),
        " ",
        chips([...(all_tags ?? tags), ...Object.entries(meta ?? {}).map(([key, value]) => `${key}=${value}`)]),
        id && id !== (worker ? name : `${name}:${port}`) && h("p.note", {}, id),
      ],
      "In DNS and nginx": ({ served, only_in_dns, reason }) => [
        served ? "Yes" : only_in_dns ? "In DNS" : "No",
        reason && h("span.note", {}, served ? ", but only because " : ": ", advice(reason)),
      ],
      Actions: has("admin") && buttons,
    },
    ifEmpty,
  );
  const hasRemote = has("admin") && instances.some(({ host, member_id }) => member_id && host !== session.status?.name);
  return [rows, hasRemote && h("footer.note", {}, h("span", {}, advice(ONLY_ON_ITS_HOST)))];
}
