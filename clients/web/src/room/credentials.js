// SPDX-License-Identifier: Apache-2.0
/* credentials.js - what a member needs before it joins: its keys, and the proof of its identity */
import { encodeFields } from '../base/encoding.js';
import { AuroraError } from '../base/error.js';
import { isSignedBy, openKeys, publicHexOf, signWith } from '../base/identity_keys.js';
import { isPage } from '../base/timers.js';
import { packageFaultOf } from '../call/manager.js';
import { createCipher } from './cipher.js';

/**
 * @typedef {{id: string, signature: string}} IdentityProof
 * @typedef {import('./cipher.js').Cipher & {proof?: IdentityProof}} Credentials
 * @typedef {Pick<import('../../aurora.js').RoomOptions, 'password' | 'identity' | 'verify'>} Wanted
 * @typedef {import('../call/manager.js').Platform} Platform
 */

/** @param {string} group @param {string} key a member's */
const signedBytes = (group, key) => encodeFields('aurora-v2:member', group, key);

/** @param {NonNullable<Wanted['identity']>} wanted @param {Platform} platform
 * @returns {Promise<{peerId: string, sign: (bytes: any) => Promise<string>}>} */
async function openIdentity(wanted, { identitySeedOf }) {
  if (typeof wanted === 'object') return wanted;
  const keys = await openKeys(typeof wanted === 'string' ? wanted : undefined, identitySeedOf);
  return { peerId: `ed25519:${await publicHexOf(keys)}`, sign: (bytes) => signWith(keys, bytes) };
}

/** Throws if the WebRTC package would let somebody else take a member's place.
 * @param {Platform} platform */
function checkPackage(platform) {
  let fault;
  try {
    fault = packageFaultOf(platform);
  } catch { /* the first call reports this */ }
  if (fault) throw new AuroraError('unverified', `${fault}, or pass verify: false`);
}

/** @param {string} name @param {Wanted} options @param {Platform} platform
 * @returns {Promise<Credentials>} */
export async function createCredentials(name, { password, identity, verify = true }, platform) {
  if (!globalThis.crypto?.subtle)
    throw new AuroraError('insecure-context', 'rooms need a page with https:, or on localhost');
  if (verify && !isPage) checkPackage(platform);
  const [cipher, signer] = await Promise.all(
    [createCipher(crypto, name, password), identity ? openIdentity(identity, platform) : null]);
  if (!signer) return cipher;
  const signature = await signer.sign(signedBytes(cipher.group, cipher.key));
  return { ...cipher, proof: { id: signer.peerId, signature } };
}

/** Returns the ID that has signed a member's key, or null, as in a runtime without Ed25519.
 * @param {any} proof as it has arrived @param {string} group @param {string} key the member's
 * @returns {Promise<string | null>} */
export async function identityOf(proof, group, key) {
  const id = proof?.id;
  return typeof id === 'string' && await isSignedBy(id, proof.signature, signedBytes(group, key))
    ? id : null;
}
