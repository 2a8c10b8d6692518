// The keys of a table as a tree. Only the open folders are loaded.

import { mayWrite, session } from "../access.js";
import { v1 } from "../api.js";
import { h } from "../dom.js";
import { storedKey, storedPrefix, writtenKey } from "../key-names.js";
import { resource } from "../live.js";
import { liveTimeline } from "../parts/entries.js";
import { inRegion, regionChoice } from "../parts/tail.js";
import { go, here, param } from "../router.js";
import { card, choice, empty, field, heading, pending } from "../widgets.js";
import { keyEditor } from "./key-editor.js";

/** The folder of a key or prefix, with its final slash. @param {string} name */
const folderOf = (name) => name.slice(0, name.lastIndexOf("/") + 1);

/** @type {Page} */
export function keys(signal) {
  const [table, key] = [param("table") || "kv", storedKey(param("name"))];
  if (table === "registry")
    return () => [
      heading("Keys"),
      empty("The registry can contain passwords. The pages for applications and services show it without them."),
    ];
  const prefix = storedPrefix(param("prefix")) || folderOf(key);
  // The prefix of each level, from the root to the open folder.
  const prefixes = prefix.split("/").map((_, depth, parts) =>
    depth === parts.length - 1
      ? prefix
      : parts
          .slice(0, depth)
          .map((part) => `${part}/`)
          .join(""),
  );
  /** @type {import("../live.js").Resource<{names: string[], next?: string, left_out?: {protected: string[]}}>[]} */
  const levels = prefixes.map((one) =>
    resource(
      signal,
      v1(["folder"], { ...inRegion(), table, prefix: one, ...(one === prefix ? { after: param("after"), limit: 100 } : { limit: 12 }) }),
      10_000,
    ),
  );
  /** @type {import("../live.js").Resource<{streams: Stream[]}>} */
  const streams = resource(signal, v1(["streams"], inRegion()), 10_000);
  const [regions, editor] = [regionChoice(signal), key && keyEditor(signal, table, key)];
  liveTimeline(signal, { kind: "key", prefix, since: "1min", limit: 1 }, () => levels.at(-1)?.refresh());

  /** @param {number} depth @returns {Child} */
  const tree = (depth) => {
    const [{ data }, folder, open] = [levels[depth], folderOf(prefixes[depth]), folderOf(prefixes[depth + 1] ?? "")];
    if (!data) return pending(levels[depth]);
    const names = open ? [...new Set([...data.names, open])].toSorted() : data.names;
    if (!names.length) return empty(prefix ? "No key starts like this." : "No keys yet. Run `hivemind kv set settings/colour blue`.");
    const item = (/** @type {string} */ name) => {
      const label = writtenKey(name.slice(folder.length)) || "(this directory)";
      const isOpen = name === open;
      const target = writtenKey(isOpen ? folder : name);
      if (name.endsWith("/"))
        return [
          h("a.folder", { href: here({ prefix: target, name: "", after: "" }), "aria-expanded": String(isOpen) }, label),
          isOpen && tree(depth + 1),
        ];
      return h("a", { href: here(open ? { name, prefix: "", after: "" } : { name }), "aria-current": name === key && "true" }, label);
    };
    const more =
      data.next && h("li", {}, h("a.note", { href: here({ prefix: prefixes[depth], after: data.next, name: "" }) }, "Next keys…"));
    return h(
      "ul.tree",
      {},
      names.map((name) => h("li", { key: name }, item(name))),
      more,
    );
  };
  const leftOut = () => {
    const closed = levels[0].data?.left_out?.protected;
    const paths = closed?.length ? ` Protected: ${closed.join(", ")}` : "";
    return closed && h("p.note", {}, `Keys for which you have no grant are left out.${paths}`);
  };
  return () => {
    const tables = (streams.data?.streams ?? [])
      .filter((one) => one.table && one.name !== "registry")
      .map(({ name }) => [name === table ? param("table") : name, `Table ${name}`]);
    return [
      heading("Keys", regions(), tables.length > 1 && choice("Table", "table", tables, (query) => go({ ...query, name: "", prefix: "" }))),
      h(
        "div.columns.narrow",
        {},
        card("Tree", tree(0), leftOut(), field("Starts with", "prefix", go)),
        h(
          "div.page",
          { key },
          editor ? editor() : h("section.card", {}, empty("Choose a key to see its value and its history.")),
          session.access && mayWrite(param("region"), table, prefix) && newKey(writtenKey(folderOf(prefix))),
        ),
      ),
    ];
  };
}

/** @param {Event} event */
function openKey(event) {
  event.preventDefault();
  go({ name: String(new FormData(/** @type {HTMLFormElement} */ (event.target)).get("key")), prefix: "", after: "" });
}

/** @param {string} folder */
function newKey(folder) {
  const rule = { required: true, pattern: String.raw`.*[^\/]`, title: "A name that does not end with a slash" };
  const name = h("input", { name: "key", "aria-label": "Name of a new key", placeholder: "path/name", value: folder, ...rule });
  return h("form.actions", { onsubmit: openKey }, name, h("button", {}, "New key"));
}
