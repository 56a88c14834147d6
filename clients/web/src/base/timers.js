// SPDX-License-Identifier: Apache-2.0
/* timers.js - timers that keep working while a page is in the background
 *
 * Browsers run the timers of a hidden page only once a minute, but do not throttle those of a
 * Worker. So a Worker wakes the page every second. This needs `worker-src blob:` in the page's
 * Content-Security-Policy, if it has one. */

import { invalid } from './error.js';

/** Pending timers, which are checked whenever the Worker wakes the page. Not used in Node.js, where
 * the Set would cost more than the timers themselves.
 * @type {Set<{run: () => void, at: number, timeout?: any}>} */
const waiting = new Set();
/** @type {Worker | undefined} */
let worker;

export const isPage = typeof document !== 'undefined';
/* Maximum delay of setTimeout, which fires immediately if given a longer one. */
const LONGEST_MS = 0x7fffffff;
const STEP_MS = 10;
/* Long enough to connect to a distant node, and get its response. */
const RESERVE_MS = 1000;

/** Returns the number of milliseconds given by the program, or the default. Throws `invalid` if it
 * is not a valid delay.
 * @param {string} field @param {any} value */
export function msOf(field, value, standard = value) {
  const ms = value ?? standard;
  if (Number.isFinite(ms) && ms >= 1 && ms <= LONGEST_MS) return Math.floor(ms);
  throw invalid(field, 'must be a number of milliseconds');
}

function work() {
  if (!isPage || typeof Worker === 'undefined' || worker) return;
  try {
    const text = 'setInterval(() => postMessage(0), 1000)';
    worker = new Worker(URL.createObjectURL(new Blob([text])));
    worker.onmessage = () => {
      for (const timer of waiting) if (timer.at <= Date.now()) fire(timer);
    };
  } catch { /* continue without a Worker, with throttled timers */ }
}

/** Ends the Worker unless a timer needs it. */
export function stopIdleWorker() {
  if (waiting.size > 0) return;
  worker?.terminate();
  worker = undefined;
}

function fire(timer) {
  clearTimer(timer);
  timer.run();
}

/** Like setTimeout, but not throttled, and Infinity means never. */
export function setTimer(run, delayMs) {
  const ms = Math.max(0, Math.min(delayMs, LONGEST_MS)); /* Node.js warns of a negative delay */
  const timer = { run, at: Date.now() + ms };
  if (delayMs === Infinity) return timer;
  if (isPage) waiting.add(timer);
  timer.timeout = setTimeout(fire, ms, timer);
  work();
  return timer;
}

/** Like setTimer, but does not keep the program from exiting. */
export function setIdleTimer(run, delayMs) {
  const timer = setTimer(run, delayMs);
  if (typeof timer.timeout === 'number') globalThis.Deno?.unrefTimer(timer.timeout);
  else timer.timeout.unref();
  return timer;
}

/** Like setTimer, for giving up on a response. After a pause of this program, timers fire before
 * any input is read, and the request may not even have been sent. So the last part of the delay is
 * a reserve with its own timer, and a pause during the reserve is made up for once. A hidden page's
 * timers are too slow for that.
 * @param {() => void} run @param {number} delayMs */
export function setDeadline(run, delayMs) {
  if (isPage && document.hidden) return setTimer(run, delayMs);
  const reserveMs = Math.min(Math.ceil(delayMs / 2), RESERVE_MS);
  /** @type {any} */
  const timer = setTimer(() => {
    const dueAt = performance.now() + reserveMs;
    timer.next = setTimer(() => {
      timer.next = setTimer(run, Math.min(performance.now() - dueAt, reserveMs));
    }, reserveMs);
  }, delayMs - reserveMs);
  return timer;
}

/** @param {any} timer */
export function clearTimer(timer) {
  clearTimeout(timer?.timeout);
  waiting.delete(timer);
  if (timer?.next) clearTimer(timer.next);
}

/** Returns the promise's value, or undefined if it rejects or takes longer than `ms`.
 * @param {Promise<any>} what @param {typeof setTimer} [start] starts the timer */
export async function within(ms, what, start = setTimer) {
  let timer;
  const over = new Promise((resolve) => { timer = start(resolve, ms); });
  const value = await Promise.race([over, what.catch(() => {})]);
  clearTimer(timer);
  return value;
}

/** Like within(), but does not count the time in which this program is too busy to run. It waits in
 * steps, and a late step counts as two at most. A hidden page's timers are too slow for that.
 * @param {number} ms @param {Promise<any>} what must neither reject nor resolve to undefined */
export async function withinResponsive(ms, what) {
  let value;
  for (let leftMs = ms; leftMs > 0 && value === undefined;) {
    const stepMs = isPage && document.hidden ? leftMs : STEP_MS;
    const began = performance.now();
    value = await within(stepMs, what);
    leftMs -= Math.min(performance.now() - began, 2 * stepMs);
  }
  return value;
}

/** @param {() => void} heard called whenever the computer comes back online
 * @returns {() => void} */
export function whenOnline(heard) {
  globalThis.addEventListener?.('online', heard);
  return () => globalThis.removeEventListener?.('online', heard);
}

/** @type {WeakMap<AbortSignal, Set<() => void>>} callbacks for each signal */
const listening = new WeakMap();

/**
 * Calls a function when the signal aborts, or immediately if it already has. Returns a function
 * that removes the callback. Adds only one event listener per signal, because Node.js warns of a
 * memory leak if there are more than ten.
 * @param {AbortSignal | null | undefined} signal
 * @param {() => void} heard
 * @returns {() => void}
 */
export function onAbort(signal, heard) {
  if (!signal) return () => {};
  if (signal.aborted) heard();
  const all = listening.get(signal) ?? new Set();
  if (!listening.has(signal)) {
    listening.set(signal, all);
    signal.addEventListener('abort', () => [...all].forEach((one) => one()), { once: true });
  }
  all.add(heard);
  return () => all.delete(heard);
}

/**
 * Waits before a retry, but returns early if the computer comes back online.
 * @param {number} ms @param {AbortSignal} [signal] also ends the wait early
 * @returns {Promise<boolean>} whether the computer came back online
 */
export async function pause(ms, signal) {
  let forget = [];
  const isOnline = await within(ms, new Promise((resolve) => {
    forget = [whenOnline(() => resolve(true)), onAbort(signal, () => resolve(false))];
  }));
  for (const end of forget) end();
  return isOnline;
}

/** Runs a function in a task of its own. Browsers delay a timer of 0 ms by up to a second.
 * @param {() => void} run */
function defer(run) {
  const { port1, port2 } = new MessageChannel();
  port1.onmessage = () => {
    port1.close();
    run();
  };
  port2.postMessage(0);
}

/** The time and the random delays of WebRTC calls, which tests replace with simulated ones. */
export const systemTimers = {
  set: setTimer, clear: clearTimer, defer, now: () => Date.now(), random: () => Math.random(),
};

/** The timers of one object, by name. Setting a timer replaces the one with the same name. */
export class NamedTimers {
  #timers;
  #running = new Map();
  #isClosed = false;

  /** @param {typeof systemTimers} timers */
  constructor(timers) {
    this.#timers = timers;
  }

  /** @param {string | object} name @param {number} ms @param {() => void} run */
  set(name, ms, run) {
    this.clear(name);
    if (this.#isClosed) return;
    this.#running.set(name, this.#timers.set(() => {
      this.#running.delete(name);
      run();
    }, ms));
  }

  /** @param {string} name */
  has(name) {
    return this.#running.has(name);
  }

  /** @param {(string | object)[]} names */
  clear(...names) {
    for (const name of names) {
      this.#timers.clear(this.#running.get(name));
      this.#running.delete(name);
    }
  }

  /** Clears all timers, and ignores any that are set later. */
  close() {
    this.#isClosed = true;
    this.clear(...this.#running.keys());
  }
}
