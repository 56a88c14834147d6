// SPDX-License-Identifier: Apache-2.0
/* servers.mjs - helpers for tests: servers, a proxy in front of a node, and waiting for a
 * condition */
import { createServer, request as httpRequest } from 'node:http';
import { connect, createServer as createTcpServer } from 'node:net';

/** Starts an HTTP server without WebSockets. Returns its URL and two functions: cut() breaks all
 * connections, and close() stops the server. */
export async function serverOf(answer) {
  const server = createServer(answer);
  server.on('upgrade', (_, socket) => socket.destroy());
  return listening(server);
}

/** Starts a TCP server that passes each connection to `connected`. */
export async function tcpServerOf(connected) {
  const server = createTcpServer((socket) => {
    socket.on('error', () => {});
    connected(socket);
  });
  return listening(server);
}

async function listening(server) {
  const sockets = new Set();
  server.on('connection', (socket) => {
    sockets.add(socket);
    socket.on('close', () => sockets.delete(socket));
  });
  await new Promise((resolve) => server.listen(0, '127.0.0.1', resolve));
  const cut = () => {
    for (const socket of sockets) socket.destroy();
  };
  const close = () => {
    server.close();
    cut();
  };
  return { url: `http://127.0.0.1:${server.address().port}`, cut, close };
}

/**
 * Starts a proxy in front of a node. While `letsUpgrade` is false, it refuses WebSockets, as some
 * proxies do. It leaves the next `ignoresUpgrades` WebSockets unanswered. `upgrades` counts those
 * that it has accepted, `paths` lists the paths of all other requests, and cut() breaks all
 * connections.
 */
export async function proxyOf(node) {
  const { hostname: host, port } = new URL(node);
  const proxy = { letsUpgrade: true, ignoresUpgrades: 0, failsUpgrades: 0, upgrades: 0, paths: [] };
  const server = createServer((request, response) => {
    const { method, url: path, headers } = request;
    proxy.paths.push(path);
    const onwards = httpRequest({ host, port, method, path, headers }, (answer) => {
      response.writeHead(answer.statusCode, answer.headers);
      answer.pipe(response);
    });
    onwards.on('error', () => response.destroy());
    response.on('close', () => onwards.destroy());
    request.pipe(onwards);
  });
  server.on('upgrade', (request, socket) => {
    socket.on('error', () => {});
    if (proxy.ignoresUpgrades-- > 0) return;
    if (!proxy.letsUpgrade || proxy.failsUpgrades-- > 0) {
      const status = proxy.letsUpgrade ? '502 Bad Gateway' : '404 Not Found';
      socket.end(`HTTP/1.1 ${status}\r\nContent-Length: 0\r\n\r\n`);
      return;
    }
    proxy.upgrades++;
    const onwards = connect(port, host, () => {
      const lines = request.rawHeaders.map((text, i) => text + (i % 2 ? '\r\n' : ': ')).join('');
      onwards.write(`GET ${request.url} HTTP/1.1\r\n${lines}\r\n`);
      socket.pipe(onwards).pipe(socket);
    });
    onwards.on('error', () => socket.destroy());
    socket.on('close', () => onwards.destroy());
  });
  return Object.assign(proxy, await listening(server));
}

/** Returns a URL that nothing listens on. */
export async function nobody() {
  const server = await tcpServerOf(() => {});
  server.close();
  return server.url;
}

/** Waits until condition() returns a truthy value, and returns that value. Throws after `ms`. */
export async function until(condition, what, ms = 10000) {
  const end = Date.now() + ms;
  for (;;) {
    const value = await condition();
    if (value) return value;
    if (Date.now() > end) throw new Error(`not within ${ms} ms: ${what}`);
    await new Promise((resolve) => setTimeout(resolve, 5)); /* polling interval */
  }
}
