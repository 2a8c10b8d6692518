// The syslog messages of all hosts, as they arrive.

import { h } from "../dom.js";
import { matches, readable } from "../format.js";
import { tail } from "../parts/tail.js";
import { go, param } from "../router.js";
import { table, timeColumn } from "../table.js";
import { badge, card, choice, empty, field, heading, link, pending, toneOf } from "../widgets.js";

const METHOD = ".event.syslogforwarding.";
const LEVELS = ["emerg", "alert", "crit", "err", "warning", "notice", "info", "debug"];
const SPANS = [
  ["1min", "1 minute"],
  ["", "10 minutes"],
  ["1h", "1 hour"],
  ["1d", "1 day"],
];
const NO_MESSAGES = "No such messages in this time. The setting `syslog.listen` lets a host receive them.";

/** Any program can write a record, so its content can be anything. @param {Stored} record */
function messageIn({ subject, revision, time_ms, text = "(not text)" }) {
  const [host, domain] = subject.split(METHOD);
  /** @type {Record<string, unknown> | null} */
  let fields;
  try {
    fields = JSON.parse(text);
  } catch {
    fields = null;
  }
  const read = (/** @type {string} */ name, /** @type {string} */ otherwise) =>
    typeof fields?.[name] === "string" ? fields[name] : otherwise;
  return {
    revision,
    host,
    ms: Date.parse(read("time", "")) || time_ms,
    program: read("program", domain),
    level: read("severity", "info"),
    text: readable(read("message", text)),
  };
}

/** @type {Page} */
export function logs(signal) {
  const [host, program, text, level] = [param("host"), param("program"), param("text"), LEVELS.indexOf(param("level") || "debug")];
  const messages = tail(signal, "events", { filter: `*${METHOD}>`, from: param("since") || "10min" }, (record) => {
    const one = messageIn(record);
    const isWanted =
      matches(host, one.host) && matches(program, one.program) && matches(text, one.text) && LEVELS.indexOf(one.level) <= level;
    return isWanted ? { ...one, text: one.text.slice(0, 2000) } : undefined;
  });
  return () => {
    const items = messages.items();
    const levels = [["", "All levels"], ...LEVELS.slice(2, -1).map((one) => [one, `${one} and worse`])];
    return [
      heading(
        "Logs",
        field("Host", "host", go),
        field("Program", "program", go),
        field("Text", "text", go),
        choice("Level", "level", levels, go),
        choice("Time span", "since", SPANS, go),
      ),
      card(
        "Messages",
        items
          ? table(
              items,
              (one) => one.revision,
              {
                Time: timeColumn((one) => one.ms),
                Level: {
                  cell: (one) => (toneOf(one.level) === "off" ? h("span.note", {}, one.level) : badge(one.level)),
                  order: (one) => LEVELS.indexOf(one.level),
                },
                Host: (one) => link("hosts", one.host),
                Program: (one) => one.program,
                Message: (one) => h("span.mono", {}, one.text),
              },
              NO_MESSAGES,
            )
          : messages.source.status === 404
            ? empty(NO_MESSAGES)
            : pending(messages.source),
        messages.pause(),
      ),
    ];
  };
}
