// A live part of the timeline.

import { v1 } from "../api.js";
import { h } from "../dom.js";
import { person } from "../format.js";
import { follow } from "../live.js";
import { href } from "../router.js";
import { advice, card, empty, hint, namesRun, pending, time, withRunLinks } from "../widgets.js";

/** Signs of a host's failure within this time belong to one crash. */
const CRASH_MS = 60_000;

/** @param {AbortSignal} signal @param {Query & {limit: number}} query @param {(entry: Entry) => void} [onEntry] */
export function liveTimeline(signal, query, onEntry) {
  /** @type {{page?: Timeline, refusal?: string}} */
  const state = follow(signal, () => v1(["timeline"], query), {
    page: (page) => (state.page = page),
    gap: () => state.page && (state.page.missing = ["Too many keys change to show them all. Select some, or pick a moment."]),
    entry: (/** @type {Entry} */ entry) => {
      const { page } = state;
      if (!page || page.entries.some(({ id }) => id === entry.id)) return;
      page.entries.splice(page.entries.findLastIndex(({ id }) => id > entry.id) + 1, 0, entry);
      if (page.entries.splice(query.limit).length) page.next = page.entries.at(-1)?.id;
      addTo(page.histogram, entry);
      onEntry?.(entry);
    },
  });
  return state;
}

/** Counts an entry. The intervals move on if it is after the last one. @param {Histogram} histogram @param {Entry} entry */
function addTo(histogram, entry) {
  const { counts, failures = [], step_ms } = histogram;
  const place = Math.floor((entry.time_ms - histogram.start_ms) / step_ms);
  const shift = Math.max(0, place - counts.length + 1);
  const moved = (/** @type {number[]} */ list, /** @type {number} */ added) =>
    list.map((_, at) => (list[at + shift] ?? 0) + (at + shift === place ? added : 0));
  Object.assign(histogram, {
    start_ms: histogram.start_ms + shift * step_ms,
    counts: moved(counts, 1),
    failures: moved(failures, entry.failure ? 1 : 0),
  });
}

/** @param {Entry} entry */
function target({ kind, key, table = "", run, service, host }) {
  if (kind === "key") return href("keys", { region: table.split("/")[0], table: table.split("/")[1], name: key });
  if (run) return href("runs", { name: run, host });
  if (service) return href(key?.startsWith("app/") ? "applications" : "services", { name: service });
  return host && href("hosts", { name: host });
}

/** A link cannot contain another one, so a text that names a further run is split at its id. @param {Entry} entry */
function linkedText(entry) {
  const toTarget = (/** @type {Child} */ content) => h("a", { href: target(entry) }, content);
  if (entry.run || !namesRun(entry.text)) return toTarget(advice(entry.text, String));
  return advice(entry.text, (text) => withRunLinks(text, (part) => (/\w/.test(part) ? toTarget(part) : part)));
}

const row = (/** @type {Entry} */ entry) =>
  h(
    entry.failure ? "li.failure" : "li",
    { key: entry.id },
    time(entry.time_ms),
    h("i", entry.failure ? { role: "img", "aria-label": "failure" } : {}, entry.failure && "!"),
    h("span.kind", {}, entry.kind),
    h("span.text", {}, linkedText(entry)),
    h("span.note", {}, person(entry.author)),
  );

/** Whether an entry is only what one node has seen, and not a decision of the voters. @param {Entry} entry */
const isSuspicion = ({ host, text }) => text === `${host} does not answer`;

/** Whether another row shows the same crash. A host is suspected, declared down, and also becomes a problem.
 * @param {Entry} entry @param {Entry[]} entries The newest first. */
function repeatsCrash(entry, entries) {
  if (!entry.failure) return false;
  const nearby = entries.filter(
    ({ kind, host, time_ms }) => kind === "member" && host === entry.host && Math.abs(time_ms - entry.time_ms) < CRASH_MS,
  );
  if (entry.kind !== "member") return entry.text.endsWith(`[host/${entry.host}/down]`) && nearby.some(({ failure }) => failure);
  const newer = nearby.findLast(({ id }) => id > entry.id);
  const older = nearby.find(({ id }) => id < entry.id);
  const isDecision = (/** @type {Entry | undefined} */ other) => other?.failure && !isSuspicion(other);
  // A busy node, or one whose clock is ahead, dates its suspicion after the leader's decision.
  return isSuspicion(entry) ? newer?.failure || isDecision(older) : isDecision(newer);
}

/** @param {Timeline} page */
export function entryList({ entries, missing, next }) {
  const nothing = next
    ? "The newest changes have no such entry. Older ones may."
    : "Nothing has changed in this time. Joins, health, drains and writes appear here as they happen.";
  const rows = entries.filter((entry) => !repeatsCrash(entry, entries)).map(row);
  return [h("div", {}, missing.map(hint)), rows.length ? h("ol.entries", {}, rows) : empty(nothing)];
}

/** A card with the last entries. @param {AbortSignal} signal @param {string} title @param {Query} filter @param {(entry: Entry) => void} [onEntry] */
export function historyCard(signal, title, filter, onEntry) {
  const state = liveTimeline(signal, { ...filter, since: "30d", limit: 8 }, onEntry);
  return () =>
    card(
      title,
      state.page ? entryList(state.page) : pending(state),
      h("a", { href: href("timeline", { ...filter, since: "1d" }) }, "Open the timeline"),
    );
}
