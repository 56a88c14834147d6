// SPDX-License-Identifier: Apache-2.0
/* room_module.test.mjs - tests joinRoom() of aurora_room.js with real nodes, and no other member */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { createHash } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { create, endpoints, nobody, nodes, order, packageUrl, serverOf, someId, tcpServerOf, until }
  from '../support.mjs';

const moduleUrl = new URL('aurora_room.js', packageUrl);
const { AuroraError, joinRoom } = await import(moduleUrl);
const groupOf = (name) => `aurora-room-${createHash('sha256').update(name).digest('hex')}`;

/** Returns a list to which each new WebSocket of this test is added. */
function recordSockets(t) {
  const sockets = [], { WebSocket } = globalThis;
  globalThis.WebSocket = class extends WebSocket {
    constructor(url, options) {
      super(url, options);
      sockets.push(Object.assign(this, { target: new URL(url), isClosed: false }));
    }

    close(code) {
      this.isClosed = true;
      super.close(code);
    }
  };
  t.after(() => { globalThis.WebSocket = WebSocket; });
  return sockets;
}

test('a program without WebRTC gets an error', () =>
  assert.rejects(joinRoom(endpoints, 'name'), (error) =>
    error instanceof AuroraError && error.code === 'no-webrtc'));

test('the errors name the option RTCPeerConnection', async () => {
  const client = await create();
  for (const start of [() => joinRoom(endpoints, 'name'), () => client.connect('other')])
    await assert.rejects(start, { code: 'no-webrtc', message: /option RTCPeerConnection/ });
  await client.close();
  const error = { code: 'invalid', field: 'RTCPeerConnection' };
  for (const RTCPeerConnection of [{}, null, 'werift']) {
    await assert.rejects(joinRoom(endpoints, 'name', { RTCPeerConnection }), error);
    await assert.rejects(async () => create({ RTCPeerConnection }), error);
  }
});

test('both ways to join refuse bad options', async () => {
  globalThis.RTCPeerConnection = class {};
  const client = await create();
  for (const join of [joinRoom.bind(null, endpoints), client.joinRoom.bind(client)]) {
    await assert.rejects(join(''), { code: 'invalid', field: 'name' });
    for (const [options, field] of [
      [{ nickname: 'x' }, 'nickname'], ['secret', 'options'], [{ metadata: 'x' }, 'metadata'],
      [{ metadata: { name: 'é'.repeat(507) } }, 'metadata'], [{ maxBytes: '1' }, 'maxBytes'],
      [{ password: '' }, 'password'], [{ password: null }, 'password'], [{ admit: true }, 'admit'],
    ]) await assert.rejects(join('name', options), { code: 'invalid', field });
    await (await join('name', { metadata: { name: `${'é'.repeat(506)}x` } })).leave();
  }
  await assert.rejects(client.joinRoom('name', { apiKey: 'x' }), { field: 'apiKey' });
  await assert.rejects(joinRoom('ftp://x', 'name'), { field: 'endpoint' });
  await Promise.all(['one', 'two'].map(client.joinRoom, client));
  await client.close();
});

test('a list of sites gets no token from the environment', async (t) => {
  const folder = mkdtempSync(`${tmpdir()}/aurora-token-`), { env } = process, seen = [];
  writeFileSync(`${folder}/token`, 'from-file');
  process.env = { ...env, AURORA_API_KEY_FILE: `${folder}/token`, AURORA_API_KEY: 'from-variable' };
  const server = createServer(({ url, headers }, response) => {
    seen.push(JSON.stringify([url, headers]));
    response.writeHead(401, { 'Content-Type': 'application/json' })
      .end('{"error":"access token: missing"}');
  });
  t.after(() => {
    process.env = env;
    server.close();
    rmSync(folder, { recursive: true });
  });
  await new Promise((resolve) => server.listen(0, '127.0.0.1', resolve));
  const base = `http://127.0.0.1:${server.address().port}`;
  const join = (site) => joinRoom(site, 'name', { RTCPeerConnection: class {} });
  const error = await join([`${base}/a`, `${base}/b/access_token=own`]).catch((cause) => cause);
  assert.deepEqual(seen.filter((text) => /from-(file|variable)/.test(text)), []);
  assert.ok(seen.every((text) => text.includes('own') === text.startsWith('["/b')));
  assert.match(error.message, /\/a: access token.*\/b: access token.*pass `apiKey`/);
  await assert.rejects(join(base), { code: 'forbidden' });
  assert.match(seen.join(), /from-file/);
});

test('a refused token is named', async () => {
  const server = createServer(({ url }, response) => {
    response.statusCode = url === '/health' ? 200 : 401;
    response.end(url === '/health' ? '{}' : '{"error":"access token: invalid"}');
  });
  await new Promise((resolve) => server.listen(0, '127.0.0.1', resolve));
  await assert.rejects(joinRoom(`127.0.0.1:${server.address().port}`, 'name', { apiKey: 'x' }),
                       { code: 'forbidden', message: /access token/ })
    .finally(() => server.close().closeAllConnections());
});

test('a program exits after it has left, or has failed to join', async () => {
  const script = `
    globalThis.RTCPeerConnection = class {};
    const { joinRoom } = await import('${moduleUrl}');
    await (await joinRoom('${endpoints[0]}', 'name')).leave();
    await joinRoom('${endpoints[0]}/wrong', 'name').catch((error) => console.log(error.name));`;
  const { stdout } = await promisify(execFile)(
    process.execPath, ['--input-type=module', '-e', script], { timeout: 60000 });
  assert.equal(stdout, 'AuroraError\n');
});

test('a program exits after it has left, although other sites hang or are down', async (t) => {
  const hanging = await tcpServerOf(() => {});
  t.after(hanging.close);
  const sites = [hanging.url, hanging.url.replace('http', 'https'), await nobody(), endpoints[0]];
  const script = `
    globalThis.RTCPeerConnection = class {};
    const { joinRoom } = await import('${moduleUrl}');
    await (await joinRoom(${JSON.stringify(sites)}, 'name')).leave();
    /* Node.js would end a hanging attempt to connect by itself, with this error. */
    const { subscribe } = await import('node:diagnostics_channel');
    subscribe('undici:client:connectError', ({ error }) =>
      error.code === 'UND_ERR_CONNECT_TIMEOUT' && console.error(error.code));`;
  const { stderr } = await promisify(execFile)(
    process.execPath, ['--input-type=module', '-e', script], { timeout: 60000 });
  assert.equal(stderr, '');
});

test('a token in a URL goes only to that site, and a refusal by all is named', async (t) => {
  const tokens = [new Set(), new Set()];
  const sites = await Promise.all(tokens.map((seen) => serverOf(({ headers }, response) => {
    seen.add(headers['x-api-key']);
    response.writeHead(401).end('{"error":"access token: invalid"}');
  })));
  t.after(() => sites.forEach(({ close }) => close()));
  const sockets = recordSockets(t);
  await assert.rejects(joinRoom([`${sites[0].url}/access_token=one`, sites[1].url], 'name'),
                       { code: 'forbidden', message: /access token/ });
  assert.deepEqual(tokens, [new Set(['one']), new Set([undefined])]);
  for (const { target: url } of sockets)
    assert.equal(url.searchParams.has('access_token'), sites[0].url.endsWith(url.port));
});

test('the nodes of one cluster get one WebSocket', async (t) => {
  const sockets = recordSockets(t), observer = await create(), name = someId('room'), hellos = [];
  t.after(() => observer.close());
  await observer.join(groupOf(name), ({ data }) => hellos.push(data));
  const room = await joinRoom(endpoints.map((url) => url.replace('127.0.0.1', 'localhost')), name);
  t.after(() => room.leave());
  const open = () =>
    sockets.filter(({ target, isClosed }) => target.hostname === 'localhost' && !isClosed);
  await until(() => hellos.length > 1 && open().length === 1, 'one is left', 30000);
});

test('a member greets again through another node', async () => {
  const name = someId('room'), seen = [], observer = await create({ endpoints: [nodes.n1] });
  await observer.join(groupOf(name), ({ data }) => seen.push(data));
  const room = await joinRoom([nodes.n0, nodes.n1], name, { metadata: { name: 'anna' } });
  await order('n0', 'kill');
  seen.length = 0;
  await until(() => observer.publish(`${groupOf(name)}-${room.memberId}`, {}).catch(() => 0)
    .then((count) => count > 0 && seen.length > 0), 'the member is back', 30000);
  assert.deepEqual([seen[0].member, seen[0].version], [room.memberId, 2]);
  await room.leave();
  await observer.close();
});
