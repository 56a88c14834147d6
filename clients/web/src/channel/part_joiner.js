// SPDX-License-Identifier: Apache-2.0
/* part_joiner.js - joins the parts of a streamed reply, for a caller that wants a single one */
import { sizeLimitOf } from './budget.js';

/* Each part takes memory and time, even if it is empty. */
const PARTS_MAX = 1 << 20;

/** @typedef {{data: any, description: any, json: boolean, size: number}} Part its `data` is parsed
 *   JSON or an ArrayBuffer, which had `size` bytes on the way */

export class PartJoiner {
  /** @type {any[]} */
  #items = [];
  #description = null;
  #bytes = 0;
  #jsonBytes = 0;
  #hasJson = false;
  #maxBytes;
  #errorOf;

  /** @param {number} maxBytes @param {(text: string) => Error} errorOf for too large a reply */
  constructor(maxBytes, errorOf) {
    this.#maxBytes = maxBytes;
    this.#errorOf = errorOf;
  }

  /** Throws if the reply becomes too large. @param {Part} part */
  add({ data, description, json, size }) {
    /* A string loses its quotes, and an item of a list gains a comma. */
    const bytes = size + (json ? (typeof data === 'string' ? -2 : 1) : 0);
    const limit = sizeLimitOf({ json }, this.#maxBytes);
    this.#bytes += bytes;
    if (json) this.#jsonBytes += bytes;
    if (this.#jsonBytes > limit || this.#bytes > this.#maxBytes)
      throw this.#errorOf(
        `the reply's parts exceed ${limit} bytes; read them with parts(), or raise maxBytes`);
    if (this.#items.push(data) > PARTS_MAX)
      throw this.#errorOf(`the reply has more than ${PARTS_MAX} parts; read them with parts()`);
    this.#hasJson ||= json;
    this.#description ??= description;
  }

  /** @returns {{data: any, description: any}} */
  finish() {
    return { data: this.#join(), description: this.#description };
  }

  #join() {
    const items = this.#items;
    if (items.length === 0) return null;
    if (this.#hasJson)
      return items.every((item) => typeof item === 'string') ? items.join('') : items;
    const joined = new Uint8Array(this.#bytes);
    let offset = 0;
    for (const item of items) {
      joined.set(new Uint8Array(item), offset);
      offset += item.byteLength;
    }
    return joined.buffer;
  }
}
