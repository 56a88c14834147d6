// SPDX-License-Identifier: Apache-2.0
/* warnings.js - collects each node's recent warnings and errors, and its counts of pages and calls
 *
 * They are part of a node's GET /v1/status. A browser often cannot reach the other nodes, so the
 * page then requests their reports through the cluster. */
import { siteCountsOf } from './site_counts.js';

/** @typedef {{event: string, level: string, message: string, age_seconds: number,
 *   fields?: Record<string, string|number>}} Warning an item of `warnings` in GET /v1/status */
/** @typedef {{id: string, name: string, state: string, self: boolean}} Member */
/** @typedef {{at: number, list?: Warning[], site?: import('./site_counts.js').SiteCounts,
 *   problem?: string}} Report what a node has reported at the time `at`, or why it has not */

const REPORTS_MAX = 8; /* per round */
/* Each report contains all members, so a round in a large cluster has fewer reports. */
const REPORTED_MEMBERS_MAX = 400;
const REPORT_FRESH_MS = 5000;
const NO_WARNINGS_FIELD = 'releases before 1.7.0 have them only in their log';

/** @typedef {{storage?: string, trouble?: object|null, compatible?: boolean, too_old?: boolean,
 *   slow_disk?: boolean, synced?: boolean,
 *   homes: {state: string, equivocating?: boolean}[]}} NodeState part of GET /v1/status */

/** For warnings about a lasting state, whether the node's status shows that the state has ended.
 * @type {[RegExp, (status: NodeState) => boolean|undefined][]} */
const ENDS = [
  [/^store\.write_failed$/, ({ storage }) => storage === 'ok'],
  [/^store\.slow$/, ({ slow_disk: isSlow }) => isSlow === false],
  [/^join\.failed$/, ({ synced, trouble }) => synced && !trouble],
  [/^(alone|cut_off|node\.(alone|address_gone|no_route|forbidden|unheard))$/,
   ({ trouble }) => !trouble],
  [/^log\.diverged$/, ({ homes }) => !homes.some(({ state }) => state === 'diverged')],
  [/^log\.equivocating$/, ({ homes }) => !homes.some(({ equivocating }) => equivocating)],
  [/^cluster\.incompatible$/, ({ compatible }) => compatible],
  [/^node\.too_old$/, ({ too_old: isTooOld }) => !isTooOld],
];

export class Warnings {
  /** @type {Map<string, Report>} by node id */
  #reports = new Map();
  #request;

  /** @param {(path: string) => Promise<any>} request sends a GET request to the page's own node */
  constructor(request) {
    this.#request = request;
  }

  /** @param {{id: string, warnings?: Warning[]} & NodeState
   *   & import('./site_counts.js').SiteStatus} status any node's response to GET /v1/status */
  note(status) {
    const { id, warnings } = status;
    const list = warnings?.filter(({ event }) => (
      !ENDS.some(([events, hasEnded]) => events.test(event) && hasEnded(status))));
    this.#reports.set(id, { at: Date.now(), list, site: siteCountsOf(status),
                            problem: list ? undefined : NO_WARNINGS_FIELD });
  }

  /** @param {Member} member @returns {Report} */
  of({ id, state }) {
    if (state !== 'alive') return { at: 0, problem: 'the node is not responding' };
    return this.#reports.get(id) ?? { at: 0, problem: 'not loaded yet' };
  }

  /** Requests one node's report, unless it is recent. @param {Member} member */
  async load(member) {
    const { id, state } = member;
    if (state !== 'alive' || Date.now() - this.of(member).at < REPORT_FRESH_MS) return;
    try {
      this.note((await this.#request(`v1/members/${id}/report`)).responses.status);
    } catch (error) {
      this.#reports.set(id, { at: Date.now(), problem: error.message });
    }
  }

  /** Renews the oldest reports, so that each node gets its turn. @param {Member[]} members */
  async loadOldest(members) {
    const ids = new Set(members.map(({ id }) => id));
    for (const id of this.#reports.keys()) if (!ids.has(id)) this.#reports.delete(id);
    const most = Math.min(REPORTS_MAX, Math.ceil(REPORTED_MEMBERS_MAX / members.length));
    const oldest = members.filter(({ state, self }) => state === 'alive' && !self)
      .sort((a, b) => this.of(a).at - this.of(b).at).slice(0, most);
    await Promise.all(oldest.map((member) => this.load(member)));
  }
}
