// SPDX-License-Identifier: Apache-2.0
/* pool_scene.mjs - workers, pages with a pool each, and a site's registry, in simulated time */
import { test } from 'node:test';
import { parseConnectOptions } from '../../../clients/web/src/call/manager.js';
import { drainQueue } from '../../../clients/web/src/channel/drain.js';
import { Pool } from '../../../clients/web/src/pool/pool.js';
import { SEED } from './request_scene.mjs';
import { World, errorWith } from './world.mjs';

const SITE_MS = 40;
/* How long a node waits for a recipient's connection, and lists a peer that has none. */
const RECIPIENT_MS = 5000;
const LEASE_MS = 14000;

export const keyOf = (number) => `ed25519:${number.toString(16).padStart(64, '0')}`;

export const range = (count) => [...Array(count).keys()];
export const batch = (pool, count, options) =>
  Promise.all(range(count).map((i) => pool.request(i, options)));
export const callsOf = ({ host }) =>
  host.connections.filter(({ signalingState }) => signalingState !== 'closed').length;
export const countOf = (scene, { id }) => scene.runs.filter(({ peerId }) => peerId === id).length;

export class PoolScene {
  /** The registry's records, by ID. */
  records = new Map();
  /** Each run of a handler, as `{ peerId, data }`. */
  runs = [];
  /** The paths that pages have requested. */
  paths = [];
  /** Null, or a function that returns the site's response to everything. */
  siteFault = null;
  /** The hosts that answer for an ID without having its key. */
  impostors = new Set();
  #lastNumber = 0;

  constructor(seed) {
    const world = this.world = new World(seed);
    world.packetsPerTick = 100;
    world.faultOf = () => this.siteFault && errorWith('unreachable');
  }

  advance(ms) {
    return this.world.clock.advance(ms);
  }

  #addHost(id) {
    return this.world.add(id, 'current', { verify: async (from) => !this.impostors.has(from) });
  }

  /** Adds a worker whose handler takes `ms`, and returns the request's data. `record` changes what
   * the registry shows, and further options are the handler's. */
  addWorker(ms, { id = keyOf(++this.#lastNumber), record, handler, ...options } = {}) {
    const host = this.#addHost(id), { page } = host, { requestQueue } = page.calls;
    this.records.set(id, { peer_id: id, archetypes: ['work'], metadata: {}, health: 'healthy',
                           status: 'live', ...record });
    requestQueue.setHandler(async (request) => {
      this.runs.push({ peerId: id, data: request.data });
      await page.respond(ms);
      return handler ? handler(request, page) : request.data;
    }, options);
    const unlist = () => {
      if (this.world.hosts.get(id) !== host) return;
      host.isListed = false;
      this.records.delete(id);
    };
    return Object.assign(host, {
      unlist,
      drain: (timeoutMs = 30000) => drainQueue(requestQueue, page.options.timers, timeoutMs),
      /** Nothing tells the other sides. */
      kill: () => {
        page.isGone = true;
        host.network = null;
        this.world.clock.after(LEASE_MS, unlist);
      },
      /** The program stands still, while its connections work. */
      block: (blockedMs) => {
        const { post } = Object.getPrototypeOf(page), held = [];
        page.post = (delayMs, run) =>
          post.call(page, delayMs, () => (Object.hasOwn(page, 'post') ? held.push(run) : run()));
        this.world.clock.after(blockedMs, () => {
          delete page.post;
          for (const run of held) page.post(0, run);
        });
      },
    });
  }

  /** Returns a new page's pool, with its `host`. */
  addPool(wanted = 'work') {
    const host = this.#addHost(`page-${++this.#lastNumber}`), { page } = host;
    const respond = (resultOf) => this.siteFault?.(page) ?? page.respond(SITE_MS, resultOf());
    return Object.assign(new Pool({
      timers: page.options.timers,
      ownId: () => host.id,
      connect: async (peerId, options) => {
        const channel = await page.calls.connect(peerId, parseConnectOptions(options));
        this.#countBytes(channel.connection, this.world.hosts.get(peerId));
        return channel;
      },
      get: (path) => respond(() => this.#get(path)),
      send: async (peerId) => {
        const other = this.world.hosts.get(peerId);
        await respond(() => !other?.isListed && errorWith('unknown-peer', 404));
        if (!other.isUp) await page.respond(RECIPIENT_MS, errorWith('unavailable', 503));
      },
    }, wanted), { host });
  }

  /** A running program's WebRTC acknowledges data by itself, unless that `needsLoop`, as aiortc. */
  #countBytes(connection, other) {
    let bytesReceived = 0;
    connection.getStats = async () =>
      [{ type: 'transport', bytesReceived: other.isUp && !other.needsLoop ? ++bytesReceived
        : bytesReceived }];
  }

  #get(path) {
    const { pathname, searchParams: query } = new URL(path, 'http://site');
    this.paths.push(path);
    if (pathname !== '/discover') {
      const record = this.records.get(decodeURIComponent(pathname.split('/').pop()));
      return structuredClone(record) ?? errorWith('unknown-peer', 404);
    }
    const peers = [...this.records.values()].filter(({ archetypes, health, maintenance }) =>
      archetypes.includes(query.get('archetype')) && query.getAll('health').includes(health)
      && !(maintenance && query.has('serving')));
    const order = new Map(peers.map((peer) => [peer, this.world.random()]));
    peers.sort((one, other) => order.get(one) - order.get(other));
    return { peers: structuredClone(peers.slice(0, Number(query.get('sample')))) };
  }

  stopSite() {
    this.siteFault = (page) => page.respond(SITE_MS, errorWith('unreachable'));
  }

  /** Returns an object that later gets `value` or `error`, and `ms`. */
  track(promise) {
    const { clock } = this.world, at = clock.now, result = {};
    promise.then((value) => ({ value }), (error) => ({ error }))
      .then((fields) => Object.assign(result, fields, { ms: clock.now - at }));
    return result;
  }

  /** Advances the time until the promise has settled, and returns what track() does. */
  async settle(promise, limitMs = 600000) {
    const result = this.track(promise);
    for (let ms = 0; ms < limitMs && result.ms === undefined; ms += 100) await this.advance(100);
    return result;
  }
}

export function testPool(title, play) {
  test(`${title} (seed ${SEED})`, () => play(new PoolScene(SEED)));
}
