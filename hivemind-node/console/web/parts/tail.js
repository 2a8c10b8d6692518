// The last records of a stream, as they arrive, and the choice of a region.

import { v1 } from "../api.js";
import { h, redraw } from "../dom.js";
import { follow, resource } from "../live.js";
import { href, pageName, param } from "../router.js";
import { choice } from "../widgets.js";

/** The parameters of a read in the chosen region. It also works without a quorum. */
export const inRegion = () => ({ region: param("region"), consistency: "local" });

/**
 * Keeps the last records for which `convert` gives something, the newest first.
 * @template T @param {AbortSignal} signal @param {string} stream @param {Query} query @param {(record: Stored) => T | undefined} convert
 */
export function tail(signal, stream, query, convert, kept = 500) {
  /** @type {T[]} */
  const items = [];
  /** @type {T[] | undefined} */
  let frozen;
  let [position, isOpen] = [{ ...inRegion(), ...query }, false];
  const add = (/** @type {Stored} */ record) => {
    const item = convert(record);
    position = Object.assign(position, { from: record.revision });
    if (item !== undefined && items.unshift(item) > kept) items.pop();
  };
  const source = follow(signal, () => v1(["streams", stream, "records"], { ...position, allow_partial: "true" }), {
    open: () => (isOpen = true),
    // The stream has none of the earlier records any more, for example because it was created again.
    gap: () => items.splice(0),
    record: add,
    removed: add,
  });
  const onclick = () => {
    frozen = frozen ? undefined : [...items];
    redraw();
  };
  return {
    source,
    items: () => (isOpen && !source.refusal ? (frozen ?? items) : undefined),
    pause: () => h("button", { onclick }, frozen ? "Continue" : "Pause"),
  };
}

/** A choice, if there are several regions. @param {AbortSignal} signal */
export function regionChoice(signal) {
  /** @type {import("../live.js").Resource<{regions: {name: string}[]}>} */
  const regions = resource(signal, v1(["regions"]), 60_000);
  return () => {
    const others = (regions.data?.regions ?? []).filter(({ name }) => name !== "global").map(({ name }) => [name, `Region ${name}`]);
    const global = [param("region") === "global" ? "global" : "", "Region global"];
    return others.length > 0 && choice("Region", "region", [global, ...others], (query) => (location.hash = href(pageName(), query)));
  };
}
