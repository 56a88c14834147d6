// SPDX-License-Identifier: Apache-2.0
/* identity.js - identities for peers whose id is their Ed25519 public key */
import { bytesOfHex, hexOf } from '../base/encoding.js';
import { keysMade, openKeys, publicHexOf, signWith, subtle } from '../base/identity_keys.js';
import { identitySeedOf } from '../nodejs/key_files.js';

export { hexOf };

/** A key pair, and the peer id derived from it: see aurora.d.ts. */
export class Identity {
  /** @param {CryptoKeyPair} keys @param {string} publicKey 64 hexadecimal digits */
  constructor(keys, publicKey) {
    this.keys = keys;
    this.publicKey = publicKey;
    this.peerId = `ed25519:${publicKey}`;
  }

  /** @param {CryptoKeyPair} keys @returns {Promise<Identity>} */
  static async of(keys) {
    return new Identity(keys, await publicHexOf(keys));
  }

  /** @param {string} [name] */
  static async open(name) {
    return Identity.of(await openKeys(name, identitySeedOf));
  }

  static async create() {
    return Identity.of(await keysMade());
  }

  /** @param {Uint8Array} bytes @returns {Promise<string>} 128 hexadecimal digits */
  sign(bytes) {
    return signWith(this.keys, bytes);
  }
}

/* Derives the lease token from the private key, as the Python client does, so that all programs
 * with this key share one lease. With random tokens, each program would replace the others'
 * registrations. */
/** @param {Identity} identity @returns {Promise<string>} */
export async function leaseTokenOf(identity) {
  const signature = await identity.sign(new TextEncoder().encode('lease'));
  const bytes = bytesOfHex(signature);
  const digest = await subtle().digest('SHA-256', bytes);
  return hexOf(new Uint8Array(digest)).slice(0, 32);
}
