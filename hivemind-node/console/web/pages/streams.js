// All streams, and one with its consumers, failed records and newest records.

import { mayReadAll, mayWrite, session } from "../access.js";
import { post, v1 } from "../api.js";
import { sampler, sparkline } from "../charts.js";
import { action } from "../dialogs.js";
import { h } from "../dom.js";
import { count, duration, matches, number, person, readable, size } from "../format.js";
import { resource } from "../live.js";
import { inRegion, regionChoice, tail } from "../parts/tail.js";
import { go, here, param } from "../router.js";
import { numberColumn, table, timeColumn } from "../table.js";
import { badge, card, chips, field, heading, hint, link, pending, tile } from "../widgets.js";

/** Each rate and each lag takes a request, so the list has them only for this many streams. */
const MAX_CHARTED = 12;

/** @type {Page} */
export const streams = (signal) => (param("name") ? oneStream(signal) : allStreams(signal));

/** @param {AbortSignal} signal @param {string} name @param {number} ms */
function activity(signal, name, ms) {
  /** @type {import("../live.js").Resource<Histogram>} */
  const written = resource(signal, v1(["streams", name, "rate"], inRegion()), 10_000);
  /** @type {import("../live.js").Resource<{consumers: Consumer[]}>} */
  const consumers = resource(signal, v1(["streams", name, "consumers"], inRegion()), ms);
  const lags = sampler();
  const perSecond = () => (written.data ? ((written.data.counts.at(-1) ?? 0) * 1000) / written.data.step_ms : 0);
  const rate = () => written.data && sparkline(written.data.counts, `${number(perSecond())}/s`);
  return {
    consumers,
    perSecond,
    rate,
    lag: (/** @type {Consumer | undefined} */ one) => one && sparkline(lags(one, one.lag), number(one.lag)),
  };
}

const isWhole = () => mayReadAll(param("region"));

/** @type {Page} */
function allStreams(signal) {
  /** @type {import("../live.js").Resource<{streams: Stream[]}>} */
  const all = resource(signal, v1(["streams"], inRegion()));
  const [sizes, regions] = [sampler(), regionChoice(signal)];
  /** @type {Map<string, ReturnType<typeof activity>>} */
  const charted = new Map();
  const chartsOf = (/** @type {Stream} */ { name }) => {
    if (!charted.has(name) && charted.size < MAX_CHARTED) charted.set(name, activity(signal, name, 10_000));
    return charted.get(name);
  };
  const slowest = (/** @type {Stream} */ one) => chartsOf(one)?.consumers.data?.consumers.toSorted((a, b) => b.lag - a.lag)[0];
  return () => [
    heading("Streams", regions(), field("Name", "search")),
    h(
      "section.card",
      {},
      hint(session.access && !isWhole() && "Streams for which you have no grant are left out."),
      all.data
        ? table(
            all.data.streams.filter(({ name }) => matches(param("search"), name)),
            ({ name }) => name,
            {
              Stream: (one) => [link("streams", one.name, { region: param("region") }), " ", one.table && chips(["table"])],
              Records: numberColumn((one) => one.records),
              Size: { cell: (one) => sparkline(sizes(one, one.bytes), size(one.bytes)), order: (one) => one.bytes },
              "Rate, 5 min": { cell: (one) => chartsOf(one)?.rate(), order: (one) => chartsOf(one)?.perSecond() },
              "Highest lag": { cell: (one) => chartsOf(one)?.lag(slowest(one)), order: (one) => slowest(one)?.lag },
              Consumers: (one) => one.consumers,
            },
            isWhole() ? "No such streams. Run `hivemind stream create orders --keep 1h`." : "You may read no such stream.",
          )
        : pending(all),
    ),
  ];
}

/** @type {Page} */
function oneStream(signal) {
  const name = param("name");
  /** @type {import("../live.js").Resource<Stream>} */
  const stream = resource(signal, v1(["streams", name], inRegion()), 2000);
  const [sizes, { consumers, rate, lag }] = [sampler(), activity(signal, name, 2000)];
  const failures = param("consumer") && failedRecords(signal, name, param("consumer"));
  /** @type {(() => Child) | undefined} */
  let newest;
  return () => {
    const { data } = stream;
    if (!data) return [heading(name), pending(stream)];
    newest ??= newestRecords(signal, data);
    return [
      heading(name),
      h(
        "div.tiles",
        {},
        tile(
          "Records",
          number(data.records),
          `${count(data.subjects, data.table ? "key" : "subject")}${data.keep_s && !data.table ? `, kept for ${duration(data.keep_s)}` : ""}`,
        ),
        tile("Size", sparkline(sizes(data, data.bytes), size(data.bytes)), "since this page was opened"),
        tile("Rate", rate(), "last 5 minutes"),
      ),
      card(
        "Consumers",
        consumers.data
          ? table(
              consumers.data.consumers,
              (one) => one.name,
              {
                Consumer: (one) => one.name,
                Filter: (one) => h("span.mono", {}, one.filter),
                Lag: { cell: lag, order: (one) => one.lag },
                "In work": numberColumn((one) => one.pending),
                Failed: {
                  cell: (one) =>
                    one.failed
                      ? h("a", { href: here({ consumer: one.name }) }, badge("failed", count(one.failed, "failed record")))
                      : "none",
                  order: (one) => one.failed,
                },
              },
              `No consumers. Run \`hivemind consumer create ${data.name} NAME\`.`,
            )
          : pending(consumers),
      ),
      failures && failures(),
      newest(),
    ];
  };
}

/** @param {AbortSignal} signal @param {Stream} stream */
function newestRecords(signal, { name, revision }) {
  // The entries of the registry can contain passwords.
  const content = (/** @type {Stored} */ { deleted, text }) =>
    deleted ? "(deleted)" : name === "registry" ? "(hidden)" : readable(text ?? "(not text)").slice(0, 1000);
  const records = tail(signal, name, { filter: param("filter"), from: Math.max(0, revision - 500) }, (record) => ({
    ...record,
    base64: "",
    text: content(record),
  }));
  return () => {
    const search = param("search");
    const found = records.items()?.filter(({ subject, text }) => matches(search, subject, text));
    return card(
      "Live tail",
      found
        ? table(
            found,
            (one) => one.revision,
            {
              Time: timeColumn((one) => one.time_ms),
              Subject: (one) => h("span.mono", {}, one.subject),
              Content: (one) => h("span.mono", {}, one.text),
              Author: (one) => h("span.note", {}, person(one.author)),
            },
            "No such records lately. New ones appear here; `hivemind stream append` writes one.",
          )
        : pending(records.source),
      field("Subjects, such as eu.>", "filter", go),
      field("Text", "search"),
      records.pause(),
    );
  };
}

/** @param {AbortSignal} signal @param {string} stream @param {string} consumer */
function failedRecords(signal, stream, consumer) {
  const [path, region] = [["streams", stream, "consumers", consumer], param("region")];
  /** @type {import("../live.js").Resource<{failed_records: FailedRecord[]}>} */
  const detail = resource(signal, v1(path, inRegion()));
  // An empty list stands for all failed records, also those that the response has no space for.
  const retry = (/** @type {number[]} */ revisions) => post(v1([...path, "retry"], { region }), { revisions }).then(detail.refresh);
  return () => {
    const [failed, isWritable] = [detail.data?.failed_records, mayWrite(region, stream)];
    return card(
      `Failed records of ${consumer}`,
      failed
        ? table(
            failed,
            (one) => one.revision,
            {
              Revision: (one) => one.revision,
              Time: timeColumn((one) => one.time_ms),
              Subject: (one) => h("span.mono", {}, one.subject),
              Attempts: (one) => one.attempts,
              Actions: isWritable && ((one) => action("Retry", () => retry([one.revision]))),
            },
            "No failed records.",
          )
        : pending(detail),
      isWritable && failed && failed.length > 1 && action("Retry all", () => retry([])),
    );
  };
}
