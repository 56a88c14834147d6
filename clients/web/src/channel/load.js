// SPDX-License-Identifier: Apache-2.0
/* load.js - how the two sides of one call learn whether the other one takes further requests
 *
 * clients/PROTOCOL.md, "Load and draining", describes the frames. */
import { AuroraError } from '../base/error.js';
import { onAbort } from '../base/timers.js';
import { checkOpen, closedError } from './transfer_protocol.js';

/* The number of the drain frame, which no request reaches. */
export const DRAIN_ID = Number.MAX_SAFE_INTEGER;
export const DRAINING = { code: 'busy', message: 'it is draining' };
const TOO_OLD = ': its library is too old; a worker of a pool needs Aurora 2.0.0 or later';

/**
 * @typedef {object} Load
 * @property {string | null} refusal why the handler takes no new request of this call
 * @property {number} concurrency
 * @property {number} held the requests of all callers that run, wait or upload
 * @property {number} own those of this call
 * @property {number} ahead those that would start before a new one of this call
 * @property {number | null} durationMs of a usual request, or null if that is unknown
 * @property {number} failures how many of the latest runs have failed in a row
 */

/** @type {WeakMap<RTCPeerConnection, CallLoad>} */
const loads = new WeakMap();

export class CallLoad {
  /** By number, what waits for the other side's load. @type {Map<number, (load: Load) => void>} */
  questions = new Map();
  lastId = 0;
  /** The other side drains, and may close at any time, so no request may be sent. */
  isPeerDraining = false;
  /** How far the other side has answered our own `drain`. @type {'none' | 'asked' | 'confirmed'} */
  confirmation = 'none';
  #queue;
  #sent;

  /** @param {import('./request_queue.js').RequestQueue} queue
   * @param {import('./message_link.js').MessageLink} link
   * @param {{size: number}} sent our unfinished requests
   * @param {Map<number, import('./request_queue.js').Entry>} served the other side's */
  constructor(queue, link, sent, served) {
    this.#queue = queue;
    this.#sent = sent;
    this.link = link;
    this.served = served;
    loads.set(link.connection, this);
  }

  /** Returns true if the frame needs no further handling.
   * @param {import('./frames.js').Header} header */
  receive({ type, id, code, load }) {
    if (type === 'request' && id === DRAIN_ID) {
      this.isPeerDraining = true;
      this.link.respond({ type: 'error', id, code: this.#sent.size > 0 ? 'busy' : 'no-handler' });
      return true;
    }
    if (type === 'error' && id === DRAIN_ID && this.confirmation === 'asked')
      this.confirmation = code === 'busy' ? 'none' : 'confirmed';
    if (type === 'request' || type === 'load') this.#queue.calls.add(this);
    if (type === 'load') {
      const { durationMs, ...counts } = this.#queue.loadFor(this.link);
      this.link.respondOnce({ type: 'load-reply', id, ...counts, duration: durationMs });
    } else if (load)
      for (const [number, answer] of this.questions) if (number <= id) answer(load);
    return false;
  }

  /** The call has ended. */
  close() {
    this.#queue.calls.delete(this);
  }
}

/** Asks the other side's handler for its load. This has no timeout, and fails at once with
 * `unsupported` if the other side's library is too old.
 * @param {import('../call/rtc.js').Channel} channel @param {AbortSignal} [signal]
 * @returns {Promise<Load>} */
export function askLoad(channel, signal) {
  return new Promise((resolve, reject) => {
    const call = /** @type {CallLoad} */ (loads.get(channel.connection)), { link } = call;
    const { peerId } = link, id = ++call.lastId;
    checkOpen(channel, peerId);
    if (!link.supports('load'))
      throw new AuroraError('unsupported', `${peerId}${TOO_OLD}`, { peerId });
    let forgetSignal = () => {};
    /** @param {Load | Error} result */
    const settle = (result) => {
      call.questions.delete(id);
      forgetSignal();
      channel.removeEventListener('close', onClose);
      if (result instanceof Error) reject(result);
      else resolve(result);
    };
    const onClose = () => settle(channel.closeReason ?? closedError(peerId));
    call.questions.set(id, settle);
    channel.addEventListener('close', onClose);
    link.send({ type: 'load', id });
    forgetSignal = onAbort(signal, () =>
      settle(new AuroraError('aborted', `${peerId}: the request was cancelled`, { peerId })));
  });
}
