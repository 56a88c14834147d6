// SPDX-License-Identifier: Apache-2.0
/* options.test.mjs - every function with options accepts the declared ones, and refuses others */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { after, test } from 'node:test';
import { RoomWorld } from '../rtc/room_world.mjs';
import { DiscoveryClient, aurora, create, endpoints, errorOf, packageUrl } from '../support.mjs';

const { joinRoom } = await import(new URL('aurora_room.js', packageUrl));
const { loadIceConfig } = await import(new URL('ice.js', packageUrl));
const types = ['aurora', 'aurora_room', 'aurora_wasm_client', 'ice']
  .map((name) => readFileSync(new URL(`${name}.d.ts`, packageUrl), 'utf8')).join('')
  .replace(/\/\*[^]*?\*\//g, '');

/** Returns the members' names of an inline type, a Pick, or the interfaces that it mentions. */
function namesOf(type) {
  const all = (pattern, text = type) => [...text.matchAll(pattern)].map((match) => match[1]);
  if (type.startsWith('{')) return all(/(\w+)\??:/g);
  if (type.startsWith('Pick')) return all(/'(\w+)'/g);
  return all(/([A-Z]\w+)/g).flatMap((name) => {
    const [, parents, body] =
      new RegExp(`interface ${name} (.*)\\{$([^]*?)^\\}`, 'm').exec(types) ?? [];
    return body ? [...namesOf(parents), ...all(/^ {2}(\w+)\??:/gm, body)] : [];
  });
}

/** The options' names by function. A method's name starts with that of its class or interface. */
const declared = new Map();
const SIGNATURE = /(\w+)\([^;]*?\b(?:options|changes|filter)\??: ([^)]*)\)/g;
for (const match of types.matchAll(SIGNATURE)) {
  const [, kind, owner] = [...types.slice(0, match.index + match[1].length)
    .matchAll(/^export (function|class|interface) (\w+)/gm)].at(-1);
  const name = kind === 'function' ? owner : `${owner}.${match[1]}`;
  declared.set(name, [...declared.get(name) ?? [], ...namesOf(match[2])]);
}

const client = await create({ RTCPeerConnection: class {} });
after(() => client.close());
await client.send(client.peerId, 'queued', { wait: true });
const message = await client.receive();
const world = new RoomWorld(1), [{ room }] = [1, 2].map((id) => world.join(undefined, id));
await world.clock.advance(3000);
const [channel] = room.members.values();
const handler = () => {};

const onClient = (name, ...args) =>
  [`DiscoveryClient.${name}`, (options) => client[name](...args, options)];
const CALLS = new Map([
  ['DiscoveryClient.constructor', (options) => new DiscoveryClient(options)],
  ['DiscoveryClient.create', (options) => DiscoveryClient.create(options)],
  ['create_discovery_client', (options) => aurora.create_discovery_client(endpoints, options)],
  ['discovery_find_peers', (filter) => aurora.discovery_find_peers(endpoints[0], 'a', [], filter)],
  ['joinRoom', (options) => joinRoom(endpoints, 'name', options)],
  ['loadIceConfig', (options) => loadIceConfig(endpoints[0], options)],
  ['DiscoveryClient.parts', (options) => client.parts('db', 1, options).next()],
  ['ReceivedMessage.reject', (options) => message.reject(options)],
  ['TransferMethods.sendBytes', (options) => channel.sendBytes(new Uint8Array(1), options)],
  ['TransferMethods.receiveBytes', (options) => channel.receiveBytes(options)],
  ['TransferMethods.request', (options) => channel.request(1, options)],
  ['TransferMethods.parts', (options) => channel.parts(1, options).next()],
  ['Pool.request', (options) => client.pool('db').request(1, options)],
  ['Pool.parts', (options) => client.pool('db').parts(1, options).next()],
  ['Room.send', (options) => room.send(1, options)],
  ['Room.handleRequests', (options) => room.handleRequests(handler, options)],
  onClient('register'), onClient('get', '/health'), onClient('send', 'peer', 1),
  onClient('receive'), onClient('ask', 'db', 1), onClient('connect', 'peer'),
  onClient('joinRoom', 'name'), onClient('drain'),
  ...['discover', 'choose', 'waitFor', 'watch'].map((name) => onClient(name, 'db')),
  ...['consume', 'answer', 'handleRequests'].map((name) => onClient(name, handler)),
]);

test('the test calls every function that is declared with options', () => {
  assert.deepEqual([...declared.keys()].sort(), [...CALLS.keys()].sort());
});

for (const [name, call] of CALLS)
  test(`${name} refuses only the option that is not declared`, async () => {
    assert(declared.get(name).length > 0);
    /* The names are checked in order, and before their values. */
    const options = Object.fromEntries([...declared.get(name), 'bogus'].map((one) => [one, null]));
    await assert.rejects(async () => call(options), { message: /^bogus: unknown/ });
  });

test('the error says what to write instead', async () => {
  for (const [call, advice] of [
    ...['discover', 'choose', 'waitFor', 'watch'].map((name) =>
      [() => client[name]('db', { metadata: {} }), /first argument: \{ archetypes, metadata \}/]),
    [() => client.ask('db', 1, { exclude: 'a' }), /first argument: \{ archetypes, exclude \}/],
    [() => client.choose({ cached: true }), /among the options/],
    [() => client.choose({ archetype: 'db' }), /did you mean "archetypes"/],
    [() => client.waitFor('db', 5000), /must be an object with any of timeout, signal/],
    [() => client.register({ peerId: 'a' }), /constructor/],
    [() => create({ peer_id: 'a' }), /did you mean "peerId"/],
    [() => create({ metdaata: {} }), /did you mean "metadata"/],
  ]) {
    const error = await errorOf(Promise.resolve().then(call));
    assert.equal(error.code, 'invalid');
    assert.match(error.message, advice);
  }
});

test('a method without options refuses them', async () => {
  for (const [name, ...args] of [['messages'], ['states'], ['health'], ['peer', 'a'],
    ['publish', 'group', 1], ['join', 'group', handler], ['setHealth', 'healthy', 'why'],
    ['setMaintenance', false, 'why']])
    await assert.rejects(async () => client[name](...args, { timeout: 1 }),
                         { code: 'invalid', message: `options: ${name}() takes none` });
  await Promise.all([client.peerId].map(client.peer, client));
});
