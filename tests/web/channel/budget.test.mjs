// SPDX-License-Identifier: Apache-2.0
/* budget.test.mjs - what one caller can take of a worker or a member, in simulated time */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { links } from '../../../clients/web/src/channel/message_link.js';
import { SEED, bytesOf, codesOf, frameOf, logged, rawChannel, request, testScene }
  from '../rtc/request_scene.mjs';
import { RoomWorld } from '../rtc/room_world.mjs';

const MIB = 1 << 20;
console.warn = () => {};

const times = (count, run) => Array.from({ length: count }, (_, index) => run(index));
const offerOf = (id, size, type = 'request') =>
  JSON.stringify({ type: 'offer', id, size, header: { type, id } });
const flood = (raw, count, firstId = 1) =>
  times(count, (index) => raw.send(frameOf({ type: 'request', id: firstId + index })));
/** Like flood(), but the worker's promise callbacks run after each frame, as in a browser. */
async function stream(raw, count) {
  for (let id = 1; id <= count; id++) {
    flood(raw, 1, id);
    await new Promise(process.nextTick);
  }
}

/** Checks that Anna's call has ended with this reason on both sides, and that Ben is served. */
async function checkEnded({ anna, ben, echoAfter, advance }, reason) {
  echoAfter(0);
  const result = request(ben, 1);
  await advance(5000);
  for (const { closeReason } of [anna, anna.twin]) {
    assert.equal(closeReason?.code, 'refused');
    assert.match(closeReason.message, reason);
  }
  assert.equal(result.reply?.data, 1);
}

/** Returns a caller's raw channels, once the worker reads them. */
async function rawLink(channel, advance) {
  const pair = ['small', 'large'].map((label) => rawChannel(channel, label));
  await advance(0);
  return pair;
}

/* --- Turns ----------------------------------------------------------------------------------- */

testScene('callers take turns, and a full queue refuses the one that holds most', async (scene) => {
  const { anna, ben, advance, echoAfter, started } = scene;
  echoAfter(10000, { queue: 4 });
  const batch = times(6, (index) => request(anna, `a${index}`));
  await advance(2000);
  const others = times(3, (index) => request(ben, `b${index}`));
  await advance(60000);
  assert.deepEqual(codesOf(batch), ['replied', 'replied', 'replied', 'busy', 'busy', 'busy']);
  assert.deepEqual(codesOf(others), ['replied', 'replied', 'busy']);
  assert.deepEqual(started.map(({ data }) => data), ['a0', 'b0', 'a1', 'b1', 'a2']);
});

testScene('free handlers are shared in turn', async ({ anna, ben, advance, ...scene }) => {
  scene.echoAfter(10000);
  for (const channel of [anna, ben]) {
    times(4, () => request(channel, 0));
    await advance(1000);
  }
  scene.echoAfter(10000, { concurrency: 5 });
  assert.deepEqual(scene.started.map(({ peerId }) => peerId),
                   ['anna', 'anna', 'ben', 'anna', 'ben']);
});

testScene('announced bytes give way to a caller that wants fewer', async (scene) => {
  const { world, ben, advance, echoAfter } = scene;
  echoAfter(0);
  const attempts = times(5, (index) => world.add(`silent${index}`).page.connect('worker'));
  await advance(3000);
  const smalls = [];
  for (const { channel } of attempts) {
    const [small, large] = await rawLink(channel, advance);
    large.send(offerOf(1, 256 * MIB));
    smalls.push(small);
  }
  assert.deepEqual(smalls.map(({ sent }) => sent[0]?.code), [...Array(4), 'busy']);
  const result = request(ben, 1);
  await advance(2000);
  assert.equal(result.reply.data, 1);
  assert.equal(smalls.filter(({ sent }) => sent.length > 0).length, 2);
});

/* --- Progress -------------------------------------------------------------------------------- */

for (const partBytes of [0, 100])
  testScene(`a place expires with ${partBytes} bytes in 5 s`, async (scene) => {
    const { anna, ben, advance, echoAfter } = scene, [small, large] = await rawLink(anna, advance);
    echoAfter(0, { queue: 0 });
    large.send(offerOf(1, MIB));
    const results = [];
    for (let step = 0; step < 7; step++) {
      large.send(bytesOf(partBytes));
      results.push(request(ben, 1));
      await advance(5000);
    }
    assert.deepEqual(codesOf(results), [...Array(6).fill('busy'), 'replied']);
    assert.match(small.sent[0].message, /no progress for 30 s/);
    assert.equal(anna.readyState, 'open');
  });

testScene('a slow or interrupted upload keeps its place', async ({ anna, advance, ...scene }) => {
  const [small, large] = await rawLink(anna, advance), link = links.get(anna.twin.connection);
  scene.handle(({ data }) => data.byteLength);
  large.send(offerOf(1, 4 << 16));
  for (let part = 0; part < 4; part++) {
    link.isInterrupted = part === 2;
    await advance(part === 2 ? 50000 : 24000);
    large.send(bytesOf(1 << 16));
  }
  await advance(0);
  assert.deepEqual(small.sent.map(({ type }) => type), ['reply']);
});

testScene('an offer takes memory only as its data arrives', async (scene) => {
  const { anna, advance, echoAfter } = scene;
  const [, large] = await rawLink(anna, advance), before = process.memoryUsage().arrayBuffers;
  echoAfter(0);
  large.send(offerOf(1, 256 * MIB));
  large.send(bytesOf(1 << 16));
  assert.equal(large.sent[0].type, 'accept');
  assert(process.memoryUsage().arrayBuffers - before < 2 * MIB);
});

/* --- Unsent replies -------------------------------------------------------------------------- */

testScene('unsent replies pause a caller, who then gets them all in order', async (scene) => {
  const { anna, ben, advance, handle } = scene, [small] = await rawLink(anna, advance);
  let runCount = 0;
  handle(() => ++runCount && bytesOf(30000));
  small.isBlocked = true;
  await stream(small, 2000);
  const result = request(ben, 1);
  await advance(600000);
  assert(result.reply && runCount < 6 * MIB / 30000, `${runCount} requests have run`);
  for (let round = 0; round < 100; round++) {
    small.read();
    await advance(0);
  }
  assert.deepEqual(small.sent.map(({ type, id }) => `${type} ${id}`),
                   times(2000, (index) => `reply ${index + 1}`));
});

testScene('a caller that is no longer paused may add to its backlog', async (scene) => {
  const { anna, advance, handle, echoAfter } = scene, [small] = await rawLink(anna, advance);
  handle(() => bytesOf(30000), { queue: 0 });
  small.isBlocked = true;
  await stream(small, 200);
  echoAfter(10, { queue: 0 });
  small.isBlocked = false;
  small.read();
  flood(small, 1, 201);
  await advance(1000);
  assert.deepEqual(small.sent.map(({ type }) => type), Array(201).fill('reply'));
});

testScene('large replies pause a caller, whose places go to others', async (scene) => {
  const { anna, ben, advance, handle } = scene, [small] = await rawLink(anna, advance);
  const callers = [], reply = bytesOf(5 * MIB);
  handle(({ peerId }) => callers.push(peerId) && (peerId === 'anna' ? reply : 1), { queue: 0 });
  anna.owner.page.post = () => {}; /* Anna accepts nothing */
  await stream(small, 2);
  const [, large] = await rawLink(anna, advance);
  large.send(offerOf(3, 1));
  large.send(bytesOf(1));
  await advance(1000);
  const result = request(ben, 1);
  await advance(2000);
  assert.deepEqual([callers, result.reply?.data], [['anna', 'anna', 'ben'], 1]);
  assert.deepEqual(small.sent.map(({ id, code }) => [id, code]), [[3, 'busy']]);
  flood(small, 1, 4);
  small.send(frameOf({ type: 'cancel', id: 1 }));
  await advance(0);
  assert.equal(callers.length, 4);
});

testScene('a caller that never reads loses its call in the end', async (scene) => {
  const { anna, advance, handle } = scene, [small] = await rawLink(anna, advance);
  handle(() => bytesOf(30000), { queue: 99 });
  small.isBlocked = true;
  await stream(small, 200);
  flood(small, 90000, 201);
  await advance(0);
  assert.equal(anna.twin.closeReason, null);
  flood(small, 10000, 90201);
  await checkEnded(scene, /exceeds its budget: more than 65636 unsent replies/);
});

testScene('a sender of offers that never reads loses its call', async (scene) => {
  const transfers = rawChannel(scene.anna, '7', 'aurora-transfer');
  transfers.isBlocked = true;
  times(5000, (id) => transfers.send(offerOf(id, -1)));
  await checkEnded(scene, /unsent replies to offers/);
});

testScene('our own backlog neither pauses a caller, nor delays its reply', async (scene) => {
  const { anna, advance, handle } = scene, [small] = await rawLink(anna, advance);
  handle(() => 1);
  small.isBlocked = true;
  times(300, () => request(anna.twin, bytesOf(30000)));
  await stream(small, 1);
  small.read();
  assert(small.sent.some(({ type }) => type === 'reply') && small.sent.length < 100);
});

/* --- Channels -------------------------------------------------------------------------------- */

testScene('a call has up to 1,024 open channels of the other side', async (scene) => {
  const { anna, advance } = scene, open = (id) => rawChannel(anna, `${id}`, 'aurora-transfer');
  for (const raw of times(1023, open)) raw.close();
  await advance(0);
  times(1023, open);
  assert.equal(anna.twin.closeReason, null);
  rawChannel(anna, 'one more', '');
  await checkEnded(scene, /exceeds its budget: more than 1024 channels/);
});

testScene('their labels have up to 1 MiB', async (scene) => {
  const { anna, advance } = scene, open = () => rawChannel(anna, 'x'.repeat(65000));
  for (const raw of times(16, open)) raw.close();
  await advance(0);
  times(16, open);
  assert.equal(anna.twin.closeReason, null);
  open();
  await checkEnded(scene, /more than 1048576 bytes of channel labels/);
});

testScene('the fullest channels drop unread messages beyond 64 MiB', async (scene) => {
  const { anna, worker, advance } = scene, message = bytesOf(MIB);
  worker.application = () => {};
  for (const count of [1, 16, 16, 16, 16, 16]) {
    const raw = rawChannel(anna, 'unread', '');
    times(count, () => raw.send(message));
  }
  const channels = worker.page.channels.filter(({ label }) => label === 'unread');
  for (const channel of channels) channel.onmessage = ({ data }) => channel.received.push(data);
  await advance(1000);
  const counts = channels.map(({ received }) => received.length);
  assert.deepEqual(counts.sort(), [0, 0, 1, 16, 16, 16]);
  for (const { received, closeReason } of channels)
    if (received.length === 0) assert.equal(closeReason.code, 'refused');
});

testScene('an exception while a frame is handled ends only its call', async (scene) => {
  const { anna, advance } = scene, [, large] = await rawLink(anna, advance);
  scene.echoAfter(0);
  large.send(offerOf(1, 10));
  large.send({ get byteLength() { throw new Error('a fault'); } });
  await checkEnded(scene, /a frame could not be handled/);
  assert.equal(logged[0][1].message, 'a fault');
});

/* --- JSON ------------------------------------------------------------------------------------ */

testScene('JSON has a smaller limit than bytes, which grows with maxBytes', async (scene) => {
  const { anna, advance, handle } = scene, text = 'x'.repeat(8 * MIB - 1);
  handle(({ data }) => (data === 'large' ? text : 0));
  const results = [text, 'large', text.slice(1), bytesOf(9 * MIB)]
    .map((data) => request(anna, data));
  await advance(60000);
  handle(({ data }) => data, { maxBytes: 512 * MIB });
  results.push(request(anna, text, { maxBytes: 512 * MIB }));
  await advance(60000);
  assert.deepEqual(codesOf(results), ['too-large', 'too-large', 'replied', 'replied', 'replied']);
  for (const { error } of results.slice(0, 2))
    assert.match(error.message, /8388609 bytes.*8388608 for JSON; send large data as bytes/);
});

/** Counts how often JSON.parse() gets exactly this text. */
function parseCounter(t, text) {
  const { mock } = t.mock.method(JSON, 'parse');
  return () => mock.calls.filter((call) => call.arguments[0] === text).length;
}

testScene('JSON is parsed only when its handler is about to run', async (scene, t) => {
  const { anna, advance, echoAfter } = scene, countOf = parseCounter(t, '["marked"]');
  echoAfter(10000);
  times(3, () => request(anna, ['marked']));
  await advance(5000);
  assert.equal(countOf(), 1);
});

test(`a room limits JSON, and parses it only for a listener (seed ${SEED})`, async (t) => {
  const world = new RoomWorld(SEED), countOf = parseCounter(t, '["marked"]'), received = [];
  const anna = world.join(), ben = world.join(undefined, undefined, { maxBytes: 256 * MIB });
  await world.clock.advance(3000);
  ben.stopListening();
  const refusal = anna.room.send('x'.repeat(8 * MIB), { to: ben.id }).catch((error) => error);
  anna.room.send(['marked']);
  await world.clock.advance(8000);
  const [small] = await rawLink(anna.room.members.get(ben.id), (ms) => world.clock.advance(ms));
  small.send(frameOf({ type: 'message', id: 3, json: true }, '{'));
  small.send(frameOf({ type: 'message', id: 4, json: true }, '4'));
  await world.clock.advance(0);
  assert.equal(countOf(), 0);
  ben.room.on('message', ({ data }) => received.push(data));
  await world.clock.advance(0);
  assert.deepEqual(received, [['marked'], 4]);
  assert.match((await refusal).message, /for JSON/);
});
