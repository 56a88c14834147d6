// SPDX-License-Identifier: Apache-2.0
/* frames.js - the formats of the hidden channels, and the only code that reads their raw fields
 *
 * clients/PROTOCOL.md, "Message protocol" and "Transfer protocol",
 * describe them. A parser returns null for malformed input, and otherwise fields of fixed types. */
import { encodeText } from '../base/encoding.js';

const LINE_FEED = 10;
/* The largest message that all WebRTC implementations accept, so no client sends more. */
export const FRAME_MAX_BYTES = 64 << 10;
/** What a stream's frame costs besides its length, so that tiny parts are bounded too. */
export const PART_OVERHEAD_BYTES = 1024;
export const ERROR_MAX_CHARS = 1000;
const REASON_MAX_CHARS = 200;
const ERROR_CODES = ['no-handler', 'busy', 'too-large', 'drain-timeout'];
const REFUSALS = ['no-handler', 'draining', 'unhealthy'];

const decoder = new TextDecoder();

/**
 * @typedef {{type: string, id: number, json: boolean, code: string, message: string,
 *   limit: number, size: number | null, seq: number | null, window: number | null,
 *   bytes: number | null, load?: import('./load.js').Load}} Header of a message, a request or a
 *   response. `streams` has no `id`.
 * @typedef {{header: Header, data: Uint8Array, describe: () => unknown}} Frame `data` is a view of
 *   the received message, because Firefox is late to free a copy of each frame of a stream
 * @typedef {{type: string, id: number, size: number | null, limit: number, reason: string | null,
 *   header: Header | null, describe: () => unknown}} Control a text of the transfer protocol
 */

/** @param {unknown} value @returns {number | null} */
const countOf = (value) =>
  (Number.isSafeInteger(value) && Number(value) >= 0 ? Number(value) : null);

/** @param {string} text @returns {any} */
function parseJson(text) {
  try {
    return JSON.parse(text);
  } catch {
    return null;
  }
}

/** @param {unknown} value */
const constant = (value) => () => value;
/** @param {string} text */
const descriptionIn = (text) => () => JSON.parse(text).description;

/** Returns what gives the description when it is needed. Until then, only its text is kept, which
 * can be far smaller than the parsed objects.
 * @param {string} text @param {{description?: unknown}} fields of that text */
const describerOf = (text, { description = null }) =>
  (description && typeof description === 'object' ? descriptionIn(text) : constant(description));

/** @param {any} fields @returns {import('./load.js').Load} */
const parseLoad = ({ refusal = null, concurrency, held, own, ahead, duration, failures }) => ({
  refusal: refusal === null || REFUSALS.includes(refusal) ? refusal : 'busy',
  concurrency: countOf(concurrency) || 1, failures: countOf(failures) ?? 0,
  held: countOf(held) ?? 0, own: countOf(own) ?? 0, ahead: countOf(ahead) ?? 0,
  durationMs: Number.isFinite(duration) && duration >= 0 ? duration : null,
});

/** @param {any} fields @returns {Header | null} */
function parseHeader(fields) {
  const { type, id, json, code, message, limit, size, seq, window, bytes } = fields ?? {};
  if (typeof type !== 'string' || !(type === 'streams' || Number.isSafeInteger(id))) return null;
  const isKnown = ERROR_CODES.includes(code) || (code === 'timeout' && countOf(seq) !== null);
  const knownCode = isKnown ? code : 'failed';
  return { type, id: type === 'streams' ? 0 : id, json: json === true, code: knownCode,
           message: typeof message === 'string' ? message.slice(0, ERROR_MAX_CHARS) : knownCode,
           limit: countOf(typeof limit === 'number' && Math.floor(limit)) ?? 0,
           size: countOf(size), seq: countOf(seq), window: countOf(window), bytes: countOf(bytes),
           ...type === 'load-reply' && { load: parseLoad(fields) } };
}

/** @param {unknown} frame a message of the channel `small`, `files` or `parts`
 * @returns {Frame | null} */
export function parseFrame(frame) {
  const { byteLength } = /** @type {ArrayBuffer} */ (frame);
  if (!(byteLength <= FRAME_MAX_BYTES)) return null;
  const bytes = new Uint8Array(/** @type {ArrayBuffer} */ (frame)), end = bytes.indexOf(LINE_FEED);
  const text = decoder.decode(bytes.subarray(0, Math.max(end, 0)));
  const fields = parseJson(text), header = parseHeader(fields);
  return header && { header, data: bytes.subarray(end + 1), describe: describerOf(text, fields) };
}

/** @param {unknown} text a message of a transfer channel @returns {Control | null} */
export function parseControl(text) {
  if (typeof text !== 'string' || text.length > FRAME_MAX_BYTES) return null;
  const fields = parseJson(text), { type, id, size, limit, reason, header } = fields ?? {};
  if (typeof type !== 'string' || !Number.isSafeInteger(id)) return null;
  return { type, id, size: countOf(size), limit: countOf(limit) ?? 0,
           reason: typeof reason === 'string' ? reason.slice(0, REASON_MAX_CHARS) : null,
           header: parseHeader(header), describe: describerOf(text, fields) };
}

/** @param {object} header @param {import('./payload.js').Payload} [payload]
 * @param {ArrayLike<number>} [data] a piece of the payload, or all of it by default */
export function encodeFrame(header, payload, data = payload?.small ?? []) {
  const { json, description } = payload ?? {};
  const text = encodeText(`${JSON.stringify({ ...header, json, description })}\n`);
  const frame = new Uint8Array(text.length + data.length);
  frame.set(text);
  frame.set(data, text.length);
  return frame;
}
