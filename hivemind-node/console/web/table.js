// Tables that sort by each column. The order is a part of the URL.

import { h } from "./dom.js";
import { number } from "./format.js";
import { narrow, param } from "./router.js";
import { empty, time } from "./widgets.js";

const PAGE_ROWS = 100;
/** The only column that does not sort. */
const ACTIONS = "Actions";
/** It puts web2 before web10, and 0.9 before 0.10. */
const collator = new Intl.Collator("en", { numeric: true });

/** @template T @typedef {{cell: (item: T) => Child, order: (item: T) => string | number | undefined}} Column */

/** @template T @param {(item: T) => number} order @returns {Column<T>} */
export const numberColumn = (order) => ({ cell: (item) => number(order(item)), order });

/** @template T @param {(item: T) => number} order @returns {Column<T>} */
export const timeColumn = (order) => ({ cell: (item) => time(order(item)), order });

/** @param {Child} child @returns {string} */
function textOf(child) {
  if (Array.isArray(child)) return child.map(textOf).join(" ").trim();
  if (child instanceof Object) return child.props["aria-hidden"] ? "" : textOf(child.children);
  return typeof child === "boolean" ? "" : String(child ?? "");
}

/** Rows without a value are last in both directions. @template T @param {T[]} items @param {Column<T>} column @param {number} sign */
function sorted(items, column, sign) {
  const rows = items.map((item) => ({ item, value: column.order(item) ?? "" }));
  rows.sort(({ value: a }, { value: b }) => {
    if (a === b) return 0;
    if (a === "" || b === "") return a === "" ? 1 : -1;
    return sign * (typeof a === "number" && typeof b === "number" ? a - b : collator.compare(String(a), String(b)));
  });
  return rows.map(({ item }) => item);
}

/** Its button sorts up, then down, and then restores the order of the page. @param {string} name @param {string} parameter */
function header(name, parameter) {
  if (name === ACTIONS) return h("th", { scope: "col" }, name);
  const steps = [name, `-${name}`];
  const step = () => steps.indexOf(param(parameter));
  const onclick = () => narrow({ [parameter]: steps[step() + 1] });
  return h("th", { scope: "col", "aria-sort": ["ascending", "descending"][step()] }, h("button", { title: "Sort", onclick }, name));
}

/**
 * Shows the first rows, and more on request. A column that is only a function sorts by its text.
 * The tables of one view must differ in the name of their first column.
 * @template T @param {T[]} items @param {(item: T) => string | number} keyOf
 * @param {Record<string, false | Column<T> | Column<T>["cell"]>} columns @param {string} ifEmpty
 */
export function table(items, keyOf, columns, ifEmpty) {
  if (items.length === 0) return empty(ifEmpty);
  const shown = Object.entries(columns).flatMap(([name, column]) => {
    if (typeof column !== "function") return column ? [{ name, ...column }] : [];
    return [{ name, cell: column, order: (/** @type {T} */ item) => textOf(column(item)) }];
  });
  const parameter = `sort-${shown[0].name.toLowerCase()}`;
  const chosen = shown.find(({ name }) => name === param(parameter).replace(/^-/, ""));
  const ordered = chosen ? sorted(items, chosen, param(parameter).startsWith("-") ? -1 : 1) : items;
  const limit = Number(param("rows")) || PAGE_ROWS;
  const headers = shown.map(({ name }) => header(name, parameter));
  const rows = ordered.slice(0, limit).map((item) => {
    const cells = shown.map(({ name, cell }) => h("td", { "data-label": name }, h("div", {}, cell(item))));
    return h("tr", { key: keyOf(item) }, cells);
  });
  const more = h("button", { onclick: () => narrow({ rows: limit + 2 * PAGE_ROWS }) }, "Show more");
  return [
    h("table", {}, h("thead", {}, h("tr", {}, headers)), h("tbody", {}, rows)),
    items.length > limit && h("footer", {}, `${number(limit)} of ${number(items.length)}`, more),
  ];
}
