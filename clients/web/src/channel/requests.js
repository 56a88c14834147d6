// SPDX-License-Identifier: Apache-2.0
/* requests.js - sends the requests of one call, and matches them with their replies
 *
 * docs/reference/requests.md, "Request protocol", describes the frames. */
import { AuroraError, oldPeerError } from '../base/error.js';
import { sizeLimitOf } from './budget.js';
import { CallLoad, DRAINING } from './load.js';
import { encodePayload } from './payload.js';
import { ServedRequests } from './served_requests.js';
import { NamedTimers, msOf, onAbort } from '../base/timers.js';
import { checkOpen, checkOptions, closedError, reportProgress, tooLargeError }
  from './transfer_protocol.js';
import { maxBytesOf } from './transfer_receiver.js';

const TIMEOUT_MS = 120000;

/**
 * @typedef {import('./message_link.js').Incoming} Incoming
 * @typedef {{data: any, description: any}} Reply
 */

/** The rule: a request is sent once, and ends with its reply or an error. A caller that gives up
 * for any reason sends `cancel`, which frees the request's place in the handler's queue. */
export class Requests {
  /** By number, what handles the response to our request.
   * @type {Map<number, (incoming: Incoming) => void>} */
  #pending = new Map();
  /** What ends each pending request. They share a listener, because adding one takes longer with
   * each that a target has. @type {WeakMap<EventTarget, Set<() => void>>} */
  #closers = new WeakMap();
  #lastId = 0;
  #link;
  #served;
  #load;
  #environment;

  /** @param {import('../call/rtc.js').Environment} environment
   * @param {import('./message_link.js').MessageLink} link
   * @param {import('../call/trust.js').CallTrust} trust */
  constructor(environment, link, trust) {
    this.#environment = environment;
    this.#link = link;
    this.#served = new ServedRequests(environment, link, trust);
    this.#load =
      new CallLoad(environment.requestQueue, link, this.#pending, this.#served.unfinished);
  }

  /** @param {import('../call/rtc.js').Channel} channel @param {unknown} data
   * @param {import('../../aurora.js').RequestOptions} options @returns {Promise<Reply>} */
  send(channel, data, options) {
    return new Promise((resolve, reject) => {
      checkOptions(options, 'description', 'timeout', 'maxBytes');
      const link = this.#link, { peerId } = link, { timeout, signal } = options;
      const timeoutMs = timeout === Infinity ? timeout : msOf('timeout', timeout, TIMEOUT_MS);
      const maxBytes = maxBytesOf(options), payload = encodePayload(data, options.description);
      const errorOf = (/** @type {string} */ code, /** @type {string} */ text) =>
        new AuroraError(code, `${peerId}: ${text}`, { peerId });
      const abortedError = () => errorOf('aborted', 'the request was cancelled');
      if (this.#load.isPeerDraining) throw errorOf(DRAINING.code, DRAINING.message);
      checkOpen(channel, peerId);
      if (!link.supports('requests')) throw oldPeerError(peerId);
      if (signal?.aborted) throw abortedError();

      const id = ++this.#lastId, timers = new NamedTimers(this.#environment.timers);
      /** @param {Reply | Error} result */
      const settle = (result) => {
        if (!this.#pending.delete(id)) return;
        timers.close();
        forgetSignal();
        closers.delete(onClose);
        if (result instanceof Error) {
          cancel();
          link.send({ type: 'cancel', id });
          reject(result);
        } else resolve(result);
      };
      const onClose = () => settle(channel.closeReason ?? closedError(peerId));
      const restartTimer = () => timers.set('timeout', timeoutMs, () =>
        settle(errorOf('timeout', `no reply in ${timeoutMs} ms`)));
      this.#pending.set(id, ({ header, size, read }) => {
        const { type, code, message, limit } = header, ownLimit = sizeLimitOf(header, maxBytes);
        if (type === 'error')
          settle(code === 'too-large' ? tooLargeError(peerId, payload.size, limit, payload.json)
            : errorOf(code, message));
        else if (size > ownLimit) settle(tooLargeError(peerId, size, ownLimit, header.json));
        else read({ onProgress: restartTimer }).then((decode) => decode()).then(settle, (error) =>
          settle(channel.closeReason ?? (['too-large', 'unavailable'].includes(error.code) ? error
            : errorOf('failed', error.message))));
      });
      const forgetSignal = onAbort(signal, () => settle(abortedError()));
      const closers = this.#closersOf(channel).add(onClose);
      restartTimer();
      const cancel = link.send({ type: 'request', id }, payload, ({ bytes }) => {
        restartTimer();
        reportProgress(options, payload, bytes);
      }, (error) => ['too-large', 'invalid'].includes(error.code ?? '') && settle(error));
    });
  }

  /** @param {EventTarget} channel */
  #closersOf(channel) {
    const closers = this.#closers.get(channel) ?? new Set();
    if (!this.#closers.has(channel))
      channel.addEventListener('close', () => closers.forEach((close) => close()));
    this.#closers.set(channel, closers);
    return closers;
  }

  /** Ignores frames that are not about requests. @param {Incoming} incoming */
  receive(incoming) {
    const { type, id } = incoming.header;
    if (this.#load.receive(incoming.header)) return;
    if (type === 'request') this.#link.budget.guard(() => this.#served.receive(incoming));
    else if (type === 'cancel') this.#served.cancel(id);
    else if (type === 'reply' || type === 'error') {
      const respond = this.#pending.get(id);
      if (respond) respond(incoming);
      else if (incoming.isLarge) this.#link.respond({ type: 'cancel', id });
    }
  }

  /** The call has ended. Our own requests fail with their channels. */
  close() {
    this.#served.close();
    this.#load.close();
  }
}
