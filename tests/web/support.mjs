// SPDX-License-Identifier: Apache-2.0
/* support.mjs - helpers for the tests of the JavaScript client: the built package, the real nodes
 * that test_web_module.py runs, and the test servers of servers.mjs */
import { pathToFileURL } from 'node:url';
import { until } from './servers.mjs';

export * from './servers.mjs';

const build = process.env.AURORA_BUILD ?? 'build';
export const packageUrl = pathToFileURL(`${build}/web/`);
export const aurora = await import(new URL('aurora.js', packageUrl));
export const { AuroraError, DiscoveryClient, Identity } = aurora;

/** The URLs of the real nodes for this test file, by their names n0, n1, ... */
export const nodes = JSON.parse(process.env.AURORA_NODES ?? '{}');
export const endpoints = Object.values(nodes);

/** Returns a client that knows all nodes, but has not registered its peer yet. */
export const create = (options = {}) =>
  DiscoveryClient.create({ endpoints, timeoutMs: 2000, ...options });

/** Returns a node's record of a peer, or null. */
export async function recordAt(name, peerId) {
  const answer = await fetch(`${nodes[name]}/v1/peers/${encodeURIComponent(peerId)}`);
  return answer.ok ? answer.json() : null;
}

/** Waits until every node has a record of the peer, or until none has one if `isThere` is false.
 * Returns the records. */
export const everywhere = (peerId, isThere = true, ms = 10000) => until(async () => {
  const seen = await Promise.all(Object.keys(nodes).map((name) => recordAt(name, peerId)));
  return seen.every((record) => (record !== null) === isThere) && seen;
}, `${peerId} is ${isThere ? '' : 'not '}seen everywhere`, ms);

/** Waits until no node has a record of the peer. */
export const gone = (peerId) => everywhere(peerId, false);

/** Returns an in-memory replacement for sessionStorage, in which clients keep lease tokens. */
export function storageMade() {
  const kept = new Map();
  return { kept, getItem: (key) => kept.get(key) ?? null,
           setItem: (key, value) => kept.set(key, value), removeItem: (key) => kept.delete(key) };
}

/** Tells test_web_module.py to kill, stop, freeze, thaw or start a node. */
export async function order(name, what) {
  const answer = await fetch(`${process.env.AURORA_CONTROL}/${name}/${what}`, { method: 'POST' });
  if (!answer.ok) throw new Error(await answer.text());
  Object.assign(nodes, await answer.json());
}

let count = 0;
export const someId = (stem = 'peer') => `${stem}-${process.pid}-${++count}`;

/** Returns the AuroraError that a promise rejects with. Anything else fails the test. */
export async function errorOf(promise) {
  let value;
  try {
    value = await promise;
  } catch (error) {
    if (!(error instanceof AuroraError)) throw error;
    return error;
  }
  throw new Error(`no error, but ${JSON.stringify(value)}`);
}

/** Returns a list to which all events of a client or a watch are added. */
export function eventsOf(emitter) {
  const events = [];
  emitter.on('*', (event, name) => events.push({ name, ...event }));
  return events;
}
