// SPDX-License-Identifier: Apache-2.0
/* cipher.js - the keys of a room and of one member, which seal and open its messages
 *
 * clients/PROTOCOL.md, "Sealed rooms", describes the format. */
import { base64Of, bytesOfBase64, encodeFields, encodeText, hexOf } from '../base/encoding.js';
import { decodeJson } from '../channel/payload.js';

export const VERSION = 2;
/* An uncompressed point. Base64 has only one such spelling of it, so keys compare as text. */
export const PUBLIC_KEY = /^B[A-P][A-Za-z0-9+/]{84}[AEIMQUYcgkosw048]=$/;
const GROUP_PREFIX = 'aurora-room-';
const ID_DIGITS = 16;
/* OWASP's recommendation for PBKDF2-HMAC-SHA-256. */
const ITERATIONS = 600000;
const KEY_BITS = 256;
const NONCE_BYTES = 12;
const CURVE = { name: 'ECDH', namedCurve: 'P-256' };
const AES = { name: 'AES-GCM', length: KEY_BITS };

/**
 * @typedef {Awaited<ReturnType<typeof createCipher>>} Cipher
 * @typedef {{sending: CryptoKey, receiving: CryptoKey}} PairKeys
 * @typedef {{member: string, version: number, key: string, sealed: string}} Envelope
 */

/** @param {SubtleCrypto} subtle @param {string} name in NFC @param {string} [password] */
async function deriveRoomSecret(subtle, name, password) {
  const algorithm = password
    ? { name: 'PBKDF2', salt: encodeFields('aurora-v1:room', name), iterations: ITERATIONS }
    : { name: 'HKDF', salt: encodeText('aurora-v2:room'), info: new Uint8Array() };
  const material = await subtle.importKey(
    'raw', encodeText(password?.normalize('NFC') ?? name), algorithm.name, false, ['deriveBits']);
  return subtle.deriveBits({ ...algorithm, hash: 'SHA-256' }, material, KEY_BITS);
}

/** Creates a member's key. It does not wait for the room's key, which is slow with a password.
 * @param {Crypto} crypto @param {string} givenName @param {string} [password] */
export async function createCipher(crypto, givenName, password) {
  const { subtle } = crypto, name = givenName.normalize('NFC');
  /** @param {BufferSource} bytes */
  const hashOf = async (bytes) => hexOf(new Uint8Array(await subtle.digest('SHA-256', bytes)));
  /** @param {string} text a public key */
  const idOf = async (text) => (await hashOf(bytesOfBase64(text))).slice(0, ID_DIGITS);
  /** @param {BufferSource} iv @param {string} destination @param {string} senderKey */
  const algorithmOf = (iv, destination, senderKey) => (
    { ...AES, iv, additionalData: encodeFields('aurora-v2:message', destination, senderKey) });

  const [{ publicKey, privateKey }, nameHash] = await Promise.all(
    [subtle.generateKey(CURVE, false, ['deriveBits']), hashOf(encodeText(name))]);
  const key = base64Of(new Uint8Array(await subtle.exportKey('raw', publicKey)));
  const memberId = await idOf(key);
  /* This comes last, because a browser may run one operation at a time. */
  const roomSecret = deriveRoomSecret(subtle, name, password);
  const roomKey = roomSecret.then(
    (secret) => subtle.importKey('raw', secret, AES, false, ['encrypt', 'decrypt']));
  roomKey.catch(() => {}); /* the first hello reports this */

  return {
    group: GROUP_PREFIX + nameHash, memberId, key, idOf,

    /** Rejects if the other key is not on the curve.
     * @param {string} otherKey @returns {Promise<PairKeys>} */
    async pairWith(otherKey) {
      const other = await subtle.importKey('raw', bytesOfBase64(otherKey), CURVE, true, []);
      const bits = await subtle.deriveBits({ name: 'ECDH', public: other }, privateKey, KEY_BITS);
      const secret = await subtle.importKey('raw', bits, 'HKDF', false, ['deriveKey']);
      const salt = await roomSecret;
      /** @param {string} from @param {string} to @param {KeyUsage} usage */
      const derive = (from, to, usage) => subtle.deriveKey(
        { name: 'HKDF', hash: 'SHA-256', salt, info: encodeFields('aurora-v2:pair', from, to) },
        secret, AES, false, [usage]);
      const [sending, receiving] =
        await Promise.all([derive(key, otherKey, 'encrypt'), derive(otherKey, key, 'decrypt')]);
      return { sending, receiving };
    },

    /** @param {string} destination a group @param {object} message
     * @param {PairKeys} [pair] without it, the room's key seals @returns {Promise<Envelope>} */
    async seal(destination, message, pair) {
      const plain = encodeText(JSON.stringify(message));
      const nonce = crypto.getRandomValues(new Uint8Array(NONCE_BYTES));
      const encrypted = await subtle.encrypt(algorithmOf(nonce, destination, key),
                                             pair?.sending ?? await roomKey, plain);
      /* The nonce's length is a multiple of three, so its base64 has no padding. */
      const sealed = base64Of(nonce) + base64Of(new Uint8Array(encrypted));
      return { member: memberId, version: VERSION, key, sealed };
    },

    /** Rejects unless the message is genuine.
     * @param {string} destination @param {Envelope} envelope @param {PairKeys} [pair] */
    async open(destination, envelope, pair) {
      const bytes = bytesOfBase64(envelope.sealed), nonce = bytes.slice(0, NONCE_BYTES);
      return decodeJson(await subtle.decrypt(algorithmOf(nonce, destination, envelope.key),
                                             pair?.receiving ?? await roomKey,
                                             bytes.slice(NONCE_BYTES)));
    },
  };
}
