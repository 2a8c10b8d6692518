// All hosts, and one with everything that is known about it.

import { has, lackOfRights, session } from "../access.js";
import { v1 } from "../api.js";
import { h } from "../dom.js";
import { matches } from "../format.js";
import { resource } from "../live.js";
import { descriptions, followDescriptions, labelsOf } from "../parts/descriptions.js";
import { historyCard } from "../parts/entries.js";
import { HOST_STATES, failedHosts, hostButtons, hostsOf, liveHosts, removeButton, roleNames, siteOf, sitesOf } from "../parts/host-list.js";
import { NO_SERVICES, instanceTable, liveInstances } from "../parts/instances.js";
import { concernsHost, problemCard } from "../parts/problems.js";
import { here, href, param } from "../router.js";
import { table } from "../table.js";
import { advice, badge, card, chips, choice, empty, facts, field, heading, hint, link, pending, time, withRunLinks } from "../widgets.js";

/** @type {Page} */
export const hosts = (signal) => (param("name") ? oneHost(signal) : allHosts(signal));

/** @param {Host} host */
function rolesOf({ name, member }) {
  const roles = member ? [member.voting_status, ...roleNames(member.roles)].filter((role) => role !== "none") : [];
  return descriptions.ephemeral?.has(name) ? [...roles, "ephemeral"] : roles;
}

/** @param {Host} host */
const stateOf = ({ state, member }) => [badge(state), h("span.note", {}, withRunLinks(member?.drain_reason ?? ""))];

/** @param {Host} host */
const versionOf = ({ name }) => descriptions.byName?.get(name)?.version;

/** @param {Host} host */
function version(host) {
  if (!descriptions.byName && !descriptions.failure) return "…";
  return versionOf(host) ?? h("span.note", { title: "The host has not reported its version yet" }, "unknown");
}

/** The neighbors of a host that is up probe it all the time. @param {Host} host */
function lastContactOf({ name, state, failed_ms }) {
  if (state === "up" || state === "drained") return Infinity;
  return descriptions.byName?.get(name)?.last_contact_ms ?? failed_ms;
}

/** @param {Host} host */
function lastContact(host) {
  const ms = lastContactOf(host);
  if (ms === undefined) return h("span.note", {}, "unknown");
  return ms === Infinity ? "now" : time(ms);
}

/** @param {Host} host */
const labelLinks = ({ name }) => labelsOf(name).map((label) => h("a.chip", { href: href("hosts", { label }) }, label));

/** @param {Host} host */
const siteLink = (host) => siteOf(host) && h("a", { href: href("hosts", { site: siteOf(host) }) }, siteOf(host));

/** @param {Member} member @param {string} [addresses] */
const addressText = (member, addresses) => [addresses, member.behind_nat && "behind NAT"].filter(Boolean).join(" ");

const descriptionHint = () => hint(descriptions.failure && `Versions and labels are missing or old: ${descriptions.failure}`);

function rightsNote() {
  const lack = lackOfRights("remove a host");
  return lack && h("p.note", {}, advice(lack));
}

/** @type {Page} */
function allHosts(signal) {
  const list = liveHosts(signal);
  const buttons = hostButtons(signal);
  const neighborhood = param("neighborhood");
  const label = param("label");
  followDescriptions(signal);
  const hostTable = (/** @type {Host[]} */ found) =>
    table(
      found.toSorted((a, b) => HOST_STATES.indexOf(a.state) - HOST_STATES.indexOf(b.state) || siteOf(a).localeCompare(siteOf(b))),
      ({ name }) => name,
      {
        Host: { cell: ({ name }) => link("hosts", name), order: ({ name }) => name },
        Site: found.some(siteOf) && { cell: siteLink, order: siteOf },
        State: { cell: stateOf, order: ({ state }) => HOST_STATES.indexOf(state) },
        "Last contact": { cell: lastContact, order: lastContactOf },
        Version: { cell: version, order: versionOf },
        Roles: (host) => chips(rolesOf(host)),
        Labels: found.some(({ name }) => labelsOf(name).length) && labelLinks,
        Address: ({ member }) => h("span.mono", {}, member && addressText(member, member.addresses[0])),
        Actions: has(session.access?.lite ? "write" : "admin") && ((host) => [buttons(host), host.state === "down" && removeButton(host)]),
      },
      "No host matches. To add one, run `hivemind token create`.",
    );
  return () => {
    const search = param("search");
    const state = param("state");
    const site = param("site");
    const sites = sitesOf(list.all() ?? []).flatMap(([name]) => name || []);
    const isFound = (/** @type {Host} */ host) =>
      (!state || host.state === state) &&
      (!site || siteOf(host) === site) &&
      (!neighborhood || String(host.member?.neighborhood) === neighborhood) &&
      (!label || labelsOf(host.name).includes(label)) &&
      (!search || matches(search, host.name, versionOf(host), ...labelsOf(host.name), ...rolesOf(host), ...(host.member?.addresses ?? [])));
    const found = list.all()?.filter(isFound);
    return [
      heading(
        `Hosts${neighborhood && ` of neighborhood ${neighborhood}`}${label && ` with the label ${label}`}`,
        (neighborhood || label) && h("a", { href: here({ neighborhood: "", label: "" }) }, "All hosts"),
        field("Name, label or role", "search"),
        sites.length > 0 && choice("Site", "site", [["", "All sites"], ...sites]),
        choice("State", "state", [["", "All states"], ...HOST_STATES]),
      ),
      h("section.card", {}, descriptionHint(), found ? hostTable(found) : pending(list.members)),
      rightsNote(),
    ];
  };
}

/** @param {Host} host */
function hostFacts(host) {
  const { member } = host;
  const labels = labelLinks(host);
  const ofMember = member && {
    Roles: chips(rolesOf(host)),
    Addresses: h("span.mono", {}, addressText(member, member.addresses.join(", "))),
    Grants: member.grants.length ? chips(member.grants) : "none",
  };
  return facts({
    State: stateOf(host),
    ...(siteOf(host) ? { Site: siteLink(host) } : {}),
    "Last contact": lastContact(host),
    Version: version(host),
    Labels: labels.length ? labels : "none",
    ...ofMember,
  });
}

/** @type {Page} */
function oneHost(signal) {
  const name = param("name");
  const instances = liveInstances(signal);
  const buttons = hostButtons(signal);
  const failed = failedHosts(signal);
  /** @type {import("../live.js").Resource<{member?: Member}>} */
  const details = resource(signal, v1(["members", name, "history"]));
  /** @type {import("../live.js").Resource<{causes: Problem[]}>} */
  const problems = resource(signal, v1(["problems"]));
  /** @type {import("../live.js").Resource<{contents: {kind: string, json?: unknown, base64?: string}[]}>} */
  const config = resource(signal, v1(["configs", name], { down: "true" }));
  const history = historyCard(signal, "History", { host: name }, () =>
    [details, problems, config, failed].forEach(({ refresh }) => refresh()),
  );
  followDescriptions(signal);
  return () => {
    const member = details.data?.member;
    const listed = hostsOf(member ? [member] : [], failed.data?.failed ?? []).find((one) => one.name === name);
    const host = listed ?? { name, state: "not a member", isMember: false };
    const own = [...(instances.items?.values() ?? [])].filter((one) => one.host === name);
    const services = instanceTable(own, "service", member ? NO_SERVICES : "No services of this host are known.");
    const sections = Object.fromEntries(config.data?.contents.map(({ kind, json, base64 }) => [kind, json ?? base64]) ?? []);
    const noConfig = member ? "It publishes nothing. The role `host` does that." : "No config of this host is known.";
    return [
      heading(name, buttons(host), (listed || descriptions.byName?.has(name)) && removeButton(host)),
      host.state === "down" &&
        h("p.banner.bad", {}, h("strong", {}, "This host is down."), "Its addresses, roles and services are the last known ones."),
      host.state === "cut off" &&
        h("p.banner", {}, h("strong", {}, "This host is partitioned from the voters."), "It may still work in its site."),
      hint(problems.refusal && `Its problems are unknown: ${problems.refusal}`),
      problemCard(problems.data?.causes.filter((one) => concernsHost(one, name, member?.site)) ?? [], problems.isCurrent()),
      h(
        "div.columns.narrow",
        {},
        card("Host", [descriptionHint(), listed || details.data ? hostFacts(host) : pending(details)]),
        history(),
      ),
      card("Services", instances.items ? services : pending(instances)),
      card(
        "Config",
        config.data
          ? h("pre", { tabindex: 0 }, JSON.stringify(sections, null, 2))
          : config.status === 404
            ? empty(noConfig)
            : pending(config),
      ),
      rightsNote(),
    ];
  };
}
