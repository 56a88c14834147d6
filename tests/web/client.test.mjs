// SPDX-License-Identifier: Apache-2.0
/* client.test.mjs - tests DiscoveryClient with three real nodes: leases, identities, searches */
import assert from 'node:assert/strict';
import { webcrypto } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { DiscoveryClient, Identity, create, endpoints, errorOf, eventsOf, everywhere,
         packageUrl, someId, storageMade } from './support.mjs';

test('a token is kept, and found again', async () => {
  const tokenStorage = storageMade();
  const client = await create({ tokenStorage });
  await client.register();
  assert.equal(tokenStorage.getItem(`aurora-lease:${client.peerId}`), client.leaseToken);
  const reloaded = await create({ peerId: client.peerId, tokenStorage });
  await reloaded.register({ port: 9 });
  await reloaded.deregister();
  assert.equal(tokenStorage.kept.size, 0);
});

/* --- The class ------------------------------------------------------------------------------- */

test('the client extends only the emitter, and declares all its members', async () => {
  const types = readFileSync(new URL('aurora.d.ts', packageUrl), 'utf8');
  const [declared] = /^export class DiscoveryClient [^]*?^}/m.exec(types);
  const names = [await create(), DiscoveryClient.prototype].flatMap(Object.getOwnPropertyNames);
  const isDeclared = (name) => new RegExp(`^  (readonly )?${name}[(:]`, 'm').test(declared);
  assert.deepEqual(names.filter((name) => !isDeclared(name)), ['on', 'once']);
  assert.equal(Object.getPrototypeOf(DiscoveryClient).name, 'Emitter');
});

test('a registration has the fields that a subclass declares or a program assigns', async (t) => {
  class Service extends DiscoveryClient {
    archetypes = ['declared'];
    ttlSeconds = 77;
    socket = 'a name that the library leaves to programs';
  }
  const client = new Service({ endpoints });
  t.after(() => client.close());
  const assigned = { peerId: someId(), address: 'a.test', port: 81, metadata: { n: 1 }, weight: 3 };
  Object.assign(client, assigned);
  await client.startHeartbeat();
  await client.registered;
  const record = await client.peer(assigned.peerId);
  assert.deepEqual(record, { ...record, archetypes: ['declared'], ttl_seconds: 77, port: 81,
                             address: 'a.test', metadata: { n: 1 }, weight: 3 });
});

test('a change that is refused leaves the fields and the check as they were', async (t) => {
  const client = await create({ port: 81 });
  t.after(() => client.close());
  await errorOf(client.register({ port: 82, ttlSeconds: 20, check: { intervalSeconds: 0 } }));
  await client.register();
  const { port, ttl_seconds: ttl, check } = await client.peer(client.peerId);
  assert.deepEqual([port, ttl, check], [81, 120, undefined]);
});

test('a change that is forbidden is not part of the next registration', async (t) => {
  const owner = await create({ tokenStorage: storageMade() });
  await owner.register();
  await everywhere(owner.peerId);
  const client = await create({ peerId: owner.peerId, leaseToken: 'f'.repeat(32),
                                metadata: { n: 1 } });
  t.after(() => Promise.all([client.close(), owner.close()]));
  assert.equal((await errorOf(client.register({ metadata: { n: 2 } }))).code, 'forbidden');
  client.leaseToken = owner.leaseToken;
  await client.register();
  assert.deepEqual((await client.peer(client.peerId)).metadata, { n: 1 });
});

/* --- Identity -------------------------------------------------------------------------------- */

test('a signature is accepted, and stands for the peer everywhere', async () => {
  const client = await create({ identity: true, archetypes: ['b', 'a', 'b'],
                                metadata: { 'ключ': '🍅', n: 1.5 } });
  assert(client.isSelfCertified);
  assert.match(client.peerId, /^ed25519:[0-9a-f]{64}$/);
  await client.register();
  for (const record of await everywhere(client.peerId)) {
    assert.equal(record.issued_by, 'self');
    assert.deepEqual(record.archetypes, ['b', 'a']);
    assert.equal(record.address, 'unreachable.invalid');
  }
  const { peer_version: before } = await client.peer(client.peerId);
  await client.register({ address: '192.0.2.1', port: 80 });
  const { address, peer_version: after } = await client.peer(client.peerId);
  assert.equal(address, '192.0.2.1');
  assert(after > before);
});

test('nobody else can register under a key', async () => {
  const client = await create({ identity: true });
  const other = await Identity.create();
  const thief = await create({ identity: new Identity(other.keys, client.peerId.slice(8)) });
  assert.equal((await errorOf(thief.register())).code, 'forbidden');
  assert.equal((await errorOf((await create({ peerId: client.peerId })).register())).code,
               'forbidden');
});

test('an identity whose version is behind catches up', async () => {
  const identity = await Identity.create();
  const first = await create({ identity });
  await first.register();
  await everywhere(first.peerId);
  const now = Date.now;
  Date.now = () => now() - 86400000;
  try {
    const late = await create({ identity, leaseToken: first.leaseToken });
    await late.register({ port: 5 });
  } finally {
    Date.now = now;
  }
  assert.equal((await first.peer(first.peerId)).port, 5);
});

test('one\'s own keys will do', async () => {
  const keys = await webcrypto.subtle.generateKey({ name: 'Ed25519' }, true, ['sign', 'verify']);
  const client = await create({ identity: await Identity.of(keys) });
  await client.register();
  assert.equal((await client.peer(client.peerId)).issued_by, 'self');
});

test('without Ed25519 it says so, and registers as vouched', async () => {
  const subtle = webcrypto.subtle;
  const had = Object.getOwnPropertyDescriptor(globalThis, 'crypto');
  const lacking = { ...webcrypto, subtle: { generateKey: () => Promise.reject(new Error('no')) } };
  Object.defineProperty(globalThis, 'crypto', { value: lacking, configurable: true });
  const warn = console.warn;
  const warnings = [];
  console.warn = (text) => warnings.push(text);
  try {
    const peerId = someId();
    const client = new DiscoveryClient({ endpoints, peerId, identity: true });
    const events = eventsOf(client);
    await client.register();
    assert.equal(client.isSelfCertified, false);
    assert.equal(client.vouchedBecause.code, 'no-identity');
    assert.deepEqual(events.map(({ name }) => name), ['vouched', 'registered']);
    assert.equal(warnings.length, 1);
    assert.equal((await client.peer(peerId)).issued_by, 'home');
  } finally {
    console.warn = warn;
    if (had) Object.defineProperty(globalThis, 'crypto', had);
    else delete globalThis.crypto;
  }
  assert.equal(webcrypto.subtle, subtle);
});

/* --- Heartbeats ------------------------------------------------------------------------------ */

test('another token renews nothing, and a forgotten peer gets a new one', async () => {
  const client = await create();
  await client.register();
  const token = client.leaseToken;
  const other = await create({ peerId: client.peerId, leaseToken: 'wrong' });
  assert.equal((await errorOf(other.heartbeat())).code, 'forbidden');
  await (await create({ peerId: client.peerId, leaseToken: token })).deregister();
  await everywhere(client.peerId, false);
  await client.heartbeat();
  assert.notEqual(client.leaseToken, token);
  await client.deregister();
});
