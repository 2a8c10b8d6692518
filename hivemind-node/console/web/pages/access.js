// Join tokens and credentials, without their secrets.

import { has, lackOfRights, session } from "../access.js";
import { post, v1 } from "../api.js";
import { action } from "../dialogs.js";
import { h } from "../dom.js";
import { matches } from "../format.js";
import { resource } from "../live.js";
import { roleNames } from "../parts/host-list.js";
import { param } from "../router.js";
import { numberColumn, table } from "../table.js";
import { badge, card, chips, empty, field, heading, hint, pending, time } from "../widgets.js";

/** The tool shows as many characters, and accepts them. */
const SHORT_ID = 12;

/** @param {{id: string, label: string}} item */
const nameOf = ({ id, label }) => [label, h("p.note.mono", {}, id.slice(0, SHORT_ID))];

/** @param {{id: string, label: string}} item */
const isFound = ({ id, label }) => matches(param("search"), label) || id.startsWith(param("search"));

/** @template {{id: string, label: string}} T @param {T[]} items */
const found = (items) => items.filter(isFound).toSorted((a, b) => a.label.localeCompare(b.label));

/** @type {import("../table.js").Column<{expires_ms?: number, expired?: boolean}>} */
const EXPIRY = {
  cell: ({ expires_ms, expired }) => (expires_ms ? [(expired ?? expires_ms <= Date.now()) && badge("expired"), time(expires_ms)] : "never"),
  order: ({ expires_ms }) => expires_ms ?? Infinity,
};

/** @param {string} list @param {string} text @param {() => void} refresh */
function revokeColumn(list, text, refresh) {
  if (!session.access?.manages_hosts) return false;
  return (/** @type {{id: string, label: string}} */ { id, label }) =>
    action("Revoke", () => post(v1([list, id, "revoke"])).finally(refresh), { title: `Revoke ${label}?`, text });
}

/** @param {AbortSignal} signal @returns {() => Child} */
function tokenTable(signal) {
  /** @type {import("../live.js").Resource<{tokens: JoinToken[]}>} */
  const list = resource(signal, v1(["tokens"]));
  return () => {
    if (!list.data) return pending(list);
    return table(
      found(list.data.tokens),
      ({ id }) => id,
      {
        Token: nameOf,
        Admits: ({ voter, roles, ephemeral, site }) => [
          voter && chips(["voter"]),
          chips(roleNames(roles)),
          ephemeral && chips(["ephemeral"]),
          site && chips([`site ${site}`]),
        ],
        Grants: ({ voter, grants }) => (voter ? "all" : chips(grants)),
        "Uses left": numberColumn(({ uses_left }) => uses_left),
        Expires: EXPIRY,
        Actions: revokeColumn("tokens", "No further host can join with this token. The hosts that it has admitted stay.", list.refresh),
      },
      "No such join tokens. To add a host, run `hivemind token create`.",
    );
  };
}

/** @param {AbortSignal} signal @returns {() => Child} */
function credentialTable(signal) {
  /** @type {import("../live.js").Resource<{credentials: ApiCredential[]}>} */
  const list = resource(signal, v1(["credentials"]));
  const effect = "All programs and people that use this credential lose their access at once, and its sessions end.";
  return () => {
    if (!list.data) return pending(list);
    return table(
      found(list.data.credentials),
      ({ id }) => id,
      {
        Credential: nameOf,
        Right: ({ right, monitoring }) => (monitoring ? "monitoring" : (right ?? "only grants")),
        Grants: ({ grants, grants_off }) => (grants_off ? "all, because grants are off" : chips(grants)),
        "Last use": {
          cell: ({ last_use }) => h("span.note", {}, last_use ? [time(last_use.time_ms), ` on ${last_use.host}`] : "none known"),
          order: ({ last_use }) => last_use?.time_ms,
        },
        Expires: EXPIRY,
        Actions: revokeColumn("credentials", effect, list.refresh),
      },
      "No such credentials. Run `hivemind credential create NAME --right read`.",
    );
  };
}

/** @type {Page} */
export function access(signal) {
  /** @type {(() => Child) | undefined} */
  let tokens;
  /** @type {(() => Child) | undefined} */
  let credentials;
  return () => {
    // The lists wait for the rights, because the node would refuse each request, and log that.
    if (!has("admin"))
      return [heading("Access"), h("section.card", {}, pending({ refusal: lackOfRights("see join tokens and credentials") }))];
    const lack = lackOfRights("see join tokens");
    if (!lack) tokens ??= tokenTable(signal);
    credentials ??= credentialTable(signal);
    return [
      heading("Access", field("Label or id", "search")),
      card("Join tokens", lack ? empty(lack) : tokens?.()),
      card("Credentials", [hint(lackOfRights("revoke one")), credentials()]),
    ];
  };
}
