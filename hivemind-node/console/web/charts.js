// Small charts.

import { h } from "./dom.js";
import { clock, count, duration, precise } from "./format.js";

const SAMPLES = 60;

/** The SVG paths of a line, with a tint below it. @param {number[]} values At least two. @param {number} top */
function curve(values, top) {
  const line = values
    .map((value, place) => `${((place * 100) / (values.length - 1)).toFixed(1)} ${(23 - (value * 20) / top).toFixed(2)}`)
    .join("L");
  return [h("path.area", { d: `M0 24L${line}V24z` }), h("path.line", { d: `M${line}` })];
}

/** @param {string} selector @param {Child} curves */
const canvas = (selector, curves) => h(selector, { viewBox: "0 0 100 24", preserveAspectRatio: "none", "aria-hidden": "true" }, curves);

/** A line from zero to the highest value, beside a text. @param {number[]} values @param {string} text */
export function sparkline(values, text) {
  const points = values.length > 1 ? values : [values[0] ?? 0, values[0] ?? 0];
  return h("span.spark", {}, canvas("svg", curve(points, Math.max(1, ...values))), h("span", {}, text));
}

/** The rates of requests and of their errors until now, on one scale. @param {number[]} requests @param {number[]} errors @param {number} seconds */
export function requestChart(requests, errors, seconds) {
  const [top, mostErrors] = [Math.max(...requests), Math.max(...errors)];
  const legend = [
    h("span", {}, `Requests: up to ${precise(top)}/s`),
    h("span.bad", {}, mostErrors > 0 ? `Errors: up to ${precise(mostErrors)}/s` : "Errors: none"),
  ];
  const marks = [`${duration(seconds)} ago`, "now"].map((mark) => h("span", {}, mark));
  return [
    h("p.legend", {}, legend),
    h("div.lines", {}, canvas("svg", curve(requests, top || 1)), mostErrors > 0 && canvas("svg.bad", curve(errors, top))),
    h("div.axis", {}, marks),
  ];
}

/** Remembers the last values of things with a name. Each new answer of the API is one sample. */
export function sampler() {
  /** @type {Map<string, {item: object, values: number[]}>} */
  const known = new Map();
  return (/** @type {{name: string}} */ item, /** @type {number} */ value) => {
    const last = known.get(item.name);
    const values = last?.item === item ? last.values : [...(last?.values ?? []), value].slice(-SAMPLES);
    known.set(item.name, { item, values });
    return values;
  };
}

/** Bars that lead to their moment. @param {Histogram} histogram @param {number} picked @param {(end: number) => string} linkTo */
export function bars({ start_ms, step_ms, counts, failures = [] }, picked, linkTo) {
  const top = Math.max(1, ...counts);
  // The root keeps one failure visible beside a thousand changes.
  const rect = (/** @type {string} */ tag, /** @type {number} */ part) => h(tag, { width: 1, y: 1 - Math.sqrt(part / top), height: 1 });

  const bar = (/** @type {number} */ amount, /** @type {number} */ place) => {
    const [start, failed] = [start_ms + place * step_ms, failures[place]];
    const label = `${clock(start)}: ${count(amount, "change")}${failed ? `, ${count(failed, "failure")}` : ""}`;
    const link = {
      href: linkTo(start + step_ms - 1),
      title: label,
      "aria-label": label,
      "aria-current": picked >= start && picked < start + step_ms && "time",
    };
    return amount === 0
      ? h("span")
      : h(
          "a",
          link,
          h("b", {}, failed > 0 && "!"),
          h("svg", { viewBox: "0 0 1 1", preserveAspectRatio: "none" }, rect("rect", amount), rect("rect.failed", failed)),
        );
  };
  const marks = [0, 0.5, 1].map((part) => h("span", {}, clock(start_ms + part * counts.length * step_ms)));
  return [h("div.bars", { role: "group", "aria-label": "Pick a moment" }, counts.map(bar)), h("div.axis", {}, marks)];
}
