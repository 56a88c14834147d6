// SPDX-License-Identifier: Apache-2.0
/* reputation.mjs - measures what it costs to tell all nodes how a worker does its jobs
 *
 * Usage: reputation.mjs MODULE REQUESTER_NODE WORKER_NODE [OTHER_NODE...]   (prints a line of JSON)
 *
 * This is the hardest case: tiny jobs, many at once, so that nodes send each other little for them.
 * After each burst, there is a pause in which the worker's node may write the reputation into the
 * peer's record, and there is always something new to write. */
import { execFileSync } from 'node:child_process';

const BURSTS = 20;
const JOBS = 150; /* jobs per burst */
const AT_ONCE = 64;
const RECORDS = 50; /* record updates over which the cost of one is averaged */
const PAUSE_MS = 3500; /* the node writes the reputation within 3 s */
const UDP_BYTES = 28, TCP_BYTES = 52; /* header sizes, including the IPv4 header */

const [module, ...servers] = process.argv.slice(2);
const { DiscoveryClient } = await import(module);

/** @param {number} ms */
const sleep = (ms) => new Promise((done) => { setTimeout(done, ms); });

/** Returns how many bytes the nodes have sent each other since they started. Records go in packets,
 * which nodes count, and jobs in TCP connections to the same port, which the kernel counts. */
async function sentBytes() {
  const sockets = execFileSync('ss', ['-tinOH'], { encoding: 'utf8' }).split('\n');
  let bytes = 0;
  for (const server of servers) {
    const text = await (await fetch(`${server}/metrics`)).text();
    const count = (name) => Number(text.match(new RegExp(`^aurora_${name}_total (.*)`, 'm'))?.[1]);
    bytes += count('bytes_out') + UDP_BYTES * count('packets_out');
    const { gossip } = await (await fetch(`${server}/v1/status`)).json();
    for (const socket of sockets.filter((line) => line.includes(`${gossip} `))) {
      const of = (name) => Number(socket.match(new RegExp(` ${name}:(\\d+)`))?.[1] ?? 0);
      bytes += of('bytes_sent') + TCP_BYTES * of('segs_out');
    }
  }
  return bytes;
}

/** Returns how many bytes the nodes send each other because of `act`. `idleRate` is what they send
 * anyway, in bytes per ms.
 * @param {() => Promise<void>} act @param {number} [idleRate] */
async function bytesOf(act, idleRate = 0) {
  await sleep(PAUSE_MS);
  const before = await sentBytes(), began = performance.now();
  await act();
  await sleep(PAUSE_MS);
  return await sentBytes() - before - idleRate * (performance.now() - began);
}

const [requester, worker] = await Promise.all([[], ['work']].map((archetypes, i) =>
  DiscoveryClient.create({ endpoints: servers[i], archetypes, port: 0 })));
await worker.answer(async (number) => {
  /* The share of failures changes with each burst, so that there is always something to write. */
  if (number % 10 < Math.floor(number / JOBS) % 3) throw new Error('');
  return null;
}, { jobs: AT_ONCE });

/** Returns the version of the worker's record. It grows by one with each write, because this is the
 * only peer at its node. */
const version = async () => (await worker.peer(worker.peerId))?.version ?? 0;

async function jobs() {
  for (let burst = 0, next = 0; burst < BURSTS; burst++) {
    await Promise.all(Array.from({ length: AT_ONCE }, async () => {
      while (next < (burst + 1) * JOBS) await requester.ask('work', next++).catch(() => {});
    }));
    await sleep(PAUSE_MS);
  }
}

const idleRate = await bytesOf(() => sleep(5000)) / (5000 + PAUSE_MS);
const recordBytes = await bytesOf(async () => {
  for (let count = 0; count < RECORDS; count++) {
    await worker.register({ metadata: { count: count % 10 } });
    await sleep(100);
  }
}, idleRate) / RECORDS;
const before = await version();
const allBytes = await bytesOf(jobs, idleRate);
const reputationBytes = (await version() - before) * recordBytes;
console.log(JSON.stringify({ percent: 100 * reputationBytes / (allBytes - reputationBytes) }));
process.exit(0);
