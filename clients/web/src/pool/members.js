// SPDX-License-Identifier: Apache-2.0
/* members.js - knows which peers belong to a pool, and what the registry says about them
 *
 * The rule: a filter admits only healthy peers whose ID is a key. Visitors cannot report health,
 * and calls prove the key. With a list of IDs, the registry can exclude a peer, but add none. */
import { invalid, isNodeFault } from '../base/error.js';
import { publicKeyOf } from '../base/identity_keys.js';
import { checkNames } from '../base/options.js';
import { queryOf, strings } from '../base/query.js';

const SAMPLE = 32;
/* How many peers are examined to explain an empty pool. */
const SURVEY = 100;

/**
 * @typedef {import('../../aurora.js').Peer & {visitor?: boolean}} Peer
 * @typedef {object} Member
 * @property {string} id
 * @property {number} restsUntil it is not called before this time
 * @property {Error} [error] why its last call has failed
 */

/** Returns either `ids`, or a filter. @param {any} wanted */
function parseWanted(wanted) {
  if (typeof wanted === 'string' || Array.isArray(wanted)) {
    const names = strings('archetypes', wanted);
    wanted = { [names.some((name) => name.startsWith('ed25519:')) ? 'ids' : 'archetypes']: names };
  }
  checkNames(wanted, ['archetypes', 'metadata', 'exclude', 'health', 'ids']);
  const { ids, health, ...filter } = wanted ?? {};
  if (strings('health', health).some((state) => state !== 'healthy'))
    throw invalid('health', 'a pool admits only healthy peers, since that keeps visitors out');
  const query = queryOf(filter);
  if (ids === undefined) {
    if (!queryOf({ ...filter, exclude: [] }))
      throw invalid('archetypes', 'a pool needs an archetype, metadata or ids');
    return { query, keys: Object.keys(filter.metadata ?? {}) };
  }
  const list = strings('ids', ids);
  if (query || health) throw invalid('ids', 'cannot be combined with a filter');
  if (list.length === 0 || !list.every(publicKeyOf))
    throw invalid('ids', 'must be one or more public keys, such as ed25519:...; give each worker ' +
      'the option identity');
  return { ids: list, keys: [] };
}

/** Returns why a peer gets no requests, if there is a reason.
 * @param {Peer} peer @param {boolean} needsReport */
function faultOf(peer, needsReport) {
  if (!publicKeyOf(peer.peer_id)) return 'without an identity';
  if (peer.maintenance) return 'in maintenance';
  if (peer.health === 'unhealthy') return 'unhealthy';
  const hasReport = peer.health === 'healthy' && !peer.visitor;
  return needsReport && !hasReport ? 'without a health report' : '';
}

export class Members {
  /** What the registry has shown, or why it has not, if that explains an empty pool. */
  findings = '';
  /** The registry has refused the query, and would do so again. @type {Error | null} */
  refusal = null;
  /** @type {Map<string, Member & {listedAs?: string}>} */
  #members = new Map();
  #listedAt = -Infinity;
  #isListing = false;
  #query;
  #keys;
  #environment;

  /** @param {import('./pool.js').Environment} environment @param {unknown} wanted */
  constructor(environment, wanted) {
    const { ids = [], query, keys } = parseWanted(wanted);
    this.#environment = environment;
    this.#query = query;
    this.#keys = keys;
    for (const id of ids) this.#members.set(id, { id, restsUntil: 0 });
    if (query) this.findings = 'the site has not answered';
  }

  get all() {
    return [...this.#members.values()];
  }

  /** Returns a random member that may be called, preferably one whose last call has not failed.
   * @param {{has: (id: string) => boolean}} called */
  pick(called) {
    const { now, random } = this.#environment.timers;
    const free = this.all.filter(({ id, restsUntil }) => !called.has(id) && restsUntil <= now());
    const sound = free.filter(({ error }) => !error), best = sound.length > 0 ? sound : free;
    return best.at(random() * best.length);
  }

  /** The part of a record on which the filter depends. @param {Peer} peer */
  #matchOf({ archetypes, metadata }) {
    return JSON.stringify([[...archetypes].sort(), this.#keys.map((key) => metadata?.[key])]);
  }

  /** @param {Parameters<typeof queryOf>[0]} more @returns {Promise<Peer[]>} */
  async #list(more) {
    const rest = queryOf({ ...more, withHealth: true }).slice(1);
    return (await this.#environment.get(`/discover${this.#query}&${rest}`)).peers;
  }

  /** Takes a new sample of the members, unless the last one is recent. Keeps that one if the site
   * is down. Never rejects.
   * @param {number} maxAgeMs @param {{has: (id: string) => boolean}} called these stay
   * @param {() => void} onEnd */
  async refresh(maxAgeMs, called, onEnd) {
    const { timers, ownId } = this.#environment, members = this.#members;
    if (!this.#query || this.#isListing || timers.now() - this.#listedAt < maxAgeMs) return;
    this.#isListing = true;
    this.refusal = null;
    try {
      const peers = (await this.#list({ health: 'healthy', serving: true, sample: SAMPLE }))
        .filter((peer) => !faultOf(peer, true) && peer.peer_id !== ownId());
      for (const id of members.keys())
        if (!called.has(id) && !peers.some((peer) => peer.peer_id === id)) members.delete(id);
      for (const peer of peers) {
        const id = peer.peer_id, member = members.get(id) ?? { id, restsUntil: 0 };
        members.set(id, Object.assign(member, { listedAs: this.#matchOf(peer) }));
      }
      this.findings = peers.length > 0 ? '' : await this.#survey();
    } catch (error) {
      this.findings = error.message;
      if ([400, 401, 403].includes(error.status) && members.size === 0) this.refusal = error;
    }
    this.#listedAt = timers.now();
    this.#isListing = false;
    onEnd();
  }

  async #survey() {
    const counts = new Map();
    for (const peer of await this.#list({ health: 'any', sample: SURVEY })) {
      const fault = faultOf(peer, true);
      if (fault) counts.set(fault, (counts.get(fault) ?? 0) + 1);
    }
    if (counts.size === 0) return `no peer matches ${this.#query?.slice(1)}`;
    const found = `found ${[...counts].map(([fault, count]) => `${count} ${fault}`).join(', ')}`;
    if (!counts.has('without an identity') && !counts.has('without a health report')) return found;
    return `${found} (a worker needs the option identity, and must call setHealth('healthy'))`;
  }

  /** Resolves with why the registry excludes a member, with '' if it does not, or with null if it
   * cannot tell. Rejects if the site is down. @param {string} id */
  async lookUp(id) {
    /** @type {Peer} */
    let peer;
    try {
      peer = await this.#environment.get(`/v1/peers/${encodeURIComponent(id)}`);
    } catch (error) {
      if (isNodeFault(error)) throw error;
      return null;
    }
    if (!this.#query) return faultOf(peer, false);
    if (this.#matchOf(peer) !== this.#members.get(id)?.listedAs) return 'no longer a match';
    /* The record of a peer whose node has failed shows no report. */
    return faultOf(peer, peer.status !== 'orphaned');
  }
}
