// Asks before a drain, and warns of each service and tag that would have no healthy instance left.

import { getAll } from "../api.js";
import { h } from "../dom.js";
import { messageOf } from "../format.js";

/** A partitioned host must still be able to drain. */
const LOOKUP_TIMEOUT_MS = 5000;

/** @param {Instance} instance */
const tagsOf = ({ tags, all_tags }) => (all_tags ?? tags).map((tag) => tag.toLowerCase());

/** Whether `other` can serve the clients of `own`. @param {Instance} other @param {Instance} own */
function canReplace(other, own) {
  const passes = ["unchecked", "passing", "warning"].includes(other.status) && !other.lost_listener;
  const isHealthy = other.kept || (passes && other.state !== "restarting");
  const isReachable = other.address || other.host_name || (other.withheld_addresses && other.site === own.site);
  return other.name === own.name && isHealthy && isReachable;
}

/** A whole service stands for its tags. @param {Instance[]} instances @param {(instance: Instance) => boolean} isDrained */
function emptiedNames(instances, isDrained) {
  const names = instances.filter(isDrained).flatMap((own) => {
    // A worker has no clients that could fail.
    if (own.worker) return [];
    const substitutes = instances.filter((other) => canReplace(other, own) && !isDrained(other));
    if (!substitutes.length) return [`the service ${own.name}`];
    const remaining = new Set(substitutes.flatMap(tagsOf));
    return tagsOf(own)
      .filter((tag) => !remaining.has(tag))
      .map((tag) => `the tag ${tag} of the service ${own.name}`);
  });
  return [...new Set(names)];
}

/** @param {string} title @param {string} effect @param {(instance: Instance) => boolean} isDrained */
export async function drainQuestion(title, effect, isDrained) {
  let warnings;
  try {
    const names = emptiedNames(await getAll("services", AbortSignal.timeout(LOOKUP_TIMEOUT_MS)), isDrained);
    warnings = names.map((name) => `Warning: ${name} has no other healthy instance, so its clients may fail until you resume it.`);
  } catch (error) {
    warnings = [`Cannot check whether other instances remain. ${messageOf(error)}`];
  }
  return { title, text: [effect, warnings.map((warning) => h("p", {}, h("strong", {}, warning)))], field: "Reason, for other operators" };
}
