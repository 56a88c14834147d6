// SPDX-License-Identifier: Apache-2.0
/* drain.js - ends a handler's work without losing a request
 *
 * docs/reference/requests.md, "Stopping a handler", has the rules. */
import { checkNames } from '../base/options.js';
import { msOf } from '../base/timers.js';
import { DRAINING, DRAIN_ID } from './load.js';

const TIMEOUT_MS = 30000;
/* How long the errors at the timeout may take to arrive. */
const ERRORS_MS = 1000;
const CHECK_MS = 10;
const TIMED_OUT = { code: 'drain-timeout', message: 'it has stopped before the request finished' };
/* Its JSON is malformed, so a client that does not know `drain` answers without a handler. */
const NO_JSON = /** @type {any} */ ({ json: true, small: [] });

/**
 * @typedef {import('./request_queue.js').RequestQueue} RequestQueue
 * @typedef {typeof import('../base/timers.js').systemTimers} Timers
 */

/** Returns drain()'s timeout, or throws. @param {{timeout?: number}} options */
export function drainTimeoutOf(options) {
  checkNames(options, ['timeout']);
  return options.timeout === Infinity ? Infinity : msOf('timeout', options.timeout, TIMEOUT_MS);
}

/** Sends `drain` once a call's requests have ended. It follows the replies on an ordered channel,
 * so its answer proves that they have arrived. @param {import('./load.js').CallLoad} call */
function advance(call) {
  if (call.confirmation !== 'none' || call.served.size > 0) return;
  call.confirmation = 'asked';
  call.link.respond({ type: 'request', id: DRAIN_ID }, NO_JSON);
}

/** Returns true once all callers have confirmed or gone, or false after `ms`.
 * @param {RequestQueue} queue @param {Timers} timers @param {number} ms */
async function confirmAll({ calls }, timers, ms) {
  for (const deadline = timers.now() + ms; ;) {
    calls.forEach(advance);
    if ([...calls].every(({ confirmation }) => confirmation === 'confirmed')) return true;
    if (timers.now() >= deadline) return false;
    await new Promise((resolve) => timers.set(resolve, CHECK_MS));
  }
}

/** @param {RequestQueue} queue */
const unfinishedOf = ({ calls }) => [...calls].flatMap(({ served }) => [...served.values()]);

/** @param {RequestQueue} queue @param {Timers} timers @param {number} timeoutMs */
export async function drainQueue(queue, timers, timeoutMs) {
  queue.isDraining = true;
  for (const entry of unfinishedOf(queue)) if (!entry.hasStarted) entry.refuse(DRAINING);
  if (await confirmAll(queue, timers, timeoutMs)) return;
  const rest = unfinishedOf(queue);
  if (rest.length === 0) return;
  console.warn(`aurora: drain() has timed out, and fails ${rest.length} unfinished request(s)`);
  for (const entry of rest) entry.refuse(TIMED_OUT);
  await confirmAll(queue, timers, ERRORS_MS);
}
