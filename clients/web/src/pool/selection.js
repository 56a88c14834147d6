// SPDX-License-Identifier: Apache-2.0
/* selection.js - decides which workers get a pool's waiting requests; has no state and no clock
 *
 * A batch stays in the pool, and each worker gets only enough of it to keep busy. So a decision
 * that rests on a wrong estimate, or that other callers make at the same time, costs little. */

/* How many waiting requests are considered, which bounds the work of a decision. */
const LOOKAHEAD = 1000;
/* How many of a pool's requests may wait at a worker, which by default has 64 places. */
const QUEUED_MAX = 32;

/**
 * @typedef {object} Estimate what a pool knows about a worker
 * @property {number} concurrency
 * @property {number} ahead how many requests would start before a new one
 * @property {number | null} durationMs of one request, or null if the worker has no history
 * @property {number} bias a little over 1, so that callers disagree about similar workers
 * @property {number} room how many requests the worker may get now
 */

/** Returns how many unfinished requests a pool may have at a worker: enough to last the two round
 * trips from a reply to the next request, and at first little more than it runs at once.
 * @param {Pick<Estimate, 'concurrency' | 'durationMs'>} load
 * @param {number} roundTripMs @param {number} replyCount */
export function windowOf({ concurrency, durationMs }, roundTripMs, replyCount) {
  if (durationMs === null) return concurrency + 1; /* it may be slow */
  const needed = concurrency * (1 + Math.floor(2 * roundTripMs / (durationMs || 1)));
  return concurrency + Math.min(needed, 1 + replyCount, Math.max(QUEUED_MAX, concurrency));
}

/** Returns when a new request would finish, in multiples of the worker's duration.
 * @param {number} ahead @param {number} concurrency */
export const turnsOf = (ahead, concurrency) => Math.max(1, (ahead + 1) / concurrency);

/** Gives each request to the worker that would finish it first, and returns the workers of those
 * that may be sent now. A worker without a history counts as the fastest, so that it gets one.
 * @template {Estimate} T @param {T[]} workers @param {number} waitingCount @returns {T[]} */
export function plan(workers, waitingCount) {
  const known = workers.flatMap(({ durationMs }) => durationMs ?? []);
  const leastMs = known.length > 0 ? Math.min(...known) : 1;
  const shares = workers.map((worker) => ({ worker, count: 0 })), chosen = [];
  /** @param {typeof shares[0]} share */
  const finishOf = ({ worker: { bias, durationMs, ahead, concurrency }, count }) =>
    (durationMs === null ? 1 : bias) * Math.max(1, durationMs ?? leastMs)
      * turnsOf(ahead + count, concurrency);
  for (let i = 0; i < Math.min(waitingCount, LOOKAHEAD); i++) {
    if (shares.every(({ worker, count }) => count >= worker.room)) break;
    const best = shares.reduce((one, other) => (finishOf(other) < finishOf(one) ? other : one));
    if (best.count++ < best.worker.room) chosen.push(best.worker);
  }
  return chosen;
}
