// All hosts with their states, also those that are down, and what an operator can do with them.

import { has, session } from "../access.js";
import { post, v1 } from "../api.js";
import { action } from "../dialogs.js";
import { liveList, resource } from "../live.js";
import { drainQuestion } from "./drain-question.js";

/** The worst first. */
export const HOST_STATES = ["down", "cut off", "restarting", "unknown", "drained", "up"];

/** @param {Member} member */
function stateOf({ state, drained, cut_off }) {
  if (cut_off) return "cut off";
  if (state === "reachable") return drained ? "drained" : "up";
  return state === "unreachable" ? "down" : state;
}

/** Sorted by name. The list of members is the newer one. @param {Iterable<Member>} members @param {FailedHost[]} failed */
export function hostsOf(members, failed) {
  /** @type {Map<string, Host>} */
  const hosts = new Map(failed.map((host) => [host.name, { ...host, state: "down", isMember: false }]));
  for (const member of members) {
    const { name } = member;
    hosts.set(name, { name, state: stateOf(member), member, isMember: true });
  }
  return [...hosts.values()].toSorted((a, b) => (a.name < b.name ? -1 : 1));
}

/** Empty for a host without a site. @param {Host} host */
export const siteOf = ({ member }) => member?.site ?? "";

/** The sites by name, each with its hosts. Empty if no host has a site. @param {Host[]} hosts */
export const sitesOf = (hosts) => (hosts.some(siteOf) ? [...Map.groupBy(hosts, siteOf)].toSorted(([a], [b]) => (a < b ? -1 : 1)) : []);

/** The API lists regions among the roles. @param {string[]} roles */
export const roleNames = (roles) => roles.map((role) => role.replace(/^region-/, "region "));

/** @param {AbortSignal} signal @returns {import("../live.js").Resource<{failed: FailedHost[]}>} */
export const failedHosts = (signal) => resource(signal, v1(["failed"]));

/** @param {AbortSignal} signal */
export function liveHosts(signal) {
  const failed = failedHosts(signal);
  /** A former member stays until a newer list says whether it has failed. @type {{member: Member, removedAt: number}[]} */
  let former = [];
  const members = liveList(signal, v1(["members"]), "member", (/** @type {Member} */ { name }) => name, {
    synced: failed.refresh,
    removed: (member) => {
      former.push({ member, removedAt: performance.now() });
      failed.refresh();
    },
  });
  const all = () => {
    if (!members.items || !(failed.data || failed.refusal || !failed.isCurrent())) return undefined;
    former = former.filter(({ removedAt }) => removedAt > (failed.askedAt ?? Infinity));
    return hostsOf([...former.map(({ member }) => member), ...members.items.values()], failed.data?.failed ?? []);
  };
  return { members, all };
}

/** @param {string} name @param {boolean} isDrained */
export function drainButton(name, isDrained) {
  if (!session.access?.manages_hosts && !(has("admin") && name === session.status?.name)) return false;
  if (isDrained) return action("Resume host", () => post(v1(["members", name, "resume"])));
  const effect = "DNS and proxies stop sending clients to all services of this host.";
  const question = () => drainQuestion(`Drain ${name}?`, effect, ({ host }) => host === name);
  return action("Drain host", (reason) => post(v1(["members", name, "drain"]), { reason: reason || undefined }), question);
}

/** @param {Host} host */
export function removeButton({ name, state, member, isMember }) {
  const text = [
    state !== "down" && isMember && "This host is not down. ",
    member?.voting_status === "voter" && "It is a voter, so the cluster may survive fewer failures afterwards. ",
    member?.roles.includes("nginx") && "Its nginx keeps serving a frozen list of instances, so send its clients to another proxy. ",
    "The cluster forgets the host and its services, and frees its name. To return, it must join again with an empty data directory. ",
    "Its join token stays valid.",
  ];
  // With the id, the node refuses if another machine has taken the name meanwhile.
  const body = { keep_token: true, id: isMember ? member?.id : undefined };
  const remove = () => post(v1(["members", name, "evict"]), body);
  return session.access?.manages_hosts && action("Remove host", remove, { title: `Remove ${name}?`, text });
}

/** @type {Record<string, [label: string, warning?: string]>} */
const LITE_ACTIONS = {
  kill: ["Kill", "It stops as in a crash. Watch its neighbors notice that, the host turn red, and its services leave DNS."],
  isolate: ["Isolate", "It keeps running, but reaches no other node until you reconnect it."],
  start: ["Start"],
  heal: ["Reconnect"],
};

/** The buttons of a host. @param {AbortSignal} signal */
export function hostButtons(signal) {
  /** @type {import("../live.js").Resource<Record<string, string[]>> | undefined} */
  let nodes;
  return (/** @type {Host} */ { name, member, isMember }) => {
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
    return [isMember && member && drainButton(name, member.drained), Array.isArray(verbs) && verbs.map(button)];
  };
}
