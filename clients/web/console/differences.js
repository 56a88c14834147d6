// SPDX-License-Identifier: Apache-2.0
/* differences.js - finds nodes whose list of peers keeps differing from this node's
 *
 * Two nodes are never asked at the same instant. So while peers keep changing, the hashes of their
 * lists differ even in a healthy cluster. Only a difference that stays the same counts as a
 * fault. */

/* Nodes learn of a change at different times, so report only differences that last this long. */
const DIFFERS_MS = 10000;
const SIGHTINGS_MIN = 3;

/* Returns a text for each difference between two answers to GET /v1/status. The text stays the same
 * as long as the difference does, even if peers change at other nodes. */
function differencesOf(ours, theirs) {
  if (ours.view === theirs.view || !ours.converged || !theirs.converged) return [];
  const logs = [ours, theirs].map(({ homes }) => (
    new Map(homes.map((home) => [`${home.id} ${home.epoch}`, home]))));
  const found = [`hashes ${ours.view} ${theirs.view}`];
  for (const key of new Set(logs.flatMap((log) => [...log.keys()]))) {
    const [one, other] = logs.map((log) => log.get(key) ?? { version: 0, peers: 0 });
    const [sum, gap] = [one.peers + other.peers, Math.abs(one.peers - other.peers)];
    if (one.version !== other.version && sum > 0)
      found.push(`${key} stuck at ${Math.min(one.version, other.version)}`);
    else if (gap > 0) found.push(`${key} lists other peers`);
  }
  return found;
}

export class Differences {
  /** @type {Map<string, {id: string, since: number, last: number, sightings: number}>} */
  #seen = new Map();

  /** Compares this node's status with those of the others. @param {Map<string, any>} others */
  compare(status, others, now = Date.now()) {
    this.#seen = new Map([...others].flatMap(([id, theirs]) => (
      differencesOf(status, theirs).map((text) => {
        const { since = now, sightings = 0 } = this.#seen.get(`${id} ${text}`) ?? {};
        return [`${id} ${text}`, { id, since, last: now, sightings: sightings + 1 }];
      }))));
  }

  /** True if a difference was seen more than once, so that it is worth comparing again soon. */
  get areSuspected() {
    return [...this.#seen.values()].some(({ sightings }) => sightings > 1);
  }

  /** The differences that have lasted, oldest first. `id` is the other node's. */
  get lasting() {
    return [...this.#seen.values()]
      .filter(({ since, last, sightings }) => (
        sightings >= SIGHTINGS_MIN && last - since >= DIFFERS_MS))
      .sort((a, b) => a.since - b.since);
  }
}
