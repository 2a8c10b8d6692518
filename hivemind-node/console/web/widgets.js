// The elements that several pages have.

import { h, valueOf } from "./dom.js";
import { clock } from "./format.js";
import { go, href, narrow, param } from "./router.js";

/** Each colour has a sign too. @type {Record<Tone, string>} */
export const SIGNS = { good: "✓", warn: "!", bad: "✕", off: "–" };

/** @type {[Tone, string][]} */
const STATES = [
  ["good", "up passing current done healthy active succeeded"],
  ["warn", "cut_off restarting warning behind degraded running taken parked"],
  [
    "bad",
    "unreachable failed failing drained,_failing lost_listener down missing no_answer refused expired interrupted critical err crit alert emerg",
  ],
];
const TONES = new Map(STATES.flatMap(([tone, states]) => states.split(" ").map((state) => [state, tone])));

/** @param {string} state */
export const toneOf = (state) => TONES.get(state.replace(" ", "_")) ?? "off";

/** Sorts the worst states first. @param {string} state */
export const rankOf = (state) => ["bad", "warn", "off", "good"].indexOf(toneOf(state));

/** @param {string} state */
export const badge = (state, text = state.replace("_", " ")) =>
  h(`span.badge.${toneOf(state)}`, {}, h("i", { "aria-hidden": "true" }, SIGNS[toneOf(state)]), text);

/** @param {string[]} texts */
export const chips = (texts) => texts.map((text) => h("span.chip", {}, text));

/** A link to the thing with this name. @param {string} page @param {string} name @param {Query} [query] */
export const link = (page, name, query) => h("a", { href: href(page, { ...query, name }) }, name);

/** @param {number} ms */
export const time = (ms) => h("time", { title: new Date(ms).toJSON() ?? undefined }, clock(ms));

/** The id of a run after the words that introduce it in messages and in the reasons of drains. */
const RUN_ID = /(?<=\b(?:rollout|run|runs [a-z]+(?: --force)?) )(\d+\.\d+)(?!\.?\w)/;

/** @param {string} text */
export const namesRun = (text) => RUN_ID.test(text);

/** A text in which the ids of runs are links. @param {string} text @param {(part: string) => Child} [wrap] Gets the rest. */
export const withRunLinks = (text, wrap = (part) => part) =>
  text.split(RUN_ID).map((part, place) => (place % 2 ? h("a.run", { href: href("runs", { name: part }) }, part) : part && wrap(part)));

/** A message in which commands are between backticks. @param {string} text @param {(part: string) => Child} [show] */
export const advice = (text, show = withRunLinks) =>
  text.split("`").map((part, place) => (place % 2 ? h("code", {}, show(part)) : show(part)));

/** @param {string} title @param {Child[]} tools */
export const heading = (title, ...tools) => h("div.heading", {}, h("h1", {}, title), h("div.actions", {}, tools));

/** @param {string} title @param {Child} content @param {Child[]} tools */
export const card = (title, content, ...tools) =>
  h("section.card", { "aria-label": title }, h("header", {}, h("h2", {}, title), h("div.actions", {}, tools)), content);

/** @param {string} label @param {Child} value @param {Child} note */
export const tile = (label, value, note, isBad = false) =>
  h(isBad ? "div.card.tile.bad" : "div.card.tile", {}, h("span.note", {}, label), h("strong", {}, value), h("span.note", {}, note));

/** Says how to fill a page. @param {string} text */
export const empty = (text) => h("p.empty", {}, advice(text));

/** Says why something is missing. @param {string | false | undefined} text */
export const hint = (text) => text && h("p.hint", {}, advice(text));

/** Stands for data that has not arrived. @param {{refusal?: string}} source */
export const pending = ({ refusal }) => (refusal ? empty(refusal) : h("p.empty", { "aria-busy": "true" }, "Loading…"));

/** @param {Record<string, Child>} entries */
export const facts = (entries) =>
  h(
    "dl",
    {},
    Object.entries(entries).map(([name, value]) => [h("dt", {}, name), h("dd", {}, value)]),
  );

/** A field for a parameter of the URL. With `go`, it takes effect after Enter. @param {string} label @param {string} name */
export function field(label, name, apply = narrow) {
  const change = { [apply === go ? "onchange" : "oninput"]: (/** @type {Event} */ event) => apply({ [name]: valueOf(event), after: "" }) };
  return h("input", { key: name, type: "search", placeholder: label, "aria-label": label, value: param(name), ...change });
}

/** @param {string} label @param {string} name @param {(string | string[])[]} options Values, or values with their texts. */
export function choice(label, name, options, apply = narrow) {
  const pairs = options.map((option) => (typeof option === "string" ? [option, option] : option));
  const onchange = (/** @type {Event} */ event) => apply({ [name]: valueOf(event), after: "" });
  return h(
    "select",
    { key: name, "aria-label": label, onchange, value: param(name) },
    pairs.map(([value, text]) => h("option", { key: value, value, selected: value === param(name) }, text)),
  );
}
