// SPDX-License-Identifier: Apache-2.0
/* transfer_protocol.js - what the two ends of a transfer share: messages, options and errors
 *
 * clients/PROTOCOL.md, "Transfer protocol", describes the messages. */
import { AuroraError, invalid } from '../base/error.js';
import { reported } from '../base/events.js';
import { checkNames } from '../base/options.js';
import { JSON_MAX_BYTES } from './budget.js';

/** @typedef {(progress: import('../../aurora.js').TransferProgress) => void} OnProgress */

/** Drops the message if the channel has failed, because its `close` event then ends the transfer.
 * @param {RTCDataChannel | null} channel @param {object} message */
export function sendMessage(channel, message) {
  try {
    channel?.send(JSON.stringify(message));
  } catch { /* see above */ }
}

/** @param {any} options @param {string[]} ownNames the options besides the common ones */
export function checkOptions(options, ...ownNames) {
  if (typeof options !== 'object' || options === null)
    throw invalid('options', `must be an object with ${ownNames.join(', ')}, onProgress or signal`);
  checkNames(options, [...ownNames, 'onProgress', 'signal']);
  const { onProgress, signal } = options;
  if (onProgress && typeof onProgress !== 'function')
    throw invalid('onProgress', 'must be a function');
  if (signal && !signal.addEventListener) throw invalid('signal', 'must be an AbortSignal');
}

/** @param {{onProgress?: OnProgress}} options
 * @param {{size: number, description: unknown}} offer @param {number} bytes */
export function reportProgress({ onProgress }, { size, description }, bytes) {
  try {
    onProgress?.({ bytes, totalBytes: size, description });
  } catch (error) {
    reported(error);
  }
}

/** @param {string} peerId */
export const abortedError = (peerId) =>
  new AuroraError('aborted', `${peerId}: the transfer was cancelled`, { peerId });

/** @param {string} peerId */
export const cancelledError = (peerId) =>
  new AuroraError('cancelled', `${peerId} has cancelled the transfer`, { peerId });

/** @param {string} peerId */
export const closedError = (peerId) =>
  new AuroraError('unavailable', `${peerId}: the channel is closed`, { peerId });

/** @param {import('../call/rtc.js').Channel} channel @param {string} peerId */
export function checkOpen({ readyState, closeReason }, peerId) {
  if (readyState === 'connecting')
    throw new AuroraError('unavailable', `${peerId}: the channel is not open yet`);
  if (readyState !== 'open') throw closeReason ?? closedError(peerId);
}

/** @param {string} peerId @param {number} size @param {number} limit the receiver's
 * @param {boolean} [isJson] */
export function tooLargeError(peerId, size, limit, isJson) {
  const advice = isJson && limit >= JSON_MAX_BYTES
    ? " for JSON; send large data as bytes, or raise the receiver's maxBytes" : '';
  const cause =
    size > limit ? `the receiver's limit is ${limit}${advice}` : 'the receiver lacks the memory';
  return new AuroraError('too-large', `${peerId}: the transfer has ${size} bytes, and ${cause}`,
                         { peerId });
}
