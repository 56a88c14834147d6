// SPDX-License-Identifier: Apache-2.0
/* incoming.js - puts the pieces of a room's messages together, and confirms each message */
import { sizeLimitOf } from '../channel/budget.js';
import { decodeJson } from '../channel/payload.js';
import { grow } from '../channel/transfer_receiver.js';
import { remember } from './remember.js';

/**
 * @typedef {import('../channel/message_link.js').MessageLink} MessageLink
 * @typedef {import('../channel/frames.js').Frame} Frame
 *
 * @typedef {object} Sender what outlasts a member's channels
 * @property {number[]} lastIds of the delivered ordered messages, and files
 * @property {boolean} hasDropped we have dropped messages of it since its last `join`
 *
 * @typedef {{id: number, json: boolean, describe: () => unknown, size: number, bytes: number,
 *   buffer: Uint8Array}} Unfinished
 * @typedef {{link: MessageLink, sender: Sender, lanes: (Unfinished | null)[],
 *   hasWarned: boolean}} Input
 */

/** The rule: ordered messages and files each arrive in order, and start again on each new channel.
 * So the highest number of its kind identifies a repetition. */
export class IncomingMessages {
  /** @type {Map<string, Sender>} */
  #senders = new Map();
  /** Of the members that have a channel. @type {Map<string, Input>} */
  #inputs = new Map();
  #maxBytes;
  #held;

  /** @param {number} maxBytes @param {import('./held_messages.js').HeldMessages} held */
  constructor(maxBytes, held) {
    this.#maxBytes = maxBytes;
    this.#held = held;
  }

  /** @param {string} id */
  #senderOf(id) {
    const sender = this.#senders.get(id) ?? { lastIds: [0, 0], hasDropped: false };
    remember(this.#senders, id, sender);
    return sender;
  }

  /** Returns true if we have dropped messages of the link's member. @param {MessageLink} link */
  attach(link) {
    const sender = this.#senderOf(link.peerId), { hasDropped } = sender;
    this.#inputs.set(link.peerId, { link, sender, lanes: [null, null], hasWarned: false });
    sender.hasDropped = false;
    return hasDropped;
  }

  /** No message follows a member's `leave`. If it stays, it repeats them. @param {string} id */
  detach(id) {
    this.#inputs.delete(id);
  }

  /** The member's next `join` reports the gap. @param {string} id */
  onDropped(id) {
    this.#senderOf(id).hasDropped = true;
  }

  /** @param {MessageLink} link @param {Frame} frame @param {boolean} isFile */
  receive(link, { header, data, describe }, isFile) {
    const input = this.#inputs.get(link.peerId), lane = Number(isFile), { type, id, json } = header;
    if (input?.link !== link) {
      /* If the member joined again within this call, its later messages would follow a gap. */
      link.connection.close();
      return;
    }
    if (type === 'message') {
      const size = header.size ?? data.byteLength, limit = sizeLimitOf(header, this.#maxBytes);
      input.lanes[lane] = null;
      if (size > limit) this.#refuse(link, input, id, size, limit);
      else if (id <= input.sender.lastIds[lane]) link.respond({ type: 'done', id });
      else if (size === data.byteLength)
        this.#deliver(link, input, lane, { id, json, describe }, data.slice().buffer);
      else input.lanes[lane] = { id, json, describe, size, bytes: 0, buffer: new Uint8Array() };
    }
    const message = input.lanes[lane];
    if (message?.id !== id) return;
    const bytes = message.bytes + data.byteLength, { size } = message;
    input.lanes[lane] = null;
    if (type === 'discard' || bytes > size) return;
    const buffer =
      bytes > message.buffer.length ? grow(message.buffer, bytes, size) : message.buffer;
    if (!buffer) {
      this.#refuse(link, input, id, size, size);
      return;
    }
    buffer.set(data, message.bytes);
    if (bytes === size)
      this.#deliver(link, input, lane, message, /** @type {ArrayBuffer} */ (buffer.buffer));
    else {
      input.lanes[lane] = Object.assign(message, { buffer, bytes });
      link.respond({ type: 'progress', id, size: bytes });
    }
  }

  /** This causes no `join` with `missed`, or a greeting that is too large would repeat for ever.
   * @param {MessageLink} link @param {Input} input @param {number} id @param {number} size
   * @param {number} limit the size itself if memory is short */
  #refuse(link, input, id, size, limit) {
    link.respond({ type: 'too-large', id, limit });
    const cause = size > limit ? `the limit is ${limit}; raise the room's option maxBytes`
      : 'there is not enough memory';
    if (!input.hasWarned)
      console.warn(`aurora: refused a message of ${size} bytes from ${link.peerId}: ${cause}`);
    input.hasWarned = true;
  }

  /** @param {MessageLink} link @param {Input} input @param {number} lane
   * @param {{id: number, json: boolean, describe: () => unknown}} message
   * @param {ArrayBuffer} data */
  #deliver(link, input, lane, { id, json, describe }, data) {
    const isDropped = this.#held.drops(link.peerId);
    link.respond({ type: isDropped ? 'dropped' : 'done', id });
    if (isDropped) return;
    input.sender.lastIds[lane] = id;
    this.#held.add(link.peerId, () =>
      ({ data: json ? decodeJson(data) : data, description: describe() }), data.byteLength);
  }
}
