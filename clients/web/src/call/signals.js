// SPDX-License-Identifier: Apache-2.0
/* signals.js - the signalling messages of WebRTC calls, and their descriptions
 *
 * clients/PROTOCOL.md, "Signalling protocol", describes them. */
import { supportedCompression } from './sdp_compression.js';
import { encodeText, hexOf } from '../base/encoding.js';

/**
 * @typedef {{type: 'offer' | 'answer', sdp: string, deflated?: string}} Description `deflated`
 *   replaces `sdp` on the way; see sdp_compression.js
 * @typedef {'none' | 'one' | undefined} Relays the TURN servers of a session; undefined means all
 * @typedef {{session: string, description?: Description, round?: number, relays?: Relays,
 *   compression?: string, features?: string[],
 *   candidate?: RTCIceCandidateInit | RTCIceCandidateInit[], failed?: number, end?: string,
 *   fingerprint?: string, isVerified?: boolean}} Signal `isVerified` is never sent
 */

/* Reasons in `end` messages that have their own error codes. Released clients send and match these
 * words, so they must not change. */
export const END_CLOSED = 'closed';
export const END_UNKNOWN_SESSION = 'unknown session';
export const END_NEGOTIATION_FAILED = 'negotiation failed';
export const END_NOT_ADMITTED = 'not admitted';
export const END_NO_PATH = /(^|: )no network path to /;
/* The parts of a check's priority (RFC 8445, section 5.1.2): its type, and the bits in which
 * Firefox encodes the interface and the component. The bits between rank the STUN servers. */
const PEER_REFLEXIVE_PRIORITY = 110 << 24;
const INTERFACE_BITS = 0xffe0ff;
/** The longest session, candidate, or reason that we send. A longer reason could make a message so
 * large that the node closes the WebSocket, which all calls share. */
export const TEXT_MAX_CHARS = 1024;
const SECTION_INDEX_MAX = 65535;
const FEATURES = ['messages', 'streams', 'requests', 'load', 'candidates'];

/** Returns what this client supports, as fields of its message in the first round. */
export const announcement = () => ({ compression: supportedCompression(), features: FEATURES });

/** Returns true if a node has waited in vain for the connection of a signal's recipient. Other
 * causes of status 503 lie with the nodes.
 * @param {import('../base/error.js').AuroraError | null} error */
export const isPeerAway = (error) => error?.status === 503 && /not connected/.test(error.message);

/** @param {Signal} signal */
export const candidatesOf = ({ candidate = [] }) => [candidate].flat();

/** @param {unknown} value @returns {value is string} */
const isShortLine = (value) =>
  typeof value === 'string' && value.length <= TEXT_MAX_CHARS && !/[\0\n]/.test(value);

/** Keeps only well-formed fields, because WebRTC packages pass them on to native code.
 * @param {any} received has a candidate @returns {RTCIceCandidateInit} */
function parseCandidate({ candidate, sdpMid, sdpMLineIndex: index, usernameFragment }) {
  const isIndex = Number.isInteger(index) && index >= 0 && index <= SECTION_INDEX_MAX;
  return { candidate, ...isShortLine(sdpMid) && { sdpMid }, ...isIndex && { sdpMLineIndex: index },
           ...isShortLine(usernameFragment) && { usernameFragment } };
}

/** Returns the well-formed fields of another peer's message, or null if it has no valid session.
 * Never throws. @param {any} received any JSON object @returns {Signal | null} */
export function parseSignal(received) {
  const { session, description, round, relays, compression, features, failed, end } = received;
  if (typeof session !== 'string' || session.length > TEXT_MAX_CHARS) return null;
  if (end !== undefined) {
    const fingerprint = isShortLine(received.fingerprint) ? received.fingerprint : undefined;
    return { session, end: typeof end === 'string' ? end : 'ended without a reason', fingerprint };
  }
  if (Number.isSafeInteger(failed)) return { session, failed };
  const { type, sdp, deflated } = description ?? {};
  /* The first round must be plain, because its text identifies the session. */
  const isDeflated = typeof deflated === 'string' && Number.isSafeInteger(round) && round > 1;
  if (!['offer', 'answer'].includes(type) || !(isDeflated || typeof sdp === 'string')) {
    const candidates = candidatesOf(received);
    return candidates.every((one) => isShortLine(one?.candidate))
      ? { session, candidate: candidates.map(parseCandidate) } : { session };
  }
  return {
    session, description: isDeflated ? { type, sdp: '', deflated } : { type, sdp },
    compression: compression === 'deflate' ? compression : undefined,
    features: FEATURES.filter((name) => Array.isArray(features) && features.includes(name)),
    round: Number.isSafeInteger(round) && round > 0 ? round : undefined,
    relays: ['none', 'one'].includes(relays) ? relays : undefined,
  };
}

/** Returns what identifies a description, its connection and its ICE generation.
 * @param {{sdp?: string} | null | undefined} description */
export function summarize(description) {
  const sdp = description?.sdp ?? '';
  return {
    connectionId: /^o=\S+ (\S+)/m.exec(sdp)?.[1],
    fingerprint: /^a=fingerprint:(.*)/m.exec(sdp)?.[1].toLowerCase(),
    ufrag: /^a=ice-ufrag:(\S+)/m.exec(sdp)?.[1],
    role: /^a=setup:(\S+)/m.exec(sdp)?.[1],
    isFirefox: /^o=mozilla/m.test(sdp),
    hasCandidates: /^a=candidate:/m.test(sdp),
    hasRelay: /^a=candidate:.* typ relay/m.test(sdp),
  };
}

/** When it answers an ICE restart, Firefox picks a new DTLS role if it may, and Chromium rejects
 * that. So this states the role that the description's author already has.
 * @param {Description} description @param {string} role @returns {Description} */
export function withRole({ type, sdp }, role) {
  return { type, sdp: sdp.replace(/^a=setup:\S+/gm, `a=setup:${role}`) };
}

/** Gives Firefox's direct UDP candidates the priority that its connectivity checks state. Chromium
 * ranks a path by whichever arrives first: a check, the host candidate or the server-reflexive one.
 * If it ranks a restart's path below the old one, it never uses it, and keeps sending to Firefox's
 * old port, which drops the data. @param {Signal} signal @returns {Signal} */
export function withCheckPriority(signal) {
  const { description } = signal;
  /** @param {string} text */
  const edit = (text) => text.replace(
    /(candidate:\S+ \d+ UDP )(\d+)(?= \S+ \d+ typ (?:host|srflx))/g,
    (_, start, priority) => start + (PEER_REFLEXIVE_PRIORITY + (priority & INTERFACE_BITS)));
  if (description)
    return { ...signal, description: { ...description, sdp: edit(description.sdp) } };
  return { ...signal, candidate: JSON.parse(edit(JSON.stringify(signal.candidate))) };
}

/** Chromium keeps the RTP header extension IDs of a dropped offer, even if the other side has since
 * taken them, and then rejects its own next offer. This renumbers those, and changes nothing else.
 * @param {string} sdp a new offer @param {string} appliedSdp our last applied description */
export function resolveExtensionIds(sdp, appliedSdp) {
  const line = /^a=extmap:(\d+)(\S*) (\S+)/gm, reservedId = 15;
  const uris = new Map([...`${sdp}\n${appliedSdp}`.matchAll(line)]
    .map(([, id, , uri]) => [Number(id), uri]));
  return sdp.replace(line, (whole, oldId, direction, uri) => {
    if (uris.get(Number(oldId)) === uri) return whole;
    let id = [...uris].find(([, known]) => known === uri)?.[0] ?? 1;
    while ((uris.get(id) ?? uri) !== uri || id === reservedId) id++;
    uris.set(id, uri);
    return `a=extmap:${id}${direction} ${uri}`;
  });
}

/** Returns true if our offer wins when it crosses the other peer's. Compares the IDs as UTF-8
 * bytes, so that clients in all languages agree.
 * @param {string} ownId @param {string} peerId */
export function winsCollision(ownId, peerId) {
  const [own, other] = [ownId, peerId].map((id) => hexOf(encodeText(id)));
  return own > other;
}
