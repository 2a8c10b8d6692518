// The lines in which two texts differ.

import { h } from "./dom.js";
import { readable } from "./format.js";

/** A change that is longer than this many lines is shown as a replacement of all of them. */
const LOOKAHEAD = 100;
const CONTEXT = 2;
const MAX_SHOWN = 300;

/** How many lines of each text come before the next common one. @param {string[]} old @param {string[]} next @param {number} i @param {number} j */
function distanceToCommonLine(old, next, i, j) {
  for (let sum = 0; sum < LOOKAHEAD; sum++) {
    for (let removed = 0; removed <= sum; removed++) {
      if (i + removed < old.length && old[i + removed] === next[j + sum - removed]) return [removed, sum - removed];
    }
  }
  return [LOOKAHEAD, LOOKAHEAD];
}

/** Nothing stands for a key that does not exist. @param {string | undefined} before @param {string | undefined} after */
export function differences(before, after) {
  if (before === after) return h("p.note", {}, "The value is the same.");
  const [old, next] = [before?.split("\n") ?? [], after?.split("\n") ?? []];
  /** @type {string[]} */
  const lines = [];
  for (let [i, j] = [0, 0]; i < old.length || j < next.length;) {
    const [removed, added] = distanceToCommonLine(old, next, i, j);
    lines.push(...old.slice(i, i + removed).map((line) => `- ${line}`), ...next.slice(j, j + added).map((line) => `+ ${line}`));
    if (removed + added === 0) lines.push(`  ${old[i]}`);
    [i, j] = removed + added === 0 ? [i + 1, j + 1] : [i + removed, j + added];
  }
  const isNear = (/** @type {number} */ at) => lines.slice(Math.max(0, at - CONTEXT), at + CONTEXT + 1).some((line) => line[0] !== " ");
  const shown = lines.flatMap((line, at) => (isNear(at) ? [line] : isNear(at - 1) ? ["  …"] : []));
  const rows = shown.slice(0, MAX_SHOWN).map((line) => h(line[0] === "+" ? "ins" : line[0] === "-" ? "del" : "span", {}, line));
  return [
    h("pre.diff", { tabindex: 0 }, rows, shown.length > MAX_SHOWN && `… and ${shown.length - MAX_SHOWN} more lines`),
    hidesChange(lines) && h("p.note", {}, "A password has changed. It is hidden here."),
  ];
}

/** Whether a removed line and a different added one look the same. @param {string[]} lines Each with its sign. */
function hidesChange(lines) {
  const withSign = (/** @type {string} */ sign) => lines.filter((line) => line[0] === sign).map((line) => line.slice(2));
  const removed = new Map(withSign("-").map((line) => [readable(line), line]));
  return withSign("+").some((line) => (removed.get(readable(line)) ?? line) !== line);
}
