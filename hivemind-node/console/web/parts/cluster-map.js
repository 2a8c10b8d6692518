// The cluster as a picture: a cell for each host, grouped by site, or else by neighborhood.

import { h } from "../dom.js";
import { count, number } from "../format.js";
import { href } from "../router.js";
import { SIGNS, badge, toneOf } from "../widgets.js";
import { HOST_STATES, sitesOf } from "./host-list.js";

/** With more hosts, only voters and hosts that are not up have a cell with a name. */
const MAX_NAMED = 60;
const COLUMNS = 7;

/** The shapes of small cells: square, triangle, cross and dash. @type {Record<Tone, string>} */
const SHAPES = { good: "h5v5h-5z", warn: "m2.5 0l3 5h-6z", bad: "l5 5m0-5l-5 5", off: "m0 1.5h5v2h-5z" };

/** @param {Host} host */
const isVoter = (host) => host.member?.voting_status === "voter";

const group = (/** @type {string} */ title, /** @type {Child[]} */ cells) =>
  cells.length > 0 && h("div.group", { key: title }, h("h3", {}, title), h("div", {}, cells));

/** @param {Host[]} hosts @param {string | undefined} leader */
export function clusterMap(hosts, leader) {
  const cell = (/** @type {Host} */ host) => {
    const { name, state } = host;
    const role = name === leader ? "leader" : isVoter(host) && "voter";
    return h(
      `a.cell.${toneOf(state)}${role ? `.${role}` : ""}`,
      { key: name, href: href("hosts", { name }), title: `${name}: ${state}` },
      h("i", { "aria-hidden": "true" }, role === "leader" && state === "up" ? "★" : SIGNS[toneOf(state)]),
      h("b", {}, name),
      h("span.note", {}, state === "up" ? role || state : state),
    );
  };
  const votersFirst = (/** @type {Host[]} */ some) => some.toSorted((a, b) => Number(isVoter(b)) - Number(isVoter(a))).map(cell);
  const sites = sitesOf(hosts);
  const neighborhoods = neighborhoodsOf(hosts);
  if (hosts.length > MAX_NAMED) {
    const notUp = hosts
      .filter(({ state }) => state !== "up")
      .toSorted((a, b) => HOST_STATES.indexOf(a.state) - HOST_STATES.indexOf(b.state));
    const rest = sites.length > 0 ? blocksOfSites(sites) : group(count(neighborhoods.length, "neighborhood"), blocks(hosts));
    return h("div.map", {}, group("Voters", hosts.filter(isVoter).map(cell)), group("Not up", notUp.slice(0, 20).map(cell)), rest);
  }
  if (sites.length > 0) {
    const groups = sites.map(([site, some]) => group(siteTitle(site, some), votersFirst(some)));
    return h("div.map", {}, groups);
  }
  return h(
    "div.map",
    {},
    neighborhoods.map(([id, members]) => group(neighborhoods.length > 1 ? `Neighborhood ${id}` : "Members", votersFirst(members))),
    group("Down", hosts.filter((host) => !host.isMember).map(cell)),
  );
}

/** @param {Host[]} hosts */
function neighborhoodsOf(hosts) {
  const members = hosts.filter((host) => host.isMember);
  return [...Map.groupBy(members, (host) => host.member?.neighborhood ?? 0)].toSorted(([a], [b]) => a - b);
}

/** @param {Host[]} hosts */
const isShip = (hosts) => hosts.every(({ member }) => member?.site && member.behind_nat);

/** @param {string} site @param {Host[]} hosts */
const siteTitle = (site, hosts) => (site ? `${isShip(hosts) ? "Ship" : "Site"} ${site}` : "Without a site");

/** @param {Host[]} hosts */
const blocks = (hosts) => neighborhoodsOf(hosts).map(([id, members]) => block(`Neighborhood ${id}`, { neighborhood: id }, members));

/** A fleet can have a thousand ships, so they share one group. @param {[string, Host[]][]} sites */
function blocksOfSites(sites) {
  const ashore = sites.filter(([, hosts]) => !isShip(hosts)).map(([site, hosts]) => group(siteTitle(site, hosts), blocks(hosts)));
  const ships = sites.filter(([, hosts]) => isShip(hosts)).map(([site, hosts]) => block(siteTitle(site, hosts), { site }, hosts));
  return [ashore, group(count(ships.length, "ship"), ships)];
}

/** Hosts as small cells. One path draws all cells of a colour. @param {string} title @param {Query} query @param {Host[]} members */
function block(title, query, members) {
  const places = Map.groupBy(members.keys(), (place) => toneOf(members[place].state));
  const paths = [...places].map(([tone, all]) =>
    h(`path.${tone}`, { d: all.map((place) => `M${(place % COLUMNS) * 6} ${Math.floor(place / COLUMNS) * 6}${SHAPES[tone]}`).join("") }),
  );
  const label = `${title}: ${places.get("good")?.length ?? 0} of ${members.length} up`;
  const picture = h("svg", { width: COLUMNS * 6, height: Math.ceil(members.length / COLUMNS) * 6 }, paths);
  return h(
    places.has("bad") ? "a.block.bad" : "a.block",
    { key: title, href: href("hosts", query), title: label, "aria-label": label, tabindex: -1 },
    picture,
  );
}

/** @param {Host[]} hosts */
export function legend(hosts) {
  const byState = Map.groupBy(hosts, (host) => host.state);
  return HOST_STATES.filter((state) => byState.has(state)).map((state) =>
    h("a", { href: href("hosts", { state }) }, badge(state, `${number(byState.get(state)?.length ?? 0)} ${state}`)),
  );
}
