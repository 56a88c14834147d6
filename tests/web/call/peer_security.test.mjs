// SPDX-License-Identifier: Apache-2.0
/* peer_security.test.mjs - tests signatures and admission of calls: the formats against the
 * vectors, and the rules in simulated time, where stand-ins replace WebCrypto */
import assert from 'node:assert/strict';
import { webcrypto } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { Identity } from '../../../clients/web/src/registry/identity.js';
import { inOrder, withProtection } from '../../../clients/web/src/call/protected_transport.js';
import { parseSignal } from '../../../clients/web/src/call/signals.js';
import { signSignal, verifySignal } from '../../../clients/web/src/call/signatures.js';
import { World } from '../rtc/world.mjs';

const SEED = Number(process.env.SEED ?? 1);
const VECTORS =
  JSON.parse(readFileSync(new URL('../../vectors/peer-security.json', import.meta.url)));
/* What precedes an Ed25519 seed in PKCS #8 (RFC 8410). */
const PKCS8_PREFIX = '302e020100300506032b657004220420';

console.warn = console.error = () => {};

/* --- Formats --------------------------------------------------------------------------------- */

test('signatures match the vectors, and cover every meaning of a signal', async () => {
  const { seed, sender, recipient, offer, signals } = VECTORS.calls;
  const privateKey = await webcrypto.subtle.importKey(
    'pkcs8', Buffer.from(PKCS8_PREFIX + seed, 'hex'), 'Ed25519', false, ['sign']);
  const identity = new Identity({ privateKey }, sender.split(':')[1]);
  for (const { signature, ...signal } of signals) {
    const isValid = (changes, to = recipient, sdp = offer) =>
      verifySignal(sender, to, parseSignal({ ...signal, ...changes }), signature, sdp);
    assert.equal((await signSignal(identity, recipient, signal, offer)).signature, signature);
    assert(await isValid({}));
    assert(!await isValid({}, sender) && !await isValid({ session: 'other' }));
    assert(!await isValid({ end: 'injected' }));
    assert.equal(await isValid({ round: 7 }), !signal.description);
    assert.equal(await isValid({ fingerprint: 'other' }), !signal.end);
    assert.equal(await isValid({}, recipient, `${offer}x`),
                 !(signal.description?.type === 'answer' && signal.round === 1));
    assert(!await verifySignal(sender, recipient, parseSignal(signal), [signature], offer));
  }
});

test('messages keep their order although their protection takes different times', async () => {
  const sent = [], pending = [], push = async (_, message) => sent.push(message);
  const { send, notify, prepare } = withProtection({ send: push, notify: push }, (_, message) =>
    new Promise((resolve, reject) => {
      pending.unshift(() => (message === 'bad' ? reject(new Error()) : resolve(message)));
    }));
  const sayGoodbye = prepare('to', 'goodbye');
  const results = Promise.allSettled([send('to', 1), send('to', 'bad'), notify('to', 2),
                                      send('to', 3)]);
  for (const finish of pending) await new Promise(setImmediate).then(finish);
  assert.equal((await results)[1].status, 'rejected');
  sayGoodbye();
  assert.deepEqual(sent, [1, 2, 3, 'goodbye']);
});

/* --- Verified calls -------------------------------------------------------------------------- */

/** Adds a host whose signals have the signature `genuine` while its `signs` is true. */
function addHost(world, id, options = {}) {
  const enqueue = inOrder(), later = (value) => host.page.respond(20 * world.random(), value);
  const plain = { send: (to, signal) => world.send(host.page, to, signal) };
  plain.notify = (to, signal) => plain.send(to, signal).catch(() => {});
  const sign = (_, signal) => later({ ...signal, signature: host.signs && 'genuine' });
  const host = world.add(id, 'current', {
    transport: { ...withProtection(plain, sign), ownId: () => id,
                 fetchServers: () => world.fetchServers(host.page) },
    verify: (_peerId, _signal, signature) => enqueue(later(signature === 'genuine')),
    ...options,
  });
  return Object.assign(host, { signs: true });
}

function testCalls(title, play, calleeOptions = () => ({})) {
  test(`${title} (seed ${SEED})`, async () => {
    const world = new World(SEED), advance = (ms) => world.clock.advance(ms), asked = [];
    const anna = addHost(world, 'anna'), ben = addHost(world, 'ben', calleeOptions(asked));
    const call = async (options, from = anna, to = 'ben') => {
      const attempt = from.page.connect(to, options);
      await advance(5000);
      return attempt;
    };
    await play({ world, anna, ben, advance, call, asked });
  });
}

for (const [callerSigns, calleeSigns] of [[true, true], [true, false], [false, true]])
  testCalls(`a channel says whether the other end has signed: ${callerSigns} ${calleeSigns}`,
            async ({ anna, ben, call }) => {
              [anna.signs, ben.signs] = [callerSigns, calleeSigns];
              assert.equal((await call()).channel.isVerified, calleeSigns);
              assert.equal(ben.page.channels[0].isVerified, callerSigns);
            });

testCalls('verify fails an unsigned answer, and spares the existing call', async (pair) => {
  const { anna, ben, call } = pair;
  ben.signs = false;
  const { channel } = await call();
  assert.equal((await call({ verify: true })).error.code, 'unverified');
  assert.deepEqual([channel.readyState, ben.page.channels.length], ['open', 1]);
  assert.deepEqual([anna, ben].map(({ connections }) => connections.length), [1, 1]);
  ben.signs = true;
  const verified = (await call({ verify: true })).channel;
  assert.deepEqual([verified.isVerified, channel.readyState], [true, 'closed']);
  assert.equal((await call({ verify: true })).channel.connection, verified.connection);
});

testCalls('a working verified call ignores what a node can obtain', async (pair) => {
  const { world, anna, ben, advance, call } = pair, { channel } = await call();
  const { session } = world.sent[0].signal, signature = 'genuine';
  const description = { type: 'offer', sdp: 'a=fingerprint:other\r\n' };
  const fingerprint = /fingerprint:(.*)/.exec(channel.connection.remoteDescription.sdp)[1];
  for (const signal of [{ end: 'closed', fingerprint }, { end: 'not admitted', signature },
                        { end: 'closed', fingerprint: 'other', signature },
                        { description, round: 2, signature }, { description, session: 'new' }])
    anna.page.receive('ben', { session, ...signal });
  await advance(5000);
  assert.equal(channel.readyState, 'open');
  ben.page.calls.sayGoodbye(false);
  await advance(500);
  assert.equal(channel.readyState, 'closed');
});

testCalls('a channel is verified before a package fires its `open` event', async (pair) => {
  const { anna, advance, call } = pair, { channel } = await call({ verify: true });
  const { connection } = channel, { createDataChannel } = connection;
  connection.createDataChannel = (...given) =>
    Object.assign(createDataChannel(...given), { readyState: 'open' });
  const connecting = anna.page.calls.connect('ben', { label: 'x', timeout: 1000, verify: true });
  assert.equal((await connecting).isVerified, true);
  await advance(100);
});

testCalls('unsigned hints count only in the first description', async (pair) => {
  const { world, anna, ben, advance, call } = pair, { channel } = await call();
  ben.page.calls.requestQueue.setHandler(() => 'served');
  const { signal } = world.sent.find((sent) => sent.from === 'ben' && sent.signal.description);
  anna.page.receive('ben', { ...signal, features: [] });
  await advance(100);
  const replied = channel.request(null).catch((error) => ({ data: error.code }));
  await advance(2000);
  assert.equal((await replied).data, 'served');
});

testCalls('only a verified call replaces a verified one', async ({ world, anna, call }) => {
  const { channel } = await call();
  const impostor = Object.assign(addHost(world, 'ben'), { signs: false });
  assert((await call({}, impostor, 'anna')).channel);
  assert.deepEqual(anna.page.openChannels.map(({ isVerified }) => isVerified), [true, false]);
  await call({}, addHost(world, 'ben'), 'anna');
  assert.deepEqual([channel.readyState, anna.page.openChannels.length], ['closed', 1]);
});

testCalls('one ID keeps at most one verified call and one unverified call', async (pair) => {
  const { world, anna, call } = pair, counts = [];
  for (const signs of [false, false, true, true, false, false, true]) {
    /* Each host has the same ID, and none of them hangs up. */
    assert((await call({}, Object.assign(addHost(world, 'ben'), { signs }), 'anna')).channel);
    counts.push(anna.connections.length);
  }
  assert.deepEqual(counts, [1, 1, 1, 1, 2, 2, 1]);
});

/* --- Admission of callers -------------------------------------------------------------------- */

const askLater = (asked) => ({
  admit: (caller) => new Promise((resolve, reject) => asked.push({ caller, resolve, reject })),
});

testCalls('a caller gets nothing until it is admitted, once for all its sessions', async (pair) => {
  const { world, ben, advance, call, asked } = pair;
  world.needsRelay = true;
  const attempt = await call();
  assert.deepEqual(asked[0].caller, { peerId: 'anna', isVerified: true, metadata: {} });
  assert.deepEqual([world.sent.filter(({ from }) => from === 'ben'), ben.connections], [[], []]);
  asked[0].resolve('yes');
  await advance(5000);
  assert.deepEqual([attempt.channel.readyState, asked.length], ['open', 1]);
}, askLater);

for (const how of ['resolve', 'reject'])
  testCalls(`a caller is refused by ${how}()`, async ({ world, advance, call, asked }) => {
    const attempt = await call();
    asked[0][how](how === 'reject' ? new Error('no database') : undefined);
    await advance(1000);
    assert.equal(attempt.error.code, 'refused');
    const replies = world.sent.filter(({ from }) => from === 'ben');
    assert.deepEqual(replies.map(({ signal }) => signal.end), ['not admitted']);
  }, askLater);

testCalls('waiting decisions are bounded, even if their calls have ended', async (pair) => {
  const { world, ben, advance, asked } = pair;
  const offer = (i) => ben.page.receive(`caller-${i >> 1}`, {
    session: `s${i}`, round: 1, relays: 'none', description: { type: 'offer', sdp: '' } });
  for (let i = 0; i < 1100; i++) offer(i);
  await advance(1000);
  assert.equal(asked.length, 1088);
  assert.equal(world.sent.at(-1).signal.end, 'too many incoming calls');
  asked[0].resolve(false);
  await advance(100);
  offer(2000);
  await advance(100);
  assert.equal(asked.length, 1089);
}, askLater);

testCalls('a caller that keeps trying has two decisions, and shares the later', async (pair) => {
  const { anna, advance, asked } = pair;
  for (let i = 0; i < 5; i++) {
    anna.page.connect('ben', { timeout: 1000 });
    await advance(2000);
  }
  const last = anna.page.connect('ben');
  await advance(2000);
  assert.equal(asked.length, 2);
  asked[1].resolve(true);
  await advance(2000);
  assert(last.channel);
}, askLater);

testCalls('an unverified session does not share a verified one\'s decision', async (pair) => {
  const { ben, advance, call, asked } = pair;
  await call();
  ben.page.receive('anna', { session: 's', round: 1, description: { type: 'offer', sdp: '' } });
  await advance(100);
  assert.deepEqual(asked.map(({ caller }) => caller.isVerified), [true, false]);
}, askLater);
