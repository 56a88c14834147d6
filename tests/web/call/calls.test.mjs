// SPDX-License-Identifier: Apache-2.0
/* calls.test.mjs - tests single rules of WebRTC calls, in simulated time */
import assert from 'node:assert/strict';
import { mock, test } from 'node:test';
import { parseConnectOptions } from '../../../clients/web/src/call/manager.js';
import { withCheckPriority } from '../../../clients/web/src/call/signals.js';
import { checkContract } from '../rtc/contract.mjs';
import { MockConnection } from '../rtc/mock_connection.mjs';
import { RELAYS, World, errorWith } from '../rtc/world.mjs';

const SEED = Number(process.env.SEED ?? 1);

/* Runs a test with both orders of IDs. */
function testPair(title, play, calleeKind = 'current') {
  test(`${title} (seed ${SEED})`, async () => {
    for (const ids of ['ab', 'ba']) {
      const world = new World(SEED);
      const [caller, callee] = [world.add(ids[0]), world.add(ids[1], calleeKind)];
      const advance = (ms) => world.clock.advance(ms);
      const connect = async (options, from = caller, to = callee) => {
        const attempt = from.page.connect(to.id, options);
        while (attempt.ms === undefined && world.clock.now < attempt.at + 60000) await advance(200);
        await advance(200);
        return attempt;
      };
      await play({ world, caller, callee, advance, connect });
    }
  });
}

const relaysOf = (host) => host.connections.flatMap(({ relays }) => [...relays]);
const offerOf = (session) => ({ session, round: 1, description: {
  type: 'offer', sdp: 'o=- 0 1 \r\na=fingerprint:0\r\nm=application\r\na=ice-ufrag:0\r\n' } });

test('the mock connection meets the contract of browsers', async () => {
  const world = new World(SEED), { page } = world.add('a');
  let isOver = false;
  const checking = checkContract(MockConnection.bind(null, page)).finally(() => { isOver = true; });
  while (!isOver) await world.clock.advance(10);
  await checking;
});

/* --- Relays ---------------------------------------------------------------------------------- */

testPair('a direct call takes two messages and no relay', async (pair) => {
  assert((await pair.connect()).channel);
  await pair.advance(60000);
  assert.deepEqual([pair.caller, pair.callee].flatMap(relaysOf), []);
  assert.equal(pair.world.sent.length, 2);
});

testPair('relayed calls use one relay each, and spread over all', async ({ world, ...pair }) => {
  world.needsRelay = true;
  const attempts = Array.from({ length: 30 }, (_, i) => world.add(`callee-${i}`))
    .map(({ id }) => pair.caller.page.connect(id));
  await pair.advance(2000);
  assert(attempts.every(({ channel }) => channel));
  assert([...world.connections].every(({ relays }) => relays.size === 1));
  assert.deepEqual(new Set(relaysOf(pair.caller)), new Set(RELAYS));
  assert.equal(world.fetchCount, 31, 'each client has requested the servers once');
});

testPair('any one working relay suffices', async ({ world, connect, caller }) => {
  world.needsRelay = true;
  for (let i = 0; i < 12; i++) {
    world.deadRelays = RELAYS.filter((_, index) => index !== i % 3);
    const { channel, ms } = await connect({}, caller, world.add(`callee-${i}`));
    assert(channel && ms < 5000);
  }
  world.deadRelays = RELAYS;
  const { error, ms } = await connect();
  assert(error.code === 'no-path' && ms < 30000);
});

testPair('refused candidates are no reason for relays', async ({ world, connect, caller }) => {
  world.gatheringMs = 1000;
  world.random = () => 0.5;
  world.faultOf = (signal, from) => signal?.candidate && from === caller.id
    && world.clock.now < 5000 && errorWith('unavailable', 429);
  assert((await connect()).ms > 5000);
  assert.deepEqual(relaysOf(caller), []);
});

testPair('a short timeout gets relays at once', async ({ world, connect }) => {
  world.needsRelay = true;
  assert((await connect({ timeout: 1000 })).channel);
});

testPair('an unmarked offer gets all relays', async ({ world, connect, callee }) => {
  world.send = (page, to, signal) =>
    World.prototype.send.call(world, page, to, { ...signal, relays: undefined });
  await connect();
  assert.deepEqual(new Set(relaysOf(callee)), new Set(RELAYS));
});

testPair('refused messages of a working call are sent again', async (pair) => {
  const { world, caller, callee } = pair, refused = new Set(), delivered = new Set();
  await pair.connect({}, callee, caller);
  world.faultOf = (signal, from) => {
    if (signal && from === caller.id) (refused.has(signal) ? delivered : refused).add(signal);
    return refused.has(signal) && !delivered.has(signal) && errorWith('unavailable', 429);
  };
  callee.page.calls.onNetworkChange();
  await pair.advance(10000);
  assert(delivered.size > 1 && delivered.size === refused.size, 'an answer, and the candidates');
}, 'released');

testPair('a crossing connect() survives the step to relays', async ({ world, ...pair }) => {
  Object.assign(world, { needsRelay: true, deadRelays: RELAYS });
  pair.caller.page.connect(pair.callee.id);
  await pair.advance(1000);
  world.deadRelays = [];
  assert((await pair.connect({}, pair.callee, pair.caller)).channel);
}, 'released');

testPair('a refused request for the relays is repeated', async ({ world, connect }) => {
  world.needsRelay = true;
  world.faultOf = (signal) => !signal && world.clock.now < 5000 && errorWith('unavailable', 429);
  assert((await connect()).channel);
});

/* --- Lost paths ------------------------------------------------------------------------------ */

testPair('a direct call survives moves to networks that need a relay', async (pair) => {
  const { channel } = await pair.connect();
  pair.world.needsRelay = true;
  pair.world.faultOf = (signal) => !signal && errorWith('unreachable');
  for (const offlineMs of [0, 8000, 25000])
    for (const firesOnline of [false, true]) {
      pair.caller.changeNetwork(offlineMs, firesOnline);
      channel.send(`${offlineMs} ${firesOnline}`);
      await pair.advance(offlineMs + (offlineMs || firesOnline ? 2000 : 7000));
      assert.equal(pair.callee.page.channels[0].received.at(-1), `${offlineMs} ${firesOnline}`);
    }
});

testPair('both sides restart with the last relays if no node responds', async (pair) => {
  await pair.connect();
  await pair.advance(60000);
  pair.world.fetchServers = () => new Promise(() => {});
  pair.caller.connections[0].addTransceiver('video');
  await pair.advance(30);
  pair.caller.page.calls.onNetworkChange();
  await pair.advance(2000);
  for (const host of [pair.caller, pair.callee]) assert.equal(relaysOf(host).length, RELAYS.length);
});

testPair("the called side's ICE restart becomes the caller's", async ({ world, ...pair }) => {
  await pair.connect();
  pair.callee.connections[0].restartIce();
  await pair.advance(60000);
  const answers = world.sent.filter(({ signal }) => signal.description?.type === 'answer');
  assert.deepEqual(answers.map(({ from }) => from), [pair.callee.id, pair.callee.id]);
});

testPair('a new connection to a node repeats an offer at once', async ({ world, ...pair }) => {
  const { channel } = await pair.connect();
  world.faultOf = () => 'lost';
  channel.connection.addTransceiver('video');
  await pair.advance(600000);
  world.faultOf = () => undefined;
  pair.caller.page.calls.onTransportReady();
  await pair.advance(200);
  assert.equal(pair.callee.connections[0].getTransceivers().length, 1);
});

testPair('an offer waits for the lost answer before it', async ({ world, ...pair }) => {
  const { channel } = await pair.connect();
  world.faultOf = (signal) => signal?.description?.type === 'answer' && 'lost';
  pair.caller.page.calls.onNetworkChange();
  await pair.advance(200);
  world.faultOf = () => undefined;
  pair.callee.connections[0].addTransceiver('audio');
  await pair.advance(10000);
  assert.equal(channel.readyState, 'open');
  for (const connection of world.connections)
    assert(connection.getTransceivers()[0].currentDirection);
});

testPair('a caller that changes its network starts again', async ({ world, caller, ...pair }) => {
  world.relays = [];
  world.clock.after(100, () => caller.changeNetwork(1000, true));
  assert((await pair.connect()).channel);
});

testPair('an ICE restart that finds no path is repeated', async ({ world, ...pair }) => {
  const { channel } = await pair.connect();
  Object.assign(world, { needsRelay: true, deadRelays: RELAYS });
  pair.caller.changeNetwork(0);
  await pair.advance(10000);
  world.deadRelays = [];
  await pair.advance(60000);
  assert.equal(channel.readyState, 'open');
});

testPair('an ignored ICE restart is repeated ten times, and ends nothing', async (pair) => {
  const { channel } = await pair.connect();
  pair.caller.page.calls.onNetworkChange();
  await pair.advance(600000);
  assert.equal(pair.world.sent.filter(({ signal }) => signal.round === 2).length, 10);
  assert.equal(channel.readyState, 'open');
}, 'aiortc');

testPair('connect() replaces a broken call whose ICE restart is ignored', async (pair) => {
  await pair.connect();
  pair.caller.changeNetwork(0);
  await pair.advance(6000);
  assert((await pair.connect({ timeout: 15000 })).channel);
}, 'aiortc');

testPair('a call outlives the registration of its peer', async ({ callee, caller, ...pair }) => {
  const { channel } = await pair.connect();
  callee.changeNetwork(20000);
  await pair.advance(12000);
  callee.isListed = false;
  await pair.advance(8000);
  callee.isListed = true;
  await pair.advance(5000);
  callee.isListed = false;
  caller.page.calls.onNetworkChange();
  await pair.advance(60000);
  assert.equal(channel.readyState, 'open');
});

const AWAY = Object.assign(errorWith('unavailable', 503), { message: 'the peer is not connected' });

/** Takes the callee offline for `ms`. Its node responds with `fault`, until the lease expires. */
function expireAfter14Seconds({ world, callee }, ms, fault) {
  const { send } = World.prototype;
  world.send = (page, to, signal) => (to === callee.id && callee.isListed && !callee.isUp
    ? page.respond(fault ? 5000 : 60, fault) : send.call(world, page, to, signal));
  callee.changeNetwork(ms);
  world.clock.after(14000, () => { callee.isListed = false; });
  world.clock.after(ms, () => { callee.isListed = true; });
}

testPair('a call ends once a peer whose WebSocket has closed is unregistered', async (pair) => {
  const { channel } = await pair.connect();
  expireAfter14Seconds(pair, 60000, AWAY);
  await pair.advance(19000);
  assert.equal(channel.closeReason?.code, 'unknown-peer');
});

for (const [name, fault] of [['silent', undefined], ['cut off', errorWith('unavailable', 503)]])
  testPair(`a call survives 20 s in which the peer is ${name}, and expires`, async (pair) => {
    const { channel } = await pair.connect();
    expireAfter14Seconds(pair, 20000, fault);
    await pair.advance(60000);
    assert.equal(channel.readyState, 'open');
  });

testPair('a late response that the peer is unknown does not end a call', async (pair) => {
  const { channel } = await pair.connect(), { world } = pair;
  /* The caller's message waits until its own WebSocket is open again. */
  world.send = (page) => page.respond(12000, errorWith('unknown-peer', 404));
  pair.callee.changeNetwork(20000);
  await pair.advance(19000);
  delete world.send;
  await pair.advance(60000);
  assert.equal(channel.readyState, 'open');
});

/* --- ICE restarts with Firefox --------------------------------------------------------------- */

const isAnswer = (signal) => signal?.description?.type === 'answer';
/* Returns a fault that loses the matching messages for some time. */
function losing(world, ms, matches) {
  const endAt = world.clock.now + ms;
  return (signal, from) => world.clock.now < endAt && matches(signal, from) && 'lost';
}

const RESTART_FAULTS = {
  'slow gathering': ({ world }) => Object.assign(world, { gatheringMs: 8000, random: () => 0.9 }),
  'lost candidates': ({ world }) => {
    world.faultOf = losing(world, 1000, (signal) => signal?.candidate);
  },
  'lost answers': ({ world }) => { world.faultOf = losing(world, 4000, isAnswer); },
};
for (const sides of [['caller'], ['callee'], ['caller', 'callee']]) {
  const title = `a restart with Firefox as the ${sides.join(' and ')}`;
  const connect = async (pair) => {
    for (const side of sides) pair[side].isFirefox = true;
    return (await pair.connect()).channel;
  };

  for (const [name, inject] of Object.entries(RESTART_FAULTS))
    testPair(`${title} survives ${name}`, async (pair) => {
      const channel = await connect(pair);
      inject(pair);
      channel.connection.restartIce();
      await pair.advance(60000);
      assert.equal(channel.readyState, 'open');
      assert([...pair.world.connections].every(({ knowsCandidate }) => knowsCandidate));
      assert.equal(pair.caller.page.timers.size + pair.callee.page.timers.size, 0);
    });

  testPair(`${title} waits for no timer`, async (pair) => {
    (await connect(pair)).connection.restartIce();
    await pair.advance(400);
    for (const { signalingState, knowsCandidate } of pair.world.connections)
      assert(signalingState === 'stable' && knowsCandidate);
  });

  testPair(`${title} ends on both sides without candidates`, async ({ world, ...pair }) => {
    const channel = await connect(pair);
    world.faultOf = (signal) => signal?.candidate && 'lost';
    channel.connection.restartIce();
    await pair.advance(20000);
    assert(channel.closeReason && pair.callee.page.channels[0].closeReason);
  });
}

testPair("Firefox's restart waits for a candidate of the same generation", async (pair) => {
  const { world, caller, callee } = pair;
  callee.isFirefox = true;
  const { channel } = await pair.connect();
  world.faultOf = (signal) => signal?.candidate && 'lost';
  channel.connection.restartIce();
  await pair.advance(1000);
  const candidate = { candidate: 'candidate:old direct', usernameFragment: 'old' };
  callee.page.receive(caller.id, { session: world.sent[0].signal.session, candidate });
  await pair.advance(1000);
  assert.equal(callee.connections[0].signalingState, 'have-remote-offer');
  channel.connection.addTransceiver('video');
  await pair.advance(1000);
  assert.equal(callee.connections[0].getTransceivers().length, 1, 'a later round does not wait');
});

test("Firefox's direct candidates get the priority of its checks", () => {
  const signalsWith = (host, srflx) => {
    const lines = [`candidate:0 1 UDP ${host} a.local 5000 typ host`,
                   `candidate:1 1 UDP ${srflx} 192.0.2.1 5000 typ srflx`,
                   'candidate:2 1 UDP 92217343 192.0.2.2 6000 typ relay'];
    return [{ description: { type: 'answer', sdp: `a=${lines.join('\r\na=')}` }, round: 1 },
            ...lines.map((candidate) => ({ candidate: { candidate, sdpMid: '0' } }))];
  };
  assert.deepEqual(signalsWith(2122252543, 1686052863).map(withCheckPriority),
                   signalsWith(1853817087, 1853817087));
});

/* --- Why a call ends ------------------------------------------------------------------------- */

const ENDINGS = [
  ['the other side closes the channel', null, ({ callee }) => callee.page.channels[0].close()],
  ['the other side closes its client', null, ({ callee }) => callee.page.calls.close()],
  ['this side closes the connection', null, ({ caller }) => caller.connections[0].close()],
  ['the other page is reloaded', 'unavailable', ({ callee }) => callee.reload()],
  ['the other page is left', 'unavailable', ({ callee }) => callee.page.calls.abort()],
  ['this side sleeps', 'unavailable', ({ caller }) => caller.sleep(45000)],
  ['the other side sleeps', 'no-path', ({ callee }) => callee.sleep(45000)],
  ['this page is left', 'aborted', ({ caller }) => caller.page.calls.abort()],
  ['the other side crashes', 'unknown-peer',
   ({ callee }) => Object.assign(callee, { isListed: false, network: null })],
  ['the browser closes the channels of a failed connection', 'no-path', ({ caller }) => {
    caller.connections[0].connectionState = 'failed';
    caller.page.channels[0].finish();
  }],
  ['the browser rejects an offer', 'negotiation-failed', ({ caller, callee }) => {
    caller.connections[0].setRemoteDescription = () => Promise.reject(new Error('no'));
    callee.connections[0].addTransceiver('video');
  }],
  ['close() makes no progress', 'timeout', ({ caller, callee }) => {
    callee.sleep(45000);
    caller.page.calls.close();
  }],
];
for (const [event, code, cause] of ENDINGS)
  testPair(`closeReason is ${code} after ${event}`, async (pair) => {
    const { channel } = await pair.connect();
    let reason;
    channel.onclose = () => { reason = channel.closeReason; };
    cause(pair);
    await pair.advance(90000);
    assert.equal(reason && reason.code, code);
    assert.equal(pair.world.connections.size, 0);
  });

/** Makes a host send no rounds, as libraries before 1.10.0 do. */
function omitRounds(world, host) {
  world.send = (page, to, signal) => World.prototype.send.call(
    world, page, to, page.host === host ? { ...signal, round: undefined } : signal);
}

const tooOld = ({ id }) => `${id} runs a library that is too old; it needs Aurora 1.11.0 or later`;

testPair('a call to a peer that is too old fails at once', async ({ world, callee, connect }) => {
  omitRounds(world, callee);
  const { error, ms } = await connect();
  assert.deepEqual([error.code, error.message], ['unsupported', tooOld(callee)]);
  assert(ms < 1000 && world.connections.size === 0);
});

testPair('a caller that is too old is told so', async ({ world, caller, callee, connect }) => {
  omitRounds(world, caller);
  const { error, ms } = await connect();
  assert.equal(error.message, `${callee.id}: ${tooOld(caller)}`);
  assert(ms < 1000 && world.connections.size === 0);
});

testPair('a later description without a round is ignored', async ({ world, ...pair }) => {
  const { channel } = await pair.connect(), { session } = world.sent[0].signal;
  pair.caller.page.receive(pair.callee.id, { ...offerOf(session), round: undefined });
  await pair.advance(10000);
  assert.equal(channel.readyState, 'open');
});

testPair('close() waits for as long as data makes progress', async ({ caller, ...pair }) => {
  const { channel } = await pair.connect();
  for (let i = 0; i < 600; i++) channel.send('a minute in all');
  let receivedCount;
  caller.page.calls.close()
    .then(() => { receivedCount = pair.callee.page.channels[0].received.length; });
  await pair.advance(61000);
  assert.deepEqual([receivedCount, caller.page.timers.size, caller.connections], [600, 0, []]);
});

testPair('hanging up stops the media at once', async (pair) => {
  const { channel } = await pair.connect(), sender = { track: 'camera' };
  sender.replaceTrack = async (track) => { sender.track = track; };
  channel.connection.getTransceivers = () => [{ sender }];
  channel.close();
  await pair.advance(300);
  assert.equal(sender.track, null);
});

testPair("the application's own channel does not keep the call, but is drained", async (pair) => {
  const { channel: first } = await pair.connect();
  const ended = first.connection.createDataChannel('game');
  first.close();
  const { connection } = (await pair.connect()).channel;
  assert(ended.readyState === 'closed' && connection !== first.connection);
  const own = connection.createDataChannel('game');
  await pair.advance(300);
  for (let i = 0; i < 200; i++) own.send('move');
  pair.caller.page.calls.close();
  await pair.advance(30000);
  assert.equal(pair.callee.page.channels.at(-1).received.length, 200);
});

/* --- connect() ------------------------------------------------------------------------------- */

testPair('connect() fails early if the peer cannot be called', async ({ world, ...pair }) => {
  const failureOf = async (to) => {
    const { error, ms } = await pair.connect({}, pair.caller, to);
    return [error.code, Math.floor(ms / 1000)];
  };
  pair.callee.page.accepts = false;
  assert.deepEqual(await failureOf(pair.callee), ['refused', 0]);
  assert.deepEqual(await failureOf({ id: 'nobody' }), ['unknown-peer', 0]);
  assert.deepEqual(await failureOf(world.add('c', 'current', { hasWebRtc: () => false })),
                   ['refused', 0]);
  world.faultOf = () => errorWith('unavailable', 503);
  assert.deepEqual(await failureOf(pair.callee), ['unavailable', 10]);
  world.faultOf = () => 'lost';
  assert.deepEqual(await failureOf(pair.callee), ['timeout', 30]);
  assert.equal(world.connections.size + pair.caller.page.timers.size, 0);
});

testPair('crossing calls need no listener, and leave one session', async ({ world, ...pair }) => {
  const { caller, callee } = pair;
  caller.page.accepts = callee.page.accepts = false;
  world.needsRelay = true;
  const attempts = [caller.page.connect(callee.id), callee.page.connect(caller.id)];
  await pair.advance(1000);
  assert.equal(world.connections.size, 2);
  await pair.advance(2000);
  assert(attempts.every(({ channel }) => channel));
});

testPair("connect() does not wait for a caller's abandoned call", async ({ world, ...pair }) => {
  world.faultOf = (signal) => signal?.end && 'lost';
  pair.caller.page.receive(pair.callee.id, offerOf('abandoned'));
  assert((await pair.connect({ timeout: 10000 })).channel);
});

testPair('a signal cancels only its own connect()', async ({ world, caller, callee, advance }) => {
  world.needsRelay = true;
  for (const hasCompany of [false, true]) {
    const controller = new AbortController();
    const cancelled = caller.page.connect(callee.id, { signal: controller.signal });
    const other = hasCompany && caller.page.connect(callee.id);
    await advance(500);
    controller.abort();
    await advance(1500);
    assert.equal(cancelled.error.code, 'aborted');
    assert.equal(world.connections.size, hasCompany ? 2 : 0);
    assert.deepEqual(callee.page.channels.map(({ label }) => label), other ? [other.label] : []);
  }
});

testPair('a peer that drops every session gets a bounded number', async ({ world, ...pair }) => {
  const { page } = pair.callee;
  page.receive = (from, { session }) => world.send(page, from, { session, end: 'unknown session' });
  assert.equal((await pair.connect()).error.code, 'unavailable');
  assert.equal(world.sent.length, 20);
});

testPair('messages that overtake the `open` event arrive in order', async (pair) => {
  const { caller, callee } = pair, texts = ['one', 'two', 'three'];
  caller.opensLate = true;
  const attempt = caller.page.connect(callee.id);
  while (callee.page.channels.length === 0) await pair.advance(10);
  for (const text of texts) callee.page.channels[0].send(text);
  await pair.advance(2000);
  callee.page.channels[0].send('later');
  await pair.advance(200);
  assert.deepEqual(attempt.channel.received, [...texts, 'later']);
});

testPair('options reach the channel', async ({ connect }) => {
  for (const options of [{ ordered: false, maxRetransmits: 0 }, { maxPacketLifeTime: 50 }]) {
    const { channel } = await connect(parseConnectOptions(options));
    for (const [field, value] of Object.entries(options)) assert.equal(channel[field], value);
  }
});

test('invalid options are errors, except for a timeout that is no number', (t) => {
  for (const options of [{ ordered: 0 }, { maxRetransmits: -1 }, { maxPacketLifeTime: 65536 },
                         { signal: {} }, { maxPacketLifeTime: 1, maxRetransmits: 1 }])
    assert.throws(() => parseConnectOptions(options),
                  { code: 'invalid', field: Object.keys(options)[0] });
  const warn = t.mock.method(console, 'warn', () => {});
  assert.equal(parseConnectOptions({ timeout: '300' }).timeout, 30000);
  assert.match(warn.mock.calls.map((call) => call.arguments).join(), /timeout: must/);
});

/* --- Incoming calls -------------------------------------------------------------------------- */

/* Adds a peer that makes offers, and then ignores all messages. */
function abandonCalls(world, callee, id, count) {
  world.add(id).page.receive = () => {};
  for (let i = 0; i < count; i++) callee.page.receive(id, offerOf(String(i)));
}

testPair('one caller holds two unfinished calls, until the deadline', async (pair) => {
  abandonCalls(pair.world, pair.callee, 'greedy', 500);
  assert((await pair.connect()).ms < 1000);
  assert.equal(pair.callee.connections.length, 3);
  await pair.advance(30000);
  assert.deepEqual([pair.callee.connections.length, pair.callee.page.timers.size], [1, 0]);
});

testPair('many unfinished calls are bounded, and make room', async ({ world, callee, ...pair }) => {
  for (let i = 0; i < 200; i++) abandonCalls(world, callee, `gone-${i}`, 1);
  await pair.advance(1000);
  assert.equal(callee.connections.length, 64);
  assert((await pair.connect({ timeout: 20000 })).channel);
  for (let i = 200; i < 1300; i++) abandonCalls(world, callee, `gone-${i}`, 1);
  assert.equal(world.sent.at(-1).signal.end, 'too many incoming calls');
});

testPair('random malformed messages harm no call', async ({ world, caller, callee, ...pair }) => {
  const { channel } = await pair.connect(), { session } = world.sent[0].signal;
  const value = () => world.pick([undefined, null, 0, -1, 1, 2, 1e99, '', 'v=0', 'offer', 'answer',
                                  'none', 'constructor', [], { toString: 1 }]);
  world.add('other');
  for (let i = 0; i < 3000; i++) {
    const signal = {
      round: value(), relays: value(), candidate: world.pick([value(), { candidate: value() }]),
      description: world.pick([value(), { type: value(), sdp: value() }]),
    };
    callee.page.calls.receive(caller.id, { ...signal, session });
    callee.page.calls.receive('other', { ...signal, session: String(i >> 2),
                                         end: world.pick([undefined, value()]) });
    await pair.advance(10);
  }
  await pair.advance(40000);
  assert.deepEqual([channel.readyState, world.connections.size], ['open', 2]);
});

/* --- Tracks that are added at once ----------------------------------------------------------- */

testPair('a track never arrives before the first channel', async ({ caller, callee, advance }) => {
  const attempt = caller.page.connect(callee.id);
  const hasVideo = () => callee.connections[0].remoteDescription.sdp.includes('m=video');
  await advance(50);
  caller.connections[0].packets.push(...Array(10).fill(() => {})); /* delays the channel by 1 s */
  while (!attempt.channel) await advance(10);
  attempt.channel.connection.addTransceiver('video');
  for (; callee.page.channels.length === 0; await advance(10)) assert(!hasVideo());
  await advance(200);
  assert(hasVideo());
});

/* --- Warnings and reports -------------------------------------------------------------------- */

testPair('a call without servers warns once', async ({ world, connect, advance }) => {
  const warn = mock.method(console, 'warn', () => {});
  world.faultOf = (signal, from) => !signal && from === 'a' && errorWith('forbidden', 403);
  for (let i = 0; i < 2; i++) {
    (await connect()).channel.close();
    await advance(20000);
  }
  warn.mock.restore();
  assert.deepEqual(warn.mock.calls.map((call) => /STUN.*403/.test(call.arguments[0])), [true]);
});

test(`the caller reports each call once (seed ${SEED})`, async () => {
  const world = new World(SEED), results = [];
  const add = (id) => world.add(id, 'current', { onResult: (result) => results.push(result) });
  const [a, b] = ['a', 'b', 'c', 'd'].map(add).map(({ page }) => page);
  const controller = new AbortController();
  world.needsRelay = true;
  world.hosts.get('c').page.accepts = false;
  for (const id of 'bbcc') a.connect(id);
  b.connect('a');
  a.connect('d', { signal: controller.signal });
  await world.clock.advance(200);
  controller.abort();
  await world.clock.advance(10000);
  a.connect('b');
  await world.clock.advance(10000);
  assert.deepEqual(results.map(({ error }) => error?.code), ['refused', undefined]);
  assert(results[1].connectMs > 1250 && results[1].connectMs < 3000);
});
