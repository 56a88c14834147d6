// SPDX-License-Identifier: Apache-2.0
/* requests.js - sends the requests of one call, and matches them with their replies
 *
 * clients/PROTOCOL.md, "Request protocol", describes the frames. */
import { AuroraError, oldPeerError } from '../base/error.js';
import { sizeLimitOf } from './budget.js';
import { CallLoad, DRAINING } from './load.js';
import { PartJoiner } from './part_joiner.js';
import { PartReader, WINDOW_BYTES } from './part_reader.js';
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
 * @typedef {import('../call/rtc.js').Channel} Channel
 * @typedef {import('../../aurora.js').RequestOptions} Options
 */

/** Checks the arguments, and copies the data. @param {unknown} data @param {Options} options */
export function prepare(data, options) {
  checkOptions(options, 'description', 'timeout', 'maxBytes');
  const { timeout } = options;
  return { timeoutMs: timeout === Infinity ? timeout : msOf('timeout', timeout, TIMEOUT_MS),
           maxBytes: maxBytesOf(options), payload: encodePayload(data, options.description) };
}

/** Returns a generator that throws all errors from its reads, and whose return() cancels at once.
 * @template Prepared, Part @param {() => Prepared} prepareNow
 * @param {(prepared: Prepared, leaving: AbortSignal) => AsyncGenerator<Part>} read
 * @returns {AsyncGenerator<Part, void>} */
export function partsOf(prepareNow, read) {
  const leaving = new AbortController(), prepared = (async () => prepareNow())();
  prepared.catch(() => {}); /* the first read throws it */
  const parts = (async function* readAll() {
    try {
      yield* read(await prepared, leaving.signal);
    } catch (error) {
      if (!leaving.signal.aborted) throw error;
    } finally {
      leaving.abort();
    }
  })();
  /* A generator's own return() would first wait for a pending read. */
  const finish = parts.return.bind(parts);
  parts.return = (/** @type {void} */ value) => {
    leaving.abort();
    return finish(value);
  };
  return parts;
}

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

  /** @param {Channel} channel @param {unknown} data @param {Options} options
   * @returns {Promise<Reply>} */
  async send(channel, data, options) {
    const prepared = prepare(data, options), { peerId } = this.#link;
    const result = await this.#exchange(channel, prepared, options);
    if (!(result instanceof PartReader)) return result;
    const joiner = new PartJoiner(prepared.maxBytes, (text) =>
      new AuroraError('too-large', `${peerId}: ${text}`, { peerId }));
    const parts = result.read((part) => joiner.add(part));
    while (!(await parts.next()).done);
    return joiner.finish();
  }

  /** Sends the request at the first read, so that one that is never read holds no place.
   * @param {Channel} channel @param {unknown} data @param {Options} options
   * @returns {AsyncGenerator<Reply>} */
  parts(channel, data, options) {
    /** @param {ReturnType<typeof prepare>} prepared @param {AbortSignal} leaving */
    const exchange = (prepared, leaving) => this.#exchange(channel, prepared, options, leaving);
    return partsOf(() => prepare(data, options), async function* read(prepared, leaving) {
      const result = await exchange(prepared, leaving);
      if (!(result instanceof PartReader)) yield result;
      else yield* result.read((part) => ({ data: part.data, description: part.description }));
    });
  }

  /** Resolves with a plain reply, or with the reader of a stream as soon as that has begun.
   * @param {Channel} channel @param {ReturnType<typeof prepare>} prepared @param {Options} options
   * @param {AbortSignal} [leaving] also cancels it @returns {Promise<Reply | PartReader>} */
  #exchange(channel, { timeoutMs, maxBytes, payload }, options, leaving) {
    return new Promise((resolve, reject) => {
      const link = this.#link, { peerId } = link, { signal } = options;
      const errorOf = (/** @type {string} */ code, /** @type {string} */ text) =>
        new AuroraError(code, `${peerId}: ${text}`, { peerId });
      const abortedError = () => errorOf('aborted', 'the request was cancelled');
      if (this.#load.isPeerDraining) throw errorOf(DRAINING.code, DRAINING.message);
      checkOpen(channel, peerId);
      if (!link.supports('requests')) throw oldPeerError(peerId);
      if (signal?.aborted || leaving?.aborted) throw abortedError();

      const id = ++this.#lastId, timers = new NamedTimers(this.#environment.timers);
      const { now } = this.#environment.timers;
      /** @type {PartReader | undefined} */
      let reader;
      /** @param {Reply | Error | null} result null if a stream has arrived in full */
      const settle = (result) => {
        if (!this.#pending.delete(id)) return;
        timers.close();
        for (const forget of forgetSignals) forget();
        reader?.close(result instanceof Error ? result : null);
        closers.delete(onClose);
        if (result instanceof Error) {
          cancel();
          link.send({ type: 'cancel', id });
          reject(result);
        } else if (result) resolve(result);
      };
      const onClose = () => settle(channel.closeReason ?? closedError(peerId));
      const restartTimer = () => (reader?.isWaiting === false ? timers.clear('timeout')
        : timers.set('timeout', timeoutMs, () =>
          settle(errorOf('timeout', `no ${reader ? 'part' : 'reply'} in ${timeoutMs} ms`))));
      this.#pending.set(id, (incoming) => {
        const { header, size, read } = incoming, ownLimit = sizeLimitOf(header, maxBytes);
        const { type, code, message, limit, seq } = header;
        if (!reader && (type === 'part' || type === 'end' || (type === 'error' && seq))) {
          resolve(reader = new PartReader(link, { id, maxBytes, signal, timers, settle, errorOf,
                                                  now, updateTimeout: restartTimer }));
          restartTimer();
        }
        if (type === 'part') reader?.add(incoming);
        else if (reader) reader.end(seq ?? 0, type === 'end' ? null : errorOf(code, message));
        else if (type === 'error')
          settle(code === 'too-large' ? tooLargeError(peerId, payload.size, limit, payload.json)
            : errorOf(code, message));
        else if (size > ownLimit) settle(tooLargeError(peerId, size, ownLimit, header.json));
        else read({ onProgress: restartTimer }).then((decode) => decode()).then(settle, (error) =>
          settle(channel.closeReason ?? (['too-large', 'unavailable'].includes(error.code) ? error
            : errorOf('failed', error.message))));
      });
      const forgetSignals = [signal, leaving].map((one) =>
        onAbort(one, () => settle(abortedError())));
      const closers = this.#closersOf(channel).add(onClose);
      restartTimer();
      const header = { type: 'request', id, window: WINDOW_BYTES };
      const cancel = link.send(header, payload, ({ bytes }) => {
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
    else if (type === 'more') this.#served.credit(id, incoming.header.bytes ?? 0);
    else if (['reply', 'error', 'part', 'end'].includes(type)) {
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
