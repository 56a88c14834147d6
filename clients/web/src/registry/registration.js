// SPDX-License-Identifier: Apache-2.0
/* registration.js - the life cycle of a peer: only this class registers, renews and removes it
 *
 *     ended ---> starting ---> registered <---> lost
 *       ^            |              |            |
 *       +---------- ending <--------+------------+
 *
 * `starting`: trying to register the peer, until that succeeds. `lost`: no node is reachable, or
 * the cluster has forgotten the peer; trying to register it again.
 *
 * After startHeartbeat(), the peer is tied to a WebSocket: the node renews the lease while the
 * connection works, and removes the peer soon after it has closed for any reason. */
import { AuroraError, invalid, isNodeFault } from '../base/error.js';
import { isPageCached } from '../base/page_lifecycle.js';
import { reasonOf, waitOf } from '../base/query.js';
import { clearTimer, msOf, pause, setDeadline, setIdleTimer, within } from '../base/timers.js';
import { retryMs } from '../transport/nodes.js';
import { HEARTBEAT_MS, copyMetadata } from './description.js';

/**
 * @typedef {import('../../aurora.js').DiscoveryClient} PublishedClient
 * @typedef {import('../../aurora.js').ClientState} ClientState
 * @typedef {import('../../aurora.js').Registered} Registered
 * @typedef {import('../../aurora.js').Renewed} Renewed
 * @typedef {import('../transport/socket.js').Socket} Socket
 * @typedef {import('./description.js').Description} Description
 * @typedef {Parameters<import('../transport/nodes.js').Nodes['ask']>[0]} Request
 * @typedef {Pick<PublishedClient, 'state' | 'isRegistered' | 'isHeartbeating' | 'registered'
 *   | 'ended' | 'nextHeartbeatMs' | 'confirmation' | 'register' | 'setHealth' | 'setMaintenance'
 *   | 'heartbeat' | 'startHeartbeat' | 'stopHeartbeat' | 'deregister'>} PublishedMembers
 *
 * @typedef {object} Hooks
 * @property {Pick<import('../base/events.js').Emitter, 'emit' | 'hears'>} listeners the program's
 * @property {(path: string) => Promise<any>} get sends a GET request to a node
 * @property {() => {listens: boolean, jobs: number}} roles whether the program receives messages,
 *   and how many jobs it runs at once. Call restate() after a change.
 */

/* Heartbeats are sent early by a random amount, up to 10% of the interval, so that clients that
 * started together spread out. */
const EARLY = 0.1;
/* Limit on the delay that a node can request with Retry-After. */
const RETRY_AFTER_MAX_MS = 10 * 60 * 1000;
/* How long to wait for a pending registration before removing the peer. If the registration arrived
 * later, it would restore the peer. */
const PATIENCE_MS = 500;
/* How long close() waits until the peer has been removed. */
const LEAVING_MS = 2000;
/* Limit on the delay between attempts, during the last URGENT_PERIOD_MS of a lease. */
const URGENT_MS = 1000;
const URGENT_PERIOD_MS = 15000;
/* Time between lookups of a peer that only its health check renews. */
const LOOKUP_MS = 5000;

/** @param {string | null} token @returns {Record<string, string>} */
const bearer = (token) => (token ? { Authorization: `Bearer ${token}` } : {});
const aborted = () => new AuroraError('aborted', 'the peer was deregistered in the meantime');

/** Registers a client's peer, and keeps it registered. @implements {PublishedMembers} */
export class Registration {
  /** The program has called drain(). */
  isDrained = false;
  #nodes;
  #description;
  #listeners;
  #get;
  #roles;
  /** @type {ClientState} */
  #state = 'ended';
  #isMade = false; /* the peer is registered, as far as we know */
  /** The peer's WebSocket, even before the peer is registered over it. @type {Socket | null} */
  #socket = null;
  #isSaid = false; /* a registration has been sent, and may have arrived even without an answer */
  /* True while heartbeats keep the peer registered, over a WebSocket or plain HTTP. */
  #isPlaced = false;
  #beatAt = Infinity;
  #expiresAt = Infinity; /* when the lease ends, unless a WebSocket or health check renews it */
  #checkedUntil = Infinity; /* the same for a peer with a check, according to the lookups */
  /** The timer of the next lookup, or of the lease's end. @type {unknown} */
  #lookup;
  /** @type {AbortController | null} stops the heartbeats; null while they are off */
  #keeping = null;
  #asking = new AbortController(); /* aborts requests to register or remove the peer */
  /** @type {Promise<any>} the last request to register or remove the peer */
  #asked = Promise.resolve();
  #lose = () => {};
  /** @type {Set<(error: Error | null) => void>} callbacks of #until(), called after each state
   * change */
  #waiting = new Set();
  /** @type {AuroraError | null} */
  #trouble = null;
  /** @type {Promise<void> | null} resolves when close() has removed the peer */
  #leaving = null;
  #saidRole = ''; /* #role in the last registration */
  /** @type {Promise<void> | null} the registration that restate() has under way */
  #restating = null;
  /** @type {Promise<unknown>} ends with the last registration, and never rejects */
  #registering = Promise.resolve();
  #wait; /* the nodes that must confirm each write; undefined for the node's default */
  /** @type {{confirmed: number, unconfirmed: string[]} | null} */
  confirmation = null;
  /** The node's warning about the last registration. @type {string | undefined} */
  #warning;

  /** @param {import('../transport/nodes.js').Nodes} nodes @param {Description} description
   * @param {Hooks} hooks @param {import('../../aurora.js').ClientOptions} options */
  constructor(nodes, description, { listeners, get, roles }, options) {
    this.#nodes = nodes;
    this.#description = description;
    this.#listeners = listeners;
    this.#get = get;
    this.#roles = roles;
    this.#wait = waitOf(options.wait);
    nodes.on('renewed', (answer) => this.#renewed(answer));
    if (nodes.tokenFile) nodes.on('renewed', () => this.#followToken());
    nodes.on('lost', ({ socket, error, reason }) =>
      socket === this.socket && this.#lost(socket, error, reason));
    nodes.on('closed', ({ socket }) => socket === this.#socket && this.#disconnected());
  }

  get peerId() {
    return this.#description.peerId;
  }

  get #isClosed() {
    return this.#nodes.options.signal.aborted;
  }

  /** Opens the identity, or throws if the client is closed. */
  #open() {
    if (this.#isClosed) throw new AuroraError('aborted', 'the client is closed');
    return this.#description.ready();
  }

  /** The capacity that the metadata shows. Without heartbeats, no jobs can arrive. */
  get #jobsAtOnce() {
    return this.isHeartbeating ? this.#roles().jobs : 0;
  }

  /* --- The peer's state ---------------------------------------------------------------------- */

  /** @param {ClientState} state @param {string} reason @param {Error | null} [error] */
  #become(state, reason, error = null) {
    if (state !== this.#state && (this.state !== 'ending' || state === 'ended')) {
      this.#state = state;
      /* Listeners for `*` do not get this event, which would repeat the others. */
      this.#listeners.emit('state', { state, reason, error }, 'state', ['state']);
    }
    for (const look of this.#waiting) look(error);
  }

  /** Resolves as soon as isSo() returns true. Rejects with the last error after `ms`, or if the
   * state becomes `ended`. A limited wait also ends if every node is too old.
   * @param {() => boolean} isSo */
  #until(isSo, ms = this.#nodes.options.deadlineMs) {
    const isHopeless = () => ms !== Infinity && this.#nodes.needsUpgrade(this.#trouble);
    /** @type {Promise<void>} */
    const reached = new Promise((resolve, reject) => {
      /** @param {(value?: any) => void} settle @param {unknown} [value] */
      const end = (settle, value) => {
        clearTimer(timer);
        this.#waiting.delete(look);
        settle(value);
      };
      const look = (/** @type {Error | null} */ error) => {
        if (isSo()) end(resolve);
        else if (this.state === 'ended') end(reject, error ?? aborted());
        else if (isHopeless()) end(reject, this.#trouble);
      };
      const timer = setDeadline(() => end(reject, this.#trouble ?? new AuroraError(
        'timeout', `${this.peerId} is not registered after ${ms} ms`)), ms);
      this.#waiting.add(look);
      if (isSo() || isHopeless()) look(null);
    });
    reached.catch(() => {}); /* prevent an "unhandled rejection" warning */
    return reached;
  }

  get state() {
    return this.#state === 'registered' && !this.isRegistered ? 'lost' : this.#state;
  }

  get isRegistered() {
    const endsAt = this.#description.check ? this.#checkedUntil : this.#expiresAt;
    return this.#isMade && Boolean(this.socket || Date.now() < endsAt);
  }

  #noteLease() {
    const ttlMs = 1000 * this.#description.ttlSeconds;
    this.#expiresAt = Date.now() + ttlMs;
    this.#checkedUntil = Infinity;
    clearTimer(this.#lookup);
    if (this.#description.check) this.#followCheck(ttlMs);
    else this.#lookup = setIdleTimer(() => this.#warnOfExpiry(), ttlMs);
  }

  /* With heartbeats, #failed() reports why they fail. */
  #warnOfExpiry() {
    if (this.#isMade && !this.isHeartbeating && !this.#isClosed)
      console.warn(`aurora: ${this.peerId}: the lease has run out; to stay registered, call ` +
        'startHeartbeat()');
  }

  /** Once a TTL has passed, only the nodes know whether the check has renewed the lease.
   * @param {number} delayMs */
  #followCheck(delayMs) {
    /** @type {unknown} */
    const timer = this.#lookup = setIdleTimer(async () => {
      if (!this.#isMade || this.socket || this.#isClosed) return;
      const status = await this.#get(`/v1/peers/${encodeURIComponent(this.peerId)}`)
        .then(() => 200, (error) => error.status);
      /* Stop if the lease was renewed meanwhile, or if the token may not read. */
      if (timer !== this.#lookup || status === 401 || status === 403) return;
      if (status === 404 && this.#checkedUntil > 0) this.#warnOfExpiry();
      const endsAt = status === 404 ? 0 : Date.now() + 1000 * this.#description.ttlSeconds;
      this.#checkedUntil = status === 200 ? Infinity : Math.min(this.#checkedUntil, endsAt);
      this.#followCheck(LOOKUP_MS);
    }, delayMs);
  }

  get isHeartbeating() {
    return this.#keeping !== null;
  }

  get registered() {
    return this.#until(() => this.state === 'registered');
  }

  get ended() {
    return this.#until(() => this.state === 'ended', Infinity);
  }

  get nextHeartbeatMs() {
    if (!this.isHeartbeating) return Infinity;
    return this.#socket?.quietMs ?? Math.max(0, this.#beatAt - Date.now());
  }

  /** The WebSocket over which the peer is registered, or null. */
  get socket() {
    return this.#isPlaced ? this.#socket : null;
  }

  /** Why the last registration or heartbeat failed, or null. */
  get trouble() {
    return this.#trouble;
  }

  /** Returns the peer's WebSocket, and starts the heartbeats if necessary. */
  async reach() {
    await this.#open();
    await this.startHeartbeat();
    await this.#until(() => this.#isPlaced);
    while (!this.socket && this.#nodes.allowAttempt()) {
      this.#isPlaced = false;
      this.#lose();
      await this.#until(() => this.#isPlaced);
    }
    if (this.socket) return this.socket;
    throw await this.#nodes.noSocket('messages');
  }

  /** True if the peer needs a WebSocket before it can send anything under its ID. */
  get lacksSocket() {
    return !this.socket && (this.isRegistered || this.isHeartbeating);
  }

  /** Like reach(), but registers no peer for a program that has not asked for one. */
  async reachIfRegistered() {
    await this.#open();
    if (this.isRegistered || this.isHeartbeating) await this.reach();
  }

  /* --- Requests about the lease -------------------------------------------------------------- */

  /** Sends a request to register, renew or remove the peer. Remembers it, so that removing the peer
   * can wait for it. Otherwise, a late registration could bring the peer back.
   * @param {Request} what @param {string | null} token */
  #ask(what, token) {
    const request = { ...what, headers: bearer(token), signal: this.#asking.signal };
    const asked = what.isWrite ? this.#write(request) : this.#nodes.ask(request);
    this.#asked = asked;
    return asked;
  }

  /** @param {Request} what */
  #write(what) {
    const query = this.#wait === undefined ? '' : `?wait=${this.#wait}`;
    return this.#confirm(this.#nodes.ask({ ...what, path: what.path + query, isWrite: true }));
  }

  /** Records which nodes have confirmed a write, and returns its response.
   * @param {Promise<any>} writing */
  async #confirm(writing) {
    const response = await writing;
    const { warning, confirmed, unconfirmed = [] } = response;
    this.confirmation = typeof confirmed === 'number' ? { confirmed, unconfirmed } : null;
    if (warning && warning !== this.#warning) console.warn(`aurora: ${this.peerId}: ${warning}`);
    this.#warning = warning;
    return response;
  }

  /** @param {Socket | null} socket @param {string} body @param {string | null} token */
  #say(socket, body, token) {
    this.#isSaid = true;
    const { leaves, isProtected: protect } = this.#description, { listens } = this.#roles();
    if (!socket)
      return this.#ask({ method: 'POST', path: protect ? '/v1/peers' : '/register', body,
                         isWrite: true }, protect ? token : null);
    const words = { type: 'register', ends_with_connection: leaves, ends_with_page: leaves,
                    confirms: true, listens, protect, ...(token ? { lease_token: token } : {}),
                    wait: this.#wait };
    return this.#confirm(
      socket.ask('register', `${JSON.stringify(words).slice(0, -1)},${body.slice(1)}`));
  }

  /* The part of a registration that follows from what the program does. */
  get #role() {
    return `${this.#roles().listens} ${this.#jobsAtOnce}`;
  }

  /** @param {Socket | null} socket */
  async #registerAt(socket) {
    const { signal } = this.#asking;
    const role = this.#role;
    const mayGoOn = () => {
      if (signal.aborted || this.state === 'ending') throw aborted();
    };
    const registering = this.#description.describe((body, token) => {
      mayGoOn();
      return this.#say(socket, body, token);
    }, this.#jobsAtOnce);
    this.#registering = registering.catch(() => {});
    const answer = await registering;
    mayGoOn();
    this.#saidRole = role;
    return answer;
  }

  /** Registers the peer again if its role has changed, without an event. If that fails, the next
   * renewal of the lease tries again. */
  async restate() {
    while (this.#restating) await this.#restating;
    if (!this.socket || this.#saidRole === this.#role) return;
    this.#restating = this.#registerAt(this.socket).catch(() => {})
      .then(() => { this.#restating = null; });
    await this.#restating;
  }

  /** @param {Socket | null} socket @returns {Promise<Registered>} */
  async #make(socket, isPlaced = false) {
    const answer = await this.#registerAt(socket);
    if (this.state === 'ending') throw aborted();
    this.#isPlaced ||= isPlaced;
    if (isPlaced && socket) this.#nodes.emit('placed', { socket });
    this.#leased('registered', answer);
    return answer;
  }

  /** @param {'registered' | 'heartbeat'} event @param {Registered | Renewed} answer */
  #leased(event, answer) {
    const { peerId } = this, endpoint = this.#nodes.current;
    this.#isMade = true;
    this.#noteLease();
    this.#trouble = null;
    this.#become('registered', `by ${endpoint}`);
    this.#listeners.emit(event, { peerId, endpoint, ttlExpires: answer.ttl_expires, answer });
    this.restate();
  }

  /** @param {Renewed} answer */
  #renewed(answer) {
    if (this.state !== 'ending' && this.state !== 'ended') this.#leased('heartbeat', answer);
  }

  /** Runs register() or heartbeat(). If that fails, and automatic heartbeats are off, nothing
   * retries it, so the state becomes `ended`.
   * @template T
   * @param {string} reason @param {() => Promise<T>} what */
  async #by(reason, what) {
    if (this.state === 'ended') this.#become('starting', reason);
    try {
      return await what();
    } catch (error) {
      if (this.state === 'starting' && !this.isHeartbeating)
        this.#become('ended', error.message, error);
      throw error;
    }
  }

  /** @param {Parameters<PublishedClient['register']>[0]} [changes] */
  async register(changes = {}) {
    const metadata = changes.metadata && copyMetadata(changes.metadata);
    await this.#open();
    return this.#description.changed({ ...changes, metadata }, () =>
      this.#by('by register()', () => this.#make(this.socket)));
  }

  /** @param {'healthy' | 'unhealthy'} health @param {string} [reason] */
  async setHealth(health, reason) {
    if (health !== 'healthy' && health !== 'unhealthy')
      throw invalid('health', `must be "healthy" or "unhealthy", not ${String(health)}`);
    await this.#report('health', { health, ...reasonOf(reason) });
  }

  /** @param {boolean} [maintenance] @param {string} [reason] */
  async setMaintenance(maintenance = true, reason = undefined) {
    if (typeof maintenance !== 'boolean') throw invalid('maintenance', 'must be true or false');
    await this.#report('maintenance', { maintenance, ...reasonOf(reason) });
  }

  /** A peer that is not registered now gets the report with its next registration.
   * @param {'health' | 'maintenance'} kind @param {Record<string, unknown>} body */
  async #report(kind, body) {
    await this.#open();
    this.#description.reports[kind] = body.maintenance === false ? {} : body;
    if (this.state === 'ended') return;
    const path = `/v1/peers/${encodeURIComponent(this.peerId)}/health`;
    const wasRegistered = this.state === 'registered';
    /* A registration that is under way lacks the report, which must not overtake it. */
    if (!wasRegistered) await this.#registering;
    const awaitsNode = this.state === 'starting' && this.isHeartbeating;
    try {
      const headers = bearer(await this.#description.token());
      await this.#write({ method: 'POST', path, body, headers });
      this.#description.reports.written.add(body);
    } catch (error) {
      if (awaitsNode && ['unreachable', 'timeout', 'unavailable'].includes(error.code)) return;
      if (error.code !== 'unknown-peer' || (wasRegistered && this.isRegistered)) throw error;
    }
  }

  async heartbeat() {
    await this.#open();
    return this.#by('by heartbeat()', () => this.#renew());
  }

  /** @returns {Promise<Renewed | Registered>} */
  async #renew() {
    const { peerId, socket } = this;
    try {
      const token = await this.#description.token();
      const answer = await (socket ? socket.ask('heartbeat') : this.#ask({
        method: 'POST', body: { peer_id: peerId },
        path: token ? `/v1/peers/${encodeURIComponent(peerId)}/heartbeat` : '/heartbeat',
      }, token));
      this.#renewed(answer);
      return answer;
    } catch (error) {
      if (error.code === 'unknown-peer') this.#forgotten();
      /* The WebSocket's node has failed: wait until the peer is registered at another one. */
      else if (socket && isNodeFault(error)) await this.#until(() => this.#isPlaced);
      /* A node that is cut off returns 503 for an unknown peer, but accepts its registration. */
      else if (error.status !== 503) throw error;
      return this.#make(this.socket);
    }
  }

  #forgotten() {
    if (this.#isMade)
      console.warn(`aurora: ${this.peerId}: the lease has expired, or somebody else has removed ` +
        'the peer; registering again');
    this.#isMade = false;
    this.#description.forgetToken();
    this.#become('lost', 'the lease was lost');
    this.#listeners.emit('unknown', { peerId: this.peerId, endpoint: this.#nodes.current });
  }

  /* A connection keeps its access token. Reconnecting could interrupt a job or a message, so a
   * socket with other uses switches only when the node closes it. */
  #followToken() {
    const token = this.#nodes.tokenFile?.read(), { socket } = this;
    const isPlain = socket?.isIdle && socket.uses.size === 1
      && !this.#roles().listens && !this.#jobsAtOnce;
    if (isPlain && socket.apiKey !== token) socket.close();
  }

  /* --- Keeping the peer registered ----------------------------------------------------------- */

  /** @param {number} [intervalMs] */
  async startHeartbeat(intervalMs = this.#description.heartbeatMs) {
    this.#description.heartbeatMs = msOf('heartbeatMs', intervalMs, HEARTBEAT_MS);
    if (this.isHeartbeating || this.#isClosed) return;
    const { signal } = this.#keeping = new AbortController();
    if (this.state === 'ended') this.#become('starting', 'by startHeartbeat()');
    try {
      await this.#description.ready();
      this.#description.described();
    } catch (error) {
      this.stopHeartbeat();
      throw error;
    }
    this.#stay(signal);
  }

  /** Keeps the peer registered, and switches to another node when the connection ends. Stops when
   * the signal aborts. The code that called abort() must then close the socket.
   * @param {AbortSignal} signal */
  async #stay(signal) {
    for (let failures = 0; ;) {
      const socket = await this.#nodes.socketFor('peer');
      if (signal.aborted) {
        this.#nodes.release(socket, 'peer');
        return;
      }
      this.#socket = socket;
      try {
        const lost = new Promise((resolve) => { this.#lose = () => resolve(undefined); });
        const retries = !socket && this.#nodes.mayRetry;
        await this.#make(socket, !retries);
        if (retries) this.#nodes.retried();
        else if (!socket) this.#nodes.refused();
        if (!retries) await (socket ? lost : this.#beat(signal, lost));
        if (socket && !signal.aborted) this.#noteLease();
        failures = 0;
      } catch (error) {
        if (signal.aborted) return;
        this.#isPlaced = false;
        if (socket && isNodeFault(error)) socket.close(error);
        failures += socket ? 1 : this.#nodes.urls.length;
        if (await pause(this.#failed(error, failures), signal)) failures = 0;
      }
      if (signal.aborted) return;
      this.#socket = null;
      this.#isPlaced = false;
      this.#nodes.release(socket, 'peer');
    }
  }

  /** Sends heartbeats over plain HTTP until it is time to try a WebSocket again.
   * @param {AbortSignal} signal @param {Promise<unknown>} lost resolves if reach() needs one now */
  async #beat(signal, lost) {
    while (!signal.aborted && this.#isPlaced && !this.#nodes.mayOpen) {
      const { heartbeatMs, ttlSeconds } = this.#description;
      const usualMs = Math.min(heartbeatMs, (ttlSeconds * 1000) / 3) * (1 - EARLY * Math.random());
      /* Without a WebSocket, the peer gets no messages and outlives its page. So do not postpone
       * the next attempt until a heartbeat is due. */
      const ms = Math.min(usualMs, this.#nodes.mayOpenInMs + 1);
      this.#beatAt = Date.now() + ms;
      await Promise.race([pause(ms, signal), lost]);
      if (!signal.aborted && this.#isPlaced) await this.heartbeat();
    }
  }

  /* Returns true if another program that shares the peer has removed it on purpose, so that we must
   * not register it again. */
  async #isEnded() {
    const { events } = await this.#get(`/v1/why/${encodeURIComponent(this.peerId)}`);
    return events.at(-1)?.reason === 'left';
  }

  /** Called when the node has lost the peer's lease, but the connection still works. It sends no
   * reason if it has not learned one yet.
   * @param {Socket} socket @param {AuroraError} error @param {string} [reason] */
  async #lost(socket, error, reason) {
    const isEnded = reason ? reason === 'left' : await this.#isEnded().catch(() => false);
    if (socket !== this.socket) return;
    if (isEnded) {
      this.#nodes.release(this.#unkept(), 'peer');
      console.warn(`aurora: ${this.peerId}: somebody else has removed the peer; to register it ` +
        'again, call startHeartbeat()');
      this.#gone('removed by another program with the same ID');
      return;
    }
    if (error.code === 'unknown-peer') this.#forgotten();
    else this.#description.adoptStoredToken();
    this.#lose();
  }

  #disconnected() {
    /* The node removes the peer of a page that was left. */
    if (isPageCached() && this.#description.leaves && this.#isMade) {
      this.#isMade = this.#isSaid = this.#isPlaced = false;
      this.#become('lost', 'the page was left');
    }
    this.#lose();
  }

  /** Reports an error, and returns the delay before the next attempt. Without a listener, logs an
   * error to the console unless it repeats the last one.
   * @param {AuroraError} error @param {number} failures */
  #failed(error, failures) {
    const isNode = isNodeFault(error);
    const leftMs = this.#expiresAt - Date.now();
    const mostMs = leftMs > 0 ? Math.max(URGENT_MS, leftMs - URGENT_PERIOD_MS) : Infinity;
    const usualMs = isNode ? Math.min(this.#nodes.retryMs(failures), mostMs) : retryMs(failures);
    const waitMs = Math.max(usualMs, Math.min(error.retryAfterMs ?? 0, RETRY_AFTER_MAX_MS));
    /* Report a node's failure only if all other nodes have also failed. */
    if (isNode && failures < this.#nodes.urls.length) return waitMs;
    if (this.#state === 'registered') this.#become('lost', error.message, error);
    const action = this.isRegistered ? 'heartbeat' : 'register';
    this.#listeners.emit('error', { error, action, retryMs: waitMs });
    if (!this.#listeners.hears('error', '*') && this.#trouble?.status !== error.status)
      console.warn(`aurora: ${this.peerId} is not registered: ${error.message}; retrying`);
    this.#trouble = error;
    if (this.#nodes.needsUpgrade(error)) for (const look of this.#waiting) look(error);
    return waitMs;
  }

  /* --- Removing the peer --------------------------------------------------------------------- */

  stopHeartbeat() {
    if (!this.isHeartbeating) return;
    const jobsAtOnce = this.#jobsAtOnce, ttl = this.#description.ttlSeconds;
    const wasListed = this.isRegistered, socket = this.#unkept();
    if (wasListed) this.#noteLease();
    if (this.state === 'starting') this.#become('ended', 'requested by the program');
    const said = this.isRegistered && (this.#description.ttlSeconds !== ttl || jobsAtOnce > 0)
      ? this.#description.describe((body, token) => this.#say(null, body, token), 0)
      : Promise.resolve();
    this.#asked = said.catch(() => {}).then(() => socket?.close());
  }

  #unkept() {
    const socket = this.#socket;
    this.#socket = null;
    this.#isPlaced = false;
    this.#keeping?.abort();
    this.#keeping = null;
    return socket;
  }

  async deregister() {
    await this.#open();
    await this.#endPeer(false);
    this.#listeners.emit('deregistered', { peerId: this.peerId });
  }

  /** Removes the peer from the cluster.
   * @param {boolean} othersKeep whether other clients that share the peer may keep it */
  async #endPeer(othersKeep) {
    const { leaseToken, peerId } = this.#description;
    const isUnsaid = !this.#isSaid && (this.state === 'starting' || (othersKeep && !this.#isMade));
    const isPlaced = this.#isPlaced;
    /* A drained worker may have a successor, which DELETE would remove. */
    const isRestart = othersKeep && this.isDrained && this.isHeartbeating;
    /* `exit` keeps the maintenance. Like a health report, it needs a private token. */
    const exit = isRestart && this.#description.reports.health.health ? 'stopped' : undefined;
    const wait = this.#wait;
    this.#become('ending', 'requested by the program');
    const socket = this.#unkept();
    const before = this.#asking;
    this.#asking = new AbortController();
    const path = `/v1/peers/${encodeURIComponent(peerId)}`;
    const request = () => this.#ask({ method: 'DELETE', path, isWrite: true }, leaseToken);
    try {
      if (!socket?.isOpen) await within(PATIENCE_MS, this.#asked);
      before.abort();
      /* leave() also works while a page unloads, but gets no confirmation. */
      if (socket?.isOpen && isPlaced && othersKeep && wait === undefined && !exit)
        await socket.leave();
      else if (socket?.isOpen)
        await this.#confirm(socket.ask('goodbye', { others_keep: othersKeep, wait, exit })).catch(
          (error) => (isNodeFault(error) && !othersKeep ? request() : Promise.reject(error)));
      else if (!isUnsaid && !isRestart) await request();
      this.#description.forgetToken();
    } catch (error) {
      if (error.code !== 'unknown-peer') throw error;
    } finally {
      this.#nodes.release(socket, 'peer');
      this.#gone('requested by the program');
    }
  }

  /** @param {string} reason */
  #gone(reason) {
    this.#isMade = this.#isSaid = false;
    this.#become('ended', reason);
  }

  /** Removes the peer, or only stops its heartbeats, when the client closes.
   * @param {boolean} keepsPeer whether the peer stays listed until its lease expires */
  async close(keepsPeer) {
    if (keepsPeer || !this.#description.leaves) this.stopHeartbeat();
    else if (this.state !== 'ended') this.#asked = this.#leaving ??= this.#endPeer(true);
    await within(LEAVING_MS, this.#asked);
    this.#asking.abort();
  }
}
