// The frame around all pages: navigation, login, and whether the data is current.

import { has, login, session } from "./access.js";
import { get, hasCredential, pass, redeem, setCredential, statusOf, v1 } from "./api.js";
import { h, show } from "./dom.js";
import { clock, messageOf, person } from "./format.js";
import { repeat, troubles } from "./live.js";
import { access } from "./pages/access.js";
import { applications } from "./pages/applications.js";
import { hosts } from "./pages/hosts.js";
import { keys } from "./pages/keys.js";
import { logs } from "./pages/logs.js";
import { overview } from "./pages/overview.js";
import { routes } from "./pages/routes.js";
import { runs } from "./pages/runs.js";
import { services } from "./pages/services.js";
import { streams } from "./pages/streams.js";
import { timeline } from "./pages/timeline.js";
import { href, pageName, param } from "./router.js";
import { openSearch } from "./search.js";
import { advice, badge, empty, heading } from "./widgets.js";

/** Each page with the path of its icon. @type {Record<string, [Page, string]>} */
const PAGES = {
  overview: [overview, "m10 2 7 4v8l-7 4-7-4V6z"],
  timeline: [timeline, "M10 2.5a7.5 7.5 0 1 0 .01 0M10 6v4l3 2"],
  services: [services, "M2 10h4l2-6 4 12 2-6h4"],
  routes: [routes, "M2 10h6l4-5h6M8 10l4 5h6M15 2l3 3-3 3M15 12l3 3-3 3"],
  hosts: [hosts, "M3 3h14v5H3zM3 12h14v5H3z"],
  keys: [keys, "M6 9a4 4 0 1 0 .01 0M9 10l8-7M14 6l3 3"],
  applications: [applications, "M3 3h5v5H3zM12 3h5v5h-5zM3 12h5v5H3zM12 12h5v5h-5z"],
  streams: [streams, "M2 7q4-4 8 0t8 0M2 13q4-4 8 0t8 0"],
  runs: [runs, "m3 5 5 5-5 5M10 15h7"],
  logs: [logs, "M3 5h14M3 10h14M3 15h8"],
  access: [access, "M4 9h12v8H4zM7 9V6a3 3 0 0 1 6 0v3"],
};
/** The pages that show failures, which the node notices without a quorum too. */
const NEED_NO_QUORUM = ["overview", "timeline", "services", "routes", "hosts"];
const STATUS_INTERVAL_MS = 2000;
const STATUS_TIMEOUT_MS = 5000;

let pageEnd = new AbortController();
/** @type {() => Child} */
let page = () => [];
let [needsLogin, lastAnswer, outage] = [false, 0, ""];

function openPage() {
  pageEnd.abort();
  pageEnd = new AbortController();
  const name = pageName();
  document.title = [param("name"), name, "hivemind"].filter(Boolean).join(" · ");
  if (needsLogin) page = login(pageEnd.signal, () => setNeedsLogin(false));
  else if (Object.hasOwn(PAGES, name)) page = PAGES[name][0](pageEnd.signal);
  else page = () => [heading("Not found"), empty("The console has no such page. Choose one in the menu.")];
  show(frame);
}

/** @param {boolean} isNeeded */
function setNeedsLogin(isNeeded) {
  needsLogin = isNeeded;
  openPage();
}

/** @param {AbortSignal} signal */
async function checkNode(signal) {
  try {
    if (!needsLogin) session.access = await get(v1(["access"]), signal, STATUS_TIMEOUT_MS);
    if (!needsLogin && has("read")) session.status = await get(v1(["status"]), signal, STATUS_TIMEOUT_MS);
    [lastAnswer, outage] = [Date.now(), ""];
  } catch (error) {
    outage = statusOf(error) === 401 ? "" : messageOf(error);
    if (outage) return;
    if (hasCredential()) session.end = `Your login has ended: ${messageOf(error)}`;
    session.access = undefined;
    setCredential("");
    setNeedsLogin(true);
  }
}

/** Why the data may be old: a word, and a sentence. */
function staleness() {
  const condition = session.status?.condition;
  if (outage) return ["No connection", `${outage}${lastAnswer ? ` This is the state of ${clock(lastAnswer)}.` : ""}`];
  if (condition?.degraded)
    return ["No quorum", "Members and records cannot change, and may be old. Problems, health and the timeline stay current."];
  if (condition?.stale) return ["Catching up", "This node has not heard from the leader yet."];
  return troubles.size ? ["Not current", [...new Set(troubles.values())].join(" ")] : [];
}

function switchTheme() {
  const { dataset } = document.documentElement;
  const isDark = dataset.theme ? dataset.theme === "dark" : matchMedia("(prefers-color-scheme: dark)").matches;
  dataset.theme = isDark ? "light" : "dark";
}

const search = () => openSearch(Object.keys(PAGES));

function frame() {
  const [[word, sentence], current] = [staleness(), pageName()];
  const goesOn = word === "No quorum" && NEED_NO_QUORUM.includes(current) && !troubles.size;
  const item = (/** @type {string} */ name) =>
    h(
      "a",
      { href: href(name), "aria-current": name === current && "page" },
      h("svg", { viewBox: "0 0 20 20", "aria-hidden": "true" }, h("path", { d: PAGES[name][1] })),
      name,
    );
  const user = hasCredential()
    ? h("button", { onclick: () => location.reload() }, "Log out")
    : !pass() && session.access && h("button", { onclick: () => setNeedsLogin(!needsLogin) }, needsLogin ? "Back" : "Log in");
  return h(
    "div.frame",
    {},
    h(
      "nav",
      { "aria-label": "Pages" },
      h("button.skip", { onclick: () => document.querySelector("main")?.focus() }, "Skip to the content"),
      h("span.brand", {}, h("img", { src: "console/icon.svg", alt: "" }), "hivemind"),
      Object.keys(PAGES).map(item),
      h("span.node", {}, session.status && `${session.status.name} · ${session.status.version}`),
    ),
    h(
      "header.top",
      {},
      h("button.find", { onclick: search }, "Search", h("kbd", {}, "/")),
      word ? badge("down", word) : session.access && badge("up", "Live"),
      h("span.note.user", {}, person(session.access?.name)),
      h("button", { onclick: switchTheme, "aria-label": "Switch between light and dark" }, "◐"),
      user,
    ),
    h(
      outage ? "main.offline" : "main",
      { tabindex: -1 },
      word && h("p.banner", { role: "alert" }, h("strong", {}, word), " ", advice(sentence)),
      h(word && !goesOn ? "div.page.stale" : "div.page", { key: current }, page()),
    ),
  );
}

async function route() {
  const [, secret] = location.hash.split("#once=");
  if (secret) {
    history.replaceState(null, "", href("overview"));
    // Without the pass, the next request says what to do.
    await redeem(secret).catch(() => {});
  }
  openPage();
}

addEventListener("hashchange", route);
addEventListener("keydown", (event) => {
  const isTyping = event.target instanceof Element && event.target.matches("input, textarea, select");
  const hasModifier = event.ctrlKey || event.metaKey;
  if (document.querySelector("dialog") || !(hasModifier ? event.key === "k" : event.key === "/" && !isTyping)) return;
  event.preventDefault();
  search();
});
await route();
const { signal } = new AbortController();
void repeat(signal, STATUS_INTERVAL_MS, () => checkNode(signal));
