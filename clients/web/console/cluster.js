// SPDX-License-Identifier: Apache-2.0
/* cluster.js - polls the node for the state of the cluster, and other nodes for their own status */
import { accessToken, isVisitorError } from '../pages/access.js';
import { Differences } from './differences.js';
import { parseExact } from '../pages/exact_json.js';
import { heard, mayAsk } from '../pages/members.js';
import { outagesOf, withOutages } from './outages.js';
import { Warnings } from './warnings.js';

/* Time from the start of one poll to the start of the next. The page must show a problem within
 * 2 s, so this leaves 1 s for the network. */
const ASK_MS = 1000;
const OVERDUE_MS = 2000; /* the page warns if the answer to a poll has not begun after this long */
const SLOWLY_MS = 10000; /* how often to request data that changes slowly, or is large */
const COMPARE_MS = 1500; /* a small cluster's nodes are compared at every second poll */
const AGAIN_MAX_MS = 10000; /* maximum retry delay */
const WITHIN_MS = 8000;
/* No problem lasts this long, so the route does not return 503, which browsers log as an error. */
const PROBLEM_AGE_S = 2 ** 32 - 1;
/* The history is large, so only a change of this share of the peers reloads it ahead of time. */
const PEERS_CHANGE_SHARE = 0.1;
const OTHERS_MAX = 8; /* maximum number of other nodes to poll */

/* Browsers keep the timings of 250 requests. The console never reads them, so keep none. */
performance.setResourceTimingBufferSize(0);

/** The URL of the node that served this page. */
export const HERE = new URL('.', location.href).href;

/** Asks a node, and returns its answer: an object, or the text if it is not JSON. Throws an error
 * with the HTTP `status`, if there was an answer. Calls `onHeaders` when the answer begins. */
export async function ask(path, from = HERE, onHeaders = () => {}) {
  const token = accessToken();
  const patience = new AbortController();
  const timer = setTimeout(() => patience.abort(new Error('The request timed out')), WITHIN_MS);
  try {
    const response = await fetch(new URL(path, from), {
      headers: token ? { Authorization: `Bearer ${token}` } : {},
      referrerPolicy: 'no-referrer', signal: patience.signal,
    });
    onHeaders();
    const isJson = response.headers.get('Content-Type')?.startsWith('application/json');
    const said = isJson ? parseExact(await response.text()) : await response.text();
    if (response.ok) return said;
    throw Object.assign(new Error(said.error ?? `status ${response.status}`),
                        { status: response.status, hadToken: Boolean(token), body: said });
  } finally {
    clearTimeout(timer);
  }
}

/** Returns the result of a request, or null if the node does not know what it names. */
export function orNull(request) {
  return request.catch((error) => {
    if (error.status === 404) return null;
    throw error;
  });
}

/* Requests that a node has refused. An open page does not repeat them. */
const refused = new Set();

/** Requests data that only administrators may see. If the node has no key file, that includes
 * everybody on its machine. Returns null if the node refuses, or does not answer. */
export async function askMore(path, from = HERE) {
  const asked = `${from} ${path.split('?')[0]} ${accessToken()}`;
  if (refused.has(asked)) return null;
  try {
    return await ask(path, from);
  } catch (error) {
    if ([401, 403, 404].includes(error.status)) refused.add(asked);
    return null;
  }
}

/** Requests the services, including those that have no peers. */
export function askServices() {
  return ask('v1/services?known=true');
}

/** Status 503 comes with the list. After any other error, the list is empty and incomplete.
 * @returns {Promise<import('./problems.js').ProblemList>} */
function askProblems() {
  return ask(`v1/problems?for=${PROBLEM_AGE_S}`)
    .catch(({ body, message }) => (body?.problems ? body : { problems: [], error: message }));
}

/** Returns true if a peer is unhealthy without being in maintenance. @returns {Promise<boolean>} */
async function askHasFailingPeer() {
  const query = new URLSearchParams({ health: 'unhealthy', limit: '100' });
  for (;;) {
    const { peers, cursor } = await ask(`v1/peers?${query}`);
    if (peers.some(({ maintenance }) => !maintenance)) return true;
    if (!cursor) return false;
    query.set('cursor', cursor);
  }
}

export class Cluster {
  /** @type {any} the node's answer to /v1/status, or null before the first one */
  status = null;
  /** @type {any[]} */
  members = [];
  /** @type {any[]} events about nodes, oldest first */
  events = [];
  /** @type {import('./outages.js').Outage[]} when this node was not running */
  outages = [];
  /** Whether any of the unhealthy peers is not in maintenance. Assumed until the node has told. */
  hasFailingPeer = true;
  /** True until `events` is loaded for the first time. */
  lacksEvents = true;
  /** @type {any[]} events about groups of peers, oldest first */
  groups = [];
  /** @type {{seconds: number, samples: any[]}} */
  history = { seconds: 300, samples: [] };
  /** Seconds that each sample of the history covers: 300 to show a day, 3600 to show a week. */
  seconds = 300;
  /** @type {Map<string, any>} other nodes' responses to GET /v1/status, by node id */
  others = new Map();
  /** @type {{since: number, error: any}|null} set while the node does not answer */
  failure = null;
  /** @type {any} the answer to GET /v1/usage, or null if it is refused */
  usage = null;
  /** @type {import('./problems.js').ProblemList} */
  problemList = { problems: [] };
  /** @type {Map<string, any>} how each node was started, by id. Unlike `others`, this outlasts a
   * node's death, which is when the page needs it. */
  launches = new Map();
  warnings = new Warnings(ask);
  /** True while the view "Try it" is open. It polls the node itself, so we poll less often. */
  isAside = false;
  #onChange;
  /** @type {any[]} `events` as the node has sent them, without its own outages */
  #recorded = [];
  #timer = 0;
  #failures = 0;
  #roughPeerCount = 0;
  #differences = new Differences();
  /** @type {Map<string, {at: number, cause: any, isBusy: boolean}>} the last load of each kind */
  #loads = new Map();

  /** @param {() => void} onChange */
  constructor(onChange) {
    this.#onChange = onChange;
    document.addEventListener('visibilitychange', () => document.hidden || this.look());
  }

  /** Nodes whose list of peers has differed from this node's for a while.
   * @returns {{id: string, since: number}[]} */
  get differing() {
    return this.#differences.lasting;
  }

  /** Returns false if all running nodes have turned this add-on off. @param {string} name */
  offers(name) {
    return this.members.some(({ state, disabled }) => (
      state !== 'left' && state !== 'dead' && !disabled?.includes(name)));
  }

  /** Asks the node for its status now, and then regularly while the page is visible. */
  async look() {
    clearTimeout(this.#timer);
    /* The node would refuse a visitor's polls. They begin when the view changes. */
    if (this.isAside && !this.status && (await ask('v1').catch(() => null))?.visitor) return;
    const began = Date.now();
    const overdue = setTimeout(() => {
      this.failure ??= { since: began, error: new Error('The node is slow to respond') };
      this.#onChange();
    }, OVERDUE_MS);
    /* Cancel the "overdue" warning as soon as the headers arrive: on a slow network, a healthy
     * node's whole answer can take longer than OVERDUE_MS. */
    const poll = (path) => ask(path, HERE, () => clearTimeout(overdue));
    try {
      const [status, { members }, problemList] = await Promise.all([
        poll('v1/status'), poll('v1/members'), askProblems()]);
      /* The verdict depends on this, so it must not arrive after the status. */
      if (status.peers_unhealthy > 0)
        await this.#refresh('failing', status.peers_unhealthy, async () => {
          this.hasFailingPeer = await askHasFailingPeer();
        });
      else this.#loads.delete('failing');
      this.status = status;
      this.members = heard(members, status.cut_off, status.trouble_since);
      this.#noteLaunch(status, this.usage);
      this.warnings.note(status);
      this.problemList = problemList;
      this.failure = null;
      this.#failures = 0;
      this.#lookSlowly();
    } catch (error) {
      this.failure = { since: this.failure?.since ?? began, error };
      this.#failures++;
    }
    clearTimeout(overdue);
    this.#onChange();
    clearTimeout(this.#timer);
    if (this.isAside && isVisitorError(this.failure?.error)) return; /* until the view changes */
    const spentMs = Math.max(0, Date.now() - began); /* the computer's clock may be set back */
    if (!document.hidden) this.#timer = setTimeout(() => this.look(), this.#pauseMs() - spentMs);
  }

  /** Reloads the history, with samples that each cover this many seconds. */
  chooseSeconds(seconds) {
    this.seconds = seconds;
    this.look();
  }

  /** Loads the warnings of the nodes with this name or id, ahead of their turn. */
  askWarningsOf(name) {
    const found = this.members.filter((member) => member.name === name || member.id === name);
    this.#refresh('node', name, () => Promise.all(found.map((one) => this.warnings.load(one))));
  }

  #pauseMs() {
    if (this.isAside) return SLOWLY_MS;
    return Math.min(ASK_MS * 2 ** Math.max(0, this.#failures - 1), AGAIN_MAX_MS);
  }

  /* Loads the data that is large or changes slowly. */
  #lookSlowly() {
    const { homes, trouble, refused_since: refusedSince } = this.status;
    const states = this.members
      .map(({ id, state, epoch, storage }) => `${id} ${state} ${epoch} ${storage}`).join();
    const orphans = homes.filter(({ standing }) => standing === 'gone').map(({ peers }) => peers);
    if (Math.abs(this.status.peers - this.#roughPeerCount) > PEERS_CHANGE_SHARE * this.status.peers)
      this.#roughPeerCount = this.status.peers;
    this.#refresh('history', `${states} ${this.seconds} ${this.#roughPeerCount}`, async () => {
      this.history = await ask(`v1/history?seconds=${this.seconds}`);
      this.#findOutages();
    });
    this.#refresh('events', `${states} ${trouble?.name} ${orphans}`, () => this.#askEvents());
    /* Asking often is too costly in a large cluster, and useless if no other node answers. */
    const isCheap = this.members.length <= OTHERS_MAX + 1 && this.others.size > 0;
    this.#refresh('others', this.#differences.areSuspected ? Date.now() : states,
                  () => this.#askOthers(), isCheap ? COMPARE_MS : SLOWLY_MS);
    
    this.#refresh('usage', refusedSince, async () => {
      this.usage = await askMore('v1/usage');
      this.#noteLaunch(this.status, this.usage);
    });
  }

  #noteLaunch({ id, supervisor }, usage) {
    this.launches.set(id, { supervisor, ...usage?.launch });
  }

  /* Calls `load` every `everyMs`, and at once if `cause` has changed. Waits for the previous load
   * of this kind, so that requests do not pile up on a slow network. */
  async #refresh(kind, cause, load, everyMs = SLOWLY_MS) {
    const last = this.#loads.get(kind);
    if (last && (last.isBusy || (last.cause === cause && Date.now() - last.at < everyMs))) return;
    const next = { at: Date.now(), cause, isBusy: true };
    this.#loads.set(kind, next);
    /* Ignore errors: if the node does not answer, the regular poll in look() reports that. */
    await load().catch(() => {});
    next.isBusy = false;
    this.#onChange();
  }

  async #askEvents() {
    const { nodes, peers } = await ask('v1/events');
    /* A restarted node reports again that the others are alive. Drop these repeated events. */
    const lives = new Map();
    this.#recorded = nodes.filter(({ event, node, epoch }) => {
      const isKnown = event === 'member.alive' && lives.get(node) === epoch;
      if (event.startsWith('member.')) lives.set(node, event === 'member.alive' ? epoch : null);
      return !isKnown;
    });
    this.groups = peers.sort((a, b) => (a.until < b.until ? -1 : 1));
    this.lacksEvents = false;
    this.#findOutages();
  }

  #findOutages() {
    const { name } = this.status;
    /* Events have only a name, so the start of a namesake would look like a restart. */
    const isShared = this.members.filter((member) => member.name === name).length > 1;
    this.outages = outagesOf(name, isShared ? [] : this.#recorded, this.history.samples,
                             this.groups);
    this.events = withOutages(name, this.#recorded, this.outages);
  }

  async #askOthers() {
    const asked = this.members
      .filter(({ self, state, http }) => !self && state === 'alive' && mayAsk(http))
      .slice(0, OTHERS_MAX);
    const answers = await Promise.allSettled(asked.map(({ http }) => ask('v1/status', `${http}/`)));
    this.others = new Map(answers.flatMap((answer, at) => (
      answer.status === 'fulfilled' ? [[asked[at].id, answer.value]] : [])));
    this.#differences.compare(this.status, this.others);
    for (const theirs of this.others.values()) this.warnings.note(theirs);
    if (!this.isAside)
      this.#refresh('warnings', this.members.length, () => this.warnings.loadOldest(this.members));
    for (const id of this.launches.keys())
      if (!this.members.some((member) => member.id === id)) this.launches.delete(id);
    /* A loopback URL may lead to another node than the intended one, so compare the ids. */
    for (const { id, http, epoch } of asked) {
      const theirs = this.others.get(id);
      if (theirs?.id !== id || this.launches.get(id)?.epoch === epoch) continue;
      this.launches.set(id, { supervisor: theirs.supervisor, epoch });
      askMore('v1/usage', `${http}/`)
        .then((usage) => Object.assign(this.launches.get(id) ?? {}, usage?.launch));
    }
  }
}
