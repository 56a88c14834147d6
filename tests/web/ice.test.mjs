// SPDX-License-Identifier: Apache-2.0
/* ice.test.mjs - ice.js selects few relays and renews them, in simulated time */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { loadIceConfig } from '../../clients/web/ice.js';

const SEED = Number(process.env.SEED ?? 1);
const SITE = 'https://site.example';
const MINUTE_MS = 60000, HOUR_MS = 60 * MINUTE_MS;

/* A site, and a page's clock. `wallMs` can jump while the timers stand still, as during sleep. */
function simulate(t, hosts = ['a', 'b', 'c']) {
  const world = { hosts, hasTls: true, wallMs: 1e12, requests: [], fault: null };
  let state = SEED;
  t.mock.method(Math, 'random', () => (state = state * 48271 % 2147483647) / 2147483647);
  t.mock.timers.enable({ apis: ['setTimeout', 'setInterval'] });
  t.mock.method(Date, 'now', () => world.wallMs);
  const warn = t.mock.method(console, 'warn', () => {});
  world.warnings = () => warn.mock.calls.map((call) => call.arguments[0]);
  t.mock.method(globalThis, 'fetch', async (url, options) => {
    world.requests.push({ url: String(url), headers: options.headers });
    if (world.fault) return world.fault(options);
    const login = { username: String(world.wallMs + 12 * HOUR_MS), credential: 'secret' };
    return reply(200, { ice_servers: world.hosts.flatMap((host) => [
      { urls: [`stun:${host}:3478`] },
      { urls: [`turn:${host}:3479`, `turn:${host}:3479?transport=tcp`], ...login },
      ...world.hasTls ? [{ urls: [`turns:${host}:5349?transport=tcp`], ...login },
        { urls: [`turns:${host}:443?transport=tcp`], ...login }] : [],
    ]) });
  });
  world.advance = async (ms) => {
    for (let passedMs = 0; passedMs < ms; passedMs += 1000) {
      world.wallMs += 1000;
      t.mock.timers.tick(1000);
      await new Promise(setImmediate);
    }
  };
  world.isValid = ({ iceServers }) => relaysOf({ iceServers }).length === 2 &&
    iceServers.slice(-2).every(({ username }) => Number(username) > world.wallMs);
  return world;
}

const reply = (status, body) => ({ status, json: async () => body ?? JSON.parse('<html>') });
const urlsOf = ({ iceServers }) => iceServers.map(({ urls }) => urls);
const relaysOf = (config) => urlsOf(config).filter((url) => url.startsWith('turn'));
const hostsOf = (config) => relaysOf(config).map((url) => url.split(':')[1]);

test('one host gives a relay over UDP and one on port 443', async (t) => {
  simulate(t, ['a']);
  const config = await loadIceConfig(SITE);
  assert.deepEqual(urlsOf(config), ['stun:a:3478', 'turn:a:3479', 'turns:a:443?transport=tcp']);
  assert.equal(config.iceServers[2].credential, 'secret');
});

test('a site without TLS relays gives one over TCP', async (t) => {
  simulate(t, ['a']).hasTls = false;
  assert.deepEqual(relaysOf(await loadIceConfig(SITE)),
    ['turn:a:3479', 'turn:a:3479?transport=tcp']);
});

test(`pages use all hosts, and each page uses two (seed ${SEED})`, async (t) => {
  simulate(t);
  const pairs = new Set();
  for (let page = 0; page < 200; page++) {
    const config = await loadIceConfig(SITE);
    assert.equal(config.iceServers.length, 4);
    pairs.add(hostsOf(config).join(''));
  }
  assert.deepEqual([...pairs].sort(), ['ab', 'ac', 'ba', 'bc', 'ca', 'cb']);
});

test('a shallow copy stays valid, with a request every five minutes', async (t) => {
  const world = simulate(t), copy = { ...await loadIceConfig(SITE) };
  await world.advance(13 * HOUR_MS);
  assert.ok(world.isValid(copy));
  assert.equal(world.requests.length, 1 + 13 * 12);
  assert.deepEqual(world.warnings(), []);
});

test('the credentials are valid a second after a long sleep', async (t) => {
  const world = simulate(t), config = await loadIceConfig(SITE);
  world.wallMs += 13 * HOUR_MS;
  assert.ok(!world.isValid(config));
  await world.advance(1000);
  assert.ok(world.isValid(config));
});

test('a clock that is set back does not postpone the renewal', async (t) => {
  const world = simulate(t);
  await loadIceConfig(SITE);
  world.wallMs -= 24 * HOUR_MS;
  await world.advance(5 * MINUTE_MS);
  assert.equal(world.requests.length, 2);
});

test('a host that the site stops listing is replaced within five minutes', async (t) => {
  const world = simulate(t), config = await loadIceConfig(SITE);
  world.hosts = world.hosts.filter((host) => !hostsOf(config).includes(host));
  await world.advance(5 * MINUTE_MS);
  assert.deepEqual(hostsOf(config), [world.hosts[0], world.hosts[0]]);
});

test(`a dead host that stays listed is not used for good (seed ${SEED})`, async (t) => {
  const world = simulate(t), config = await loadIceConfig(SITE), overTls = new Set();
  for (let renewal = 0; renewal < 30; renewal++) {
    overTls.add(hostsOf(config)[1]);
    await world.advance(5 * MINUTE_MS);
  }
  assert.ok(overTls.size > 1);
});

const FAULTS = {
  'Failed to fetch': () => { throw new TypeError('Failed to fetch'); },
  'status 503': () => reply(503),
  'status 200': () => reply(200),
  'status 403: not permitted': () => reply(403, { error: 'not permitted' }),
  aborted: ({ signal }) => new Promise((_, reject) => {
    signal.onabort = () => reject(new Error('aborted'));
  }),
  'in maintenance': () => reply(200, { ice_servers: [], no_turn_because: 'in maintenance' }),
};

for (const [cause, fault] of Object.entries(FAULTS)) {
  const recoveryMs = { aborted: 6000, 'in maintenance': 30000 }[cause] ?? 3000;

  test(`a page starts with one warning, and gets its relays later: ${cause}`, async (t) => {
    const world = simulate(t);
    world.fault = fault;
    const loading = loadIceConfig(SITE);
    await world.advance(MINUTE_MS);
    const config = await loading;
    assert.deepEqual(config, { iceServers: [] });
    assert.equal(world.warnings().length, 1);
    assert.match(world.warnings()[0], new RegExp(cause));
    assert.ok(world.requests.length <= 2 + MINUTE_MS / recoveryMs);
    world.fault = null;
    await world.advance(recoveryMs);
    assert.ok(world.isValid(config));
  });

  test(`a failed renewal keeps the relays: ${cause}`, async (t) => {
    const world = simulate(t), config = await loadIceConfig(SITE);
    world.fault = fault;
    await world.advance(10 * MINUTE_MS);
    assert.ok(world.isValid(config));
  });
}

test('a site without relays still gives its STUN servers', async (t) => {
  simulate(t).fault = () => reply(200, { ice_servers: [{ urls: ['stun:a:3478'] }] });
  assert.deepEqual(urlsOf(await loadIceConfig(SITE)), ['stun:a:3478']);
});

test('each request has the token and the path of the site', async (t) => {
  const world = simulate(t);
  await loadIceConfig(`${SITE}/aurora/`, { apiKey: 'token' });
  await world.advance(5 * MINUTE_MS);
  const request = { url: `${SITE}/aurora/v1/ice`, headers: { 'X-Api-Key': 'token' } };
  assert.deepEqual(world.requests, [request, request]);
});

test('a site that is not an HTTP URL is rejected', async () => {
  for (const site of [undefined, 'site.example', 'site.example:443', 'wss://site.example']) {
    await assert.rejects(loadIceConfig(site), { name: 'TypeError', message: /^site must be/ });
  }
});
