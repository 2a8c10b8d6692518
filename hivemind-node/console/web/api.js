// Requests to the HTTP API. The credential is only in this module's memory.

import { withQuery } from "./router.js";

const PASS = "hivemind-pass";
const TIMEOUT_MS = 15_000;

let credential = "";

/** The status is 0 if the node did not answer. */
export class ApiError extends Error {
  /** @param {number} status @param {string} message */
  constructor(status, message) {
    super(message);
    this.status = status;
  }
}

/** @param {unknown} error */
export const statusOf = (error) => (error instanceof ApiError ? error.status : 0);

/** @param {string} secret */
export function setCredential(secret) {
  credential = secret;
}

export const hasCredential = () => credential !== "";

/** What `hivemind ui` has given this browser. It works only at this address, and only until that command ends. */
export function pass() {
  try {
    return localStorage.getItem(PASS);
  } catch {
    return null;
  }
}

/** Exchanges the secret in a link of `hivemind ui` for the pass. @param {string} secret */
export async function redeem(secret) {
  const response = await fetch("pass", { method: "POST", headers: { [PASS]: secret } });
  if (response.ok) localStorage.setItem(PASS, (await response.json()).pass);
}

/** The path of a resource. No part can lead to another one. @param {string[]} parts @param {Query} [query] */
export const v1 = (parts, query) => withQuery(`api/v1/${parts.map(encodeURIComponent).join("/")}`, query);

/** @param {RequestInit} options */
const noResponse = ({ method }) =>
  new ApiError(0, method ? "The node did not answer, so the change may have been made or not." : "The node does not answer.");

/** @param {string} path @param {RequestInit} options @returns {Promise<Response>} */
export async function send(path, options) {
  const headers = new Headers(options.headers);
  headers.set("prefer", "complete");
  if (credential) headers.set("authorization", `Bearer ${credential}`);
  if (pass()) headers.set(PASS, pass() ?? "");
  const response = await fetch(path, { ...options, headers, cache: "no-store" }).catch(() => {
    throw noResponse(options);
  });
  if (response.ok) return response;
  const problem = await response.json().catch(() => ({}));
  throw new ApiError(response.status, problem.detail ?? `The node has answered with the status ${response.status}.`);
}

/** A timeout can also interrupt the body. @template T @param {string} path @param {RequestInit} options @returns {Promise<T>} */
async function fetchJson(path, options) {
  const response = await send(path, options);
  return response.json().catch(() => {
    throw noResponse(options);
  });
}

/** @template T @param {string} path @param {AbortSignal} signal @returns {Promise<T>} */
export async function get(path, signal, timeout = TIMEOUT_MS) {
  const request = new AbortController();
  const end = () => request.abort();
  const timer = setTimeout(end, signal.aborted ? 0 : timeout);
  signal.addEventListener("abort", end);
  try {
    return await fetchJson(path, { signal: request.signal });
  } finally {
    clearTimeout(timer);
    signal.removeEventListener("abort", end);
  }
}

/** All pages of a list. @template T @param {string} name @param {AbortSignal} signal @param {Query} [query] @returns {Promise<T[]>} */
export async function getAll(name, signal, query, field = name) {
  const items = [];
  let after = "";
  do {
    /** @type {Record<string, T[]> & {next?: string}} */
    const page = await get(v1([name], { ...query, after }), signal);
    items.push(...page[field]);
    after = page.next ?? "";
  } while (after);
  return items;
}

/** @template T @param {string} path @param {object} body @returns {Promise<T>} */
export async function post(path, body = {}) {
  const headers = { "content-type": "application/json" };
  return fetchJson(path, { method: "POST", headers, body: JSON.stringify(body), signal: AbortSignal.timeout(TIMEOUT_MS) });
}
