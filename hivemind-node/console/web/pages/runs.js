// The last runs, and one with the state and the output of each target.

import { mayWrite } from "../access.js";
import { get, post, statusOf, v1 } from "../api.js";
import { action } from "../dialogs.js";
import { h } from "../dom.js";
import { messageOf, number, person } from "../format.js";
import { repeat, resource, sleep } from "../live.js";
import { liveTimeline } from "../parts/entries.js";
import { here, param } from "../router.js";
import { table, timeColumn } from "../table.js";
import { badge, card, empty, facts, heading, link, pending, time } from "../widgets.js";

const INTERVAL_MS = 200;
/** Only the end of a longer output is shown. */
const MAX_OUTPUT = 200_000;

/** @type {Page} */
export const runs = (signal) => (param("name") ? oneRun(signal) : allRuns(signal));

/** @param {Run} run */
const openTargets = (run) => run.targets - run.succeeded - run.failed;

/** @param {NonNullable<Run["file"]>} file */
const fileProgress = ({ name, bytes }, received = 0) => `has ${Math.floor((100 * received) / Math.max(bytes, 1))}% of ${name}`;

/** @param {Run} run */
const command = (run) => [
  h("span.mono", {}, [...(run.method === "shellcommand" ? [] : [run.method]), ...run.arguments].join(" ")),
  run.rollout !== undefined && h("span.note", {}, ` rollout of ${run.rollout}`),
  run.reboot === true && h("span.note", {}, " reboot"),
];

/** @param {Run} run */
const progress = (run) => [
  Object.entries({ done: run.succeeded, failed: run.failed, open: openTargets(run) }).map(
    ([state, amount]) => amount > 0 && badge(state, `${number(amount)} ${state}`),
  ),
  run.cancelled !== undefined && badge("cancelled"),
];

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
      page.data
        ? table(
            page.data.runs,
            ({ id }) => id,
            {
              Run: ({ id }) => link("runs", id),
              Command: command,
              Targets: { cell: progress, order: ({ targets }) => targets },
              Sent: timeColumn(({ time_ms }) => time_ms),
              Author: ({ author }) => h("span.note", {}, person(author)),
            },
            "No runs yet. Try `hivemind run --on 'web*' -- uptime`.",
          )
        : pending(page),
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
  void repeat(signal, INTERVAL_MS, async () => {
    if (detail.refusal || (detail.run && !detail.more && openTargets(detail.run) === 0)) return sleep(60_000);
    detail = await get(v1(["runs", id], { after: detail.next, wait: "1s" }), signal).catch((error) => {
      if (statusOf(error) !== 404 && statusOf(error) !== 403) throw error;
      return { refusal: messageOf(error) };
    });
    for (const target of detail.targets ?? []) targets.set(target.host, target);
  });
  /** @type {(() => Child) | undefined} */
  let output;
  return () => {
    const { run, unreachable, received } = detail;
    if (!run) return [heading(`Run ${id}`), pending(detail)];
    const [rows, isWritable] = [
      [...targets.values()].toSorted((a, b) => Number(a.exit_status === 0) - Number(b.exit_status === 0) || (a.host < b.host ? -1 : 1)),
      mayWrite("", "runs"),
    ];
    const chosen = param("host") || rows[0]?.host;
    if (isWritable && chosen) output ??= outputCard(signal, id, chosen, () => targets.get(chosen)?.state);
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
        facts({ Command: command(run), Sent: [time(run.time_ms), ` by ${person(run.author)}`], Targets: progress(run) }),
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
              Host: ({ host }) => h("a", { href: here({ host }) }, host),
              State: ({ host, state, exit_status, reason }) => [
                exit_status ? badge("failed", `exit status ${exit_status}`) : badge(state),
                state === "waiting" && run.file && h("span.note", {}, fileProgress(run.file, received?.[host])),
                h("span.note", {}, reason ?? (unreachable?.includes(host) && "not reachable")),
              ],
            },
            "No targets.",
          ),
        ),
        output ? output() : card("Output", empty("The output needs the grant `write global/runs`.")),
      ),
    ];
  };
}

/** @param {AbortSignal} signal @param {string} run @param {string} host @param {() => string | undefined} state */
function outputCard(signal, run, host, state) {
  const decoder = new TextDecoder();
  let [text, position, isComplete, refusal] = ["", 0, false, ""];
  void repeat(signal, INTERVAL_MS, async () => {
    if (refusal) await sleep(2000);
    if (isComplete) return sleep(60_000);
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
