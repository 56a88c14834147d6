// SPDX-License-Identifier: Apache-2.0
/* pool.js - sends each request to one of several workers, and decides when it may go to another
 *
 * The rule: a request goes to a second worker only if the first cannot have run it, or with
 * `repeat`, and never after a part of its reply was delivered. See docs/reference/pools.md. */
import { AuroraError, invalid } from '../base/error.js';
import { msOf, onAbort } from '../base/timers.js';
import { EncodedData } from '../channel/payload.js';
import { partsOf, prepare } from '../channel/requests.js';
import { checkOptions } from '../channel/transfer_protocol.js';
import { Dispatcher } from './dispatcher.js';
import { Members } from './members.js';

const WAIT_MS = 30000;
const RUNS_MAX = 3;
/* An upload that ends each worker which receives it must not go on for ever. */
const CUTS_MAX = 10;
/* After these errors, the handler has not run. */
const REFUSALS = ['busy', 'no-handler', 'unsupported'];

/**
 * @typedef {import('../../aurora.js').PoolReply} Reply
 * @typedef {import('../../aurora.js').PoolRequestOptions} Options
 * @typedef {import('../../aurora.js').Pool} PublishedPool
 * @typedef {import('./worker.js').PoolWorker} PoolWorker
 *
 * @typedef {Omit<import('./dispatcher.js').Ticket, 'start' | 'fail'>} Place
 * @typedef {{encoded: EncodedData, repeat: boolean, place: Place, options: Options}} Request
 *
 * @typedef {object} Environment
 * @property {typeof import('../base/timers.js').systemTimers} timers
 * @property {(peerId: string, options: import('../../aurora.js').ConnectOptions) => Promise<any>}
 *   connect
 * @property {(path: string, options?: {signal: AbortSignal}) => Promise<any>} get asks a node
 * @property {(peerId: string, data: unknown) => Promise<unknown>} send sends a direct message
 * @property {() => string} ownId
 * @property {() => void} [onClose]
 */

const abortedError = () => new AuroraError('aborted', 'the request was cancelled');
/** @param {string} peerId @param {Error} cause */
const lostError = (peerId, cause) => new AuroraError(
  'lost', `${peerId}: the worker was lost, and may have run the request`, { peerId, cause });

/** @implements {PublishedPool} */
export class Pool {
  #closing = new AbortController();
  #lastOrder = 0;
  #dispatcher;
  #onClose;

  /** @param {Environment} given @param {unknown} wanted */
  constructor(given, wanted) {
    const { signal } = this.#closing;
    /** @type {Environment} */
    const environment = { ...given, get: (path) => given.get(path, { signal }) };
    this.#dispatcher = new Dispatcher(environment, new Members(environment, wanted));
    this.#onClose = given.onClose;
  }

  /** Checks the options, and copies the data. @param {unknown} data @param {Options} options */
  #prepare(data, options) {
    checkOptions(options, 'description', 'timeout', 'maxBytes', 'repeat', 'wait');
    const { repeat = false, wait, ...rest } = options;
    if (typeof repeat !== 'boolean') throw invalid('repeat', 'must be true or false');
    const { timeoutMs, payload } = prepare(data, rest);
    const waitMs = wait === Infinity ? wait : msOf('wait', wait, Math.min(WAIT_MS, timeoutMs));
    const place = { order: ++this.#lastOrder, waitMs, timeoutMs, waitedMs: 0, unservedMs: 0,
                    countedAt: -Infinity };
    return { encoded: new EncodedData(payload), repeat, place, options: rest };
  }

  /** Waits for a worker, and adds the run to it.
   * @param {Place} place @param {AbortController} run @returns {Promise<PoolWorker>} */
  #assign(place, run) {
    return new Promise((resolve, reject) => {
      if (run.signal.aborted) throw abortedError();
      const ticket = Object.assign(place, {
        fail: reject,
        start: (/** @type {PoolWorker} */ worker) => {
          forgetSignal();
          worker.startRun(run);
          resolve(worker);
        },
      });
      const forgetSignal = onAbort(run.signal, () => {
        this.#dispatcher.remove(ticket);
        reject(abortedError());
      });
      this.#dispatcher.add(ticket);
    });
  }

  /** @param {Request} request @param {boolean} isStream
   * @param {AbortSignal} [leaving] @returns {AsyncGenerator<Reply, void>} */
  async* #run({ encoded, repeat, place, options }, isStream, leaving) {
    const signals = [options.signal, leaving, this.#closing.signal];
    for (let runCount = 0, cutCount = 0; ;) {
      const run = new AbortController();
      const forgetters = signals.map((signal) => onAbort(signal, () => run.abort()));
      /** @type {PoolWorker | undefined} */
      let worker;
      /** @type {Parameters<PoolWorker['endRun']>[1]} */
      let result = 'failed';
      let isSent = false, hasYielded = false;
      try {
        worker = await this.#assign(place, run);
        if (!worker.isOpen) continue;
        const { channel, id: peerId } = worker, own = { ...options, signal: run.signal };
        isSent = Boolean(encoded.payload.small);
        encoded.payload.onSent = () => { isSent = true; };
        for await (const part of isStream ? channel.parts(encoded, own)
          : [await channel.request(encoded, own)]) {
          hasYielded = true;
          if (!isStream) result = 'replied';
          yield { ...part, peerId };
        }
        result = 'replied';
        return;
      } catch (error) {
        if (this.#closing.signal.aborted) throw new AuroraError('aborted', 'the pool is closed');
        if (!worker || signals.some((signal) => signal?.aborted)) throw error;
        const { id: peerId, death, channel } = worker;
        const cause = (error.code === 'aborted' && death) || error, { code } = cause;
        const isLost = cause === channel.closeReason || code === 'unavailable';
        if (!isLost && !hasYielded && REFUSALS.includes(code)) result = 'refused';
        else if (!isLost && code !== 'drain-timeout') throw cause;
        else if (isSent ? !repeat || hasYielded || ++runCount >= RUNS_MAX : ++cutCount >= CUTS_MAX)
          throw isLost ? lostError(peerId, cause) : cause;
      } finally {
        for (const forget of forgetters) forget();
        worker?.endRun(run, result);
        if (worker) this.#dispatcher.onRunEnd(hasYielded);
      }
    }
  }

  /** @param {unknown} data @param {Options} [options] */
  async request(data, options = {}) {
    const replies = this.#run(this.#prepare(data, options), false);
    const { value } = await replies.next();
    await replies.return();
    return /** @type {Reply} */ (value);
  }

  /** @param {unknown} data @param {Options} [options] */
  parts(data, options = {}) {
    return partsOf(() => this.#prepare(data, options),
                   (request, leaving) => this.#run(request, true, leaving));
  }

  close() {
    this.#closing.abort();
    this.#dispatcher.close();
    this.#onClose?.();
  }
}
