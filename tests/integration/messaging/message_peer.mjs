// SPDX-License-Identifier: Apache-2.0
/* message_peer.mjs - a peer for tests of messages, with the styles callback, loop and send: see
 * message_peer.py */
import { writeSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { setTimeout as pause } from 'node:timers/promises';

const CRASH_MS = 300;
const { DiscoveryClient } = await import(process.env.MODULE);
const [style, trap, peerId, ...endpoints] = process.argv.slice(2);
const say = (text) => writeSync(1, `${text}\n`);
const client = await DiscoveryClient.create({ endpoints, peerId, address: '127.0.0.1' });
let count = 0;

/* Returns true if the loop should end. */
async function handle(data) {
  const number = ++count;
  await pause(trap === `crash:${number}` ? CRASH_MS : 1);
  if (trap === `crash:${number}`) process.exit(9);
  if (trap === `raise:${number}`) throw new Error('as planned');
  say(data);
  return trap === `break:${number}`;
}

async function read() {
  for await (const { data } of client.messages()) if (await handle(data)) await client.close();
}

async function obey() {
  for await (const line of createInterface({ input: process.stdin })) {
    const [to, text] = line.split(' ');
    say(JSON.stringify(await client.send(to, text, { key: text }).catch(() => null) ?? null));
  }
  await client.close();
}

globalThis.reportError = console.error; /* as in a browser, where the program goes on */
client.on('error', () => {});
/* Async listeners run concurrently, so chain them to handle messages in order. */
let last = Promise.resolve();
if (style === 'callback')
  client.on('message', ({ data }) => (last = last.catch(() => {}).then(() => (
    client.isHeartbeating ? handle(data) : Promise.reject(new Error('closed'))))));
await client.startHeartbeat();
const obeyed = obey();
await (style === 'loop' ? read() : obeyed);
process.exit(0);
