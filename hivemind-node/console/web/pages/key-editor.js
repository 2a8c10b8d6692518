// The value and the history of one key. Each write names the revision that the user has seen, so it never overwrites another change.

import { mayWrite, session } from "../access.js";
import { post, statusOf, v1 } from "../api.js";
import { action } from "../dialogs.js";
import { differences } from "../diff.js";
import { h, redraw, valueOf } from "../dom.js";
import { person, size } from "../format.js";
import { writtenKey } from "../key-names.js";
import { resource } from "../live.js";
import { inRegion, tail } from "../parts/tail.js";
import { param } from "../router.js";
import { card, empty, pending, time } from "../widgets.js";

const VERSIONS = 20;

/** Unsaved texts, each with the version from which it began. They stay while the user looks at other views. @type {Map<string, {text: string, base?: Stored}>} */
const drafts = new Map();
addEventListener("beforeunload", (event) => drafts.size > 0 && event.preventDefault());

/** @param {Stored | undefined} record */
const textOf = (record) =>
  record?.base64 ? `${size(atob(record.base64).length)} that are not text, revision ${record.revision}` : record?.text;

/** A text field would change other line ends than these. */
const isEditable = (text = "") => !text.includes("\r") || !/[\r\n]/.test(text.replaceAll("\r\n", ""));

/** @param {Stored} record */
const origin = ({ revision, author, time_ms, expires_ms }) =>
  h(
    "span.note",
    {},
    `revision ${revision} · ${person(author) || "TTL expired"} · `,
    time(time_ms),
    expires_ms !== undefined && [" · TTL ends ", time(expires_ms)],
  );

/** @param {AbortSignal} signal @param {string} table @param {string} key */
export function keyEditor(signal, table, key) {
  if (/\s/.test(key)) return () => card(writtenKey(key), empty("A key cannot have this kind of space."));
  const region = param("region") || "global";
  const id = `${region}/${table}/${key}`;
  /** @type {import("../live.js").Resource<{records: Stored[]}>} */
  const newest = resource(signal, v1(["kv"], { ...inRegion(), table, filter: key, limit: 1 }), 10_000);
  const versions = tail(
    signal,
    table,
    { filter: key, from: "start" },
    (record) => {
      newest.refresh();
      return record;
    },
    VERSIONS + 1,
  );
  /** @type {WeakMap<Stored, Child>} */
  const compared = new WeakMap();

  /** The key as the user's last write knows it, until a later request has an answer. @type {{record?: Stored, at: number} | undefined} */
  let own;
  const currentRecord = () =>
    own && own.at > (newest.askedAt ?? 0) ? own.record : newest.data?.records.find(({ subject }) => subject === key);

  /** A key with a lifetime keeps its end. @param {Stored | undefined} seen @param {Partial<Stored>} content */
  const write = async (seen, { text, base64, deleted }) => {
    const ttl_s = seen?.expires_ms && !deleted ? Math.max(1, Math.round((seen.expires_ms - Date.now()) / 1000)) : undefined;
    const records = [{ subject: key, expected: seen?.revision ?? 0, text, base64, deleted, ttl_s }];
    own = { record: currentRecord(), at: Infinity };
    try {
      /** @type {{revision: number}} */
      const { revision } = await post(v1(["streams", table, "records"], { region }), { records });
      const written = { ...seen, subject: key, revision, text, base64, author: session.access?.name ?? "", time_ms: Date.now() };
      own = { record: deleted ? undefined : written, at: performance.now() };
      // The user may have typed meanwhile, or have written something other than the draft.
      const draft = drafts.get(id);
      if (draft && draft.text !== text) drafts.set(id, { text: draft.text, base: own.record });
      else drafts.delete(id);
    } catch (error) {
      own = undefined;
      throw statusOf(error) === 412 ? new Error("Someone else has changed this key meanwhile. Nothing was written.") : error;
    } finally {
      newest.refresh();
    }
  };

  /** @param {Stored | undefined} current @param {boolean} isWritable */
  const editor = (current, isWritable) => {
    const draft = drafts.get(id);
    const hasConflict = draft && draft.base?.revision !== current?.revision;
    const oninput = (/** @type {Event} */ event) => {
      const { base } = drafts.get(id) ?? { base: current };
      // A text field has only line feeds.
      drafts.set(id, { base, text: base?.text?.includes("\r\n") ? valueOf(event).replaceAll("\n", "\r\n") : valueOf(event) });
      redraw();
    };
    const save = () => {
      const { base, text } = drafts.get(id) ?? { base: current, text: current?.text ?? "" };
      return write(base, { text });
    };
    const replace = { title: "Replace their value with yours?", text: "Their value stays in the history." };
    return [
      hasConflict &&
        h(
          "div.hint",
          { role: "alert" },
          `${current ? `${person(current.author)} has changed` : "Someone has deleted"} this key while you were editing:`,
          differences(textOf(draft.base), textOf(current)),
        ),
      current?.base64 && !draft
        ? empty(`${textOf(current)}. \`hivemind kv get\` prints them.`)
        : h("textarea", {
            "aria-label": "Value",
            rows: 9,
            spellcheck: "false",
            readonly: !isWritable || !isEditable(current?.text),
            value: draft?.text ?? current?.text ?? "",
            oninput,
          }),
      !isWritable && h("p.note", {}, `To change it, you need the grant write ${region}/${table}.`),
      !isEditable(current?.text) && h("p.note", {}, "It has mixed line ends, which a browser would change. Edit it with the CLI."),
      isWritable &&
        h(
          "footer",
          {},
          current &&
            action("Delete", () => write(current, { deleted: true }), {
              title: `Delete ${writtenKey(key)}?`,
              text: "Programs that watch the key see that at once.",
            }),
          draft && action("Discard my changes", async () => drafts.delete(id)),
          hasConflict ? action("Replace theirs", () => write(current, draft), replace) : !current?.base64 && action("Save", save),
        ),
    ];
  };

  return () => {
    const [current, isWritable, history] = [currentRecord(), mayWrite(region, table, key), versions.items()];
    const version = (/** @type {Stored} */ record, /** @type {number} */ place) => {
      if (!compared.has(record)) compared.set(record, differences(textOf(history?.[place + 1]), textOf(record)));
      const text = ["That value is written again, as a new version.", drafts.has(id) && " Your unsaved text stays in the editor."];
      const question = { title: `Roll back to revision ${record.revision}?`, text };
      const isFormer = place > 0 && !record.deleted;
      return h(
        "li",
        { key: record.revision },
        h("div.heading", {}, origin(record), isWritable && isFormer && action("Roll back", () => write(current, record), question)),
        compared.get(record),
      );
    };
    return [
      card(
        writtenKey(key),
        newest.data ? editor(current, isWritable) : pending(newest),
        current ? origin(current) : newest.data && h("span.note", {}, "does not exist"),
      ),
      card(
        "History",
        history
          ? history.length
            ? h("ol.versions", {}, history.slice(0, VERSIONS).map(version))
            : empty("No versions yet.")
          : pending(versions.source),
      ),
    ];
  };
}
