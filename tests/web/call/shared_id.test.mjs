// SPDX-License-Identifier: Apache-2.0
/* shared_id.test.mjs - several tabs with one peer ID, against real nodes */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { World } from '../rtc/world.mjs';
import { Identity, create, endpoints, errorOf, everywhere, someId, storageMade, until }
  from '../support.mjs';

const LIMIT = { timeout: 60000 };

async function staying(context, options) {
  const client = await create(options);
  context.after(() => client.close());
  await client.startHeartbeat();
  await client.registered;
  await everywhere(client.peerId);
  return client;
}

/** Returns a class of connections that make offers, and reach nobody. */
function mockConnections(context) {
  const world = new World(1), { page } = world.add('tab');
  const timer = setInterval(() => world.clock.advance(50), 50);
  context.after(() => clearInterval(timer));
  return function Connection(configuration) {
    return page.options.createConnection(configuration);
  };
}

for (const [where, at] of [['the same node', 0], ['another node', 1]])
  test(`connect() names a newer tab at ${where} as the cause`, LIMIT, async (context) => {
    globalThis.RTCPeerConnection = mockConnections(context);
    const shared = { peerId: someId(), leaseToken: 'shared' };
    const callee = await staying(context, {});
    const older = await staying(context, { ...shared, endpoints: endpoints[0] });
    await staying(context, { ...shared, endpoints: endpoints[at] });
    const error = await errorOf(older.connect(callee.peerId));
    assert.equal(error.code, 'conflict');
    assert.ok(error.message.includes(shared.peerId), error.message);
  });

test('a callee that does not answer still causes a timeout', LIMIT, async (context) => {
  globalThis.RTCPeerConnection = mockConnections(context);
  const callee = await staying(context, { admit: () => new Promise(() => {}) });
  callee.on('connection', () => {});
  const caller = await staying(context, {}), messages = [];
  caller.on('message', (message) => messages.push(message));
  const error = await errorOf(caller.connect(callee.peerId, { timeout: 7000 }));
  assert.deepEqual([error.code, messages], ['timeout', []]);
});

/** Returns an identity that never repeats its signature for the lease, as in Safari. */
async function randomizedIdentity() {
  const identity = await Identity.create();
  let count = 0;
  return {
    peerId: identity.peerId,
    sign: async (bytes) => (new TextDecoder().decode(bytes) === 'lease'
      ? String(++count).padStart(128, '0') : identity.sign(bytes)),
  };
}

test('with randomized signatures, a lease outlasts a closed tab', LIMIT, async (context) => {
  const options = { identity: await randomizedIdentity(), tokenStorage: storageMade() };
  const first = await staying(context, options);
  await (await staying(context, options)).close();
  const { leaseToken } = first;
  assert.equal((await staying(context, options)).leaseToken, leaseToken);
});

test('with randomized signatures, simultaneous tabs share a lease', LIMIT, async (context) => {
  const options = { identity: await randomizedIdentity(), tokenStorage: storageMade() };
  const tabs = await Promise.all([staying(context, options), staying(context, options)]);
  assert.equal(tabs[0].leaseToken, tabs[1].leaseToken);
});

test('tabs share a lease again after the storage has lost its token', LIMIT, async (context) => {
  const options = { identity: await randomizedIdentity(), tokenStorage: storageMade() };
  const first = await staying(context, options);
  options.tokenStorage.kept.clear();
  const second = await staying(context, options);
  await until(() => first.leaseToken === second.leaseToken, 'the tabs have one token');
});

test('a lease token of the program wins over the stored one', LIMIT, async (context) => {
  const options = { identity: await Identity.create(), tokenStorage: storageMade() };
  await (await staying(context, options)).close();
  assert.equal((await staying(context, { ...options, leaseToken: 'own' })).leaseToken, 'own');
});
