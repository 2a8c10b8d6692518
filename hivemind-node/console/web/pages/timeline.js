// All changes in one list, with a histogram to pick a moment.

import { v1 } from "../api.js";
import { bars } from "../charts.js";
import { h } from "../dom.js";
import { clock } from "../format.js";
import { resource } from "../live.js";
import { entryList, liveTimeline } from "../parts/entries.js";
import { go, here, param } from "../router.js";
import { card, choice, field, heading, pending } from "../widgets.js";

const KINDS = [["", "All kinds"], "member", "election", "health", "drain", "key", "registry", "run", "problem", "cluster"];
const SPANS = [
  ["5min", "5 minutes"],
  ["", "1 hour"],
  ["6h", "6 hours"],
  ["1d", "1 day"],
  ["7d", "7 days"],
  ["30d", "30 days"],
];

/** @type {Page} */
export function timeline(signal) {
  const query = {
    host: param("host"),
    service: param("service"),
    prefix: param("prefix"),
    kind: param("kind"),
    since: param("since") || "1h",
    limit: 100,
  };
  const [until, after] = [param("until"), param("after")];
  const live = liveTimeline(signal, query);
  /** @type {import("../live.js").Resource<Timeline> | undefined} */
  const past = until || after ? resource(signal, v1(["timeline"], { ...query, since: "start", until, after }), 60_000) : undefined;
  return () => {
    const page = past ? past.data : live.page;
    const older = page?.next && h("footer", {}, h("a", { href: here({ after: page.next }) }, "Older entries"));
    return [
      heading(
        "Timeline",
        field("Host", "host", go),
        field("Service", "service", go),
        field("Key prefix", "prefix", go),
        choice("Kind", "kind", KINDS, go),
        choice("Time span", "since", SPANS, go),
      ),
      card(
        "When",
        live.page ? bars(live.page.histogram, Number(until), (end) => here({ until: end, after: "" })) : pending(live),
        h("span.note", {}, "Pick a bar to see what came before. ! marks failures."),
      ),
      card(
        Number(until) ? `Up to ${clock(Number(until))}` : "Changes",
        page ? [entryList(page), older] : pending(past ?? live),
        past && h("a", { href: here({ until: "", after: "" }) }, "Back to now"),
      ),
    ];
  };
}
