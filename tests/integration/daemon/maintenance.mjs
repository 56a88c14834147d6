// SPDX-License-Identifier: Apache-2.0
/* Runs JavaScript clients in Node.js while nodes are restarted, and reports every fault that they
 * notice.
 *
 * node maintenance.mjs PACKAGE, with the task on its input: {endpoints, ids, everybody,
 * pauseMs}.
 * Prints `ready`, then a line for each fault. When its input ends, it prints `done` with its
 * counts. */
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { pathToFileURL } from 'node:url';

const { DiscoveryClient } = await import(pathToFileURL(`${process.argv[2]}/aurora.js`).href);
const input = createInterface({ input: process.stdin });
const [line] = await once(input, 'line');
const { endpoints, ids, everybody, pauseMs } = JSON.parse(line);
const counts = { lists: 0, sent: 0, received: 0 };

const fault = (peerId, what) => console.log(`${peerId}: ${what}`);
console.warn = (text) => fault('console', text);

async function started(peerId, number) {
  const turned = endpoints.map((_, i) => endpoints[(i + number) % endpoints.length]);
  const client = await DiscoveryClient.create({
    endpoints: turned, peerId, port: 1, archetypes: ['maintained'], heartbeatMs: 5000,
  });
  client.on('message', () => { counts.received += 1; });
  client.on('error', ({ error, action }) => fault(peerId, `${action}: ${error.message}`));
  client.on('state', ({ state, reason }) => {
    if (state === 'lost') fault(peerId, `lost: ${reason}`);
  });
  await client.startHeartbeat();
  return client;
}

async function act(client, number) {
  const to = ids[(number + 1) % ids.length];
  try {
    const there = new Set((await client.discover()).map((peer) => peer.peer_id));
    const missing = everybody.filter((id) => !there.has(id));
    counts.lists += 1;
    if (missing.length > 0)
      fault(client.peerId, `${client.endpoint} does not list ${missing.length}: ${missing[0]}`);
    await client.send(to, { number });
    counts.sent += 1;
  } catch (error) {
    fault(client.peerId, `${error.code}: ${error.message}`);
  }
}

const clients = [];
for (const [number, peerId] of ids.entries()) {
  const client = await started(peerId, number);
  while (!client.isRegistered) await new Promise((resolve) => setTimeout(resolve, 1));
  clients.push(client);
}
console.log('ready');
await once(input, 'line'); /* the caller sends a line once all other clients are registered */
let isOver = false;
input.once('close', () => { isOver = true; });
for (let number = 0; !isOver; number = (number + 1) % clients.length) {
  const acting = act(clients[number], number);
  await Promise.race([acting, new Promise((resolve) => setTimeout(resolve, 1000))]);
  await new Promise((resolve) => setTimeout(resolve, pauseMs));
}
/* Wait for messages that are still in flight. */
for (let left = 100; left > 0 && counts.received < counts.sent; left -= 1)
  await new Promise((resolve) => setTimeout(resolve, 100));
console.log(`done ${JSON.stringify(counts)}`);
process.exit(0);
