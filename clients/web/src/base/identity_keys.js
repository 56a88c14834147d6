// SPDX-License-Identifier: Apache-2.0
/* identity_keys.js - creates, stores and uses the Ed25519 keys of identities
 *
 * The private key is not extractable: scripts in the page can sign with it, but cannot copy it.
 * IndexedDB stores the CryptoKey object, not the key's bytes. Node.js keeps it in a file. */
import { bytesOfHex, hexOf } from './encoding.js';
import { AuroraError } from './error.js';
import { isNode } from './host.js';

const DATABASE = 'aurora-p2p';
const STORE = 'identities';
const ALGORITHM = { name: 'Ed25519' };
/* What precedes the seed of an Ed25519 key in PKCS #8 (RFC 8410, section 7). */
const PKCS8_PREFIX = '302e020100300506032b657004220420';

export function subtle() {
  const found = globalThis.crypto?.subtle;
  if (found) return found;
  throw new AuroraError('no-identity', 'crypto.subtle is missing: this page is not in a secure ' +
    'context (https:, or http: on localhost), so it cannot use a self-certifying ID');
}

/** @returns {Promise<CryptoKeyPair>} */
export async function keysMade() {
  const webCrypto = subtle();
  try {
    return /** @type {CryptoKeyPair} */ (
      await webCrypto.generateKey(ALGORITHM, false, ['sign', 'verify']));
  } catch (error) {
    throw new AuroraError('no-identity', `WebCrypto does not support Ed25519: ${error?.message}`,
                          { cause: error });
  }
}

/** @param {string} seed in hexadecimal @returns {Promise<CryptoKeyPair>} */
async function keysOfSeed(seed) {
  const webCrypto = subtle(), bytes = bytesOfHex(PKCS8_PREFIX + seed);
  const load = (/** @type {boolean} */ isExtractable) =>
    webCrypto.importKey('pkcs8', bytes, ALGORITHM, isExtractable, ['sign']);
  /* WebCrypto derives the public key only for an export. */
  const { kty, crv, x } = await webCrypto.exportKey('jwk', await load(true));
  const publicKey = await webCrypto.importKey('jwk', { kty, crv, x }, ALGORITHM, true, ['verify']);
  return { publicKey, privateKey: await load(false) };
}

/* --- IndexedDB ------------------------------------------------------------------------------- */

/** @param {IDBRequest} request @returns {Promise<any>} */
function promised(request) {
  return new Promise((resolve, reject) => {
    request.onsuccess = () => resolve(request.result);
    request.onerror = () => reject(request.error);
  });
}

/** @param {string} name @returns {Promise<CryptoKeyPair>} */
async function keysOf(name) {
  const opening = indexedDB.open(DATABASE, 1);
  opening.onupgradeneeded = () => opening.result.createObjectStore(STORE);
  const database = await promised(opening);
  const store = () => database.transaction(STORE, 'readwrite').objectStore(STORE);
  try {
    const known = await promised(store().get(name));
    if (known) return known;
    const made = await keysMade();
    /* This fails if another tab has just stored its own keys, which are used instead. */
    await promised(store().add(made, name)).catch(() => {});
    return await promised(store().get(name));
  } finally {
    database.close();
  }
}

/* --- Opening and using keys ------------------------------------------------------------------ */

/** Loads the keys with this name, or creates them.
 * @param {string} [name] @param {(name: string) => string} [seedOf] reads a key file */
export async function openKeys(name, seedOf) {
  subtle(); /* throws if there is no WebCrypto */
  const hasDatabase = typeof indexedDB !== 'undefined';
  try {
    if (hasDatabase) return await keysOf(name ?? 'default');
    return await (isNode && name && seedOf ? keysOfSeed(seedOf(name)) : keysMade());
  } catch (error) {
    if (error instanceof AuroraError) throw error;
    const what = hasDatabase ? 'IndexedDB cannot store the key' : `identity "${name}"`;
    throw new AuroraError('no-identity', `${what}: ${error?.message}`, { cause: error });
  }
}

/** @param {CryptoKeyPair} keys @returns {Promise<string>} 64 hexadecimal digits */
export async function publicHexOf({ publicKey }) {
  return hexOf(new Uint8Array(await subtle().exportKey('raw', publicKey)));
}

/** @param {CryptoKeyPair} keys @param {BufferSource} bytes
 * @returns {Promise<string>} 128 hexadecimal digits */
export async function signWith({ privateKey }, bytes) {
  return hexOf(new Uint8Array(await subtle().sign(ALGORITHM, privateKey, bytes)));
}

/** Returns the public key in hexadecimal, or undefined if the ID is none. @param {string} peerId */
export const publicKeyOf = (peerId) => /^ed25519:([0-9a-f]{64})$/.exec(peerId)?.[1];

/** Never rejects. @param {string} peerId @param {unknown} signature @param {BufferSource} bytes */
export async function isSignedBy(peerId, signature, bytes) {
  try {
    if (typeof signature !== 'string' || !/^[0-9a-f]{128}$/.test(signature)) return false;
    const webCrypto = subtle(), publicKey = bytesOfHex(publicKeyOf(peerId) ?? '');
    const key = await webCrypto.importKey('raw', publicKey, ALGORITHM, false, ['verify']);
    return await webCrypto.verify(ALGORITHM, key, bytesOfHex(signature), bytes);
  } catch {
    return false;
  }
}
