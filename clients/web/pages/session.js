// SPDX-License-Identifier: Apache-2.0
/* session.js - a page's view of the cluster: watches the peers, and polls the nodes
 *
 * If a node fails, the client switches to another one. Optionally, the page adds new nodes of the
 * cluster to its list. */
import { DiscoveryClient } from '../src/client.js';
import { Emitter } from '../src/base/events.js';
import { ENDPOINTS_MAX } from '../src/transport/nodes.js';
import { endpointOf } from '../src/transport/request.js';
import { accessToken } from './access.js';
import { explain } from './form_error.js';
import { heard, mayAsk } from './members.js';

const ASK_MS = 3000;
const ASK_MAX_MS = 30000; /* maximum retry delay */
const AGAIN_MS = 1000; /* initial retry delay, which doubles with each failure */
const SOON_MS = 250; /* delay before polling after an event that suggests a change */
/* With more peers than this, a snapshot would take many megabytes, so the page only polls the first
 * few peers. */
const PEERS_MAX = 20000;
const FIRST_PEERS = 200;
/* Visitors poll a random sample, because their watches end at 1,000 peers. A full sample differs
 * each time, so it stays long enough for the user to choose a peer. */
const SAMPLE_PEERS = 50;
const FULL_SAMPLE_MS = 15000;

/** Throws only if no node responds, since a proxy may refuse this route and allow the others.
 * @param {DiscoveryClient} client @returns {Promise<boolean>} */
function reportsVisitor(client) {
  return client.get('/v1').then((about) => about?.visitor === true, (error) => {
    if (!error.status || error.status >= 500) throw error;
    return false;
  });
}

/**
 * A page's connection to the cluster. Events: `change` (redraw the page), `peer` ({type:
 * up|update|down, ...}), `talks` (connected to another node), `endpoints` (the list of endpoints
 * has changed), `trouble` (that field has changed), `recovered` (a node responds again).
 */
export class Session extends Emitter {
  peers = new Map();
  members = [];
  status = null;
  /** The name of the connected node, or null. */
  node = null;
  endpoints = [];
  client = null;
  watch = null;
  /** True if there are too many peers to watch, so that `peers` contains only the first ones. */
  isCrowded = false;
  /** True with a public token. `peers` is then a sample, and there is no `status` or `members`. */
  isVisitor = false;
  /** Why the page has no working connection, or an empty text. */
  trouble = '';
  /** The endpoints that the user has entered. */
  given = [];
  #learns = true;
  #timer = null;
  #askedAt = 0;
  #dueAt = 0; /* when the timer starts the next poll */
  #failures = 0;
  #hasPicture = false;
  #turn = 0; /* number of the current connection, used to ignore responses to earlier ones */

  constructor() {
    super();
    document.addEventListener('visibilitychange', () => document.hidden || this.askSoon());
  }

  /** The URL of the node that served this page. */
  static get here() {
    return endpointOf(new URL('.', location.href).href);
  }

  /** Connects to these endpoints. If one is invalid, keeps the current connection, and throws an
   * AuroraError. */
  connect(endpoints, learns) {
    const given = [...new Set(endpoints.map(endpointOf))];
    const client = new DiscoveryClient({ endpoints: given, apiKey: accessToken() });
    this.given = given;
    this.#learns = learns;
    this.peers = new Map();
    this.members = [];
    this.status = null;
    this.node = null;
    this.isVisitor = this.isCrowded = false;
    this.#failures = 0;
    this.#report('');
    this.#use(client);
  }

  #use(client) {
    this.close();
    this.#turn++;
    this.#hasPicture = false;
    this.client = client;
    this.endpoints = client.endpoints;
    this.watch = null;
    this.emit('endpoints', { endpoints: this.endpoints });
    this.emit('change', {});
    this.ask();
  }

  /** @param {string} trouble */
  #report(trouble) {
    if (trouble === this.trouble) return;
    this.trouble = trouble;
    this.emit('trouble', {});
    if (!trouble) this.emit('recovered', {});
  }

  close() {
    clearTimeout(this.#timer);
    this.#dueAt = 0;
    this.client?.close();
  }

  /* --- Watching peers ------------------------------------------------------------------------ */

  #listen(watch) {
    const isOurs = () => watch === this.watch;
    watch.on('state', (event) => isOurs() && this.#stateChanged(event));
    watch.on('snapshot', (event) => isOurs() && this.#talksTo(event.node));
    watch.on('resumed', (event) => isOurs() && this.#talksTo(event.node));
    watch.on('error', ({ error }) => isOurs() && this.#report(explain(error)));
    for (const type of ['up', 'update', 'down'])
      watch.on(type, (event) => isOurs() && this.#peerChanged(type, event));
  }

  #peerChanged(type, event) {
    if (!this.#hasPicture) return; /* do not report peers from the first snapshot as new */
    this.emit('peer', { type, ...event });
    if (type !== 'up') this.askSoon();
    this.emit('change', {});
  }

  /* Reports a broken stream, and polls soon, to find out whether another node answers. */
  #streamBroke(error) {
    if (this.#failures > 0) return;
    const others = this.endpoints.length > 1 ? 'Trying the other nodes.' : 'Retrying.';
    this.#report(`${explain(error)} ${others}`);
    this.askSoon();
  }

  #stateChanged({ state, error }) {
    if (state === 'live') this.#report('');
    else if (error) this.#streamBroke(error);
    this.emit('change', {});
  }

  #talksTo(node) {
    this.#hasPicture = true;
    const before = this.node;
    this.node = node ?? this.node ?? this.endpoint;
    this.peers = this.watch?.peers ?? this.peers;
    if (this.node !== before) this.emit('talks', { node: this.node, endpoint: this.endpoint });
    this.emit('change', {});
  }

  get isLive() {
    if (this.watch) return this.watch.state === 'live';
    return (this.isCrowded || this.isVisitor) && this.#failures === 0;
  }

  /** The URL of the connected node, or null. */
  get endpoint() {
    return this.watch ? this.watch.endpoint : this.isLive ? this.client.endpoint : null;
  }

  /** True if the last poll succeeded, so that `status` is up to date. */
  get isCurrent() {
    return this.status !== null && this.#failures === 0;
  }

  /** True if `peers` is complete, as far as the node knows. */
  get isWhole() {
    return this.isLive && (this.isVisitor || (this.isCurrent && this.status.converged));
  }

  /* Starts watching the peers. If there are too many, only stores `first`, the first few of
   * them. */
  #watchPeers(status, first) {
    this.isCrowded = first !== null;
    if (this.isCrowded) {
      const { watch } = this;
      this.watch = null;
      watch?.close();
      this.peers = new Map(first.map((peer) => [peer.peer_id, peer]));
      this.#talksTo(status.name);
    } else if (!this.watch) {
      this.watch = this.client.watch();
      this.#listen(this.watch);
    }
  }

  /* --- Polling ------------------------------------------------------------------------------- */

  /* Polls after a short delay, since more changes may follow. But even if they never stop, polls at
   * least every ASK_MS. */
  askSoon() {
    const now = performance.now();
    const dueInMs = this.#dueAt - now;
    /* Setting a timer for each of many changes is costly, so keep one that is nearly right. */
    if (dueInMs > SOON_MS / 2 && dueInMs <= SOON_MS) return;
    this.#askIn(Math.max(0, Math.min(SOON_MS, this.#askedAt + ASK_MS - now)));
  }

  #askIn(ms) {
    clearTimeout(this.#timer);
    this.#dueAt = performance.now() + ms;
    this.#timer = setTimeout(() => this.ask(), ms);
  }

  async #pollCluster(client, turn) {
    const [status, { members }] = await Promise.all(
      [client.get('/v1/status'), client.get('/v1/members')]);
    const first = status.peers <= PEERS_MAX ? null
      : (await client.get(`/v1/peers?limit=${FIRST_PEERS}`)).peers;
    if (turn !== this.#turn) return;
    this.#failures = 0;
    this.status = status;
    this.members = heard(members, status.cut_off);
    if (!this.#learn()) this.#watchPeers(status, first);
  }

  async #pollSample(client, turn) {
    const { peers } = await client.get(`/v1/peers?sample=${SAMPLE_PEERS}`);
    if (turn !== this.#turn) return;
    this.#failures = 0;
    this.isVisitor = true;
    this.peers = new Map(peers.map((peer) => [peer.peer_id, peer]));
    this.#talksTo(new URL(client.endpoint).host);
  }

  async ask() {
    const { client } = this;
    const turn = this.#turn;
    this.#askedAt = performance.now();
    try {
      if (this.isVisitor || (!this.status && await reportsVisitor(client)))
        await this.#pollSample(client, turn);
      else await this.#pollCluster(client, turn);
      if (turn !== this.#turn) return;
      if (this.isLive) this.#report('');
    } catch (error) {
      if (turn !== this.#turn || error.code === 'aborted') return;
      this.#failures++;
      const { length } = this.endpoints;
      const what = length > 1 ? `None of the ${length} nodes is responding.` : explain(error);
      this.#report(`${what} Retrying.`);
    }
    this.emit('change', {});
    if (!document.hidden) this.#askIn(this.#pauseMs());
  }

  #pauseMs() {
    if (this.#failures === 0)
      return this.isVisitor && this.peers.size === SAMPLE_PEERS ? FULL_SAMPLE_MS : ASK_MS;
    return Math.min(AGAIN_MS * 2 ** (this.#failures - 1), ASK_MAX_MS);
  }

  /* Adds new nodes to the endpoints. Keeps nodes that are gone, since they may come back and the
   * client tries them last. Returns true if the endpoints have changed, which restarts polling. */
  #learn() {
    if (!this.#learns) return false;
    const told = this.members.filter(({ state, http }) => state === 'alive' && mayAsk(http))
      .map(({ http }) => endpointOf(http));
    const known = new Set([...this.given, ...this.endpoints]);
    const all = [...new Set([...known, ...told])].slice(0, ENDPOINTS_MAX);
    if (all.length === known.size) return false;
    const client = new DiscoveryClient({ endpoints: all, apiKey: accessToken() });
    this.#use(client);
    return true;
  }
}
