// SPDX-License-Identifier: Apache-2.0
/* group_message.js - checks the fields of what a member publishes to a room's groups
 *
 * clients/PROTOCOL.md, "Room protocol", describes them. The calls parse `rtc` themselves. */
import { encodeText } from '../base/encoding.js';
import { END_NOT_ADMITTED } from '../call/signals.js';

export const METADATA_MAX_BYTES = 1024;

/** @typedef {ReturnType<typeof parseGroupMessage>} GroupMessage */

/** @param {unknown} metadata @returns {Record<string, any>} empty if it is not valid */
export function parseMetadata(metadata) {
  try {
    const text = JSON.stringify(metadata) ?? '';
    if (text[0] === '{' && encodeText(text).length <= METADATA_MAX_BYTES) return JSON.parse(text);
  } catch { /* it is nested too deeply */ }
  return {};
}

/** @param {any} value @returns {number} */
const countOf = (value) => (Number.isSafeInteger(value) && value > 0 ? value : 0);

/** @param {any} message */
export function parseGroupMessage(message) {
  const { hello, goodbye, refused, number, drops, visit, greeted } = message ?? {};
  const rtc = typeof message?.rtc?.session === 'string' ? message.rtc : null;
  const isHello = hello === true, isGoodbye = goodbye === true;
  const isRefusal = refused === true || rtc?.end === END_NOT_ADMITTED;
  return {
    isHello, isGoodbye, isRefusal, rtc, isGreeted: greeted === true,
    number: countOf(number), drops: countOf(drops), visit: countOf(visit),
    hasIntroduction: isHello || isRefusal || rtc?.round === 1,
    /* A repetition of these does no harm, so a page may seal them long before it closes. */
    isFinal: isGoodbye || rtc?.end !== undefined,
  };
}
