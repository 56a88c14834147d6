// SPDX-License-Identifier: Apache-2.0
/* lane.js - sends one member's ordered messages, or its files: in order, in pieces, and pipelined
 *
 * clients/PROTOCOL.md, "Message protocol", describes the frames. */
import { isBlob } from '../base/encoding.js';
import { invalid } from '../base/error.js';
import { Fifo } from '../base/fifo.js';
import { encodeFrame } from '../channel/frames.js';
import { SMALL_MAX_BYTES } from '../channel/payload.js';

/* A file's later pieces have no description, and no confirmation has to pass between them. */
const FILE_PIECE_BYTES = 63 << 10;
/* A Blob is read in blocks of about 1 MiB, so that it need not fit in memory. */
const BLOCK_BYTES = 16 * FILE_PIECE_BYTES;
/* Each read waits for another process of the browser, so small Blobs are read together. */
const READ_AHEAD_COUNT = 64;
/* The window: how much may be unconfirmed. A slow receiver slows the sender by confirming late. */
const WINDOW_BYTES = 8 << 20;
const WINDOW_MESSAGES = 4096;

/**
 * @typedef {import('../channel/message_link.js').MessageLink} MessageLink
 * @typedef {import('./outgoing.js').Outgoing} Outgoing
 *
 * @typedef {object} Delivery one unconfirmed message to one member
 * @property {Outgoing} message
 * @property {boolean} hasBegun on the present link, like the next two
 * @property {number} sentBytes
 * @property {number} confirmedBytes
 * @property {number} reportedBytes the most that was confirmed on any link
 * @property {{bytes: Uint8Array | null} | null} block the unsent bytes that were read from a Blob,
 *   which are null while they are being read
 */

export class Lane {
  /** By message ID, in order. @type {Map<number, Delivery>} */
  deliveries = new Map();
  /** The IDs that are not completely sent. Some may have been removed. @type {Fifo<number>} */
  #unsent = new Fifo();
  /** Likewise, all IDs, because finding a Map's first entry is slow after many deletions.
   * @type {Fifo<number>} */
  #order = new Fifo();
  /** @type {MessageLink | null} */
  #link = null;
  #windowBytes = 0;
  #windowCount = 0;
  #earlier;

  /** @param {Lane} [earlier] makes this the lane for files, which do not overtake that one */
  constructor(earlier) {
    this.#earlier = earlier;
  }

  /** The ID of the oldest unconfirmed message. */
  get firstId() {
    return this.#firstOf(this.#order)?.message.id ?? Infinity;
  }

  /** @param {Fifo<number>} ids */
  #firstOf(ids) {
    for (; ids.length > 0; ids.shift()) {
      const delivery = this.deliveries.get(ids.first);
      if (delivery) return delivery;
    }
    return null;
  }

  /** @param {Outgoing} message */
  add(message) {
    this.deliveries.set(message.id, { message, hasBegun: false, sentBytes: 0, confirmedBytes: 0,
                                      reportedBytes: 0, block: null });
    this.#unsent.push(message.id);
    this.#order.push(message.id);
  }

  /** @param {Delivery} delivery */
  remove({ message: { id, payload }, hasBegun, sentBytes, confirmedBytes }) {
    this.deliveries.delete(id);
    this.#firstOf(this.#order);
    this.#firstOf(this.#unsent);
    if (!hasBegun) return;
    this.#windowBytes -= sentBytes - confirmedBytes;
    this.#windowCount--;
    if (sentBytes < payload.size)
      this.#link?.write(encodeFrame({ type: 'discard', id }), Boolean(this.#earlier));
  }

  /** @param {Delivery} delivery @param {number} bytes that the member claims to have */
  confirm(delivery, bytes) {
    const confirmedBytes = Math.max(delivery.confirmedBytes, Math.min(bytes, delivery.sentBytes));
    this.#windowBytes -= confirmedBytes - delivery.confirmedBytes;
    delivery.confirmedBytes = confirmedBytes;
  }

  /** Unconfirmed messages start again on each link. @param {MessageLink | null} link */
  setLink(link) {
    this.#link = link;
    this.#windowBytes = this.#windowCount = 0;
    this.#unsent = new Fifo();
    for (const [id, delivery] of this.deliveries) {
      Object.assign(delivery, { hasBegun: false, sentBytes: 0, confirmedBytes: 0, block: null });
      this.#unsent.push(id);
    }
  }

  /** Sends as much as the window and the channel's buffer allow. */
  pump() {
    const link = this.#link, isFile = Boolean(this.#earlier);
    for (let delivery; link && (delivery = this.#firstOf(this.#unsent));) {
      const { message: { id, type, payload }, hasBegun, sentBytes } = delivery, { size } = payload;
      if (this.#windowBytes >= WINDOW_BYTES || !link.isWritable(isFile)) return;
      if (!hasBegun && (this.#windowCount >= WINDOW_MESSAGES
                        || (this.#earlier?.firstId ?? Infinity) < id)) return;
      const piece = this.#read(delivery, isFile && hasBegun ? FILE_PIECE_BYTES : SMALL_MAX_BYTES);
      if (!piece) return;
      const frame = hasBegun ? encodeFrame({ type: 'piece', id }, undefined, piece)
        : encodeFrame({ type, id, size: piece.length < size ? size : undefined }, payload, piece);
      if (!link.write(frame, isFile)) return;
      if (!hasBegun) this.#windowCount++;
      this.#windowBytes += piece.length;
      delivery.hasBegun = true;
      delivery.sentBytes = sentBytes + piece.length;
      const rest = delivery.block?.bytes?.subarray(piece.length);
      delivery.block = rest?.length ? { bytes: rest } : null;
      if (delivery.sentBytes === size) this.#unsent.shift();
    }
  }

  /** Returns the next piece, or null if it has to be read first.
   * @param {Delivery} delivery the first unsent one @param {number} maxBytes */
  #read(delivery, maxBytes) {
    const { message: { payload: { source } }, sentBytes, block } = delivery;
    if (!isBlob(source)) return source.subarray(sentBytes, sentBytes + maxBytes);
    if (source.size === 0) return new Uint8Array();
    if (block?.bytes) return block.bytes.subarray(0, maxBytes);
    let bytes = 0;
    for (const id of this.#unsent.peek(READ_AHEAD_COUNT)) {
      const next = this.deliveries.get(id);
      if (next && !next.block) this.#readBlock(next);
      if ((bytes += next?.message.payload.size ?? 0) >= BLOCK_BYTES) break;
    }
    return null;
  }

  /** @param {Delivery} delivery */
  async #readBlock(delivery) {
    const { message, sentBytes } = delivery, { source } = message.payload;
    if (!isBlob(source) || source.size === 0) return;
    /** @type {{bytes: Uint8Array | null}} */
    const block = delivery.block = { bytes: null };
    try {
      /* A slice is a new Blob, which costs a browser as much as reading a small one. */
      const isWhole = sentBytes === 0 && source.size <= BLOCK_BYTES;
      const part = isWhole ? source : source.slice(sentBytes, sentBytes + BLOCK_BYTES);
      const buffer = await part.arrayBuffer();
      if (buffer.byteLength === 0) throw new Error('it has become shorter');
      block.bytes = new Uint8Array(buffer);
    } catch (error) {
      message.cancel(invalid('data', `cannot be read: ${error.message}`));
    }
    this.pump();
  }
}
