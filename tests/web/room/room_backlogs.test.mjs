// SPDX-License-Identifier: Apache-2.0
/* room_backlogs.test.mjs - tests room.send() with members that are slow, lost or gone: single
 * rules, and random histories, of which HISTORIES sets the number */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SEED, bytesOf, dataOf, hiddenChannels, linkTo, send, silence, testRoom,
         warnings } from '../rtc/message_scene.mjs';
import { EVENTS, RoomWorld } from '../rtc/room_world.mjs';
import { errorWith } from '../rtc/world.mjs';

const HISTORIES = Number(process.env.HISTORIES ?? 50);
const MIB = 1 << 20;

function sleep(member, ms) {
  member.host.sleep(ms);
  member.disconnect(ms);
}

/** Returns a list that gets a sender's further messages, and `join` or `missed` for its joins. */
function watch({ room }, sender) {
  const log = [];
  room.on('join', ({ memberId, missed }) =>
    memberId === sender.id && log.push(missed ? 'missed' : 'join'));
  room.on('message', ({ memberId, data }) =>
    memberId === sender.id && log.push(data.byteLength ?? data));
  log.length = 0;
  return log;
}

/* --- Members that are slow or lost ----------------------------------------------------------- */

testRoom('a stalled member delays one broadcast, until it makes progress', async (room) => {
  const { anna, ben, cleo, advance } = room, resume = silence(ben, anna), results = [];
  for (const number of [1, 2]) {
    results.push(send(anna, number));
    await advance(2500);
  }
  assert.deepEqual(results.map(({ ids }) => ids), [[cleo.id], [cleo.id]]);
  assert(results[0].ms > 1500 && results[0].ms <= 2000 && results[1].ms < 500);
  resume();
  await advance(1000);
  const later = send(anna, 3);
  await advance(1000);
  assert.deepEqual([later.ids.length, warnings], [2, []]);
});

testRoom('a broadcast does not wait for a lost member, which gets it later', async (room) => {
  const { anna, ben, cleo, advance } = room, log = watch(ben, anna);
  const cancel = new AbortController();
  sleep(ben, 40000);
  await advance(30000);
  const result = send(anna, bytesOf(200000), { signal: cancel.signal });
  send(anna, 'next');
  await advance(1500);
  assert.deepEqual(result.ids, [cleo.id]);
  cancel.abort(); /* too late, or it would leave a gap */
  await advance(25000);
  assert.deepEqual([log, warnings], [['join', 200000, 'next'], []]);
});

testRoom('a message that must arrive fails after 60 s without progress', async (room) => {
  const { anna, ben, cleo, advance } = room;
  sleep(ben, 1e6);
  const results = [send(anna, 'hi', { to: [ben.id, cleo.id] }),
                   send(anna, bytesOf(200000), { ordered: false })];
  send(anna, 'for all');
  await advance(62000);
  for (const { error, ms } of results) {
    assert.deepEqual([error.code, error.memberIds], ['lost', [ben.id]]);
    assert(ms >= 60000 && ms <= 61000, `${ms}`);
  }
  assert.deepEqual([dataOf(cleo).length, warnings], [3, []]);
});

/* With its backlog, or without one, and with nothing at all to miss. */
for (const sendsAt of [[1, 30, 59, 70], [100], []])
  testRoom(`a long sleeper is told whether it has missed messages: ${sendsAt}`, async (room) => {
    const { anna, ben, advance } = room, log = watch(ben, anna);
    sleep(ben, 120000);
    for (let second = 0; second < 150; second++) {
      if (sendsAt.includes(second)) send(anna, second);
      await advance(1000);
    }
    send(anna, 'new');
    await advance(1000);
    anna.room.members.get(ben.id).close();
    await advance(10000);
    assert.deepEqual(log, [sendsAt.length > 0 ? 'missed' : 'join', 'new', 'join']);
    assert.deepEqual(warnings.map((text) => text.includes(ben.id) && text.includes('`to`')),
                     sendsAt.length > 0 ? [true] : []);
  });

for (const atMs of [1000, 100000])
  testRoom(`the sender warns of an unreachable member, ${atMs} ms later`, async (room) => {
    const { world, anna, ben, advance } = room;
    world.faultOf = ({ rtc }) => rtc && errorWith('unavailable', 503);
    anna.room.members.get(ben.id).connection.close();
    await advance(atMs);
    send(anna, 'hi');
    await advance(100000);
    assert.equal(warnings.filter((text) => text.includes(`${ben.id} has missed`)).length, 1);
  });

testRoom('a member that was named during its absence has missed that', async (room) => {
  const { anna, ben, advance } = room, log = watch(ben, anna);
  sleep(ben, 120000);
  await advance(100000);
  send(anna, 'hi', { to: ben.id });
  await advance(50000);
  assert.deepEqual(log, ['missed']);
});

testRoom('a member that keeps its channel but never responds leaves and joins', async (room) => {
  const { anna, ben, advance } = room, log = watch(ben, anna);
  linkTo(anna, ben).write = () => true;
  send(anna, 'lost');
  await advance(70000);
  assert.deepEqual([log, warnings.length], [['missed'], 1]);
});

testRoom('all backlogs share one bound, and the largest is dropped', async (room) => {
  const { anna, ben, cleo, advance } = room, log = watch(ben, anna), data = new Uint8Array(MIB);
  for (const member of [ben, cleo]) linkTo(anna, member).write = () => true;
  const toCleo = send(anna, 'small', { to: cleo.id });
  const toBen = send(anna, new Uint8Array(100 * MIB), { to: ben.id }); /* the largest */
  send(anna, new Uint8Array(2 * MIB), { ordered: false });
  for (let i = 0; i < 255; i++) send(anna, data, i < 200 ? {} : { to: ben.id });
  assert.equal(anna.room.members.size, 2);
  send(anna, data, { to: ben.id });
  assert.deepEqual([...anna.room.members.keys()], [cleo.id]);
  await advance(10000);
  assert.deepEqual([log, toBen.error.code, toCleo], [['missed'], 'lost', {}]);
  assert.match(warnings.join(), /256 MiB.*`to`/);
});

testRoom('a slow message does not fail while it makes progress', async ({ anna, advance }) => {
  const results = [send(anna, bytesOf(25e6).buffer), send(anna, bytesOf(40000))];
  await advance(90000);
  assert(results.every(({ ids, ms }) => ids?.length === 2 && ms > 70000));
});

for (const pauseMs of [45000, 600000])
  testRoom(`a sender that was suspended for ${pauseMs} ms still delivers`, async (room) => {
    const { anna, ben, advance } = room;
    send(anna, 'before');
    sleep(anna, pauseMs);
    await advance(pauseMs);
    send(anna, bytesOf(100000));
    await advance(30000);
    assert.deepEqual(dataOf(ben), ['before', 100000]);
  });

testRoom('nothing is lost if a channel closes while its member has no node', async (room) => {
  const { anna, ben, advance } = room, log = watch(ben, anna);
  ben.disconnect(8000);
  ben.room.members.get(anna.id).close();
  for (let number = 0; number < 30; number++) {
    await advance(1000);
    send(anna, number);
  }
  await advance(5000);
  assert.deepEqual(log, ['join', ...Array(30).keys()]);
});

for (const size of [10, 100000])
  for (const ordered of [true, false])
    testRoom(`${size} bytes arrive once without their confirmation (${ordered})`, async (room) => {
      const { anna, ben, advance } = room;
      ben.room.once('message', () => ben.room.members.get(anna.id).connection.close());
      const result = send(anna, bytesOf(size), { to: ben.id, ordered });
      await advance(30000);
      assert.deepEqual([result.ids, dataOf(ben)], [[ben.id], [size]]);
      assert(result.ms > 500);
    });

testRoom('no message follows its sender\'s leave', async ({ anna, ben, advance }) => {
  const log = watch(ben, anna), link = linkTo(ben, anna);
  ben.room.members.get(anna.id).finish();
  send(anna, 'late');
  await advance(300);
  assert.equal(link.connection.connectionState, 'closed');
  await advance(30000);
  assert.deepEqual(log, ['join', 'late']);
});

testRoom('progress does not fall when a channel is replaced', async ({ anna, ben, advance }) => {
  const steps = [], onProgress = ({ bytes }) => steps.push(bytes);
  send(anna, bytesOf(3e6), { to: ben.id, onProgress });
  await advance(5000);
  assert(steps.at(-1) > 1e6 && steps.at(-1) < 3e6);
  anna.room.members.get(ben.id).connection.close();
  await advance(30000);
  assert(steps.every((bytes, i) => bytes > (steps[i - 1] ?? 0)) && steps.at(-1) === 3e6);
});

/* --- Members that leave ---------------------------------------------------------------------- */

const DEPARTURES = {
  leaves: ({ room }) => room.leave(),
  'is unloaded': ({ room, host }) => {
    room.onPageUnloaded(false);
    host.reload();
  },
  'is cached': (member) => {
    member.room.onPageCached();
    sleep(member, 1e6);
  },
};
for (const [what, depart] of Object.entries(DEPARTURES))
  testRoom(`a member that ${what} is no recipient`, async ({ anna, ben, cleo, advance }) => {
    const pending = send(anna, bytesOf(500000), { to: ben.id }), during = send(anna, 'hi');
    let atOnce, toBen;
    anna.room.on('leave', () => {
      [atOnce, toBen] = [send(anna, 'ben has left'), send(anna, 'bye', { to: ben.id })];
    });
    depart(ben);
    await advance(6000);
    assert.deepEqual([pending.error?.code, toBen.error?.code], ['lost', 'lost']);
    assert.deepEqual([during.ids, atOnce.ids, warnings], [[cleo.id], [cleo.id], []]);
    assert(during.ms < 1000);
  });

testRoom('a page that unloads says goodbye also without a node', async ({ anna, ben, advance }) => {
  ben.isSubscribed = false;
  ben.room.onPageUnloaded(false);
  await advance(500);
  ben.host.reload();
  const result = send(anna, 'hi', { to: ben.id });
  await advance(30000);
  assert.equal(result.error?.code, 'lost');
});

/* @roamhq/wrtc can crash if the connection closes during a send(). */
testRoom('a page that unloads gets no more frames', async ({ anna, ben, advance }) => {
  const frames = [];
  for (const channel of hiddenChannels(anna))
    if (linkTo(anna, ben).connection.channels.includes(channel))
      channel.send = (frame) => frames.push(frame);
  anna.room.on('message', () => send(anna, 'a reply'));
  linkTo(ben, anna).send({ type: 'goodbye', id: 0 });
  send(ben, 'last words');
  await advance(1000);
  assert.deepEqual([dataOf(anna), frames.length], [['last words'], 0]);
});

testRoom('no member causes an unhandled rejection, or a listener\'s error', async (room) => {
  const { anna, ben, advance } = room, faults = [];
  globalThis.reportError = (error) => faults.push(error);
  /* The test runner fails a test with an unhandled rejection. */
  anna.room.on('leave', ({ memberId }) => anna.room.send('returned', { to: memberId }));
  anna.room.on('leave', async ({ memberId }) => {
    await anna.room.send('awaited', { to: memberId });
  });
  anna.room.send(bytesOf(3e6), { to: ben.id });
  ben.room.leave();
  await advance(10000);
  anna.room.leave();
  await advance(10000);
  await new Promise(setImmediate);
  delete globalThis.reportError;
  assert.deepEqual(faults, []);
});

testRoom('leaving delivers ordered messages while they progress, without a node', async (room) => {
  const { anna, ben, cleo, advance } = room;
  anna.disconnect(1e6);
  const results = [send(anna, bytesOf(3e6), { ordered: false }), send(anna, bytesOf(6e6)),
                   send(anna, 2, { to: ben.id })];
  anna.room.leave();
  results.push(send(anna, 3));
  await advance(30000);
  assert.deepEqual(results.map(({ error }) => error?.code),
                   ['aborted', undefined, undefined, 'aborted']);
  assert(results[2].ms > 15000);
  assert.deepEqual([dataOf(ben), anna.page.timers.size, warnings], [[6e6, 2], 0, []]);
  const result = send(ben, 'hi');
  await advance(1000);
  assert.deepEqual(result.ids, [cleo.id]);
});

testRoom('leaving does not wait long for a silent member', async ({ anna, ben, advance }) => {
  silence(ben, anna);
  const result = send(anna, 'hi', { to: ben.id });
  send(anna, 'for all');
  let hasLeft = false;
  anna.room.leave().then(() => { hasLeft = true; });
  await advance(13000);
  assert.deepEqual([hasLeft, result.error.memberIds, warnings.length], [true, [ben.id], 1]);
});

/* --- Random histories ------------------------------------------------------------------------ */

/** Compares what each sender was told with what the applications have received. */
function checkMessages(world, messages) {
  for (const { sender, number, isBroadcast, result, addressed } of messages) {
    if (sender.page.isGone) continue;
    assert(result.ms >= 0, `message ${number} has no result`);
    assert(!isBroadcast || result.ids, `broadcast ${number} has failed`);
    for (const { id, received, missedAt, isPresent } of world.members) {
      const hasIt = received.some(({ description }) => description === number);
      const isClaimed = result.ids?.includes(id)
        || (!isBroadcast && addressed.includes(id) && !result.error?.memberIds.includes(id));
      assert(hasIt || !isClaimed, `${id} has not confirmed ${number}`);
      if (addressed.includes(id) && isPresent && sender.isPresent)
        assert(hasIt || missedAt.get(sender.id) > number, `${id} has silently missed ${number}`);
    }
  }
  for (const { id, received } of world.members) {
    const last = new Map();
    for (const { memberId, data, description: number, isMember } of received) {
      const { sender, size, ordered } = messages[number];
      assert(isMember, `${id} has got ${number} after its sender's leave`);
      assert.equal(memberId, sender.id);
      assert(Buffer.from(data).equals(bytesOf(size, number)));
      /* Only a file may come after a later message, and only after an ordered one. */
      for (const kind of ordered ? [true, false] : [false])
        assert(number > (last.get(`${memberId} ${kind}`) ?? -1), `${id} has got ${number} late`);
      last.set(`${memberId} ${ordered}`, number);
    }
  }
}

test(`send() tells the truth (${HISTORIES} histories from seed ${SEED})`, async () => {
  let sentCount = 0, repeatedCount = 0, missedCount = 0;
  for (let seed = SEED; seed < SEED + HISTORIES; seed++) {
    const world = new RoomWorld(seed), { random } = world, messages = [];
    const { join } = world;
    world.join = (...given) => {
      const member = Object.assign(join.apply(world, given), { missedAt: new Map() });
      member.room.on('join', ({ memberId, missed }) =>
        missed && member.missedAt.set(memberId, messages.length));
      return member;
    };
    const sendSome = (sender) => {
      for (let i = 0; i < 3; i++) {
        const number = messages.length, size = random() < 0.7 ? 20 : 70000;
        const addressed = [...sender.room.members.keys()], ordered = random() < 0.7;
        const options = { description: number, ordered, ...random() < 0.3 && { to: addressed } };
        messages.push({ sender, number, size, addressed, ordered,
                        isBroadcast: ordered && !options.to,
                        result: send(sender, bytesOf(size, number), options) });
      }
    };
    const anyMember = () => world.pick(world.present.filter(({ host }) => !host.isAsleep));
    world.needsRelay = random() < 0.3;
    world.faultOf = () => random() < 0.1 && errorWith('unavailable', 429);
    for (let i = 0; i < 3; i++) world.join();
    for (let step = 0; step < 8; step++) {
      await world.clock.advance(20000 * random() ** 4);
      if (anyMember()) sendSome(anyMember());
      await world.clock.advance(800 * random());
      const member = world.pick(world.present.filter(({ host }) => host.isUp));
      if (member) world.pick(EVENTS)(world, member, 90000 * random() ** 3);
    }
    world.faultOf = () => undefined;
    await world.clock.advance(200000);
    try {
      checkMessages(world, messages);
    } catch (error) {
      throw new Error(`SEED=${seed} HISTORIES=1: ${error.message}\n${world.trace}`,
                      { cause: error });
    }
    sentCount += messages.length;
    repeatedCount += messages.filter(({ result }) => result.ids && result.ms > 5000).length;
    missedCount += world.members.filter(({ missedAt }) => missedAt.size > 0).length;
  }
  console.log(`# ${sentCount} messages, of which ${repeatedCount} succeeded after over 5 s; ` +
              `${missedCount} members have missed some`);
  assert(HISTORIES < 50 || (repeatedCount > HISTORIES / 4 && missedCount > HISTORIES / 10));
});
