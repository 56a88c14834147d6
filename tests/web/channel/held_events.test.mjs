// SPDX-License-Identifier: Apache-2.0
/* held_events.test.mjs - messages and tracks wait for their first listener, in simulated time */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CallBudget } from '../../../clients/web/src/channel/budget.js';
import { holdEvents } from '../../../clients/web/src/channel/held_events.js';
import { systemTimers } from '../../../clients/web/src/base/timers.js';
import { World } from '../rtc/world.mjs';

const SEED = Number(process.env.SEED ?? 1);
const COUNT_MAX = 4096;
const BYTES_MAX = 16 << 20;

/* Runs a test for each side of a call. Nobody listens on `channel`, whose other end is `remote`. */
function testCall(title, play) {
  test(`${title} (seed ${SEED})`, async (t) => {
    const warn = t.mock.method(console, 'warn', () => {});
    for (const side of [0, 1]) {
      const world = new World(SEED), hosts = [world.add('a'), world.add('b')], seen = [];
      const advance = (ms = 1000) => world.clock.advance(ms);
      for (const host of hosts) host.application = () => {};
      hosts[0].page.connect('b');
      await advance();
      const host = hosts[side], [channel] = host.page.channels;
      warn.mock.resetCalls();
      await play({
        host, channel, remote: channel.twin, advance, seen, warnings: warn.mock,
        record: ({ data, track }) => seen.push(data ?? track.id),
        arrive: (...all) => all.forEach((data) => channel.fire('message', { data })),
      });
    }
  });
}

const LISTENERS = {
  'the property': (target, type, run) => { target[`on${type}`] = run; },
  'addEventListener()': (target, type, run) => target.addEventListener(type, run),
  'the bound method': (target, ...given) => target.addEventListener.bind(target)(...given),
  'a capturing listener': (target, type, run) => target.addEventListener(type, run, true),
};
for (const [name, listen] of Object.entries(LISTENERS)) {
  testCall(`messages wait for ${name}, and precede newer ones`, async ({ channel, ...call }) => {
    call.arrive('one', 'two');
    await call.advance(60000);
    listen(channel, 'message', call.record);
    call.arrive('three');
    await call.advance();
    call.arrive('four');
    assert.deepEqual(call.seen, ['one', 'two', 'three', 'four']);
  });
}

testCall('all listeners of one task get the messages, and later ones do not', async (call) => {
  call.arrive('one');
  call.channel.onmessage = call.record;
  await null;
  call.channel.addEventListener('message', (event) => call.record(event));
  await call.advance();
  call.channel.addEventListener('message', (event) => call.record(event));
  await call.advance();
  assert.deepEqual(call.seen, ['one', 'one']);
});

testCall('other listeners and null handlers do not end the wait', async ({ channel, ...call }) => {
  channel.onmessage = null;
  channel.addEventListener('message', null);
  channel.addEventListener('error', () => {});
  call.arrive('one');
  await call.advance();
  assert.equal(channel.onmessage, null);
  channel.onmessage = call.record;
  assert.equal(channel.onmessage, call.record);
  await call.advance();
  assert.deepEqual(call.seen, ['one']);
});

testCall('a `once` listener takes one of the waiting messages', async ({ channel, ...call }) => {
  call.arrive('one', 'two', 'three');
  for (const expected of [['one'], ['one', 'two']]) {
    channel.addEventListener('message', call.record, { once: true });
    await call.advance();
    assert.deepEqual(call.seen, expected);
  }
  channel.onmessage = call.record;
  channel.addEventListener('message', () => {}, { once: true });
  call.arrive('four');
  await call.advance();
  assert.deepEqual(call.seen, ['one', 'two', 'three', 'four']);
});

testCall('a loop that awaits each message gets all', async ({ channel, seen, ...call }) => {
  call.arrive('one', 'two', 'three');
  (async () => {
    for (;;) call.record(await new Promise((resolve) => { channel.onmessage = resolve; }));
  })();
  await call.advance();
  assert.deepEqual(seen, ['one', 'two', 'three']);
});

testCall('a steady stream of messages does not keep the backlog', async (call) => {
  call.arrive('one', 'two', 'three');
  call.channel.onmessage = call.record;
  let sentCount = 3, backlogCount;
  const send = () => {
    call.arrive('more');
    backlogCount = ++sentCount - call.seen.length;
    if (sentCount < 20) call.host.page.post(0, send);
  };
  call.host.page.post(0, send);
  await call.advance();
  assert.equal(backlogCount, 0);
});

testCall('messages wait again after a `once` listener', async ({ channel, ...call }) => {
  channel.addEventListener('message', call.record, { once: true });
  call.arrive('nickname', 'chat');
  assert.deepEqual(call.seen, ['nickname']);
  channel.onmessage = call.record;
  await call.advance();
  assert.deepEqual(call.seen, ['nickname', 'chat']);
});

testCall('a listener that bypasses the channel\'s method gets messages', async (call) => {
  Object.getPrototypeOf(call.channel).addEventListener.call(call.channel, 'message', call.record);
  call.arrive('one');
  assert.deepEqual(call.seen, ['one']);
});

testCall("messages wait on the application's own channel", async ({ channel, ...call }) => {
  const own = channel.connection.createDataChannel('game');
  await call.advance();
  own.twin.send('one');
  await call.advance();
  own.onmessage = call.record;
  await call.advance();
  assert.deepEqual(call.seen, ['one']);
});

/* --- Closing --------------------------------------------------------------------------------- */

testCall('`close` does not wait for a listener, and messages outlast the call', async (call) => {
  call.remote.send('one');
  call.remote.close();
  await call.advance(10000);
  assert(call.channel.sawClose && call.host.connections.length === 0);
  call.channel.onmessage = call.record;
  await call.advance();
  assert.deepEqual(call.seen, ['one']);
});

testCall('`close` follows the messages that a listener is about to get', async (call) => {
  call.arrive('one', 'two', 'three');
  call.channel.finish();
  call.channel.onmessage = call.record;
  call.channel.onclose = () => call.seen.push('close');
  await call.advance();
  assert.deepEqual(call.seen, ['one', 'two', 'three', 'close']);
});

testCall('a delayed `close` spares the transfers of a channel with the same ID', async (call) => {
  const { channel } = call;
  let error;
  call.arrive('one');
  channel.onmessage = () => {
    const next = channel.connection.createDataChannel('next', { id: channel.id });
    next.readyState = 'open';
    next.receiveBytes().catch((failure) => { error = failure; });
  };
  channel.fire('close');
  await call.advance(100);
  assert(channel.sawClose && !error);
});

/* --- Bounds ---------------------------------------------------------------------------------- */

const TEXTS = Array.from({ length: COUNT_MAX }, (_, i) => String(i));
const QUARTER = BYTES_MAX / 4;
const LARGE =
  ['x'.repeat(QUARTER), new ArrayBuffer(QUARTER), { size: QUARTER }, 'y'.repeat(QUARTER)];

for (const [bound, most] of [['count', TEXTS], ['size', LARGE]]) {
  testCall(`messages wait up to the ${bound}`, async (call) => {
    call.arrive(...most);
    call.channel.onmessage = call.record;
    await call.advance();
    assert.deepEqual([call.seen, call.warnings.callCount()], [most, 0]);
  });

  testCall(`beyond the ${bound}, a listener gets an error instead of a gap`, async (call) => {
    const { channel, remote } = call;
    call.arrive(...most, 'one too many', 'further');
    channel.onmessage = call.record;
    call.arrive('newer');
    await call.advance(10000);
    assert.deepEqual([call.seen, call.warnings.callCount()], [[], 1]);
    for (const { readyState, closeReason } of [channel, remote])
      assert.deepEqual([readyState, closeReason?.code], ['closed', 'refused']);
  });
}

testCall('a program that never listens keeps its channel', async ({ channel, remote, ...call }) => {
  call.arrive(...TEXTS, ...TEXTS);
  await call.advance(10000);
  remote.onmessage = call.record;
  channel.send('still open');
  await call.advance();
  assert.deepEqual([call.seen, call.warnings.callCount()], [['still open'], 1]);
});

testCall('a listener of a closed channel also learns of dropped messages', async (call) => {
  call.arrive(...TEXTS, 'one too many');
  call.remote.close();
  await call.advance(10000);
  call.channel.onmessage = call.record;
  await call.advance();
  assert.deepEqual([call.seen, call.channel.closeReason?.code], [[], 'refused']);
});

for (const limit of ['maxRetransmits', 'maxPacketLifeTime'])
  testCall(`a channel with ${limit} drops its oldest messages, with one warning`, async (call) => {
    call.channel[limit] = 0;
    call.arrive(...TEXTS, 'a', 'b', 'c');
    call.channel.onmessage = call.record;
    call.arrive('newer');
    await call.advance();
    assert.deepEqual(call.seen, [...TEXTS.slice(3), 'a', 'b', 'c', 'newer']);
    assert.deepEqual([call.channel.readyState, call.warnings.callCount()], ['open', 1]);
  });

/* --- Tracks ---------------------------------------------------------------------------------- */

testCall('tracks wait for their first listener, except removed ones', async (call) => {
  const sender = call.remote.connection;
  const [first, removed, last] = [0, 1, 2].map(() => sender.addTransceiver('video'));
  await call.advance();
  sender.removeTrack(removed.sender);
  await call.advance();
  call.channel.connection.ontrack = call.record;
  await call.advance();
  assert.deepEqual(call.seen, [first.mid, last.mid]);
});

testCall('a track is also removed if its sender still receives', async ({ channel, ...call }) => {
  const { connection } = channel;
  call.remote.connection.addTransceiver('video');
  await call.advance();
  const { remoteDescription } = connection;
  remoteDescription.sdp = remoteDescription.sdp.replace('a=sendonly', 'a=recvonly');
  connection.ontrack = call.record;
  await call.advance();
  assert.deepEqual(call.seen, []);
});

testCall("a held track reaches Firefox's `ontrack`", async ({ host, channel, ...call }) => {
  host.isFirefox = true;
  const mids = [0, 1].map(() => call.remote.connection.addTransceiver('video').mid);
  await call.advance();
  channel.connection.ontrack = call.record;
  await call.advance();
  assert.deepEqual([call.seen, channel.connection.ontrack], [mids, call.record]);
});

testCall('a track that was added again arrives once, with its latest streams', async (call) => {
  const { connection } = call.channel, track = {};
  const { mid } = call.remote.connection.addTransceiver('video');
  await call.advance();
  for (const streams of [['old'], ['new']])
    connection.fire('track', { track, transceiver: { mid }, streams });
  connection.ontrack = (event) => event.track === track && call.seen.push(event.streams);
  await call.advance();
  assert.deepEqual(call.seen, [['new']]);
});

testCall('the tracks of an ended call do not arrive', async ({ channel, remote, ...call }) => {
  remote.connection.addTransceiver('video');
  await call.advance();
  remote.close();
  await call.advance(10000);
  channel.connection.ontrack = call.record;
  await call.advance();
  assert.deepEqual(call.seen, []);
});

/* --- The application's handlers -------------------------------------------------------------- */

testCall('the library sets no `on...` property', async ({ channel }) => {
  const handlersOf = (target) => Object.getOwnPropertyNames(target)
    .filter((name) => name.startsWith('on') && target[name]);
  channel.onclose = null;
  assert.deepEqual([channel, channel.connection].flatMap(handlersOf), []);
});

testCall('`ondatachannel` hides no channel from the `connection` event', async (call) => {
  call.channel.connection.ondatachannel = ({ channel }) => call.seen.push(channel.label);
  const { label } = call.remote.owner.page.connect(call.host.id);
  await call.advance();
  assert.deepEqual([call.seen, call.host.page.channels[1]?.label], [[label], label]);
});

test("a polyfill's handlers get each event once, although its listeners come first", () => {
  const channel = new EventTarget(), tasks = [], seen = [];
  for (const type of ['message', 'close'])
    channel.addEventListener(type, (event) => channel[`on${type}`]?.(event));
  holdEvents(channel, 'message', new CallBudget({ peerId: 'peer' }), (run) => tasks.push(run));
  channel.dispatchEvent(new MessageEvent('message', { data: 'one' }));
  channel.onmessage = channel.onclose = ({ type, data }) => seen.push(data ?? type);
  channel.dispatchEvent(new MessageEvent('message', { data: 'two' }));
  channel.dispatchEvent(new Event('close'));
  for (const run of tasks) run();
  assert.deepEqual(seen, ['one', 'two', 'close']);
});

test('a deferred function runs after all promise callbacks', async () => {
  const order = [];
  const deferred = new Promise((resolve) => systemTimers.defer(() => resolve(order.push('task'))));
  for (let i = 0; i < 100; i++) await null;
  order.push('promises');
  await deferred;
  assert.deepEqual(order, ['promises', 'task']);
});

const WITHDRAWALS = {
  'removeEventListener()': (channel, run) => {
    channel.addEventListener('message', run, { once: true });
    channel.addEventListener('message', run, { once: true });
    channel.removeEventListener('message', run);
  },
  'its signal': (channel, run) => {
    const timeout = new AbortController();
    channel.addEventListener('message', run, { once: true, signal: timeout.signal });
    timeout.abort();
  },
  'a signal that is already aborted': (channel, run) =>
    channel.addEventListener('message', run, { once: true, signal: AbortSignal.abort() }),
};

/* The mock has neither signals nor options for capturing, so this uses a real EventTarget. */
function testRealTarget(title, play) {
  test(title, () => {
    const channel = new EventTarget(), tasks = [], seen = [];
    holdEvents(channel, 'message', new CallBudget({ peerId: 'peer' }), (run) => tasks.push(run));
    play({
      channel, seen, record: ({ data }) => seen.push(data),
      arrive: (data) => channel.dispatchEvent(new MessageEvent('message', { data })),
      runTasks() { for (const run of tasks) run(); },
    });
  });
}

for (const [name, withdraw] of Object.entries(WITHDRAWALS)) {
  testRealTarget(`a \`once\` listener that is removed by ${name} takes nothing`, (call) => {
    for (const data of ['one', 'two']) {
      withdraw(call.channel, () => call.seen.push('removed'));
      call.arrive(data);
      call.runTasks();
    }
    call.channel.addEventListener('message', call.record);
    call.runTasks();
    assert.deepEqual(call.seen, ['one', 'two']);
  });
}

testRealTarget('a `once` listener gets its message although others are removed', (call) => {
  const { channel, record } = call;
  for (const data of ['one', 'two']) call.arrive(data);
  channel.addEventListener('message', record, { once: true });
  for (const withdraw of Object.values(WITHDRAWALS)) withdraw(channel, () => {});
  channel.removeEventListener('message', record, { capture: true });
  channel.removeEventListener('close', record);
  call.runTasks();
  assert.deepEqual(call.seen, ['one']);
});
