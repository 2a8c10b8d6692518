// Keeps data current, by event streams and by repeated requests. A hidden tab does neither.

import { ApiError, get, send, statusOf } from "./api.js";
import { redraw } from "./dom.js";
import { messageOf } from "./format.js";

/** A browser has six connections for all tabs. Four streams stay open, all others take turns on the fifth, and requests get the sixth. */
const LASTING_STREAMS = 4;
const TURN_MS = 1500;
/** A node sends something every 10 s. */
const SILENCE_MS = 25_000;

/** Why data of this view is missing or old, by its source. @type {Map<object, string>} */
export const troubles = new Map();

/** @param {number} ms */
export const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));

/** Runs a task again and again, with pauses. @param {AbortSignal} signal @param {number} ms @param {() => Promise<unknown>} task */
export async function repeat(signal, ms, task) {
  signal.addEventListener("abort", () => troubles.delete(task));
  while (!signal.aborted) {
    try {
      await task();
      troubles.delete(task);
    } catch (error) {
      if (!signal.aborted) troubles.set(task, messageOf(error));
    }
    redraw();
    await sleep(troubles.has(task) ? 1000 : ms);
    if (document.hidden) await new Promise((resolve) => document.addEventListener("visibilitychange", resolve, { once: true }));
  }
}

/** Whether an error only says that there is nothing to show to this user. @param {unknown} error */
const isRefusal = (error) => [400, 403, 404, 409].includes(statusOf(error));

/** `refusal` says why there is no data, and `status` is that of its response. */
/** @template T @typedef {{data?: T, askedAt?: number, refusal?: string, status?: number, refresh: () => void, isCurrent: () => boolean}} Resource */

/** The latest answer for a path. @template T @param {AbortSignal} signal @param {string} path @returns {Resource<T>} */
export function resource(signal, path, ms = 3000) {
  let [isLoading, isOutdated] = [false, false];
  const load = async () => {
    isOutdated = true;
    while (isOutdated && !isLoading) {
      [isLoading, isOutdated] = [true, false];
      try {
        const askedAt = performance.now();
        state.data = await get(path, signal);
        state.askedAt = askedAt;
        [state.refusal, state.status] = [undefined, undefined];
      } catch (error) {
        // After a failure, the old data stays.
        if (isRefusal(error)) state.data = undefined;
        if (!state.data) [state.refusal, state.status] = [messageOf(error), statusOf(error)];
        if (!isRefusal(error)) throw error;
      } finally {
        redraw();
        await sleep(100);
        isLoading = false;
      }
    }
  };
  /** The next regular request reports an error. @type {Resource<T>} */
  const state = { refresh: () => void load().catch(() => {}), isCurrent: () => !troubles.has(load) };
  void repeat(signal, ms, load);
  return state;
}

/**
 * Like `resource`, for one card: any failure replaces its data, and leaves the rest of the view current.
 * @template T @param {AbortSignal} signal @param {() => Promise<T>} load
 */
export function cardResource(signal, load, ms = 3000) {
  /** @type {{data?: T, refusal?: string}} */
  const state = {};
  void repeat(signal, ms, async () => {
    try {
      [state.data, state.refusal] = [await load(), undefined];
    } catch (error) {
      [state.data, state.refusal] = [undefined, messageOf(error)];
    }
  });
  return state;
}

/** @param {AbortSignal} signal @param {(isTurn: boolean) => Promise<void>} use */
async function withConnection(signal, use) {
  if (!navigator.locks) return use(false);
  for (let slot = 0; slot < LASTING_STREAMS; slot++) {
    if (await navigator.locks.request(`stream ${slot}`, { ifAvailable: true }, (lock) => lock && use(false).then(() => true))) return;
  }
  await navigator.locks.request("turn", { signal }, () => use(true));
}

/** @typedef {Record<string, (data: any) => void>} Handlers */

/**
 * Calls the handler with the name of each event, and `open` for each new connection. EventSource could not send a credential.
 * @param {AbortSignal} signal @param {() => string} path @param {Handlers} handlers
 */
export function follow(signal, path, handlers) {
  /** @type {{refusal?: string, status?: number}} */
  const state = {};
  let hasOpened = false;
  const connect = async (/** @type {boolean} */ isTurn) => {
    if (signal.aborted) return;
    const connection = new AbortController();
    const end = () => connection.abort();
    signal.addEventListener("abort", end, { signal: connection.signal });
    document.addEventListener("visibilitychange", end, { signal: connection.signal });
    let timer = setTimeout(end, SILENCE_MS);
    try {
      const response = await send(path(), { headers: { accept: "text/event-stream" }, signal: connection.signal });
      if (isTurn) setTimeout(end, TURN_MS);
      [state.refusal, state.status, hasOpened] = [undefined, undefined, true];
      troubles.delete(task);
      handlers.open?.(undefined);
      await readEvents(response, handlers, () => {
        clearTimeout(timer);
        timer = setTimeout(end, SILENCE_MS);
        redraw();
      });
    } catch (error) {
      if (connection.signal.aborted) return;
      const failure = error instanceof ApiError ? error : new ApiError(0, "The node does not answer.");
      if (isRefusal(failure) || !hasOpened) [state.refusal, state.status] = [failure.message, failure.status];
      if (!isRefusal(failure)) throw failure;
    } finally {
      clearTimeout(timer);
      end();
    }
  };
  const task = () => withConnection(signal, connect);
  void repeat(signal, 1000, task);
  return state;
}

/** @param {Response} response @param {Handlers} handlers @param {() => void} afterChunk */
async function readEvents(response, handlers, afterChunk) {
  const reader = response.body?.pipeThrough(new TextDecoderStream()).getReader();
  let rest = "";
  for (let chunk = await reader?.read(); chunk && !chunk.done; chunk = await reader?.read()) {
    const events = (rest + chunk.value).split("\n\n");
    rest = events.pop() ?? "";
    for (const event of events) {
      const [, name, data] = /^event: (\w+)\n.*?\ndata: (.*)/s.exec(event) ?? [];
      if (Object.hasOwn(handlers, name)) handlers[name](JSON.parse(data));
    }
    afterChunk();
  }
}

/**
 * A list that an event stream keeps current. After a new connection, the old items stay until the new ones are complete.
 * @template T @param {AbortSignal} signal @param {string} path @param {string} event @param {(item: T) => string} keyOf
 * @param {{removed?: (item: T) => void, synced?: () => void}} listeners
 */
export function liveList(signal, path, event, keyOf, listeners = {}) {
  /** @type {Map<string, T>} */
  let items = new Map();
  /** @type {{items?: Map<string, T>, complete?: boolean}} */
  const list = {};
  const stream = follow(signal, () => path, {
    open: () => (items = new Map()),
    [event]: (item) => items.set(keyOf(item), item),
    removed: (item) => {
      const last = items.get(keyOf(item));
      items.delete(keyOf(item));
      if (last) listeners.removed?.(last);
    },
    synced: ({ complete }) => {
      Object.assign(stream, { items, complete });
      listeners.synced?.();
    },
  });
  return Object.assign(stream, list);
}
