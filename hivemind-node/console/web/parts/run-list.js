// The commands of runs, and how far they have got.

import { mayRead } from "../access.js";
import { get, v1 } from "../api.js";
import { h } from "../dom.js";
import { number, person } from "../format.js";
import { repeat } from "../live.js";
import { table, timeColumn } from "../table.js";
import { badge, card, link } from "../widgets.js";

const INTERVAL_MS = 2000;
/** The overview looks for open rollouts among this many of the last runs. */
const SEARCHED_RUNS = 50;

/** @param {Run} run */
export const openTargets = (run) => run.targets - run.succeeded - run.failed;

/** Whether the run has ended there before its command started. @param {RunTarget} target */
export const isUntouched = ({ state, output }) => (state === "cancelled" || state === "expired") && !output;

/** @param {Run} run */
export const command = (run) => [
  h("span.mono", {}, [...(run.method === "shellcommand" ? [] : [run.method]), ...run.arguments].join(" ")),
  run.rollout !== undefined && h("span.note", {}, ` rollout of ${run.rollout}`),
  run.reboot === true && h("span.note", {}, " reboot"),
];

/** The field `failed` includes the untouched targets, and a list does not always know their number. @param {Run} run */
export function progress(run) {
  const { succeeded, failed, untouched = 0, active } = run;
  const counts = { done: succeeded, failed: failed - untouched, untouched, running: active, waiting: openTargets(run) - active };
  const nameOf = (/** @type {string} */ state) => (state === "failed" && run.untouched === undefined ? "without success" : state);
  return [
    Object.entries(counts).map(([state, amount]) => amount > 0 && badge(state, `${number(amount)} ${nameOf(state)}`)),
    run.cancelled !== undefined && badge("stopped"),
  ];
}

/** @param {Run[]} runs */
export const runTable = (runs) =>
  table(
    runs,
    ({ id }) => id,
    {
      Run: ({ id }) => link("runs", id),
      Command: command,
      Targets: { cell: progress, order: ({ targets }) => targets },
      Sent: timeColumn(({ time_ms }) => time_ms),
      Author: ({ author }) => h("span.note", {}, person(author)),
    },
    "No runs yet. Try `hivemind run --on 'web*' -- uptime`.",
  );

/** A card with the rollouts and reboots that have not ended, if there are any. @param {AbortSignal} signal */
export function rolloutCard(signal) {
  /** @type {Run[]} */
  let open = [];
  void repeat(signal, INTERVAL_MS, async () => {
    // Each refusal would be a line in the audit log.
    if (!mayRead("", "runs")) return;
    // Runs need a quorum, and the rest of the overview matters most without one.
    /** @type {{runs: Run[]}} */
    const { runs } = await get(v1(["runs"], { limit: SEARCHED_RUNS }), signal).catch(() => ({ runs: [] }));
    open = runs.filter((run) => (run.rollout !== undefined || run.reboot) && openTargets(run) > 0);
  });
  return () => open.length > 0 && card("Rollouts in progress", runTable(open));
}
