// All hosts, and one with everything that is known about it.

import { has, session } from "../access.js";
import { v1 } from "../api.js";
import { h } from "../dom.js";
import { matches } from "../format.js";
import { resource } from "../live.js";
import { historyCard } from "../parts/entries.js";
import { HOST_STATES, failedHosts, hostButtons, hostOf, liveHosts } from "../parts/host-list.js";
import { NO_SERVICES, instanceTable, liveInstances } from "../parts/instances.js";
import { here, param } from "../router.js";
import { badge, card, chips, choice, empty, facts, field, heading, link, pending, problemList, table, time } from "../widgets.js";

/** @type {Page} */
export const hosts = (signal) => (param("name") ? oneHost(signal) : allHosts(signal));

/** @param {Member | undefined} member */
const rolesOf = (member) => (member ? [member.voting_status, ...member.roles].filter((role) => role !== "none") : []);

/** @param {Host} host */
const stateOf = ({ state, failed_ms, member }) => [badge(state), h("span.note", {}, failed_ms ? time(failed_ms) : member?.drain_reason)];

/** @type {Page} */
function allHosts(signal) {
  const [list, buttons] = [liveHosts(signal), hostButtons(signal)];
  return () => {
    const [search, wanted, neighborhood] = [param("search"), param("state"), param("neighborhood")];
    const isFound = (/** @type {Host} */ { name, state, member }) =>
      (!wanted || state === wanted) &&
      (!neighborhood || String(member?.neighborhood) === neighborhood) &&
      matches(search, name, ...rolesOf(member), ...(member?.addresses ?? []));
    const found = list
      .all()
      ?.filter(isFound)
      .toSorted((a, b) => HOST_STATES.indexOf(a.state) - HOST_STATES.indexOf(b.state));
    return [
      heading(
        neighborhood ? `Hosts of neighborhood ${neighborhood}` : "Hosts",
        neighborhood && h("a", { href: here({ neighborhood: "" }) }, "All hosts"),
        field("Name, role or address", "search"),
        choice("State", "state", [["", "All states"], ...HOST_STATES]),
      ),
      h(
        "section.card",
        {},
        found
          ? table(
              found,
              ({ name }) => name,
              {
                Host: ({ name }) => link("hosts", name),
                State: stateOf,
                Roles: ({ member }) => chips(rolesOf(member)),
                Address: ({ member }) => h("span.mono", {}, member && (member.addresses[0] ?? "behind NAT")),
                Actions: has(session.access?.lite ? "write" : "admin") && buttons,
              },
              "No host matches. To add one, run `hivemind token create`.",
            )
          : pending(list.members),
      ),
    ];
  };
}

/** A valid name shortly before this one, because the list of labels starts after a name. @param {string} name */
function nameBefore(name) {
  const [stem, last] = [name.slice(0, -1), parseInt(name.slice(-1), 36)];
  return last > 0 ? (stem + (last - 1).toString(36)).padEnd(63, "z") : stem.replace(/-+$/, "");
}

/** @type {Page} */
function oneHost(signal) {
  const [name, instances, buttons, failed] = [param("name"), liveInstances(signal), hostButtons(signal), failedHosts(signal)];
  /** @type {import("../live.js").Resource<{member?: Member, problems?: Problem[]}>} */
  const details = resource(signal, v1(["members", name, "history"]));
  /** @type {import("../live.js").Resource<{seq: number, contents: {kind: string, json?: unknown, base64?: string}[]}>} */
  const config = resource(signal, v1(["configs", name]));
  /** @type {import("../live.js").Resource<{hosts: {name: string, labels: string[]}[]}>} */
  const targets = resource(signal, v1(["targets"], { after: nameBefore(name) }), 60_000);
  const history = historyCard(signal, "History", { host: name }, () => [details, config, failed].forEach(({ refresh }) => refresh()));
  return () => {
    const [member, problems = []] = [details.data?.member, details.data?.problems];
    const failure = failed.data?.failed.find((one) => one.name === name);
    const host = member ? hostOf(member) : { name, state: failure ? "failed" : "not a member", ...failure };
    const labels = targets.data?.hosts.find((one) => one.name === name)?.labels ?? [];
    const sections = Object.fromEntries(config.data?.contents.map(({ kind, json, base64 }) => [kind, json ?? base64]) ?? []);
    const known = member && {
      Roles: chips(rolesOf(member)),
      Addresses: h("span.mono", {}, member.addresses.join(", ") || "behind NAT"),
      Grants: chips(member.grants),
      Neighborhood: member.neighborhood,
      Id: member.id,
    };
    return [
      heading(name, buttons(host)),
      problems.length > 0 && card("Problems", problemList(problems)),
      card(
        "Services",
        instances.items
          ? instanceTable(
              [...instances.items.values()].filter((one) => one.host === name),
              "service",
              member ? NO_SERVICES : "Only members have services.",
            )
          : pending(instances),
      ),
      h(
        "div.columns",
        {},
        history(),
        card(
          "Host",
          details.data ? facts({ State: stateOf(host), Labels: labels.length ? chips(labels) : "none", ...known }) : pending(details),
        ),
      ),
      card(
        "Config",
        config.data
          ? h("pre", { tabindex: 0 }, JSON.stringify(sections, null, 2))
          : config.refusal
            ? empty("It publishes nothing. The role `host` does that.")
            : pending(config),
        config.data && h("span.note", {}, `version ${config.data.seq}`),
      ),
    ];
  };
}
