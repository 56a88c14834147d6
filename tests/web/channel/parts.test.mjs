// SPDX-License-Identifier: Apache-2.0
/* parts.test.mjs - tests streamed replies in simulated time */
import assert from 'node:assert/strict';
import { createReadStream } from 'node:fs';
import { Readable } from 'node:stream';
import { test } from 'node:test';
import { parseFrame } from '../../../clients/web/src/channel/frames.js';
import { askLoad } from '../../../clients/web/src/channel/load.js';
import { links } from '../../../clients/web/src/channel/message_link.js';
import { PartJoiner } from '../../../clients/web/src/channel/part_joiner.js';
import { PartReader } from '../../../clients/web/src/channel/part_reader.js';
import { readSource, sourceOf } from '../../../clients/web/src/channel/part_source.js';
import { SEED, bytesOf, codesOf, frameOf, logged, rawChannel, readParts, request,
         testScene as testSlowScene } from '../rtc/request_scene.mjs';
import { RoomWorld } from '../rtc/room_world.mjs';

const MIB = 1 << 20;
/** Like testScene(), on a link that carries a whole window of tiny frames within a second. */
const testScene = (title, play) => testSlowScene(title, (scene) => {
  scene.world.packetsPerTick = 500;
  return play(scene);
});
const parseHeader = (frame) => JSON.parse(Buffer.from(frame).toString().split('\n', 1)[0]);
const dataOf = ({ parts }) => parts.map(({ data }) => data);

/** Streams `item` without end, except to the request 'plain'. Returns what the generator did. */
function serveEndless({ handle, worker }, item, { pauseMs = 0, ...options } = {}) {
  const state = { count: 0, isClosed: false };
  async function* generate() {
    try {
      for (;; state.count++) {
        yield item;
        if (pauseMs) await worker.page.respond(pauseMs);
      }
    } finally {
      state.isClosed = true;
    }
  }
  handle(({ data }) => (data === 'plain' ? data : generate()), options);
  return state;
}

/** Reads one part, and returns the paused iterator. */
async function pausedReader({ anna, advance }, options) {
  const iterator = anna.parts(null, options);
  iterator.next();
  await advance(1000);
  return iterator;
}

testScene('each kind of stream is read in parts, or joined', async ({ anna, handle, advance }) => {
  const items = ['a', 'b'];
  const webStream = () => ReadableStream.from(items);
  const kinds = [
    function* sync() { yield* items; }, async function* later() { yield* items; },
    () => items.values(), () => Readable.from(items), webStream, async () => webStream(),
    () => Object.assign(webStream(), { [Symbol.asyncIterator]: undefined }), /* as in Safari */
    () => ({ async *[Symbol.asyncIterator]() { yield* items; } })];
  handle(({ data }) => kinds[data](), { concurrency: 20 });
  const results = kinds.map((_, index) => [readParts(anna.parts(index)), request(anna, index)]);
  await advance(3000);
  await advance(3000);
  for (const [read, joined] of results)
    assert.deepEqual([dataOf(read), read.isDone, joined.reply?.data], [items, true, 'ab']);
});

testScene('a plain reply is one part, even if it is iterable', async (scene) => {
  const values = ['text', [1, 2], bytesOf(3), bytesOf(200000), null];
  scene.echoAfter(0);
  const results = values.map((data) => readParts(scene.anna.parts(data, { description: 1 })));
  await scene.advance(10000);
  assert.deepEqual(results.map(({ parts }) => parts),
                   values.map((value) => [{ data: value?.buffer ?? value, description: 1 }]));
});

testScene('parts of any size keep their order and descriptions', async (scene) => {
  const sizes = [0, 200000, 1, 32768, 5, 32769, 3 * MIB, 2], buffer = bytesOf(3 * MIB);
  scene.handle(function* generate({ reply }) {
    for (const [index, size] of sizes.entries())
      yield reply(buffer.fill(index).subarray(0, size), { index });
    yield undefined;
    yield 'x'.repeat(100000);
  });
  const result = readParts(scene.anna.parts(null));
  await scene.advance(60000);
  assert.deepEqual(result.parts, [
    ...sizes.map((size, index) => ({ data: bytesOf(size, index).buffer, description: { index } })),
    { data: null, description: null }, { data: 'x'.repeat(100000), description: null }]);
});

testScene('generators that run together may share a buffer', async ({ anna, handle, advance }) => {
  const buffer = bytesOf(1);
  let resolve;
  const promise = new Promise((done) => { resolve = done; });
  function* generate(value) {
    for (let count = 0; count < 3; count++) yield buffer.fill(value);
  }
  handle(({ data }) => promise.then(() => generate(data)), { concurrency: 2 });
  const results = [request(anna, 1), request(anna, 2)];
  await advance(1000);
  resolve();
  await advance(1000);
  assert.deepEqual(results.map(({ reply }) => [...Buffer.from(reply.data)]),
                   [[1, 1, 1], [2, 2, 2]]);
});

testScene('a Blob is a part', async ({ anna, handle, advance }) => {
  const bytes = bytesOf(MIB + 70000).map((_, index) => index % 251);
  handle(() => [new Blob([bytes]), new Blob([])].values());
  const result = readParts(anna.parts(null));
  while (!result.isDone && !result.error) await advance(100);
  assert.deepEqual(dataOf(result), [bytes.buffer, new ArrayBuffer(0)]);
});

testScene('request() joins strings and bytes, and lists the rest', async (scene) => {
  const cases = [[[], null], [[''], ''], [['\ud83d', '\ude00'], '😀'], [[1], [1]],
                 [[bytesOf(1), bytesOf(0), bytesOf(2)], bytesOf(3).buffer],
                 [['a', [1], bytesOf(1)], ['a', [1], bytesOf(1).buffer]]];
  scene.handle(({ data, reply }) => reply(cases[data][0].values(), 'about'));
  const results = cases.map((_, index) => request(scene.anna, index));
  const empty = readParts(scene.anna.parts(0));
  await scene.advance(3000);
  assert.deepEqual(results.map(({ reply }) => reply), cases.map(([, data]) =>
    ({ data, description: data === null ? null : 'about' })));
  assert.deepEqual([empty.parts, empty.isDone], [[], true]);
});

testScene('joining an endless stream fails, and closes it', async (scene) => {
  for (const [item, maxBytes, limit] of [[bytesOf(1000), 5000, 5000],
                                         ['x'.repeat(MIB), undefined, 8 * MIB]]) {
    const state = serveEndless(scene, item), result = request(scene.anna, null, { maxBytes });
    await scene.advance(100000);
    assert.deepEqual([result.error.code, state.isClosed], ['too-large', true]);
    assert.match(result.error.message, new RegExp(`exceed ${limit} bytes; read them with parts`));
  }
});

test('the number of joined parts is limited, since they may be empty', () => {
  const joiner = new PartJoiner(Infinity, (text) => new Error(text));
  const add = () => joiner.add({ data: '', description: null, json: true, size: 2 });
  for (let count = 0; count < MIB; count++) add();
  assert.throws(add, /more than 1048576 parts/);
});

testScene('maxBytes applies to each part', async ({ anna, handle, advance }) => {
  handle(() => [100, 100, 101].map((size) => bytesOf(size)).values());
  const result = readParts(anna.parts(null, { maxBytes: 100 }));
  await advance(2000);
  assert.deepEqual([result.parts.length, result.error.code], [2, 'too-large']);
});

testScene('a request without a window gets one joined reply', async ({ anna, handle, advance }) => {
  const raw = rawChannel(anna, 'small'), endless = bytesOf(100 * MIB);
  handle(function* generate({ data, reply }) {
    yield reply('a', 'about');
    while (data) yield endless;
  });
  for (const id of [0, 1]) raw.send(frameOf({ type: 'request', id, json: true }, `${id}`));
  await advance(1000);
  assert.deepEqual(raw.sent[0], { type: 'reply', id: 0, json: true, description: 'about' });
  assert.match(raw.sent[1].message, /exceed 268435456 bytes/);
});

testScene('a caller and a handler of 1.11.0 work with streams', async (scene) => {
  const { world, handle, advance } = scene, { page } = world.add('old', 'released');
  const attempts = [page.connect('worker'), world.hosts.get('anna').page.connect('old')];
  page.calls.requestQueue.setHandler(() => 'plain');
  await advance(5000);
  handle(({ data }) => (data ? ['a', 'b'] : [bytesOf(30000), bytesOf(30000)]).values());
  const joined = [true, false].map((data) => request(attempts[0].channel, data));
  const read = readParts(attempts[1].channel.parts(null));
  await advance(5000);
  assert.deepEqual([...joined.map(({ reply }) => reply.data), dataOf(read), read.isDone],
                   ['ab', bytesOf(60000).buffer, ['plain'], true]);
});

testScene('no iterator is sent as an object', async ({ anna, handle, advance }) => {
  class Counter {
    count = 0;
    next() { return { value: this.count++ }; }
    [Symbol.iterator]() { return this; }
  }
  const inner = [[1].values(), new Counter(), Readable.from([]),
                 { async *[Symbol.asyncIterator]() {} }];
  handle(({ data: [index, isPart] }) => (isPart ? [inner[index]].values() : { a: inner[index] }));
  const results = inner.flatMap((_, index) =>
    [0, 1].map((isPart) => request(anna, [index, isPart])));
  await advance(2000);
  assert.deepEqual(codesOf(results), results.map(() => 'failed'));
});

testScene('an error follows the parts before it', async ({ anna, handle, advance }) => {
  handle(function* generate() {
    yield bytesOf(500000);
    yield 1;
    throw new Error('broken');
  });
  const result = readParts(anna.parts(null)), joined = request(anna, null);
  await advance(20000);
  assert.deepEqual([result.parts.length, result.error.message, joined.error.code, logged.length],
                   [2, 'worker: broken', 'failed', 2]);
  const small = anna.owner.channels.find(({ label }) => label === 'small');
  assert.deepEqual(small.arrived.map(parseHeader).filter(({ type }) => type === 'error')
    .map(({ seq }) => seq), [17, 17]);
});

testScene('an end or error that overtakes the parts waits for them', async (scene) => {
  scene.handle(() => new Promise(() => {}));
  const results = [1, 2].map(() => readParts(scene.anna.parts(null)));
  const raw = rawChannel(scene.anna.twin, 'parts');
  await scene.advance(1000);
  for (const [id, type] of [[1, 'end'], [2, 'error']]) {
    raw.send(frameOf({ type, id, seq: 2 }));
    await scene.advance(100);
    for (const seq of [1, 1, 0, 0])
      raw.send(frameOf({ type: 'part', id, seq, json: true }, `${seq}`));
  }
  await scene.advance(100);
  assert.deepEqual(results.map((result) => [dataOf(result), result.error?.code, result.isDone]),
                   [[[0, 1], undefined, true], [[0, 1], 'failed', false]]);
});

testScene('a closed call ends a stream with an error, unless all has arrived', async (scene) => {
  const { anna, handle, advance, worker } = scene;
  handle(async function* generate({ data }) {
    yield* [1, 2, 3];
    if (data) await new Promise(() => {});
  }, { concurrency: 2 });
  const iterators = [anna.parts(false), anna.parts(true)];
  for (const iterator of iterators) iterator.next();
  await advance(1000);
  for (const channel of worker.page.openChannels) channel.close();
  await advance(5000);
  const results = iterators.map((iterator) => readParts(iterator));
  await advance(0);
  assert.deepEqual(results.map((result) => [dataOf(result), result.error?.code]),
                   [[[2, 3], undefined], [[2, 3], 'unavailable']]);
});

for (const [size, most] of [[0, 4096], [65536, 66]])
  testScene(`a paused reader holds back parts of ${size} bytes, and stays`, async (scene) => {
    const state = serveEndless(scene, bytesOf(size));
    const iterator = await pausedReader(scene, { timeout: 5000 });
    await scene.advance(200000);
    assert(state.count > most / 2 && state.count <= most, `${state.count} parts`);
    const result = readParts(iterator, 2 * most);
    await scene.advance(100000);
    assert.deepEqual([result.parts.length, result.error], [2 * most, undefined]);
  });

testScene('a paused reader gives way after 30 s', async (scene) => {
  const state = serveEndless(scene, 'token', { pauseMs: 100 });
  const iterator = await pausedReader(scene), other = request(scene.ben, 'plain');
  await scene.advance(29000);
  assert.equal(state.isClosed, false);
  await scene.advance(4000);
  const result = readParts(iterator);
  await scene.advance(0);
  assert.deepEqual([other.reply?.data, result.error.code, result.parts.length >= 290],
                   ['plain', 'timeout', true]);
});

testScene('a paused reader also gives way if there is no queue to wait in', async (scene) => {
  for (const ask of [() => request(scene.ben, 'plain'), () => askLoad(scene.ben)]) {
    const state = serveEndless(scene, bytesOf(MIB), { queue: 0 });
    await pausedReader(scene);
    await scene.advance(60000);
    assert.equal(state.isClosed, false);
    ask();
    await scene.advance(2000);
    assert.equal(state.isClosed, true);
  }
});

testScene('a slow reader, and that of a slow handler, keep their places', async (scene) => {
  for (const pauseMs of [0, 50000]) {
    const state = serveEndless(scene, 'token', { pauseMs }), iterator = await pausedReader(scene);
    request(scene.ben, 'plain');
    for (let count = 0; count < 4; count++) {
      iterator.next();
      iterator.next();
      await scene.advance(28000);
    }
    assert.equal(state.isClosed, false);
    iterator.return();
    await scene.advance(60000);
  }
});

testScene('an outage of the path does not count as a pause', async (scene) => {
  const state = serveEndless(scene, 'token'), link = links.get(scene.anna.twin.connection);
  await pausedReader(scene);
  request(scene.ben, 'plain');
  link.isInterrupted = true;
  await scene.advance(60000);
  assert.equal(state.isClosed, false);
});

testScene('the timeout applies between parts', async (scene) => {
  serveEndless(scene, 1, { pauseMs: 2000, concurrency: 2 });
  const results = [3000, 1500].map((timeout) => readParts(scene.anna.parts(null, { timeout }), 5));
  await scene.advance(20000);
  assert.deepEqual(results.map(({ parts, error }) => [parts.length, error?.code]),
                   [[5, undefined], [1, 'timeout']]);
});

for (const [how, leave] of Object.entries({
  'leaving the loop': ({ iterator }) => iterator.return(),
  'a signal': ({ controller }) => controller.abort(),
  'a closed channel': ({ anna }) => anna.close(),
}))
  testScene(`${how} closes the generator within a second`, async (scene) => {
    const state = serveEndless(scene, 1), controller = new AbortController();
    const iterator = await pausedReader(scene, { signal: controller.signal });
    await scene.advance(10000);
    leave({ ...scene, iterator, controller });
    await scene.advance(1000);
    assert.deepEqual([state.isClosed, logged], [true, []]);
    if (controller.signal.aborted) await assert.rejects(iterator.next(), { code: 'aborted' });
  });

testScene('a stream is cancelled while it waits, or before it is returned', async (scene) => {
  const { anna, handle, advance, worker } = scene, closed = [];
  const webStream = () => new ReadableStream({ cancel: () => closed.push('web') });
  const kinds = [webStream, () => worker.page.respond(1500).then(webStream),
                 () => new Readable({ read() {} }).on('close', () => closed.push('node'))];
  handle(({ data }) => kinds[data]());
  for (const index of kinds.keys()) {
    const iterator = anna.parts(index), pending = iterator.next();
    await advance(1000);
    iterator.return();
    await advance(1000);
    assert.equal((await pending).done, true);
  }
  assert.deepEqual(closed, ['web', 'web', 'node']);
});

testScene('a stream keeps its place until its finally has run', async (scene) => {
  scene.handle(async function* generate() {
    try {
      for (;;) yield await scene.worker.page.respond(100);
    } finally {
      await scene.worker.page.respond(5000);
    }
  });
  readParts(scene.anna.parts(null), 1);
  await scene.advance(2000);
  const next = readParts(scene.ben.parts(null), 1);
  await scene.advance(2000);
  assert.equal(next.parts.length, 0);
  await scene.advance(3000);
  assert.equal(next.parts.length, 1);
});

test('a file that is cancelled before it turns out to be missing ends no program', async () => {
  const stream = createReadStream(new URL('missing', import.meta.url));
  const closed = new Promise((resolve) => stream.on('close', resolve));
  await readSource(sourceOf(stream), assert.fail, AbortSignal.abort(), { now: () => 0 });
  await closed;
});

test('an empty stream has one empty part, if its type is known', async () => {
  const empty = (options) => new Readable({ read() { this.push(null); }, ...options });
  const start = (controller) => controller.close();
  for (const [stream, expected] of [
    [empty(), [new Uint8Array()]], [empty({ encoding: 'utf8' }), ['']],
    [new Blob([]).stream(), [new Uint8Array()]], [new Blob(['a']).stream(), [Uint8Array.of(97)]],
    [empty({ objectMode: true }), []], [new ReadableStream({ start }), []],
  ]) {
    const items = [];
    await readSource(sourceOf(stream), async (item) => { items.push(item); },
                     new AbortController().signal, { now: () => 0 });
    assert.deepEqual(items, expected);
  }
});

testScene('one empty part is joined to empty bytes', async ({ anna, handle, advance }) => {
  handle(() => [new Uint8Array()].values());
  const reply = anna.request(null);
  await advance(1000);
  assert.deepEqual((await reply).data, new ArrayBuffer(0));
});

test('a producer that never waits gives the event loop its turns', async () => {
  const events = [];
  const timers = { now: () => 6 * events.length, defer: (run) => run(events.push('turn')) };
  await readSource(sourceOf([1, 2, 3].values()), async (item) => { events.push(item); },
                   new AbortController().signal, timers);
  assert.deepEqual(events, [1, 2, 'turn', 3]);
});

testScene('parts() copies its data, and throws only when it is read', async (scene) => {
  const buffer = bytesOf(1), iterator = scene.anna.parts(buffer), bad = scene.anna.parts(new Map());
  scene.echoAfter(0);
  buffer.fill(0);
  await scene.advance(1000);
  assert.equal(scene.started.length, 0);
  const result = readParts(iterator);
  await scene.advance(1000);
  assert.deepEqual(dataOf(result), [bytesOf(1).buffer]);
  await assert.rejects(bad.next(), { code: 'invalid' });
});

testSlowScene('tokens and files use separate channels, and files take turns', async (scene) => {
  const { anna, handle, advance } = scene;
  handle(function* generate({ data }) {
    do yield bytesOf(data); while (data > 1);
  }, { concurrency: 30 });
  const files = Array.from({ length: 24 }, () => readParts(anna.parts(60000), 100));
  await advance(5000);
  readParts(anna.parts(1));
  while (files.every(({ parts }) => parts.length < 25)) await advance(100);
  assert(files.every(({ parts }) => parts.length > 0));
  const small = anna.owner.channels.find(({ label }) => label === 'small');
  assert.deepEqual(small.arrived.map((frame) => parseHeader(frame).type), ['part', 'end']);
});

testScene('a burst of tiny parts leaves the channel for messages free', async (scene) => {
  serveEndless(scene, 1);
  await pausedReader(scene);
  const small = scene.anna.owner.channels.find(({ label }) => label === 'small');
  assert(small.arrived.reduce((sum, { byteLength }) => sum + byteLength, 0) < 32768);
});

testScene('a reader returns credit within a second, also while it computes', async (scene) => {
  serveEndless(scene, 1);
  const iterator = await pausedReader(scene), { clock } = scene.world;
  const small = scene.anna.twin.owner.channels.find(({ label }) => label === 'small');
  const countCredits = () => small.arrived.filter((one) => parseHeader(one).type === 'more').length;
  await scene.advance(5000);
  await iterator.next();
  await iterator.next();
  await scene.advance(1500);
  assert.equal(countCredits(), 3);
  for (let count = 0; count < 4; count++) {
    clock.now += 1000; /* no timer fires */
    await iterator.next();
  }
  await scene.advance(1500);
  assert.equal(countCredits(), 7);
});

for (const [what, frames] of Object.entries({
  'more than its credit': Array.from({ length: 5000 }, (_, seq) => [{ seq: seq + 1 }]),
  'more than a part\'s size': [[{ seq: 0, size: 3 }, 'ab'], [{ seq: 1 }, 'cd']],
  'a first frame beyond its size': [[{ seq: 0, size: 1 }, 'ab']],
  'an end within a part': [[{ seq: 0, size: 3 }, 'ab'], [{ type: 'end', seq: 1 }]],
  'malformed JSON': [[{ seq: 0, json: true }, '{']],
}))
  testScene(`a stream fails if the handler's side sends ${what}`, async (scene) => {
    scene.handle(() => new Promise(() => {}));
    const result = readParts(scene.anna.parts(null));
    await scene.advance(1000);
    const raw = rawChannel(scene.anna.twin, 'parts');
    await scene.advance(100);
    for (const [fields, data] of frames)
      raw.send(frameOf({ type: 'part', id: 1, ...fields }, data));
    await scene.advance(1000);
    assert.deepEqual([result.parts, result.error?.code], [[], 'failed']);
  });

test(`a room's handler streams (seed ${SEED})`, async () => {
  const world = new RoomWorld(SEED), [one, other] = [world.join(), world.join()];
  one.room.handleRequests(() => ['a', bytesOf(100000)].values());
  await world.clock.advance(3000);
  const result = readParts(other.room.members.get(one.id).parts(null));
  await world.clock.advance(5000);
  assert.deepEqual([dataOf(result), result.isDone, other.received],
                   [['a', bytesOf(100000).buffer], true, []]);
});

test('the frames of a large part are freed as they are read', async () => {
  const frames = [0, 1, 2].map((seq) => frameOf({ type: 'part', id: 1, seq, size: 6 }, [seq, 9]))
    .map((frame) => new Uint8Array(frame).buffer);
  const ignore = () => {}, timers = { has: () => true, clear: ignore };
  const reader = new PartReader({ respond: ignore },
                                { id: 1, maxBytes: MIB, timers, now: () => 0 });
  for (const bytes of frames) {
    const frame = parseFrame(bytes);
    reader.add({ frame, frameBytes: bytes.byteLength, header: frame.header });
  }
  const { value } = await reader.read(({ data }) => data).next();
  assert.deepEqual([...new Uint8Array(value)], [0, 9, 1, 9, 2, 9]);
  assert.deepEqual(frames.slice(1).map(({ detached }) => detached), [true, true]);
});
