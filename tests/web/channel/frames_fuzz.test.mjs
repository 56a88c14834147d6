// SPDX-License-Identifier: Apache-2.0
/* frames_fuzz.test.mjs - a peer sends malformed frames, and an honest one must still be served
 *
 * No exception may even reach the call's guard, which would log it. An exception that escapes the
 * library fails the test by itself. SEED and HISTORIES select further runs. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { askLoad } from '../../../clients/web/src/channel/load.js';
import { SEED, bytesOf, createScene, frameOf, logged, rawChannel, readParts, request }
  from '../rtc/request_scene.mjs';
import { GROUP, RoomWorld } from '../rtc/room_world.mjs';

const HISTORIES = Number(process.env.HISTORIES ?? 12);
const STEPS = 150;
const LARGE = 40000;
console.warn = () => {};

/* These are JSON texts, because JSON.stringify() could not produce some of them. */
const ODD = ['null', 'true', '0', '-1', '0.5', '1e400', '-1e400', '9007199254740993', '4294967296',
             '268435456', '""', '"1"', '"__proto__"', '"constructor"', '"\\ud800"', '[]', '{}',
             '{"toString":0,"valueOf":0}', '[{"toString":0,"valueOf":0}]', '{"__proto__":null}',
             '{"length":1e9}', '{"then":1,"toJSON":1}', `"${'x'.repeat(60000)}"`,
             `"${'x'.repeat(300000)}"`, '['.repeat(20000) + ']'.repeat(20000),
             `${'{"a":'.repeat(10000)}1${'}'.repeat(10000)}`];

const STRAY = ['', '\n', bytesOf(0), bytesOf(1), bytesOf(100)];

const quoted = (...words) => words.map((word) => JSON.stringify(word));
const IDS = ['1', '2', '3', '4'];
/* Fields of `load-reply`, short enough that a frame can have all of them. */
const LOAD = Object.fromEntries(['refusal', 'concurrency', 'held', 'ahead', 'duration', 'failures']
  .map((name) => [name, ODD.filter(({ length }) => length < 100)]));
const HEADER = {
  type: quoted('request', 'reply', 'error', 'cancel', 'message', 'done', 'too-large', 'streams',
               'piece', 'discard', 'progress', 'dropped', 'load', 'load-reply'),
  ...LOAD, id: [...IDS, ...IDS, String(Number.MAX_SAFE_INTEGER)],
  json: ['true', 'false'], description: ODD, message: ODD, limit: ODD, size: ODD,
  code: quoted('failed', 'busy', 'too-large'),
};
const CONTROL = {
  type: quoted('offer', 'offer', 'accept', 'too-large', 'done', 'cancel', 'close'),
  id: IDS, size: ['0', '1', '100'], description: ODD, limit: ODD, reason: ODD, header: HEADER,
};
const GROUP_MESSAGE = {
  hello: ['true', 'false'], goodbye: ['false'], refused: ['false'], metadata: ODD,
  rtc: { session: ['"s"'], round: ['1'], end: quoted('unknown session'), fingerprint: ODD },
};

/** Returns JSON in which each field is usually one of the shape's, and otherwise odd or missing. */
function generate(world, shape) {
  if (world.random() < 0.1) return world.pick(ODD);
  if (Array.isArray(shape)) return world.pick(shape);
  const fields = Object.entries(shape)
    .filter(([, inner]) => world.random() < (inner === ODD ? 0.5 : 0.9));
  return `{${fields.map(([name, inner]) => `"${name}":${generate(world, inner)}`)}}`;
}

/** Sends frames on hidden channels of both sides, while `provoke` gives them something to hit. */
async function attack(world, channel, provoke) {
  const { owner } = channel.twin;
  channel.owner.page.post = () => {}; /* the attacker's own library stays out of it */
  for (let step = 0; step < STEPS; step++) {
    if (step % 30 === 0) {
      rawChannel(channel, 'small');
      rawChannel(channel, 'large');
      rawChannel(channel, 'files');
      rawChannel(channel, world.pick(['undefined', '1', '__proto__', '']), 'aurora-transfer');
      provoke();
    }
    const hidden = owner.channels.filter(({ protocol }) => protocol);
    for (let count = 0; count < 5; count++) {
      const target = world.pick(hidden), isFrame = ['small', 'files'].includes(target.label);
      const data = world.random() < 0.2 ? world.pick(STRAY)
        : isFrame ? frameOf(generate(world, HEADER), world.pick([...ODD, '{', '']))
          : generate(world, CONTROL);
      target.fire('message', { data });
    }
    await world.clock.advance(world.pick([0, 100]));
  }
}

/** What the attacked side sends must fail with an ordinary error, if it fails. */
function expectations() {
  const faults = [];
  const watch = (promise) => promise.catch((error) =>
    (typeof error.code === 'string' && error.message.length < 2000) || faults.push(error));
  return { faults, watch };
}

test(`a worker survives malformed frames (${HISTORIES} seeds from ${SEED})`, async () => {
  for (let seed = SEED; seed < SEED + HISTORIES; seed++) {
    const { world, anna, ben, advance, handle } = await createScene(seed);
    const { faults, watch } = expectations(), served = anna.twin;
    handle(({ data }) => (data === 'honest' ? data : world.pick([1, bytesOf(LARGE)])));
    await attack(world, anna, () => [served.request(1), served.request(bytesOf(LARGE)),
                                     served.sendBytes(bytesOf(100)), served.receiveBytes(),
                                     askLoad(served)]
      .forEach(watch));
    const result = request(ben, 'honest');
    await advance(2000);
    assert.deepEqual([result.reply?.data, faults, logged], ['honest', [], []], `SEED=${seed}`);
  }
});

test(`a member survives malformed frames (${HISTORIES} seeds from ${SEED})`, async () => {
  for (let seed = SEED; seed < SEED + HISTORIES; seed++) {
    const world = new RoomWorld(seed), { faults, watch } = expectations();
    const [member, attacker, honest] = [1, 2, 3].map(() =>
      world.join(undefined, undefined, { maxBytes: 1 << 20 }));
    await world.clock.advance(3000);
    logged.length = 0;
    await attack(world, attacker.room.members.get(member.id), () => {
      for (const data of [1, bytesOf(LARGE)]) watch(member.room.send(data, { to: attacker.id }));
    });
    for (let step = 0; step < STEPS; step++) {
      const sender = world.pick([attacker, world.cipherOf(step.toString(16).padStart(16, 'f'))]);
      const text = generate(world, GROUP_MESSAGE), fields = JSON.parse(text);
      if (text.length > LARGE && seed !== SEED) continue; /* these are slow to seal */
      if (world.random() < 0.1) member.room.receive(fields, GROUP);
      else await world.deliver(sender, member, fields, world.pick([GROUP, undefined, undefined]))
        .catch((error) => assert.match(error.stack, /RangeError.*seal/s)); /* too deep to encode */
    }
    honest.room.send('honest', { to: member.id });
    await world.clock.advance(2000);
    const { data } = member.received.find(({ memberId }) => memberId === honest.id) ?? {};
    assert.deepEqual([data, faults, logged], ['honest', [], []], `SEED=${seed}`);
  }
});

/* Random frames rarely have both the number of the current transfer and a harmful limit. */
test('any limit in a refusal fails only that transfer', async () => {
  const { anna, advance } = await createScene(SEED), served = anna.twin;
  for (const [index, limit] of ODD.filter(({ length }) => length < 50000).entries()) {
    const result = served.sendBytes(bytesOf(1)).catch(({ code }) => code);
    await advance(500);
    served.owner.channels.find(({ protocol }) => protocol === 'aurora-transfer')
      .fire('message', { data: `{"type":"too-large","id":${index + 1},"limit":${limit}}` });
    assert.deepEqual(logged, []);
    assert.equal(await result, 'too-large');
  }
});

const SEQS = ['0', '1', '2', '3', '4', '5'];
const STREAM_HEADER = {
  type: quoted('part', 'part', 'part', 'part', 'end', 'error', 'reply', 'request', 'more', 'more'),
  id: IDS, seq: SEQS, json: ['true', 'false'], size: ['null', 'null', '0', '2', '100'],
  window: ['1', '5000', '0'], bytes: ['0', '1', '5000', '9007199254740991'], description: ODD,
};

test(`both ends survive malformed parts and credit (${HISTORIES} seeds from ${SEED})`, async () => {
  let partCount = 0, streamCount = 0;
  for (let seed = SEED; seed < SEED + HISTORIES; seed++) {
    const { world, anna, ben, advance, handle, worker } = await createScene(seed);
    const served = anna.twin, results = [];
    let openCount = 0;
    anna.owner.page.post = () => {}; /* the attacker's own library stays out of it */
    const raws = ['small', 'parts'].map((label) => rawChannel(anna, label));
    handle(async function* generate({ data }) {
      streamCount++;
      openCount++;
      try {
        for (let count = 0; count < 50; count++)
          yield data === 'honest' ? 'a'
            : await worker.page.respond(10, bytesOf(world.pick([1, LARGE])));
      } finally {
        openCount--;
      }
    }, { concurrency: 2 });
    for (let step = 0; step < STEPS; step++) {
      const options = { timeout: 5000, maxBytes: 1000 }, firstId = 4 * Math.floor(step / 10);
      if (step % 10 === 0)
        for (let count = 0; count < 2; count++)
          results.push(readParts(served.parts(1, options)), request(served, 1, options));
      await advance(world.pick([0, 100]));
      const shape = { ...STREAM_HEADER, id: IDS.map((id) => `${firstId + Number(id)}`) };
      for (let count = 0; count < 5; count++)
        world.pick(raws).send(frameOf(generate(world, shape), world.pick(['', '1', '"a"', '{'])));
    }
    for (const raw of raws) raw.close();
    served.connection.close();
    const honest = request(ben, 'honest');
    await advance(20000);
    const isOrderly = ({ isDone, reply, error }) =>
      isDone || reply || ['failed', 'timeout', 'unavailable', 'too-large'].includes(error?.code);
    const faults = results.filter((one) => !isOrderly(one));
    assert.deepEqual([honest.reply?.data, openCount, faults, logged],
                     ['a'.repeat(50), 0, [], []], `SEED=${seed}`);
    partCount += results.flatMap(({ parts = [] }) => parts).length;
  }
  assert(partCount > 0 && streamCount > HISTORIES, 'the frames have reached no stream');
});
