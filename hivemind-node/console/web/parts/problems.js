// The card with lasting problems.

import { h } from "../dom.js";
import { table, timeColumn } from "../table.js";
import { advice, card, link } from "../widgets.js";

/** It keeps its colours on a page with old data, as long as its own source answers. @param {Problem[]} problems @param {boolean} isCurrent */
export function problemCard(problems, isCurrent) {
  const rows = table(
    [...Map.groupBy(problems, (problem) => problem.message).values()],
    ([{ message }]) => message,
    {
      Since: timeColumn(([first]) => first.since_ms),
      Problem: ([first]) => advice(first.message),
      "Reported by": (all) => [link("hosts", all[0].member), all.length > 1 && ` and ${all.length - 1} more`],
    },
    "",
  );
  return problems.length > 0 && h(isCurrent ? "div.problems.current" : "div.problems", {}, card("Problems", rows));
}
