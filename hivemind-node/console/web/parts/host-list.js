// Members and failed hosts with their states, and what an operator can do with them.

import { has, session } from "../access.js";
import { post, v1 } from "../api.js";
import { action } from "../dialogs.js";
import { liveList, resource } from "../live.js";

/** The worst first. */
export const HOST_STATES = ["failed", "unreachable", "restarting", "unknown", "drained", "up"];

/** @param {Member} member @returns {Host} */
export const hostOf = (member) => ({
  name: member.name,
  state: member.state === "reachable" ? (member.drained ? "drained" : "up") : member.state,
  member,
});

/** @param {AbortSignal} signal @returns {import("../live.js").Resource<{failed: {name: string, failed_ms: number}[]}>} */
export const failedHosts = (signal) => resource(signal, v1(["failed"]));

/** @param {AbortSignal} signal */
export function liveHosts(signal) {
  const failed = failedHosts(signal);
  const members = liveList(signal, v1(["members"]), "member", (/** @type {Member} */ { name }) => name, failed.refresh);
  /** Sorted by name. @returns {Host[] | undefined} */
  const all = () => {
    const { items } = members;
    const gone = (failed.data?.failed ?? []).filter(({ name }) => !items?.has(name)).map((host) => ({ ...host, state: "failed" }));
    return items && [...[...items.values()].map(hostOf), ...gone].toSorted((a, b) => (a.name < b.name ? -1 : 1));
  };
  return { members, all };
}

/** @param {string} name @param {boolean} isDrained */
export function drainButton(name, isDrained) {
  if (!session.access?.manages_hosts && !(has("admin") && name === session.status?.name)) return false;
  if (isDrained) return action("Resume host", () => post(v1(["members", name, "resume"])));
  const question = {
    title: `Drain ${name}?`,
    text: "DNS and proxies stop sending clients to all services of this host.",
    field: "Reason, for other operators",
  };
  return action("Drain host", (reason) => post(v1(["members", name, "drain"]), { reason: reason || undefined }), question);
}

/** @type {Record<string, [label: string, warning?: string]>} */
const LITE_ACTIONS = {
  kill: ["Kill", "It stops as in a crash. Watch its neighbors notice that, the voters remove it, and its services leave DNS."],
  isolate: ["Isolate", "It keeps running, but reaches no other node until you reconnect it."],
  start: ["Start"],
  heal: ["Reconnect"],
};

/** The buttons of a host. @param {AbortSignal} signal */
export function hostButtons(signal) {
  /** @type {import("../live.js").Resource<Record<string, string[]>> | undefined} */
  let nodes;
  return (/** @type {Host} */ { name, member }) => {
    if (session.access?.lite && has("write")) nodes ??= resource(signal, "lite/nodes");
    const button = (/** @type {string} */ verb) => {
      const [label, text] = LITE_ACTIONS[verb];
      return action(
        label,
        () => post(`lite/nodes/${name}/${verb}`).finally(nodes?.refresh),
        text ? { title: `${label} ${name}?`, text } : undefined,
      );
    };
    const verbs = nodes?.data?.[name];
    return [member && drainButton(name, member.drained), Array.isArray(verbs) && verbs.map(button)];
  };
}
