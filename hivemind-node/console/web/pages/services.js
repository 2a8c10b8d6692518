// All services, and one with its instances and history.

import { h } from "../dom.js";
import { matches, number } from "../format.js";
import { historyCard } from "../parts/entries.js";
import { NO_SERVICES, instanceTable, liveInstances } from "../parts/instances.js";
import { param } from "../router.js";
import { badge, card, chips, field, heading, link, pending, table } from "../widgets.js";

const STATES = ["down", "degraded", "healthy"];

/** @param {Instance[]} instances */
function stateOf(instances) {
  const working = instances.filter(({ reason }) => !reason).length;
  return working === 0 ? "down" : working < instances.length ? "degraded" : "healthy";
}

/** @type {Page} */
export function services(signal) {
  const [name, list] = [param("name"), liveInstances(signal)];
  const history = name && historyCard(signal, "History", { service: name });
  return () => {
    const [all, search] = [[...(list.items?.values() ?? [])], param("search")];
    const isFound = (/** @type {Instance} */ one) =>
      matches(search, one.name, one.written_name ?? "", one.host, one.status, ...(one.all_tags ?? one.tags));
    const hint = list.complete === false && h("p.hint", {}, "This node is still collecting the services of some hosts.");
    if (!history)
      return [
        heading("Services", field("Name, host or tag", "search")),
        h("section.card", {}, hint, list.items ? serviceTable(all, isFound) : pending(list)),
      ];
    const own = all.filter((one) => one.name === name || one.written_name === name);
    const instances = instanceTable(
      own.filter(isFound),
      "host",
      own.length ? "No instance matches." : "No running host has this service. Its history may say why.",
    );
    return [
      heading(name, own.length > 0 && badge(stateOf(own))),
      card("Instances", [hint, list.items ? instances : pending(list)], field("Host or tag", "search")),
      history(),
    ];
  };
}

/** @param {Instance[]} all @param {(instance: Instance) => boolean} isFound */
function serviceTable(all, isFound) {
  const rows = [...Map.groupBy(all, ({ name }) => name)]
    .filter(([, own]) => own.some(isFound))
    .map(([name, own]) => ({ name, own, state: stateOf(own) }));
  rows.sort((a, b) => STATES.indexOf(a.state) - STATES.indexOf(b.state) || (a.name < b.name ? -1 : 1));
  return table(
    rows,
    ({ name }) => name,
    {
      Service: ({ name }) => link("services", name),
      State: ({ state }) => badge(state),
      Instances: ({ own }) =>
        [...Map.groupBy(own, ({ status }) => (status === "unknown" ? "down" : status))].map(([status, some]) =>
          badge(status, `${number(some.length)} ${status}`),
        ),
      "In DNS and nginx": ({ own }) => `${number(own.filter(({ served }) => served).length)} of ${number(own.length)}`,
      Tags: ({ own }) => chips([...new Set(own.flatMap(({ tags, all_tags }) => all_tags ?? tags))].slice(0, 8)),
    },
    all.length ? "No service matches." : NO_SERVICES,
  );
}
