// SPDX-License-Identifier: Apache-2.0
/* part_reader.js - holds the frames of one streamed reply, and returns credit as they are read
 *
 * clients/PROTOCOL.md, "Request protocol", describes the frames. */
import { sizeLimitOf } from './budget.js';
import { FRAME_MAX_BYTES, PART_OVERHEAD_BYTES } from './frames.js';
import { decodeJson } from './payload.js';
import { tooLargeError } from './transfer_protocol.js';
import { grow } from './transfer_receiver.js';

/** How much of a stream may be unread. At a round trip of 40 ms, this allows about 90 MB/s. */
export const WINDOW_BYTES = 4 << 20;
const CREDIT_BYTES = 256 << 10;
/* A slow reader returns less, so that the handler's side can tell it from a paused one. */
const CREDIT_MS = 1000;

/**
 * @typedef {import('./part_joiner.js').Part} Part
 *
 * @typedef {object} Request what a reader needs of its request
 * @property {number} id
 * @property {number} maxBytes
 * @property {AbortSignal} [signal]
 * @property {import('../base/timers.js').NamedTimers} timers closed when the request is settled
 * @property {() => number} now
 * @property {() => void} updateTimeout called when `isWaiting` has changed
 * @property {(error: Error | null) => void} settle no further frame is needed. Calls close().
 * @property {(code: string, text: string) => Error} errorOf
 */

/** Frees a frame's memory now. Firefox lets a long stream's garbage reach 200 MB.
 * @param {Uint8Array} bytes */
function release({ buffer }) {
  try {
    /** @type {any} */ (buffer).transfer(0);
  } catch { /* older browsers and native buffers leave it to the garbage collector */ }
}

/** The rule: the program gets the complete parts in order, and then the end or an error. Frames
 * travel on two channels, so they may arrive in any order. */
export class PartReader {
  /** True while the program waits for a frame. */
  isWaiting = false;
  /** The unread frames, by `seq`.
   * @type {Map<number, {frame: import('./frames.js').Frame, cost: number}>} */
  #frames = new Map();
  #heldBytes = 0;
  #readSeq = 0;
  /** The first frame that has not arrived. */
  #missingSeq = 0;
  /** What the handler's side has announced as the end. @type {Error | null} */
  #error = null;
  #endSeq = Infinity;
  #isClosed = false;
  #creditBytes = 0;
  #creditAt = 0;
  #wake = () => {};
  #link;
  #request;

  /** @param {import('./message_link.js').MessageLink} link @param {Request} request */
  constructor(link, request) {
    this.#link = link;
    this.#request = request;
  }

  /** @param {import('./message_link.js').Incoming} incoming a `part` */
  add({ frame, frameBytes, header: { seq } }) {
    if (!frame || seq === null || seq < this.#missingSeq || this.#frames.has(seq)) return;
    if (this.#heldBytes >= WINDOW_BYTES + FRAME_MAX_BYTES + PART_OVERHEAD_BYTES) {
      this.#request.settle(this.#request.errorOf('failed', 'the reply exceeds its credit'));
      return;
    }
    const cost = frameBytes + PART_OVERHEAD_BYTES;
    this.#frames.set(seq, { frame, cost });
    this.#heldBytes += cost;
    while (this.#frames.has(this.#missingSeq)) this.#missingSeq++;
    this.#advance();
  }

  /** The stream ends after this many frames. @param {number} seq @param {Error | null} error */
  end(seq, error) {
    if (this.#endSeq < Infinity) return;
    this.#endSeq = seq;
    this.#error = error;
    this.#advance();
  }

  #advance() {
    if (this.#missingSeq >= this.#endSeq) this.#request.settle(this.#error);
    this.#wake();
  }

  /** No further frame will arrive. @param {Error | null} error */
  close(error) {
    this.#isClosed = true;
    this.#error = error;
    this.#wake();
  }

  /** Passes each part through `convert`, which may throw to cancel the request.
   * @template T @param {(part: Part) => T} convert @returns {AsyncGenerator<T>} */
  async *read(convert) {
    try {
      for (let part; (part = await this.#nextPart());) yield convert(part);
    } catch (error) {
      this.#request.settle(error);
      throw error;
    }
  }

  /** @returns {Promise<Part | null>} */
  async #nextPart() {
    const first = await this.#nextFrame();
    if (!first) return null;
    const { header, describe } = first, { json } = header, { maxBytes, errorOf } = this.#request;
    const size = header.size ?? first.data.byteLength, limit = sizeLimitOf(header, maxBytes);
    const malformed = () => errorOf('failed', 'a part of the reply is malformed');
    if (size > limit) throw tooLargeError(this.#link.peerId, size, limit, json);
    /** @type {Uint8Array | null} */
    let bytes = first.data.slice(), offset = bytes.length;
    while (offset < size) {
      const frame = await this.#nextFrame(), end = offset + (frame?.data.byteLength ?? 0);
      if (!frame || end === offset || end > size) throw malformed();
      if (end > bytes.length) bytes = grow(bytes, end, size);
      if (!bytes) throw tooLargeError(this.#link.peerId, size, size);
      bytes.set(frame.data, offset);
      release(frame.data);
      offset = end;
    }
    if (offset > size) throw malformed();
    try {
      return { data: json ? decodeJson(bytes) : bytes.buffer, description: describe(), json, size };
    } catch {
      throw malformed();
    }
  }

  /** Returns null at the end of a complete stream. */
  async #nextFrame() {
    const { signal, errorOf, updateTimeout } = this.#request;
    for (;;) {
      if (signal?.aborted) throw errorOf('aborted', 'the request was cancelled');
      const held = this.#frames.get(this.#readSeq);
      if (held) {
        this.#frames.delete(this.#readSeq++);
        this.#heldBytes -= held.cost;
        if (!this.#isClosed) this.#addCredit(held.cost);
        return held.frame;
      }
      if (this.#isClosed && this.#error) throw this.#error;
      if (this.#isClosed) return null;
      this.isWaiting = true;
      updateTimeout();
      await new Promise((resolve) => { this.#wake = () => resolve(null); });
      this.isWaiting = false;
      updateTimeout();
    }
  }

  /** @param {number} bytes */
  #addCredit(bytes) {
    const { id, timers, now } = this.#request;
    const send = () => {
      timers.clear('credit');
      this.#link.respond({ type: 'more', id, bytes: this.#creditBytes });
      this.#creditBytes = 0;
      this.#creditAt = now();
    };
    this.#creditBytes += bytes;
    /* A program that computes between the parts that have arrived lets no timer fire. */
    if (this.#creditBytes >= CREDIT_BYTES || now() - this.#creditAt >= CREDIT_MS) send();
    else if (!timers.has('credit')) timers.set('credit', CREDIT_MS, send);
  }
}
