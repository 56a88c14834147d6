// SPDX-License-Identifier: Apache-2.0
/* finding.js - finds, awaits and watches other peers */
import { AuroraError, faultOf } from './error.js';
import { Emitter } from './events.js';
import { hexOf } from './identity.js';
import { Nodes, RETRY_MAX_MS } from './nodes.js';
import { checkNames, filterOf, queryOf } from './query.js';
import { TIMEOUT_MS } from './request.js';
import { clearTimer, msOf, setTimer, within } from './timers.js';
import { PeerWatch } from './watch.js';

const LOCAL_NODE = 'http://127.0.0.1:4780';
const DEADLINE_MS = 15000;
const LIMIT_MAX = 100000; /* the default of 10,000 could leave out all healthy peers */

const gradeOf = (peer) => (peer.health === 'unhealthy' ? 3 : peer.check_pending ? 2
  : peer.status === 'orphaned' ? 1 : 0);

/* Stands in for the filter `serving`, which nodes before 1.6.0 lack. */
function bestOf(peers) {
  const usable = peers.filter((peer) => !peer.maintenance && !peer.replaced);
  const grade = usable.reduce((least, peer) => Math.min(least, gradeOf(peer)), Infinity);
  return usable.filter((peer) => gradeOf(peer) === grade);
}

/* Returns a function that returns a random peer by weight, or null. */
function chooserOf(listed, areServing) {
  const peers = areServing ? listed : bestOf(listed);
  let total = 0;
  const sums = peers.map((peer) => (total += peer.weight ?? 1));
  return () => {
    const point = Math.random() * total;
    return peers[sums.findIndex((sum) => point < sum)] ?? null;
  };
}

const oneOf = (watch) =>
  (watch.chooser ??= chooserOf([...watch.peers.values()], watch.isServing))();

/** The part of a client that finds other peers. Works without registering a peer. */
export class Finder extends Emitter {
  #nodes; /* private, so that logging the client does not reveal the access token */
  #cached = new Map(); /* for choose(): a watch and the promise of its first list, by query */
  /** Aborted when the client is closed. @internal */
  closing = new AbortController();

  /** @param {Record<string, any>} options ClientOptions of aurora.d.ts */
  constructor(options) {
    super();
    const random = Uint8Array.from({ length: 8 }, () => Math.floor(Math.random() * 256));
    this.peerId = options.peerId ?? `peer-${hexOf(random)}`;
    this.deadlineMs = msOf('deadlineMs', options.deadlineMs, DEADLINE_MS);
    const fallback = 'endpoints' in options || 'endpoint' in options ? [] : LOCAL_NODE;
    this.#nodes = new Nodes(options.endpoints ?? options.endpoint ?? fallback, {
      timeoutMs: msOf('timeoutMs', options.timeoutMs, TIMEOUT_MS), deadlineMs: this.deadlineMs,
      maxBytes: options.answerMaxBytes, apiKey: options.apiKey, signal: this.closing.signal,
    });
    for (const name of ['endpoint', 'failover'])
      this.nodes.on(name, (event) => this.emit(name, event));
  }

  /** @internal */
  get nodes() {
    return this.#nodes;
  }

  get endpoints() {
    return this.nodes.urls;
  }

  set endpoints(given) {
    this.nodes.list(given);
  }

  get endpoint() {
    return this.nodes.current;
  }

  async get(path, { signal = this.closing.signal } = {}) {
    return this.nodes.ask({ path, signal });
  }

  health() {
    return this.get('/health');
  }

  async peer(peerId) {
    try {
      return await this.get(`/v1/peers/${encodeURIComponent(peerId)}`);
    } catch (error) {
      if (error.code === 'unknown-peer') return null;
      throw error;
    }
  }

  async discover(wanted = null) {
    const filter = filterOf(wanted);
    /* discovery_find_peers() returns only the fields of the original service. */
    const withHealth = this.constructor !== Finder || filter.health !== undefined;
    return (await this.#discover({ ...filter, withHealth })).peers;
  }

  async #discover(filter) {
    const { peers, serving } = await this.nodes.ask({
      path: `/discover${queryOf(filter)}`, signal: this.closing.signal,
      onTruncated: (body) => console.warn(
        `aurora: discover: only the first ${body.peers?.length} peers are listed; add a filter`),
    });
    if (Array.isArray(peers)) return { peers, serving };
    throw faultOf(this.endpoint, 'nonsense', 'the response has no list of peers');
  }

  async choose(wanted = null, { cached = false } = {}) {
    const filter = { ...filterOf(wanted), serving: true }, key = queryOf(filter);
    if (!cached || this.closing.signal.aborted) {
      const found = await this.#discover({ limit: LIMIT_MAX, ...filter, withHealth: true });
      return chooserOf(found.peers, found.serving)();
    }
    let pool = this.#cached.get(key);
    if (!pool || pool.watch.state === 'closed') {
      const watch = new PeerWatch(this.nodes, filter, {}, [this.closing.signal]);
      const first = new Promise((resolve) => {
        for (const name of ['snapshot', 'closed']) watch.once(name, resolve);
      });
      this.#cached.set(key, pool = { watch, first });
      /* After an outage, services need a while to register again. */
      let failures = 0, last;
      watch.on('state', ({ endpoint }) => {
        const wasOutage = endpoint && (endpoint === last || failures > 1);
        [failures, last] = endpoint ? [0, endpoint] : [failures + 1, last];
        if (!wasOutage) return;
        const old = chooserOf([...watch.peers.values()], watch.isServing);
        const ends = Date.now() + RETRY_MAX_MS;
        watch.once('snapshot', ({ peers }) => {
          if (peers.length === 0) watch.chooser = () => (Date.now() < ends ? old() : null);
        });
      });
    }
    const event = pool.event ??= await within(this.deadlineMs, pool.first);
    if (event?.peers) return oneOf(pool.watch);
    throw event?.error ?? new AuroraError('timeout', 'choose: no node has responded');
  }

  watch(wanted = null, options = {}) {
    checkNames(options, ['signal', 'peersMax', 'silenceMs']);
    return new PeerWatch(this.nodes, filterOf(wanted), options,
                         [this.closing.signal, options.signal].filter(Boolean));
  }

  async waitFor(wanted = null, options = {}) {
    checkNames(options, ['timeout', 'signal']);
    const { timeout = Infinity, signal } = options;
    const ms = timeout === Infinity ? timeout : msOf('timeout', timeout);
    const filter = { exclude: this.peerId, ...filterOf(wanted) };
    const watch = new PeerWatch(this.nodes, { ...filter, serving: true }, {},
                                [this.closing.signal, signal]);
    const timer = setTimer(() => watch.end(new AuroraError(
      'timeout', `no matching peer appeared within ${ms} ms: ${JSON.stringify(filter)}`)), ms);
    try {
      for await (const _ of watch) {
        const peer = oneOf(watch);
        if (peer) return peer;
      }
    } finally {
      clearTimer(timer);
    }
    throw new AuroraError('aborted', 'the wait was aborted');
  }
}
