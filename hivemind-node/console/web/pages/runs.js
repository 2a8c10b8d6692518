// The last runs, and one with the state and the output of each target.

import { mayWrite } from "../access.js";
import { get, post, statusOf, v1 } from "../api.js";
import { action } from "../dialogs.js";
import { h } from "../dom.js";
import { messageOf, person } from "../format.js";
import { repeat, resource, sleep } from "../live.js";
import { liveTimeline } from "../parts/entries.js";
import { command, isUntouched, openTargets, progress, runTable } from "../parts/run-list.js";
import { here, param } from "../router.js";
import { table } from "../table.js";
import { advice, badge, card, empty, facts, heading, pending, time } from "../widgets.js";

const INTERVAL_MS = 200;
/** Only the end of a longer output is shown. */
const MAX_OUTPUT = 200_000;

/** @type {Page} */
export const runs = (signal) => (param("name") ? oneRun(signal) : allRuns(signal));

/** @param {NonNullable<Run["file"]>} file */
const fileProgress = ({ name, bytes }, received = 0) => `has ${Math.floor((100 * received) / Math.max(bytes, 1))}% of ${name}`;

/** @param {RunTarget} target */
const isActive = ({ state }) => state === "taken" || state === "running";

/** The failures are first, because they need the reader. @param {RunTarget} target */
function rankOfTarget(target) {
  if (target.exit_status === 0) return 2;
  return target.state === "waiting" || isUntouched(target) ? 1 : 0;
}

/** The host whose turn it is. Between turns it is the last one, unless one has failed.
 * @param {RunTarget[]} rows @param {string | undefined} shown It stays while it is active, so that parallel hosts do not alternate. */
function currentHost(rows, shown) {
  const active = rows.filter(isActive);
  if (active.length > 0) return (active.find(({ host }) => host === shown) ?? active[0]).host;
  const failed = rows.filter((target) => rankOfTarget(target) === 0);
  const ended = failed.length > 0 ? failed : rows.filter(({ exit_status }) => exit_status === 0);
  return (ended.toSorted((a, b) => b.since_ms - a.since_ms)[0] ?? rows[0])?.host;
}

/** @type {Page} */
function allRuns(signal) {
  /** @type {import("../live.js").Resource<{runs: Run[], next?: number}>} */
  const page = resource(signal, v1(["runs"], { limit: 100, after: param("after") }), 10_000);
  liveTimeline(signal, { kind: "run", since: "1min", limit: 1 }, page.refresh);
  return () => [
    heading("Runs", h("span.note", {}, "Only the CLI starts a run, because your signing key stays on your machine.")),
    h(
      "section.card",
      {},
      page.data ? runTable(page.data.runs) : pending(page),
      page.data?.runs.length === 100 && h("footer", {}, h("a", { href: here({ after: page.data.next }) }, "Older runs")),
    ),
  ];
}

/** @type {Page} */
function oneRun(signal) {
  const id = param("name");
  /** @type {Map<string, RunTarget>} */
  const targets = new Map();
  /** @type {{run?: Run, next?: number, more?: boolean, unreachable?: string[], targets?: RunTarget[], received?: Record<string, number>, refusal?: string}} */
  let detail = {};
  let failure = "";
  void repeat(signal, INTERVAL_MS, async () => {
    if (detail.refusal || (detail.run && !detail.more && openTargets(detail.run) === 0)) return sleep(60_000);
    detail = await get(v1(["runs", id], { after: detail.next, wait: "1s" }), signal).catch((error) => {
      failure = messageOf(error);
      if (statusOf(error) !== 404 && statusOf(error) !== 403) throw error;
      return { refusal: failure };
    });
    for (const target of detail.targets ?? []) targets.set(target.host, target);
  });
  /** @type {{host: string, stop: AbortController, view: () => Child} | undefined} */
  let output;
  const showOutput = (/** @type {string} */ host) => {
    output?.stop.abort();
    const stop = new AbortController();
    output = { host, stop, view: outputCard(AbortSignal.any([signal, stop.signal]), id, host, () => targets.get(host)) };
  };
  return () => {
    const { run, unreachable, received } = detail;
    if (!run) return [heading(`Run ${id}`), pending({ refusal: failure })];
    const rows = [...targets.values()].toSorted((a, b) => rankOfTarget(a) - rankOfTarget(b) || (a.host < b.host ? -1 : 1));
    const isWritable = mayWrite("", "runs");
    const chosen = param("host") || currentHost(rows, output?.host);
    if (isWritable && chosen && chosen !== output?.host) showOutput(chosen);
    // A response has only the changed targets, so it cannot have this count.
    const counted = { ...run, untouched: detail.more ? undefined : rows.filter(isUntouched).length };
    const question = { title: `Cancel the run ${id}?`, text: "No further host starts the command, and those that run it stop it." };
    return [
      heading(
        `Run ${id}`,
        isWritable &&
          openTargets(run) > 0 &&
          run.cancelled === undefined &&
          action("Cancel run", () => post(v1(["runs", id, "cancel"])), question),
      ),
      h(
        "section.card",
        {},
        facts({ Command: command(run), Sent: [time(run.time_ms), ` by ${person(run.author)}`], Targets: progress(counted) }),
      ),
      h(
        "div.columns.narrow",
        {},
        card(
          "Targets",
          table(
            rows,
            ({ host }) => host,
            {
              Host: ({ host }) => h("a", { href: here({ host }), "aria-current": host === chosen && "true" }, host),
              State: (target) => [
                stateBadge(target),
                target.state === "waiting" && run.file && h("span.note", {}, fileProgress(run.file, received?.[target.host])),
                h("span.note", {}, advice(target.reason ?? (unreachable?.includes(target.host) ? "not reachable" : ""))),
              ],
            },
            "No targets.",
          ),
          param("host") !== "" && openTargets(run) > 0 && h("a", { href: here({ host: "" }) }, "Follow the current host"),
        ),
        output ? output.view() : card("Output", empty("The output needs the grant `write global/runs`.")),
      ),
    ];
  };
}

/** @param {RunTarget} target */
function stateBadge(target) {
  if (isUntouched(target)) return badge("untouched", `untouched, ${target.state}`);
  return target.exit_status ? badge("failed", `exit status ${target.exit_status}`) : badge(target.state);
}

/** @param {AbortSignal} signal @param {string} run @param {string} host @param {() => RunTarget | undefined} target */
function outputCard(signal, run, host, target) {
  const state = () => target()?.state;
  const decoder = new TextDecoder();
  let [text, position, isComplete, refusal] = ["", 0, false, ""];
  void repeat(signal, INTERVAL_MS, async () => {
    if (refusal) await sleep(2000);
    if (isComplete) return sleep(60_000);
    const current = target();
    if (current && isUntouched(current)) {
      refusal = "The command has not started on this host.";
      return;
    }
    if (state() === "waiting" || state() === "taken") return;
    const hasEnded = state() !== "running";
    try {
      /** @type {{base64: string, total: number}} */
      const { base64, total } = await get(v1(["runs", run, "output", host], { after: position }), signal);
      const bytes = Uint8Array.from(atob(base64), (character) => character.charCodeAt(0));
      text = (text + decoder.decode(bytes, { stream: true })).slice(-MAX_OUTPUT);
      position = Math.max(position + bytes.length, total - MAX_OUTPUT);
      [isComplete, refusal] = [hasEnded && position >= total, ""];
    } catch (error) {
      refusal = messageOf(error);
    }
  });
  return () =>
    card(
      `Output of ${host}`,
      text
        ? h("pre.output", { tabindex: 0 }, text)
        : empty(refusal || (isComplete ? "It has printed nothing." : "It has printed nothing yet.")),
      h("span.note", {}, text && (refusal || (position > MAX_OUTPUT && "only the end"))),
    );
}
