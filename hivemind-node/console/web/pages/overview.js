// The state of the whole cluster at a glance.

import { session } from "../access.js";
import { v1 } from "../api.js";
import { h } from "../dom.js";
import { count, number, size } from "../format.js";
import { resource } from "../live.js";
import { clusterMap, legend } from "../parts/cluster-map.js";
import { historyCard } from "../parts/entries.js";
import { liveHosts } from "../parts/host-list.js";
import { badge, card, heading, pending, problemList, table, tile } from "../widgets.js";

/** @param {Voters["groups"][number]} group */
const survives = (group) => (group.has_quorum ? count(group.tolerated_failures, "failure") : "no quorum");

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
  /** @type {Record<string, (copy: CopyProgress) => Child>} */
  const columns = { Region: ({ region }) => region, Host: ({ member }) => member.name ?? member.id, Progress: progressOf };
  const rows = table(copies, ({ region, member }) => `${region}/${member.id}`, columns, "");
  return copies.length > 0 && card("Transfers and repairs", rows);
}

/** @type {Page} */
export function overview(signal) {
  const hosts = liveHosts(signal);
  /** @type {import("../live.js").Resource<Voters>} */
  const voters = resource(signal, v1(["voters"]), 5000);
  /** @type {import("../live.js").Resource<{problems: Problem[], complete: boolean}>} */
  const problems = resource(signal, v1(["problems"]));
  const history = historyCard(signal, "Last changes", {}, ({ kind }) => {
    if (kind === "problem") problems.refresh();
    if (kind === "election" || kind === "member") voters.refresh();
  });
  return () => {
    if (session.access && !session.access.right)
      return [heading("Overview"), card("Your credential has only grants on records", h("a", { href: "#/keys" }, "Open the keys"))];
    const [all, found, groups] = [hosts.all(), problems.data?.problems, voters.data?.groups];
    const [weakest] =
      groups
        ?.filter(({ region }) => !region || region === "global")
        .toSorted((a, b) => Number(a.has_quorum) - Number(b.has_quorum) || a.tolerated_failures - b.tolerated_failures) ?? [];
    return [
      heading("Overview", session.access?.lite && h("span.note", {}, "This is hivemind-lite. Choose a host to kill or isolate it.")),
      h(
        "div.tiles",
        {},
        tile("Hosts up", all ? number(all.filter(({ state }) => state === "up").length) : "…", all && `of ${number(all.length)}`),
        tile("Leader", voters.data ? (voters.data.leader?.name ?? "none") : "…", voters.data && `term ${voters.data.term}`),
        tile("Survives", weakest ? survives(weakest) : "…", weakest && `among ${count(weakest.copies.length, "voter")}`),
        tile(
          "Problems",
          found ? new Set(found.map(({ message }) => message)).size : "…",
          problems.data?.complete ? "in the whole cluster" : "some hosts have not reported yet",
        ),
      ),
      Boolean(found?.length) && card("Problems", problemList(found ?? [])),
      progressCard(voters.data?.progress ?? []),
      card("Cluster", all ? clusterMap(all, voters.data?.leader?.name) : pending(hosts.members), all && legend(all)),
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
                  Group: ({ region }) => region ?? "members",
                  Voters: ({ copies }) =>
                    copies.map(({ member, state }) =>
                      badge(state, `${member.name ?? member.id}${state === "current" ? "" : `: ${state.replace("_", " ")}`}`),
                    ),
                  Survives: survives,
                },
                "No voter answers.",
              )
            : pending(voters),
        ),
      ),
    ];
  };
}
