// SPDX-License-Identifier: Apache-2.0
/* track_errors.js - tells the application of a change of tracks that does not take effect */
import { AuroraError } from './error.js';

/* Nodes refuse some clients' messages above 64 KiB. This leaves room for the envelope. */
const LARGE_SIGNAL_CHARS = 64000;

/** @typedef {import('./signals.js').Signal} Signal */

/** Descriptions whose failure has been reported, since they are repeated. @type {WeakSet<Signal>} */
const reported = new WeakSet();

/** Returns true if a message was refused, and not merely delayed by a fault.
 * @param {AuroraError} error */
export const isRefusal = ({ code }) => ['forbidden', 'refused', 'invalid'].includes(code);

/** Returns true if a refusal is due to the message's size. The status cannot tell, because a
 * visitor gets 403 for that. @param {Signal} sent */
export const isLarge = (sent) => JSON.stringify(sent).length > LARGE_SIGNAL_CHARS;

/** Returns a text that changes when a track is added or removed.
 * @param {RTCPeerConnection} connection */
export const directionsOf = (connection) =>
  connection.getTransceivers?.().map(({ direction }) => `${direction}`).join();

/** Fires `error` on the connection, once for each description.
 * @param {{connection: RTCPeerConnection, peerId: string}} negotiation
 * @param {Signal} signal our description @param {AuroraError} cause */
export function reportTrackError({ connection, peerId }, signal, cause) {
  if (reported.has(signal) || connection.signalingState === 'closed') return;
  reported.add(signal);
  const message = `cannot change the tracks of the call with ${peerId}: ${cause.message}`;
  const error = new AuroraError(cause.code, message, { peerId, cause });
  console.warn(`aurora: ${message}`);
  connection.dispatchEvent(Object.assign(new Event('error'), { error }));
}
