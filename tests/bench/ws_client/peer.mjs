// SPDX-License-Identifier: Apache-2.0
/* peer.mjs - the sender or the recipient of tests/bench/node_websocket
 *
 * Usage: node peer.mjs MODULE own|ws NODE PEER_ID
 *
 * Each line of input is one run: {to, bytes, count, window}. The sender sends that many messages,
 * with `window` of them under way, and the recipient (without `to`) waits for them. Both then print
 * their CPU time and the elapsed time per message. */
import { createInterface } from 'node:readline';
import { WebSocket } from 'ws';

const [module, implementation, endpoints, peerId] = process.argv.slice(2);

/** `ws` with its fastest settings that follow RFC 6455. Like websocket.js, it writes all frames of
 * one tick together, and creates no event objects. */
class TunedWebSocket {
  #web;
  #socket;

  constructor(url) {
    this.#web = new WebSocket(url, { perMessageDeflate: false, skipUTF8Validation: true })
      .on('upgrade', ({ socket }) => { this.#socket = socket; })
      .on('open', () => this.onopen())
      .on('message', (data) => this.onmessage?.({ data: data.toString() }))
      .on('error', () => this.onerror?.())
      .on('close', (code, reason) => this.onclose?.({ code, reason: String(reason) }));
  }

  send(text) {
    if (!this.#socket.writableCorked) {
      this.#socket.cork();
      process.nextTick(() => this.#socket.uncork());
    }
    this.#web.send(text);
  }

  close(code) {
    this.#web.close(code);
  }
}

globalThis.WebSocket = implementation === 'ws' ? TunedWebSocket : undefined;
const { DiscoveryClient } = await import(module);
const client = new DiscoveryClient({ endpoints, peerId });
let missing = 0, onLast = () => {};
client.on('message', () => --missing === 0 && onLast());
await client.startHeartbeat();
await client.registered;

async function send({ to, bytes, count, window }) {
  const data = Buffer.alloc(bytes, 'x').toString();
  let left = count;
  await Promise.all(Array.from({ length: window }, async () => {
    while (left-- > 0) await client.send(to, data);
  }));
}

function receive({ count }) {
  missing = count;
  return new Promise((resolve) => { onLast = resolve; });
}

for await (const line of createInterface({ input: process.stdin })) {
  const run = JSON.parse(line), usage = process.cpuUsage(), began = performance.now();
  const ended = run.to ? send(run) : receive(run);
  console.log('"started"');
  await ended;
  const { user, system } = process.cpuUsage(usage);
  console.log(JSON.stringify({ cpu_us: (user + system) / run.count,
                               elapsed_us: 1000 * (performance.now() - began) / run.count }));
}
await client.close();
