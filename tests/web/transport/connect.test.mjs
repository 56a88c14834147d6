// SPDX-License-Identifier: Apache-2.0
/* connect.test.mjs - tests a client's WebSocket, and its requests without one, with three real
 * nodes */
import assert from 'node:assert/strict';
import { connect } from 'node:net';
import { test } from 'node:test';
import { create, errorOf, eventsOf, everywhere, nodes, order, proxyOf, someId, tcpServerOf,
         until } from '../support.mjs';

const told = (events, name) => events.filter((event) => event.name === name);

/* Returns a client, and a list of its events. The client sends heartbeats, and every node knows
 * it. */
async function staying(options = {}) {
  const client = await create(options);
  const events = eventsOf(client);
  await client.startHeartbeat();
  await until(() => client.isRegistered, 'registered');
  await everywhere(client.peerId);
  return { client, events };
}

/* Defines a test that closes all its clients at the end, even if it fails. */
function testOf(name, play, options = {}) {
  test(name, { timeout: 60000, ...options }, async () => {
    const made = [];
    const keep = (one) => {
      made.push(one.client ?? one);
      return one;
    };
    try {
      await play(keep);
    } finally {
      for (const one of made) one.close();
    }
  });
}

testOf('one WebSocket registers, watches, renews and writes; closing the watch leaves it open',
       async (keep) => {
  const proxy = keep(await proxyOf(nodes.n0));
  const { client, events } = keep(await staying({ endpoints: proxy.url, heartbeatMs: 1000 }));
  const watch = client.watch({ exclude: client.peerId });
  await until(() => watch.state === 'live', 'the picture');
  await until(() => told(events, 'heartbeat').length >= 2, 'heartbeats');
  const other = keep(await staying({ endpoints: nodes.n1 }));
  await until(() => watch.peers.has(other.client.peerId), 'the other one');
  await client.send(other.client.peerId, 'hello');
  watch.close();
  await until(() => told(events, 'heartbeat').length >= 3, 'heartbeats without the watch');
  const again = client.watch({ exclude: client.peerId });
  await until(() => again.peers.has(other.client.peerId), 'a second watch');
  assert.deepEqual([proxy.upgrades, proxy.paths], [1, []]);
});

testOf('what a node says may come byte by byte', async (keep) => {
  const { hostname, port } = new URL(nodes.n0);
  const server = keep(await tcpServerOf((socket) => {
    const onwards = connect(Number(port), hostname).on('error', () => socket.destroy());
    socket.setNoDelay(true).on('close', () => onwards.destroy()).pipe(onwards);
    onwards.on('data', async (bytes) => {
      onwards.pause();
      for (const byte of bytes) {
        socket.write(Buffer.of(byte));
        await new Promise(setImmediate); /* lets the client read each byte separately */
      }
      onwards.resume();
    });
  }));
  const { client } = keep(await staying({ endpoints: server.url }));
  const heard = [];
  client.on('message', ({ data }) => heard.push(data));
  const long = 'h\u00e9llo '.repeat(100);
  await client.send(client.peerId, long);
  await until(() => heard.length > 0, 'the message');
  assert.deepEqual(heard, [long]);
});

testOf('two watches at once have two WebSockets, and both hear', async (keep) => {
  const proxy = keep(await proxyOf(nodes.n0));
  const client = keep(await create({ endpoints: proxy.url }));
  const kinds = [someId('kind'), someId('kind')];
  const watches = kinds.map((kind) => client.watch({ archetypes: kind }));
  for (const kind of kinds) keep(await staying({ archetypes: [kind] }));
  await until(() => watches.every(({ peers }) => peers.size === 1), 'one peer each');
  assert.deepEqual([proxy.upgrades, proxy.paths], [2, []]);
});

testOf('where no WebSocket goes, requests and an event stream do, until one is tried again',
       async (keep) => {
  const proxy = keep(await proxyOf(nodes.n0));
  proxy.letsUpgrade = false;
  const { client, events } = keep(await staying({ endpoints: proxy.url, heartbeatMs: 1000,
                                                 ttlSeconds: 3600 }));
  const watch = client.watch();
  await until(() => watch.peers.has(client.peerId), 'it sees itself');
  await until(() => told(events, 'heartbeat').length >= 2, 'heartbeats');
  assert(proxy.paths.includes('/v1/peers') && proxy.paths.includes('/v1/watch'));
  assert.equal((await errorOf(client.send(client.peerId, 1))).code, 'no-websocket');
  proxy.letsUpgrade = true;
  await until(() => told(events, 'heartbeat').length >= 4, 'more heartbeats');
  assert.equal(proxy.upgrades, 0, 'a refusal is remembered');
  const now = Date.now;
  Date.now = () => now() + 6 * 60000;
  try {
    await until(() => proxy.upgrades === 1, 'a WebSocket');
    await client.send(client.peerId, 1);
    await until(() => told(events, 'message').length === 1, 'a letter to itself');
    await until(() => proxy.upgrades === 1 && watch.state === 'live', 'the watch goes there, too');
  } finally {
    Date.now = now;
  }
  assert.deepEqual(told(events, 'unknown'), []);
});

testOf('after a failed WebSocket, the next attempt does not wait for a heartbeat', async (keep) => {
  const proxy = keep(await proxyOf(nodes.n0));
  proxy.letsUpgrade = false;
  keep(await staying({ endpoints: proxy.url, heartbeatMs: 600000, ttlSeconds: 3600 }));
  proxy.letsUpgrade = true;
  await until(() => proxy.upgrades === 1, 'a WebSocket', 20000);
});

testOf('one timeout does not count as a blocked WebSocket, but two do', async (keep) => {
  const [once, always] = [keep(await proxyOf(nodes.n0)), keep(await proxyOf(nodes.n0))];
  once.ignoresUpgrades = 1; /* a busy machine has the same effect */
  always.ignoresUpgrades = Infinity;
  const [lucky, blocked] = await Promise.all([once, always].map(async ({ url }) =>
    keep(await staying({ endpoints: url, deadlineMs: 30000 })).client));
  await lucky.send(lucky.peerId, 1);
  assert.equal((await errorOf(blocked.send(blocked.peerId, 1))).code, 'no-websocket');
});

testOf('a health report does not overtake the registration', async (keep) => {
  const client = keep(await create({ endpoints: nodes.n0 })), { fetch } = globalThis, paths = [];
  let reporting;
  globalThis.fetch = async (url, init) => {
    if (init?.method === 'DELETE') return fetch(url, init); /* an earlier test's client closes */
    reporting ??= client.setHealth('healthy');
    if (!url.includes('/health')) await new Promise(setImmediate);
    paths.push(new URL(url).pathname.split('/').at(-1));
    return fetch(url, init);
  };
  await client.register().then(() => reporting).finally(() => { globalThis.fetch = fetch; });
  assert.deepEqual(paths, ['peers', 'health']);
  assert.equal((await client.peer(client.peerId)).health, 'healthy');
});

const FIRST_USES = {
  message: (client) => client.send(client.peerId, 1),
  group: (client) => client.publish('group', 1),
  async watch(client) {
    const watch = client.watch();
    await until(() => watch.state === 'live', 'the list');
    await client.send(client.peerId, 1);
  },
};
for (const [name, use] of Object.entries(FIRST_USES))
  testOf(`one refusal during a restart does not block WebSockets: ${name}`, async (keep) => {
    const proxy = keep(await proxyOf(nodes.n0));
    proxy.failsUpgrades = 1;
    await use(keep(await create({ endpoints: proxy.url })));
    assert(proxy.failsUpgrades < 0);
  });

testOf('groups report a WebSocket that is refused although HTTP works', async (keep) => {
  const proxy = keep(await proxyOf(nodes.n0));
  proxy.letsUpgrade = false;
  const client = keep(await create({ endpoints: proxy.url }));
  assert.equal((await errorOf(client.publish('group', 1))).code, 'no-websocket');
});

testOf('who writes while the nodes stop, one after the other, notices nothing', async (keep) => {
  const writer = keep(await staying());
  const reader = keep(await staying({ endpoints: nodes.n2 }));
  let sent = 0;
  let isOver = false;
  const writing = Promise.all([1, 2, 3].map(async () => {
    while (!isOver) {
      await writer.client.send(reader.client.peerId, 1);
      sent += 1;
    }
  }));
  for (const name of ['n0', 'n1']) {
    const before = sent;
    await until(() => sent > before + 20, 'some are sent');
    await order(name, 'stop');
    await order(name, 'start');
  }
  isOver = true;
  await writing;
  await until(() => told(reader.events, 'message').length >= sent, 'all of them');
  assert.equal(told(reader.events, 'message').length, sent, 'each once');
  assert.deepEqual(told(writer.events, 'error'), []);
});

testOf('what cannot be sent says why', async (keep) => {
  const client = keep(await create()); /* send() registers the peer first */
  const nobody = await errorOf(client.send('nobody', 1));
  assert.deepEqual([nobody.code, nobody.message], ['unknown-peer', 'nobody: unknown peer']);
  const deaf = keep(await create({ peerId: someId('deaf') }));
  await deaf.register();
  await until(() => client.peer(deaf.peerId), 'it is known');
  const error = await errorOf(client.send(deaf.peerId, 1));
  assert.match(error.message,
    /^deaf-.*: the message was not delivered, because the peer is registered but not connected/);
  assert.equal(error.code, 'unavailable');
  assert.equal((await errorOf(client.send(deaf.peerId, undefined))).field, 'data');
  assert.equal((await errorOf(client.send(deaf.peerId, 'ü'.repeat(1 << 20)))).field, 'data');
  assert.equal((await errorOf(client.connect(deaf.peerId))).code, 'no-webrtc');
});

testOf('a closed client does nothing any more, whatever it is asked for', async (keep) => {
  const { client, events } = keep(await staying());
  client.close();
  const before = events.length;
  assert.equal((await errorOf(client.send('anybody', 1))).code, 'aborted');
  await client.startHeartbeat();
  assert.deepEqual([client.isHeartbeating, events.length], [false, before]);
});

testOf('a message that waits for the registration does not bring back what was ended meanwhile',
       async (keep) => {
  const client = keep(await create());
  const sending = errorOf(client.send('anybody', 1));
  await client.deregister();
  assert.equal((await sending).code, 'aborted');
  assert.deepEqual([client.state, await client.peer(client.peerId)], ['ended', null]);
});

/* --- Groups -------------------------------------------------------------------------------- */

testOf('what cannot be joined or published says why, and changes nothing', async (keep) => {
  const [client, other] = [keep(await create()), keep(await create())];
  const room = someId('room');
  const heard = [];
  await client.join(room, ({ data }) => heard.push(data));
  const refused = await errorOf(client.join('', () => {}));
  assert.deepEqual([refused.code, refused.status], ['refused', 400]);
  assert.equal((await errorOf(client.join(room))).field, 'listener');
  assert.equal((await errorOf(client.publish(room))).field, 'data');
  assert.equal((await errorOf(client.publish(room, 'ü'.repeat(1 << 20)))).field, 'data');
  await other.publish(room, 1);
  await until(() => heard.length === 1, 'the first listener is still there');
  client.close();
  assert.equal((await errorOf(client.join(room, () => {}))).code, 'aborted');
  await until(async () => await other.publish(room, 1) === 0, 'it has left');
});
