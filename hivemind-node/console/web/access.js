// Who the user is, and which actions the console offers. The node decides in any case.

import { get, setCredential, v1 } from "./api.js";
import { h, redraw } from "./dom.js";
import { messageOf } from "./format.js";

const RIGHTS = ["read", "write", "admin"];

/** `end` says why the node no longer accepts the user. @type {{access?: Access, status?: Status, end?: string}} */
export const session = {};

/** @param {string} needed @param {string} right */
const includes = (needed, right) => RIGHTS.indexOf(right) >= RIGHTS.indexOf(needed);

/** @param {string} right */
export const has = (right) => includes(right, session.access?.right ?? "");

/** Why the user cannot change the cluster, if that is so. @param {string} purpose */
export function lackOfRights(purpose) {
  if (!session.access || session.access.manages_hosts) return undefined;
  return `To ${purpose}, log in with a credential that has the \`admin\` permission, or run \`hivemind ui\` on a voter.`;
}

/** The node leaves the other streams out of its lists. @param {string} region */
export const mayReadAll = (region) => isGranted("read", region, "*", "");

/** @param {string} region @param {string} stream */
export const mayRead = (region, stream) => isGranted("read", region, stream, "");

/** @param {string} region @param {string} stream */
export const mayWrite = (region, stream, key = "") => isGranted("write", region, stream, key);

/** @param {string} needed @param {string} region @param {string} stream @param {string} key */
function isGranted(needed, region, stream, key) {
  const wanted = [region || "global", stream, ...key.split("/")];
  if (needed === "read" && wanted[0] === "global" && session.access?.private_streams?.includes(stream)) return false;
  return (session.access?.grants ?? []).some((grant) => {
    const [right, scope] = grant.split(" ");
    return includes(needed, right) && scope.split("/").every((part, place) => part === "*" || part === wanted[place]);
  });
}

/** @param {AbortSignal} signal @param {() => void} done @returns {() => Child} */
export function login(signal, done) {
  let refusal = session.end ?? "";
  const onsubmit = async (/** @type {Event} */ event) => {
    event.preventDefault();
    const typed = String(new FormData(/** @type {HTMLFormElement} */ (event.target)).get("credential"));
    setCredential(
      typed
        .trim()
        .split(/\s/)[0]
        .replace(/[^!-~]/g, "?"),
    );
    try {
      session.access = await get(v1(["access"]), signal);
      session.end = undefined;
      done();
    } catch (error) {
      setCredential("");
      refusal = messageOf(error);
    }
    redraw();
  };
  return () =>
    h(
      "section.card.login",
      {},
      h("h1", {}, "Log in"),
      isSecureContext
        ? h(
            "form",
            { onsubmit },
            h(
              "label",
              {},
              "Credential",
              h("input", { name: "credential", type: "password", autocomplete: "current-password", required: true }),
            ),
            h("p.error", { role: "alert" }, refusal),
            h("button.primary", {}, "Log in"),
            h(
              "p.note",
              {},
              "This tab forgets it when you reload. To get one, run ",
              h("code", {}, "hivemind credential create NAME --right read --no-grants"),
              ".",
            ),
          )
        : h("p", {}, "Others could read a credential on this connection. Use HTTPS, or run ", h("code", {}, "hivemind ui"), "."),
    );
}
