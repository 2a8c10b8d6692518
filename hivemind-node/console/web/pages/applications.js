// The applications of the registry, and their web-hooks.

import { h } from "../dom.js";
import { matches } from "../format.js";
import { resource } from "../live.js";
import { historyCard } from "../parts/entries.js";
import { param } from "../router.js";
import { table } from "../table.js";
import { badge, card, field, heading, link, pending } from "../widgets.js";

/** @type {Page} */
export const applications = (signal) => (param("name") ? oneApplication(signal) : allApplications(signal));

/** @type {Page} */
function allApplications(signal) {
  /** @type {import("../live.js").Resource<Record<string, {config: unknown}>>} */
  const all = resource(signal, "app", 30_000);
  const history = historyCard(signal, "History", { kind: "registry", prefix: "app/" }, all.refresh);
  return () => [
    heading("Applications", field("Name", "search")),
    h(
      "section.card",
      {},
      all.data
        ? table(
            Object.entries(all.data).filter(([name]) => matches(param("search"), name)),
            ([name]) => name,
            {
              Application: ([name]) => link("applications", name),
              Settings: ([, { config }]) => h("span.mono", {}, config instanceof Object && Object.keys(config).slice(0, 12).join(", ")),
            },
            'No such applications. Run `hivemind app set shop \'{"currency": "EUR"}\'`.',
          )
        : pending(all),
    ),
    history(),
  ];
}

/** @type {Page} */
function oneApplication(signal) {
  const name = param("name");
  const path = `app/${encodeURIComponent(name)}`;
  /** @type {import("../live.js").Resource<{config: unknown}>} */
  const entry = resource(signal, path, 30_000);
  /** @type {import("../live.js").Resource<Record<string, {name: string, endpoint: string, parked?: string}>>} */
  const hooks = resource(signal, `${path}/web-hooks`, 30_000);
  const history = historyCard(signal, "History", { service: name, prefix: "app/" }, () =>
    [entry, hooks].forEach(({ refresh }) => refresh()),
  );
  return () => [
    heading(name),
    card("Configuration", entry.data ? h("pre", { tabindex: 0 }, JSON.stringify(entry.data.config, null, 2)) : pending(entry)),
    card(
      "Webhooks",
      hooks.data
        ? table(
            Object.entries(hooks.data),
            ([id]) => id,
            {
              Receiver: ([, hook]) => hook.name,
              Endpoint: ([, hook]) => h("span.mono", {}, hook.endpoint),
              State: ([, { parked }]) => [badge(parked ? "parked" : "active"), h("span.note", {}, parked)],
            },
            "No program is told of changes. `hivemind hook create --help` says how to add one.",
          )
        : pending(hooks),
    ),
    history(),
  ];
}
