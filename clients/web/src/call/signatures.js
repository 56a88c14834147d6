// SPDX-License-Identifier: Apache-2.0
/* signatures.js - signs and verifies the signalling of peers whose ID is their public key
 *
 * clients/PROTOCOL.md, "Signed signals", describes the signed text. */
import { bytesOfHex, encodeFields, encodeText, hexOf } from '../base/encoding.js';
import { isSignedBy } from '../base/identity_keys.js';
import { candidatesOf } from './signals.js';

/** @typedef {import('./signals.js').Signal} Signal */

/* A public key that every implementation of Ed25519 accepts (RFC 8032, section 5.1). */
const BASE_POINT = `58${'66'.repeat(31)}`;

/** Follows parseSignal(), so that the signature covers the meaning that a signal is given.
 * @param {Signal} signal @param {string} offerSdp
 * @returns {Promise<unknown[]>} the type, round, body and binding */
async function meaningOf(signal, offerSdp) {
  const { end, fingerprint, failed, description, round } = signal;
  if (end !== undefined) return ['end', '', end, fingerprint];
  if (failed !== undefined) return ['failed', failed, '', ''];
  if (!description)
    return ['candidate', '', candidatesOf(signal).map(({ candidate }) => candidate).join('\n'), ''];
  const { type, sdp, deflated } = description;
  if (deflated !== undefined) return [type, round, deflated, 'deflated'];
  if (type !== 'answer' || round !== 1) return [type, round, sdp, ''];
  const hash = await crypto.subtle.digest('SHA-256', encodeText(offerSdp));
  return [type, round, sdp, hexOf(new Uint8Array(hash))];
}

/** @param {string} sender @param {string} recipient @param {Signal} signal */
async function signedBytes(sender, recipient, signal, offerSdp = '') {
  const meaning = await meaningOf(signal, offerSdp);
  return encodeFields('aurora-v1:call', sender, recipient, signal.session,
                      ...meaning.map((value) => String(value ?? '')));
}

/** @param {import('../registry/identity.js').Identity} identity @param {string} recipient
 * @param {Signal} signal @param {string} [offerSdp] of the session's first round */
export async function signSignal(identity, recipient, signal, offerSdp) {
  const bytes = await signedBytes(identity.peerId, recipient, signal, offerSdp);
  return { ...signal, signature: await identity.sign(bytes) };
}

/** Returns why this runtime cannot check signatures, or null if it can. */
export async function whyNoSignatures() {
  const subtle = globalThis.crypto?.subtle;
  if (!subtle) return 'this page has no WebCrypto; serve it with https: or from localhost';
  try {
    await subtle.importKey('raw', bytesOfHex(BASE_POINT), 'Ed25519', false, ['verify']);
    return null;
  } catch {
    return 'this browser lacks Ed25519; update it (Safari needs version 17)';
  }
}

/** Never rejects.
 * @param {string} sender @param {string} recipient @param {Signal} signal from parseSignal()
 * @param {unknown} signature @param {string} [offerSdp] as for signSignal() */
export function verifySignal(sender, recipient, signal, signature, offerSdp) {
  return signedBytes(sender, recipient, signal, offerSdp)
    .then((bytes) => isSignedBy(sender, signature, bytes), () => false);
}
