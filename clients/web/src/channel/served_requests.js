// SPDX-License-Identifier: Apache-2.0
/* served_requests.js - takes the other side's requests of one call from arrival to reply
 *
 * docs/reference/requests.md, "Handling requests", has the rules. */
import { isBlob } from '../base/encoding.js';
import { NamedTimers, onAbort } from '../base/timers.js';
import { ERROR_MAX_CHARS } from './frames.js';
import { PartJoiner } from './part_joiner.js';
import { PartSender } from './part_sender.js';
import { readSource, sourceOf } from './part_source.js';
import { decodeJson, encodePayload } from './payload.js';
import { MAX_BYTES } from './transfer_receiver.js';

/* A large request must grow by PROGRESS_BYTES within this many checks. They are counted instead of
 * the time, because a program whose event loop was blocked has seen no progress. */
const CHECK_MS = 5000;
const STALLED_CHECKS = 6;
const PROGRESS_BYTES = 16 << 10;
const STALLED = { code: 'busy', message: "the request's data made no progress for 30 s" };
/* Likewise for the reader of a stream, which reports its progress up to a second late. */
const READER_CHECK_MS = 1000;
const UNREAD_CHECKS = 31;
const UNREAD = { code: 'timeout',
                 message: 'the reply was not read for 30 s while other requests waited' };

/**
 * @typedef {import('./message_link.js').Incoming} Incoming
 * @typedef {import('./message_link.js').Decode} Decode
 * @typedef {import('./request_queue.js').Entry
 *   & {id: number, window: number | null, cancellation?: AbortController,
 *   sender?: PartSender}} Served
 */

/** The results of a request's reply(), which tells them from JSON. @type {WeakSet<object>} */
const replies = new WeakSet();

/** @param {unknown} data @param {unknown} [description] */
function reply(data, description) {
  const result = { data, description };
  replies.add(result);
  return result;
}

/** @param {any} result of a handler, or an item of its stream
 * @returns {ReturnType<typeof reply>} */
const replyOf = (result) =>
  (replies.has(result) ? result : { data: result ?? null, description: undefined });

/** Returns the fields of an `error` frame. @param {any} error whatever was thrown */
function failureOf(error) {
  let message = '';
  try {
    const isObject = typeof error === 'object';
    message = String((isObject ? error?.message || error?.constructor?.name : error) ?? '');
  } catch { /* a handler may rethrow the caller's JSON, which need not convert to text */ }
  return { code: 'failed', message: message.slice(0, ERROR_MAX_CHARS) || 'the handler has failed' };
}

export class ServedRequests {
  /** The unfinished requests, by number. @type {Map<number, Served>} */
  #served = new Map();
  #isClosed = false;
  #queue;
  #clock;
  #timers;
  #link;
  #trust;

  /** @param {import('../call/rtc.js').Environment} environment
   * @param {import('./message_link.js').MessageLink} link
   * @param {import('../call/trust.js').CallTrust} trust */
  constructor({ requestQueue, timers }, link, trust) {
    this.#queue = requestQueue;
    this.#clock = timers;
    this.#timers = new NamedTimers(timers);
    this.#link = link;
    this.#trust = trust;
    link.onResume = () => requestQueue.startWaiting();
  }

  get unfinished() {
    return this.#served;
  }

  /** @param {Incoming} incoming a request */
  async receive(incoming) {
    const { id, window } = incoming.header;
    if (this.#isClosed || this.#served.has(id)) return;
    /** @type {Served} */
    const served = { id, window, caller: this.#link, size: incoming.size,
                     refuse: (refusal) => this.#end(served, refusal) };
    const refusal = this.#queue.admit(served, incoming);
    if (refusal) {
      this.#link.respond({ type: 'error', id, ...refusal });
      return;
    }
    this.#served.set(id, served);
    try {
      const decode = await (incoming.isLarge ? this.#readLarge(served, incoming) : incoming.read());
      if (this.#isUnfinished(served))
        this.#queue.enqueue(served, (handler) => this.#run(served, decode, handler));
    } catch (error) {
      this.#end(served, failureOf(error));
    }
  }

  /** @param {Served} served */
  #isUnfinished(served) {
    return this.#served.get(served.id) === served;
  }

  /** @param {Served} served @param {Incoming} incoming */
  #readLarge(served, { read }) {
    let neededBytes = PROGRESS_BYTES, checkCount = 0;
    const check = () => {
      if (!this.#link.isInterrupted && ++checkCount > STALLED_CHECKS) this.#end(served, STALLED);
      else this.#timers.set(served, CHECK_MS, check);
    };
    check();
    served.cancellation = new AbortController();
    return read({
      signal: served.cancellation.signal,
      onProgress: ({ bytes }) => {
        if (bytes < neededBytes) return;
        neededBytes = bytes + PROGRESS_BYTES;
        checkCount = 0;
      },
    }).finally(() => this.#timers.clear(served));
  }

  /** Never rejects.
   * @param {Served} served @param {Decode} decode
   * @param {import('./request_queue.js').Handler} handler */
  async #run(served, decode, handler) {
    const { peerId } = this.#link, isVerified = this.#trust.isVerified === true;
    const { signal } = served.cancellation ??= new AbortController();
    let request;
    try {
      request = { ...decode(), peerId, isVerified, signal, reply };
      /* During a needless `await`, the next request could overwrite the result. */
      const value = /** @type {any} */ (handler(request));
      const { data, description } =
        replyOf(typeof value?.then === 'function' ? await value : value);
      const source = sourceOf(data);
      if (source) await this.#stream(served, source, description, signal);
      else if (!signal.aborted) this.#reply(served, encodePayload(data, description), signal);
    } catch (error) {
      if (request && !signal.aborted)
        console.error(`aurora: a request of ${peerId} has failed:`, error);
      this.#forget(served, failureOf(error));
    }
  }

  /** @param {Served} served @param {import('./part_source.js').Source} source
   * @param {unknown} shared the description for the first part @param {AbortSignal} signal */
  async #stream(served, source, shared, signal) {
    /** @param {(payload: import('./payload.js').Payload) => Promise<void>} consume */
    const read = (consume) => readSource(source, (item) => {
      const { data, description } = replyOf(item);
      const payload = encodePayload(data, description ?? shared);
      shared = undefined;
      return consume(payload);
    }, signal, this.#clock);
    const { id, window } = served;
    if (!window) { /* the caller's library is 1.11.0, which reads no parts */
      const joiner = new PartJoiner(MAX_BYTES, (text) => new RangeError(text));
      await read(async ({ source: bytes, json, size, description }) => {
        const buffer = !isBlob(bytes) ? bytes.buffer
          : size <= MAX_BYTES && await bytes.arrayBuffer(); /* the joiner refuses more */
        joiner.add({ data: json ? decodeJson(/** @type {ArrayBuffer} */ (buffer)) : buffer,
                     description, json, size });
      });
      if (signal.aborted) return;
      const { data, description } = joiner.finish();
      this.#reply(served, encodePayload(data, description), signal);
      return;
    }
    const sender = served.sender = new PartSender(this.#link, id, window, signal);
    const check = () => {
      if (sender.checkReader() > UNREAD_CHECKS && this.#queue.isWantedWithin(2 * READER_CHECK_MS))
        this.#end(served, UNREAD);
      else this.#timers.set(sender, READER_CHECK_MS, check);
    };
    check();
    await read((payload) => sender.send(payload)).finally(() => this.#timers.clear(sender));
    if (signal.aborted) return;
    this.#link.respond({ type: 'end', id, seq: sender.seq });
    this.#forget(served);
  }

  /** @param {Served} served @param {import('./payload.js').Payload} payload
   * @param {AbortSignal} signal */
  #reply(served, payload, signal) {
    const cancel = this.#link.respond({ type: 'reply', id: served.id }, payload,
                                      (error) => this.#forget(served, error && failureOf(error)));
    if (payload.small) this.#forget(served);
    else onAbort(signal, cancel);
  }

  /** @param {Served} served @param {import('./request_queue.js').Refusal} [refusal] is sent */
  #forget(served, refusal) {
    if (!this.#isUnfinished(served)) return;
    this.#served.delete(served.id);
    served.hasFailed ||= Boolean(refusal);
    const seq = served.sender?.seq;
    if (refusal) this.#link.respond({ type: 'error', id: served.id, seq, ...refusal });
  }

  /** Ends a request early. @param {Served} served
   * @param {import('./request_queue.js').Refusal} [refusal] */
  #end(served, refusal) {
    this.#queue.remove(served);
    this.#forget(served, refusal);
    served.cancellation?.abort();
  }

  /** The caller has read this much of a stream. @param {number} id @param {number} bytes */
  credit(id, bytes) {
    this.#served.get(id)?.sender?.credit(bytes);
  }

  /** @param {number} id */
  cancel(id) {
    const served = this.#served.get(id);
    if (served) this.#end(served);
  }

  /** The call has ended. */
  close() {
    this.#isClosed = true;
    /* A cancelled reply ends the pause, and no waiting request may start then. */
    for (const served of this.#served.values()) this.#queue.remove(served);
    for (const served of this.#served.values()) this.#end(served);
  }
}
