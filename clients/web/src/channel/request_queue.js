// SPDX-License-Identifier: Apache-2.0
/* request_queue.js - the request handler of a client or room, and its limits for all callers */
import { invalid } from '../base/error.js';
import { checkNames } from '../base/options.js';
import { sizeLimitOf } from './budget.js';
import { Durations } from './durations.js';
import { DRAINING } from './load.js';
import { maxBytesOf } from './transfer_receiver.js';

const QUEUE = 64;
/* A full queue of the largest requests would otherwise need 16 GiB. */
const HELD_BYTES_MAX = 1 << 30;
/* A slower handler may have blocked the event loop. The next one then waits for a turn of the loop,
 * or a full queue would hold up all heartbeats and cancellations. */
const SLOW_MS = 10;

/* What a paused caller's small requests may take, with the objects that each one needs. This lets a
 * fast handler answer a burst of 30,000 requests, however slowly the replies travel. */
const BACKLOG_MAX_BYTES = 32 << 20;
const ENTRY_BYTES = 1024;

const FAILURES_KEPT_MS = 15000;
const FULL = { code: 'busy', message: 'its queue of requests is full' };

/**
 * @typedef {import('../../aurora.js').RequestHandler} Handler
 * @typedef {{code: string, message?: string, limit?: number}} Refusal fields of an `error` frame
 * @typedef {{isPaused: boolean}} Caller one call
 *
 * @typedef {object} Entry one request
 * @property {Caller} caller
 * @property {number} size
 * @property {(refusal: Refusal) => void} refuse must call remove()
 * @property {number} [backlogBytes] the queue sets this while the request waits without a place
 * @property {boolean} [hasStarted] the queue sets this too
 * @property {boolean} [isRemoved] likewise
 * @property {boolean} [hasFailed] its caller has got an error
 *
 * @typedef {object} Share what one caller holds
 * @property {Caller} caller
 * @property {number} places
 * @property {number} bytes
 * @property {number} backlogBytes
 * @property {Set<Entry>} displaceable those with a place that have not started, oldest first
 * @property {Map<Entry, (handler: Handler) => Promise<void>>} waiting those with all their data
 */

/**
 * The rule: a request holds a place from its first frame until its handler has returned. Callers
 * take turns, except those that their unsent replies have paused. A full queue refuses the caller
 * that holds most of it.
 */
export class RequestQueue {
  /** @type {Handler | undefined} */
  handler;
  placesMax = 0;
  isDraining = false;
  isUnhealthy = () => false;
  /** The calls that have sent a request, or asked for the load.
   * @type {Set<import('./load.js').CallLoad>} */
  calls = new Set();
  #durations = new Durations();
  #lastEndedAt = 0;
  #failureCount = 0;
  #concurrency = 0;
  #maxBytes = 0;
  #placeCount = 0;
  #heldBytes = 0;
  #runningCount = 0;
  #refusedAt = -Infinity;
  /** @type {WeakMap<Caller, Share>} */
  #shares = new WeakMap();
  /** The shares with a place. @type {Set<Share>} */
  #holders = new Set();
  /** The shares with a waiting request, in the order of their turns. @type {Set<Share>} */
  #turns = new Set();
  #timers;

  /** @param {typeof import('../base/timers.js').systemTimers} timers */
  constructor(timers) {
    this.#timers = timers;
  }

  /** @param {Handler} handler @param {import('../../aurora.js').HandlerOptions} options */
  setHandler(handler, options = {}) {
    if (typeof handler !== 'function') throw invalid('handler', 'must be a function');
    if (this.isDraining) throw invalid('handler', 'cannot be set after drain(); use a new client');
    checkNames(options, ['concurrency', 'queue', 'maxBytes']);
    const { concurrency = 1, queue = QUEUE } = options;
    for (const [field, value, least] of /** @type {const} */ (
      [['concurrency', concurrency, 1], ['queue', queue, 0]]))
      if (!Number.isInteger(value) || value < least)
        throw invalid(field, `must be an integer of at least ${least}`);
    this.#maxBytes = maxBytesOf(options);
    this.#concurrency = concurrency;
    this.placesMax = concurrency + queue;
    this.handler = handler;
    this.startWaiting();
  }

  /** @param {{caller: Caller}} entry @returns {Share} */
  #shareOf({ caller }) {
    const share = this.#shares.get(caller) ?? { caller, places: 0, bytes: 0, backlogBytes: 0,
                                                displaceable: new Set(), waiting: new Map() };
    this.#shares.set(caller, share);
    return share;
  }

  /** Returns why a request is refused, or lets it wait for its data.
   * @param {Entry} entry @param {import('./message_link.js').Incoming} incoming
   * @returns {Refusal | void} */
  admit(entry, { header, isLarge, frameBytes }) {
    const limit = sizeLimitOf(header, this.#maxBytes), share = this.#shareOf(entry);
    if (!this.handler) return { code: 'no-handler', message: 'it has no request handler' };
    if (this.isDraining) return DRAINING;
    if (entry.size > limit) return { code: 'too-large', limit };
    const bytes = frameBytes + ENTRY_BYTES;
    if (!isLarge && (share.caller.isPaused || share.backlogBytes > 0)
        && share.backlogBytes + bytes <= BACKLOG_MAX_BYTES) {
      entry.backlogBytes = bytes;
      share.backlogBytes += bytes;
    } else if (this.#makeRoom(share, entry.size)) {
      share.displaceable.add(entry);
      this.#count(share, entry, 1);
    } else {
      this.#refusedAt = this.#timers.now();
      return FULL;
    }
  }

  /** True if a request waits for a running one, or has lately found no place. @param {number} ms */
  isWantedWithin(ms) {
    return this.#timers.now() - this.#refusedAt <= ms
      || [...this.#turns].some(({ caller }) => !caller.isPaused);
  }

  /** Takes or frees a place. @param {Share} share @param {Entry} entry @param {1 | -1} sign */
  #count(share, { size }, sign) {
    share.places += sign;
    share.bytes += sign * size;
    this.#placeCount += sign;
    this.#heldBytes += sign * size;
    this.#holders[share.places > 0 ? 'add' : 'delete'](share);
  }

  /** Displaces other callers' newest requests until this one fits. Returns false if it cannot.
   * @param {Share} own @param {number} size */
  #makeRoom(own, size) {
    for (;;) {
      const lacksPlace = this.#placeCount >= this.placesMax;
      if (!lacksPlace && this.#heldBytes + size <= Math.max(this.#maxBytes, HELD_BYTES_MAX))
        return true;
      const victim = this.#victimOf(own, lacksPlace ? 'places' : 'bytes', lacksPlace ? 1 : size);
      if (!victim) return false;
      [...victim.displaceable].pop()?.refuse(FULL);
    }
  }

  /** Returns the share that must give way to a further `amount` of another, if one must.
   * @param {Share} own @param {'places' | 'bytes'} unit @param {number} amount */
  #victimOf(own, unit, amount) {
    return [...this.#holders].sort((one, other) => other[unit] - one[unit])
      .find((share) => share !== own && share.displaceable.size > 0
        && (share[unit] > own[unit] + amount || share.caller.isPaused));
  }

  /** @param {Caller} caller @returns {import('./load.js').Load} */
  loadFor(caller) {
    const own = this.#shareOf({ caller }), turns = own.displaceable.size + 1;
    const now = this.#timers.now();
    let ahead = this.#placeCount,  refusal = null;
    for (const { displaceable } of this.#holders) ahead -= Math.max(0, displaceable.size - turns);
    const durationMs = this.#durations.answer(now, this.#runningCount >= this.#concurrency);
    const failures = now - this.#lastEndedAt > FAILURES_KEPT_MS ? 0 : this.#failureCount;
    if (!this.handler) refusal = 'no-handler';
    else if (this.isDraining) refusal = 'draining';
    else if (this.isUnhealthy()) refusal = 'unhealthy';
    else if (this.#placeCount >= this.placesMax && !this.#victimOf(own, 'places', 1))
      refusal = 'busy';
    if (refusal === 'busy') this.#refusedAt = now; /* a pool then sends no request */
    return { refusal, concurrency: this.#concurrency, held: this.#placeCount, own: own.places,
             ahead, durationMs, failures };
  }

  /** The request's data has arrived.
   * @param {Entry} entry @param {(handler: Handler) => Promise<void>} run must not reject */
  enqueue(entry, run) {
    const share = this.#shareOf(entry);
    share.waiting.set(entry, run);
    this.#turns.add(share);
    this.startWaiting();
  }

  /** Forgets a request. One that runs keeps its place until its handler has returned.
   * @param {Entry} entry */
  remove(entry) {
    entry.isRemoved = true;
    const share = this.#shareOf(entry);
    if (this.#take(share, entry)) this.#count(share, entry, -1);
  }

  /** Ends a request's wait, and returns true if it has a place.
   * @param {Share} share @param {Entry} entry */
  #take(share, entry) {
    share.backlogBytes -= entry.backlogBytes ?? 0;
    entry.backlogBytes = 0;
    share.waiting.delete(entry);
    if (share.waiting.size === 0) this.#turns.delete(share);
    return share.displaceable.delete(entry);
  }

  /** @param {Share} share */
  #endTurn(share) {
    if (this.#turns.delete(share)) this.#turns.add(share);
  }

  startWaiting() {
    /* This loop visits a share again after #endTurn() has moved it to the end. */
    for (const share of this.#turns) {
      if (this.#runningCount >= this.#concurrency) return;
      if (!share.caller.isPaused) this.#runNext(share);
    }
  }

  /** @param {Entry} entry @param {number} endedAt @param {number} ms */
  #noteRun({ hasFailed }, endedAt, ms) {
    
    this.#lastEndedAt = endedAt;
    this.#failureCount = hasFailed ? this.#failureCount + 1 : 0;
    if (!hasFailed) this.#durations.noteSuccess(endedAt, ms);
  }

  /** @param {Share} share */
  async #runNext(share) {
    const [[entry, run]] = share.waiting, { now, defer } = this.#timers, startedAt = now();
    if (!this.#take(share, entry)) this.#count(share, entry, 1);
    this.#endTurn(share);
    this.#runningCount++;
    this.#durations.noteStart(startedAt);
    entry.hasStarted = true;
    await run(/** @type {Handler} */ (this.handler));
    const ms = Math.max(now() - startedAt, 0);
    if (!entry.isRemoved) this.#noteRun(entry, startedAt + ms, ms);
    this.#count(share, entry, -1);
    const finish = () => {
      this.#runningCount--;
      this.#endTurn(share);
      this.startWaiting();
    };
    if (ms > SLOW_MS) defer(finish);
    else finish();
  }
}
