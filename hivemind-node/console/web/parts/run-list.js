// The commands of runs, how far they have got, and the releases that rollouts have installed.

import { mayRead, session } from "../access.js";
import { get, v1 } from "../api.js";
import { h } from "../dom.js";
import { number, person } from "../format.js";
import { cardResource, repeat, sleep } from "../live.js";
import { table, timeColumn } from "../table.js";
import { advice, badge, card, link, pending } from "../widgets.js";

const INTERVAL_MS = 2000;
/** The overview looks for open rollouts among this many of the last runs. */
const SEARCHED_RUNS = 50;
const SHOWN_RELEASES = 10;

/** @param {Run} run */
export const openTargets = (run) => run.targets - run.succeeded - run.failed;

/** Whether the run has ended there before its command started. @param {RunTarget} target */
export const isUntouched = ({ state, output }) => (state === "cancelled" || state === "expired") && !output;

/** @param {Run} run */
export const command = (run) => [
  h("span.mono", {}, [...(run.method === "shellcommand" ? [] : [run.method]), ...run.arguments].join(" ")),
  run.rollout !== undefined && h("span.note", {}, ` rollout of ${run.rollout}`),
  run.release !== undefined && h("span.note", {}, `, release ${run.release}`),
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

/** A card with the last rollouts of a service. @param {AbortSignal} signal @param {string} service */
export function releasesCard(signal, service) {
  /** @type {{data?: {releases: Release[]}, refusal?: string}} */
  const list = cardResource(signal, async () => {
    // The first view opens before the permissions are known.
    while (!session.access && !signal.aborted) await sleep(100);
    // Each refusal would be a line in the audit log.
    if (!mayRead("", "runs")) throw new Error("The releases need the grant `read global/runs`, or `hivemind ui` on a voter.");
    return get(v1(["releases", service]), signal);
  });
  return () => card("Releases", list.data ? releaseTable(list.data.releases) : pending(list));
}

/** @param {Release[]} releases The newest first. */
function releaseTable(releases) {
  const current = releases.find(({ result }) => result === "succeeded");
  const rows = table(
    // The current release stays visible after many failed ones.
    releases.filter((release, place) => place < SHOWN_RELEASES || release === current),
    ({ run }) => run,
    {
      Release: ({ name }) => name,
      Result: (release) => badge(release === current ? "current" : release.result),
      Run: ({ run }) => link("runs", run),
      Sent: timeColumn(({ time_ms }) => time_ms),
      Author: ({ author }) => h("span.note", {}, person(author)),
    },
    "No releases yet. Deploy one with `hivemind run --rollout SERVICE --release NAME -- COMMAND`.",
  );
  return [rows, releases.length > SHOWN_RELEASES && h("footer.note", {}, advice("`hivemind releases SERVICE` lists older ones."))];
}
