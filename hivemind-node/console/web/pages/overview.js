// The state of the whole cluster at a glance.

import { session } from "../access.js";
import { v1 } from "../api.js";
import { h } from "../dom.js";
import { count, number, size } from "../format.js";
import { resource } from "../live.js";
import { clusterMap, legend } from "../parts/cluster-map.js";
import { historyCard } from "../parts/entries.js";
import { liveHosts } from "../parts/host-list.js";
import { liveInstances } from "../parts/instances.js";
import { isFault, problemCard } from "../parts/problems.js";
import { rolloutCard } from "../parts/run-list.js";
import { serviceTable, servicesOf } from "../parts/service-list.js";
import { table } from "../table.js";
import { advice, badge, card, heading, pending, tile, time } from "../widgets.js";

/** @param {Voters["groups"][number]} group */
const survives = (group) => (group.has_quorum ? count(group.tolerated_failures, "failure") : "no quorum");

/** When the copies of a group were last found equal. @param {Voters["groups"][number]} group @param {CopyComparison[]} comparisons */
function foundEqual({ region, copies }, comparisons) {
  const comparison = comparisons.find((one) => one.region === region);
  if (comparison?.rewritten?.length) return badge("down", `rewritten on ${comparison.rewritten.join(", ")}`);
  if (copies.length < 2) return "one replica";
  if (comparison?.last?.differing.length) return badge("down", `differs on ${comparison.last.differing.join(", ")}`);
  return comparison?.equal_at_ms ? time(comparison.equal_at_ms) : "not yet";
}

/** @param {{region?: string}} group @param {StateMachine[]} machines */
function groupName({ region }, machines) {
  if (!region) return "cluster";
  return machines.some(({ name }) => name === region) ? `state machine ${region}` : `region ${region}`;
}

/** @param {StateMachine[]} machines */
function versionCard(machines) {
  const rows = table(
    machines,
    ({ name }) => name,
    {
      Name: ({ name }) => name,
      Version: ({ version }) => String(version ?? "unknown"),
      "Next version": ({ newest_version, held_back_by }) =>
        held_back_by.length > 0 ? `${newest_version} waits for a newer program on ${held_back_by.join(", ")}` : "none",
    },
    "",
  );
  return machines.length > 0 && card("State machines", rows);
}

/** The sites whose loss would stop a group. Empty if there are none. @param {Placement} placement */
function neededSites({ sites }) {
  const names = sites.filter(({ needed }) => needed).map(({ site }) => site ?? "the hosts without a site");
  return names.join(" or ");
}

/** The note below the failures that a group survives. @param {Voters["groups"][number]} group @param {Placement[]} placements */
function survivalNote(group, placements) {
  const placement = placements.find(({ region }) => region === group.region);
  if (!group.has_quorum || !placement?.sites.length) return `among ${count(group.copies.length, "voter")}`;
  const needed = neededSites(placement);
  return needed ? `not the loss of ${needed}` : "or the loss of any one site";
}

/** @param {Voters} voters */
function placementCard({ placements = [], state_machines = [], leader: clusterLeader }) {
  const withSites = placements.filter(({ sites }) => sites.length > 0);
  const rows = table(
    withSites,
    ({ region }) => region ?? "",
    {
      Group: (group) => groupName(group, state_machines),
      Votes: ({ sites }) => sites.map(({ site, voters }) => `${site ?? "no site"}: ${voters.length}`).join(", "),
      "Stopped by the loss of": (placement) => neededSites(placement) || "no single site",
      Leader: ({ region, leader, leader_site, ship }) => {
        const name = ship ? "known only aboard" : ((region ? leader : clusterLeader)?.name ?? "none");
        return leader_site ? `${name} (prefers ${leader_site})` : name;
      },
    },
    "",
  );
  return withSites.length > 0 && card("Votes by site", rows);
}

/** @param {CopyProgress} copy */
function progressOf(copy) {
  const fetched = size(copy.fetched_bytes);
  if (copy.expected_bytes !== undefined) {
    // The total is an estimate, so it can be too low.
    const total = Math.max(copy.expected_bytes, copy.fetched_bytes, 1);
    return [h("progress", { value: copy.fetched_bytes / total, "aria-label": "Fetched" }), ` ${fetched} of about ${size(total)}`];
  }
  const records = count(copy.missing_records, "record");
  if (copy.needs_salvage) return `waits for the salvage of ${records}`;
  return `${count(copy.damaged_files, "damaged file")} and ${records} left, ${fetched} fetched`;
}

/** @param {CopyProgress[]} copies */
function progressCard(copies) {
  const rows = table(
    copies,
    ({ region, member }) => `${region}/${member.id}`,
    {
      Region: ({ region }) => region,
      Host: ({ member }) => member.name ?? member.id,
      Progress: { cell: progressOf, order: (copy) => copy.fetched_bytes },
    },
    "",
  );
  return copies.length > 0 && card("Transfers and repairs", rows);
}

/** Stands for a figure that has not arrived. @param {string} label @param {{refusal?: string}} source */
const pendingTile = (label, { refusal }) => tile(label, refusal ? "unknown" : "…", advice(refusal ?? ""));

/** Counts the items in good states. It is red if one is down. @param {string} label @param {{state: string}[]} items @param {string[]} good */
function stateTile(label, items, good) {
  const byState = Map.groupBy(items, ({ state }) => state);
  const others = [...byState].filter(([state]) => state !== good[0]).map(([state, some]) => `${number(some.length)} ${state}`);
  const share = `${number(items.filter(({ state }) => good.includes(state)).length)} of ${number(items.length)}`;
  return tile(label, share, others.join(", ") || "none down", byState.has("down"));
}

/** @param {Voters} voters */
function voterTiles({ leader, groups, placements = [] }) {
  const [weakest] = groups
    .filter(({ region }) => !region || region === "global")
    .toSorted((a, b) => Number(a.has_quorum) - Number(b.has_quorum) || a.tolerated_failures - b.tolerated_failures);
  return [
    tile("Leader", leader?.name ?? "none", "of the voters", !leader),
    weakest
      ? tile("Survives", survives(weakest), survivalNote(weakest, placements), !weakest.has_quorum)
      : pendingTile("Survives", { refusal: "no voter answers" }),
  ];
}

/** A failure becomes a problem only if it lasts. @param {{causes: Problem[], complete: boolean}} problems @param {boolean} isAnyDown */
function problemTile({ causes, complete }, isAnyDown) {
  const faults = causes.filter(isFault).length;
  if (!complete) return tile("Problems", faults || "None yet", "some hosts have not reported yet", faults > 0);
  if (faults === 0 && isAnyDown) return tile("Problems", "None yet", "something is down, which counts if it lasts");
  return tile("Problems", faults, "in the whole cluster", faults > 0);
}

/** @type {Page} */
export function overview(signal) {
  const hosts = liveHosts(signal);
  const instances = liveInstances(signal);
  /** @type {import("../live.js").Resource<Voters>} */
  const voters = resource(signal, v1(["voters"]), 5000);
  /** @type {import("../live.js").Resource<{causes: Problem[], complete: boolean}>} */
  const problems = resource(signal, v1(["problems"]));
  const rollouts = rolloutCard(signal);
  const history = historyCard(signal, "Last changes", {}, ({ kind }) => {
    if (kind === "problem") problems.refresh();
    if (kind === "election" || kind === "member") voters.refresh();
  });
  return () => {
    if (session.access && !session.access.right)
      return [heading("Overview"), card("Your credential has only grants on records", h("a", { href: "#/keys" }, "Open the keys"))];
    const [all, found, groups] = [hosts.all(), problems.data?.causes, voters.data?.groups];
    const machines = voters.data?.state_machines ?? [];
    const services = instances.items && servicesOf(instances.items.values());
    const failing = services?.filter(({ state }) => state === "down" || state === "degraded") ?? [];
    const isAnyDown = [...(all ?? []), ...failing].some(({ state }) => state === "down");
    return [
      heading("Overview", session.access?.lite && h("span.note", {}, "This is hivemind-lite. Choose a host to kill or isolate it.")),
      h(
        "div.tiles",
        {},
        all ? stateTile("Hosts up", all, ["up", "drained"]) : pendingTile("Hosts up", hosts.members),
        services ? stateTile("Healthy services", services, ["healthy"]) : pendingTile("Healthy services", instances),
        voters.data ? voterTiles(voters.data) : [pendingTile("Leader", voters), pendingTile("Survives", voters)],
        problems.data ? problemTile(problems.data, isAnyDown) : pendingTile("Problems", problems),
      ),
      problemCard(found ?? [], problems.isCurrent()),
      rollouts(),
      failing.length > 0 && card("Failing services", serviceTable(failing, [], "")),
      progressCard(voters.data?.progress ?? []),
      card("Cluster", all ? clusterMap(all, voters.data?.leader?.name) : pending(hosts.members), all && legend(all)),
      voters.data && placementCard(voters.data),
      versionCard(machines),
      h(
        "div.columns",
        {},
        history(),
        card(
          "Quorums",
          groups
            ? table(
                groups,
                ({ region }) => region ?? "",
                {
                  Group: (group) => groupName(group, machines),
                  Voters: ({ copies }) =>
                    copies.map(({ member, state }) =>
                      badge(state, `${member.name ?? member.id}${state === "current" ? "" : `: ${state.replace("_", " ")}`}`),
                    ),
                  Survives: { cell: survives, order: (group) => (group.has_quorum ? group.tolerated_failures : -1) },
                  "Data verified": (group) => foundEqual(group, voters.data?.comparisons ?? []),
                },
                "No voter answers.",
              )
            : pending(voters),
        ),
      ),
    ];
  };
}
