// SPDX-License-Identifier: Apache-2.0
/* connections.test.mjs - how a Node.js program's connections are opened, and that they end */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { createSecureServer } from 'node:http2';
import { tmpdir } from 'node:os';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { nobody, nodes, packageUrl, someId, tcpServerOf } from '../support.mjs';

const run = promisify(execFile);
const KEY_SUFFIX = '258EAFA5-E914-47DA-95CA-C5AB0DC85B11';
/* Gives the program a dispatcher of its own, which prints each request's path. */
const OWN_DISPATCHER = `
  void Response;
  const key = Symbol.for('undici.globalDispatcher.2');
  globalThis[key] = globalThis[key].compose((dispatch) => (options, handler) => {
    console.log(options.path);
    return dispatch(options, handler);
  });`;

/** Runs a program, which must exit by itself and print no warning. Returns its output. */
async function outputOf(source, variables = {}) {
  const script = `import { DiscoveryClient } from '${packageUrl}aurora.js';
    import { joinRoom } from '${packageUrl}aurora_room.js';
    ${source}`;
  const { stdout, stderr } = await run(process.execPath, ['--input-type=module', '-e', script],
                                       { timeout: 30000, env: { ...process.env, ...variables } });
  assert.equal(stderr, '');
  return stdout;
}

/** Starts a server that accepts WebSockets, answers the first message, and then hangs. */
async function hangingNode(t, response) {
  const server = await tcpServerOf((socket) => socket.once('data', (request) => {
    const [, key] = /sec-websocket-key: (\S+)/i.exec(request);
    const proof = createHash('sha1').update(key + KEY_SUFFIX).digest('base64');
    socket.write('HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\n'
      + `Connection: Upgrade\r\nSec-WebSocket-Accept: ${proof}\r\n\r\n`);
    const text = Buffer.from(JSON.stringify({ ...response, call_reports: true }));
    socket.once('data', () => socket.write(Buffer.of(0x81, text.length, ...text)));
  }));
  t.after(server.close);
  return server.url;
}

for (const [what, prelude] of [['the default', ''], ['its own', OWN_DISPATCHER]]) {
  test(`a program with ${what} dispatcher exits although its node hangs`, async (t) => {
    const url = await hangingNode(t, { type: 'joined', id: '1' });
    assert.match(await outputOf(`${prelude}
      const client = await DiscoveryClient.create({ endpoints: '${url}' });
      await client.join('group', () => {});
      await client.close();
      console.log('closed');`), /closed\n$/);
  });

  test(`leaving with ${what} dispatcher ends although the node hangs`, async (t) => {
    const url = await hangingNode(t, {});
    assert.match(await outputOf(`${prelude}
      const { Socket } = await import('${packageUrl}src/transport/socket.js');
      const { nodejs } = await import('${packageUrl}src/nodejs/support.js');
      await (await Socket.open('${url}', { nodejs, pageCount: 0 }, () => {})).leave();
      console.log('left');`), /left\n$/);
  });
}

test('a closed WebSocket to a hanging node is released while the program runs', async (t) => {
  const url = await hangingNode(t, { type: 'joined', id: '1' });
  assert.equal(await outputOf(`
    const { subscribe } = await import('node:diagnostics_channel');
    const running = setInterval(() => {}, 1000);
    subscribe('net.client.socket', ({ socket }) =>
      socket.on('close', () => clearInterval(running)));
    const client = await DiscoveryClient.create({ endpoints: '${url}' });
    await client.join('group', () => {});
    await client.close();`), '');
});

test('a TLS handshake that hangs ends with its client', async (t) => {
  const server = await tcpServerOf(() => {});
  t.after(server.close);
  assert.equal(await outputOf(`
    const { subscribe } = await import('node:diagnostics_channel');
    /* Node.js would end a hanging attempt to connect by itself, with this error. */
    subscribe('undici:client:connectError', ({ error }) =>
      error.code === 'UND_ERR_CONNECT_TIMEOUT' && console.log(error.code));
    const endpoints = '${server.url.replace('http', 'https')}';
    const client = await DiscoveryClient.create({ endpoints });
    subscribe('undici:client:beforeConnect', () => setImmediate(() => client.close()));
    await client.join('group', () => {}).catch(() => {});`), '');
});

test('WebSockets and the requests of rooms use the dispatcher of the program', async () => {
  const paths = await outputOf(`${OWN_DISPATCHER}
    const sites = ['${nodes.n0}', '${await nobody()}'];
    await (await joinRoom(sites, 'name', { RTCPeerConnection: class {} })).leave();`);
  assert.match(paths, /^\/v1\/connect$/m);
  assert.match(paths, /^\/v1$/m);
});

test('a WebSocket goes through the proxy that Node.js was told to use', async (t) => {
  const requests = [];
  const proxy = await tcpServerOf((socket) => socket.once('data', (request) => {
    requests.push(String(request));
    socket.end('HTTP/1.1 403 Forbidden\r\nContent-Length: 0\r\n\r\n');
  }));
  t.after(proxy.close);
  assert.equal(await outputOf(`
    const client = await DiscoveryClient.create({ endpoints: '${nodes.n0}', deadlineMs: 500 });
    await client.join('group', () => {}).catch(() => console.log('refused'));
    await client.close();`, { NODE_USE_ENV_PROXY: '1', http_proxy: proxy.url, no_proxy: '',
                              NO_PROXY: '', NODE_NO_WARNINGS: '1' }), 'refused\n');
  assert.ok(requests.length > 0);
});

test('a WebSocket uses HTTP/1.1 although a proxy offers HTTP/2', async (t) => {
  const folder = mkdtempSync(`${tmpdir()}/aurora-tls-`), file = `${folder}/site.pem`;
  t.after(() => rmSync(folder, { recursive: true }));
  await run('openssl', ['req', '-x509', '-newkey', 'ed25519', '-nodes', '-keyout', file, '-out',
                        file, '-subj', '/CN=site', '-addext', 'subjectAltName=IP:127.0.0.1']);
  const pem = readFileSync(file), versions = new Set();
  const server = createSecureServer(
    { key: pem, cert: pem, allowHTTP1: true, settings: { enableConnectProtocol: true } },
    (_, response) => response.writeHead(404).end());
  for (const event of ['upgrade', 'connect'])
    server.on(event, (request, response) => {
      versions.add(request.httpVersion);
      response.destroy();
    });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => server.close());
  await outputOf(`
    const endpoints = 'https://127.0.0.1:${server.address().port}';
    const client = await DiscoveryClient.create({ endpoints, deadlineMs: 500 });
    await client.join('group', () => {}).catch(() => {});
    await client.close();`, { NODE_EXTRA_CA_CERTS: file });
  assert.deepEqual([...versions], ['1.1']);
});

test('a node is reached by a name whose first address is another one', async () => {
  const endpoints = nodes.n0.replace('127.0.0.1', 'localhost'), peerId = someId();
  assert.equal(await outputOf(`
    const { default: dns } = await import('node:dns');
    dns.lookup = (host, options, done) =>
      done(null, [{ address: '::1', family: 6 }, { address: '127.0.0.1', family: 4 }]);
    const client = await DiscoveryClient.create(
      { endpoints: '${endpoints}', peerId: '${peerId}', leaseToken: 'token' });
    await client.register();
    await client.publish('room', 'hello'); /* opens a WebSocket */
    console.log((await client.peer(client.peerId)).peer_id);
    await client.close();`), `${peerId}\n`);
});

test('a timer that is already due prints no warning', async () => {
  assert.equal(await outputOf(`
    const { setDeadline, setTimer } = await import('${packageUrl}src/base/timers.js');
    for (const start of [setTimer, setDeadline]) start(() => console.log('due'), -5);`),
  'due\ndue\n');
});
