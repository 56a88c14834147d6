// SPDX-License-Identifier: Apache-2.0
/* payload.js - converts the data of a message, which is JSON or bytes, for the way and back */
import { copyBytes, encodeText, isBlob, isBuffer } from '../base/encoding.js';
import { encodeJson } from '../base/json.js';
import { copyDescription } from './transfer_sender.js';

/* With its header and description, a small payload fits into the 64 KiB that all peers accept. */
export const SMALL_MAX_BYTES = 32 << 10;

/**
 * @typedef {object} Payload
 * @property {number} size
 * @property {boolean} json
 * @property {unknown} description
 * @property {Uint8Array | Blob} source the data as it was at the call
 * @property {Uint8Array} [small] the same bytes, if they fit into a frame
 * @property {() => void} [onSent] called when the last byte of large data goes to the channel
 */

/** Data that is already copied, and can be sent several times. */
export class EncodedData {
  /** @param {Payload} payload */
  constructor(payload) {
    this.payload = payload;
  }
}

/** @param {unknown} data @param {unknown} description @returns {Payload} */
export function encodePayload(data, description) {
  if (data instanceof EncodedData) return data.payload;
  const json = !(isBuffer(data) || isBlob(data));
  const source = json ? encodeText(encodeJson('data', data)) : copyBytes(data);
  const size = isBlob(source) ? source.size : source.length;
  /* Reading a Blob takes time, in which later messages would overtake it. */
  const small = isBlob(source) || size > SMALL_MAX_BYTES ? undefined : source;
  return { size, json, description: copyDescription(description), source, small };
}

/** Throws if the bytes are not JSON. @param {ArrayBuffer | Uint8Array} bytes @returns {any} */
export const decodeJson = (bytes) => JSON.parse(new TextDecoder().decode(bytes));
