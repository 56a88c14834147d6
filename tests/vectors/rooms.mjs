#!/usr/bin/env node
// SPDX-License-Identifier: Apache-2.0
/* rooms.mjs - prints the `rooms` of peer-security.json
 *
 * It follows clients/PROTOCOL.md, and shares no code or API with either client. */
import { createCipheriv, createECDH, createHash, createPrivateKey, createPublicKey, hkdfSync,
         pbkdf2Sync, sign } from 'node:crypto';

const sha256 = (data) => createHash('sha256').update(data).digest();
const hkdf = (secret, salt, info) => Buffer.from(hkdfSync('sha256', secret, salt, info, 32));

function fields(...texts) {
  return Buffer.concat(texts.flatMap((text) => {
    const length = Buffer.alloc(4);
    length.writeUInt32BE(Buffer.byteLength(text));
    return [length, Buffer.from(text)];
  }));
}

function memberOf(label) {
  const ecdh = createECDH('prime256v1'), privateKey = sha256(label).toString('hex');
  ecdh.setPrivateKey(privateKey, 'hex');
  const point = ecdh.getPublicKey();
  return { ecdh, privateKey, key: point.toString('base64'),
           id: sha256(point).toString('hex').slice(0, 16) };
}

function identityOf(group, { key }) {
  const seed = sha256('identity').toString('hex');
  const privateKey = createPrivateKey(
    { key: Buffer.from(`302e020100300506032b657004220420${seed}`, 'hex'), format: 'der',
      type: 'pkcs8' });
  const raw = createPublicKey(privateKey).export({ format: 'der', type: 'spki' }).subarray(-32);
  const signature = sign(null, fields('aurora-v2:member', group, key), privateKey).toString('hex');
  return { seed, id: `ed25519:${raw.toString('hex')}`, signature };
}

function vectorOf(name, password) {
  const [sender, recipient] = ['sender', 'recipient'].map((role) => memberOf(role + name));
  const nfc = name.normalize('NFC'), group = `aurora-room-${sha256(nfc).toString('hex')}`;
  const roomKey = password === null ? hkdf(nfc, 'aurora-v2:room', '')
    : pbkdf2Sync(password.normalize('NFC'), fields('aurora-v1:room', nfc), 600000, 32, 'sha256');
  const pairKey = hkdf(sender.ecdh.computeSecret(recipient.key, 'base64'), roomKey,
                       fields('aurora-v2:pair', sender.key, recipient.key));
  const identity = identityOf(group, sender), { id, signature } = identity;
  const seal = (destination, key, message) => {
    const nonce = Buffer.from(Array.from({ length: 12 }, (_, i) => i));
    const aes = createCipheriv('aes-256-gcm', key, nonce)
      .setAAD(fields('aurora-v2:message', destination, sender.key));
    const sealed = Buffer.concat(
      [nonce, aes.update(JSON.stringify(message)), aes.final(), aes.getAuthTag()]);
    return { destination, message, envelope:
      { member: sender.id, version: 2, key: sender.key, sealed: sealed.toString('base64') } };
  };
  const shown = ({ ecdh: _, ...rest }) => rest;
  return {
    name, password, group, roomKey: roomKey.toString('hex'), sender: shown(sender),
    recipient: shown(recipient), pairKey: pairKey.toString('hex'), identity,
    messages: [
      seal(group, roomKey, { hello: true, number: 1 }),
      seal(`${group}-${recipient.id}`, pairKey,
           { hello: true, metadata: { name: '\u00e9' }, identity: { id, signature }, number: 2 }),
    ],
  };
}

console.log(JSON.stringify([
  vectorOf('a room', null), vectorOf('a room', 'correct horse'),
  vectorOf(`cafe\u0301 ${'long '.repeat(20)}`, null), vectorOf('cafe\u0301', 'pa\u0308ssword'),
]));
