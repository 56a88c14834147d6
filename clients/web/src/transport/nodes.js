// SPDX-License-Identifier: Apache-2.0
/* nodes.js - a client's list of nodes, and its connections to them
 *
 * The client prefers WebSockets: over them, the node renews the peer's lease automatically, other
 * peers can send messages to this one, and tabs do not compete for the browser's few HTTP
 * connections. If a node or proxy does not support them, the client uses HTTP requests, and tries
 * again later. */
import { Attempts } from './socket_attempts.js';
import { QUIET_MS, queueMs, spreadMs } from './crowd.js';
import { faultOf, invalid, isNodeFault } from '../base/error.js';
import { Emitter } from '../base/events.js';
import { isNode } from '../base/host.js';
import { endpointOf, request } from './request.js';
import { Socket } from './socket.js';
import { isPage, onAbort, pause, setIdleTimer, withinResponsive } from '../base/timers.js';

/** Maximum number of endpoints. Each one that is down costs a timeout whenever all are tried. */
export const ENDPOINTS_MAX = 16;
/** Default time for a request to all nodes together. */
export const DEADLINE_MS = 15000;
/** How long to wait for one node's WebSocket, before trying the next node as well. */
export const SOCKET_TIMEOUT_MS = 3000;
/* Total timeout for opening a WebSocket to any node. Must be shorter than a lease, because no
 * heartbeats are sent meanwhile. */
const OPENING_MS = 5000;
/* If only plain HTTP works, how long to wait before trying a WebSocket again. The delay doubles
 * with each failure. */
const REFUSED_MIN_MS = 5000;
const REFUSED_MAX_MS = 5 * 60000;
const RETRY_MIN_MS = 500;
export const RETRY_MAX_MS = 30000;
/** Maximum random delay before switching to another node, so that not all clients of a failed node
 * arrive there at once. */
export const JITTER_MS = 250;
const FORGET_MS = 3000; /* so that two nodes that keep failing cannot hide a third that works */
const PROBE_MS = 500; /* a failover may take 5 s, of which detecting a frozen node takes 4 */
const TOKEN_SEGMENT = /\/access_token=([^/]*)/;

/** Returns how long to wait after this many consecutive failures: exponential backoff with a cap.
 * Half of the delay is random, so that clients of a failed node do not all reconnect at once. */
export function retryMs(failures, random = Math.random()) {
  const whole = Math.min(RETRY_MAX_MS, RETRY_MIN_MS * 2 ** (failures - 1));
  return whole * (1 + random) / 2;
}

/** Checks a list of nodes, and returns their URLs, which may contain access tokens.
 * @param {string | string[]} given */
export function endpointsOf(given) {
  const listed = typeof given === 'string' && given.includes(',')
    ? given.split(',').filter((one) => one.trim()) : [given].flat();
  return listed.map(endpointOf);
}

/** @param {string} url */
export const withoutToken = (url) => url.replace(TOKEN_SEGMENT, '');

/** A client's nodes, and its connections to them. Emits the events of all WebSockets (socket.js),
 * `placed` ({socket}) when the peer has been registered over a WebSocket, and `endpoint` and
 * `failover` as in aurora.d.ts. */
export class Nodes extends Emitter {
  /** The nodes' URLs, in the order given by the program. @type {string[]} */
  urls = [];
  /** The node that answered last, or initially the first one. */
  current = '';
  /** @type {Map<string, number>} for nodes that are failing, the time of the last failure; oldest
   * first */
  #failedAt = new Map();
  /** @type {Set<string>} the nodes in #failedAt whose failure does not count */
  #forgotten = new Set();
  /** @type {Set<string>} the nodes whose last failure was that they are too old */
  #tooOld = new Set();
  #workingSince = Infinity; /* since when `current` has worked without a failure */
  options;
  nextSearchAt = 0; /* when a lookup may ask all nodes for a complete list again */
  /** @type {Set<Socket>} all open WebSockets */
  #sockets = new Set();
  /** @type {Promise<Socket|null> | null} the current attempt to open a WebSocket */
  #opening = null;
  #attempts = new Attempts((endpoint, signal) => Socket.open(
    endpoint, { ...this.options, signal, pageCount: this.#pageCount },
    (name, event) => this.emit(name, event)));
  #pageCount = 0; /* the crowd of the last WebSocket that failed, until another one is open */
  #spreadMs = 0; /* the next attempt to open a WebSocket starts at a random time within this */
  #timeoutCount = 0; /* how often in a row opening a WebSocket has ended in a timeout */
  #refusals = 0;
  #refusedUntil = 0;
  #hasTimedOut = false; /* the last attempt to open a WebSocket got no response from some node */
  #hasRetried = false; /* retried() has been called since a WebSocket was last opened */
  #hasHttpWorked = false; /* after a failed WebSocket, and until one opens or all nodes fail */
  #isBlocked = false; /* a WebSocket has failed although HTTP had worked before it */
  #isAttemptDue = false; /* from allowAttempt() until the next attempt has ended */

  /**
   * @param {string | string[]} given
   * @param {{timeoutMs: number, deadlineMs: number, maxBytes?: number,
   *   apiKey: string | null | undefined,
   *   signal: AbortSignal, maxKeepaliveMs?: number,
   *   nodejs?: import('../nodejs/support.js').NodeSupport}} options
   * @param {string} [tokenPath]
   */
  constructor(given, options, tokenPath) {
    super();
    this.options = options;
    this.list(given);
    [this.current] = this.urls;
    this.tokenFile = options.nodejs?.tokenFileFor(options, tokenPath) ?? null;
    /* A node that lets anyone read opens a WebSocket with any token, and refuses it only later. */
    this.on('refused', ({ socket, error }) => {
      if (this.tokenFile?.replace(socket.apiKey, error))
        socket.close(faultOf(socket.endpoint, 'unreachable', 'switching to another token'));
    });
    this.on('closed', ({ socket, error }) => {
      if (this.#sockets.delete(socket) && error) this.#noteCrowd(socket, error);
      if (error) this.failed(socket.endpoint, error, error.code === 'timeout' ? QUIET_MS : 0);
    });
  }

  /** Replaces the list of nodes, but remembers which ones have failed.
   * @param {string | string[]} given */
  list(given) {
    const checked = endpointsOf(given);
    /* Errors and events quote the URLs, so an access token in them becomes `apiKey`. */
    const token = checked.map((url) => TOKEN_SEGMENT.exec(url)?.[1]).find(Boolean);
    const urls = [...new Set(checked.map(withoutToken))];
    if (urls.length < 1 || urls.length > ENDPOINTS_MAX)
      throw invalid('endpoints', `must have 1 to ${ENDPOINTS_MAX} URLs, not ${urls.length}`);
    this.urls = urls;
    if (token) this.options.apiKey = token;
  }

  /** True if there is another node that can take over jobs when the current one stops. */
  get knowsOthers() {
    return this.urls.length > 1;
  }

  /* --- Choosing a node ----------------------------------------------------------------------- */

  /** Returns the nodes in the order to try them. The node that works comes first. The others follow
   * in the configured order, with failed nodes last, the oldest failure first. A failure is
   * forgotten once another node has worked for FORGET_MS, but counts again if the node does not
   * respond to a probe at the next failover. node_order.py and failover.c follow the same rule. */
  order() {
    const failed = [...this.#failedAt.keys()].filter((url) => !this.#forgotten.has(url));
    const working = this.#failedAt.has(this.current) ? null : this.current;
    const rank = (url) => (url === working ? -2 : failed.indexOf(url));
    /* The sort is stable, so nodes of equal rank stay in the program's order. */
    return [...this.urls].sort((a, b) => rank(a) - rank(b));
  }

  /** @param {number} workedUntil the time until which `current` has worked */
  #forgetFailures(workedUntil) {
    for (const [url, at] of this.#failedAt)
      if (workedUntil >= Math.max(at, this.#workingSince) + FORGET_MS) this.#forgotten.add(url);
  }

  /* Yields each node once, in order. Probes all nodes with forgotten failures before it yields one,
   * since each that is still silent would cost a whole timeout. With two nodes, a probe could not
   * change the choice. In a crowd, probes would add to the handshakes. */
  async *#candidates() {
    const tried = new Set();
    const next = () => this.order().find((url) => !tried.has(url)) ?? '';
    this.#forgetFailures(Date.now());
    for (;;) {
      if (this.urls.length > 2 && this.#pageCount === 0 && this.#forgotten.has(next()))
        await this.#probe();
      const url = next();
      if (!url) return;
      tried.add(url);
      yield url;
    }
  }

  async #probe() {
    const probes = new AbortController();
    const forget = onAbort(this.options.signal, () => probes.abort());
    const what = { ...this.options, path: '/health', signal: probes.signal, timeoutMs: Infinity };
    await Promise.all(this.urls.filter((url) => this.#forgotten.has(url)).map(async (url) => {
      const ended = request(url, what).catch(() => true);
      if (!await withinResponsive(PROBE_MS, ended)) this.#forgotten.delete(url);
    }));
    forget();
    probes.abort();
  }

  answered(endpoint) {
    if (this.current !== endpoint || this.#workingSince === Infinity)
      this.#workingSince = Date.now();
    this.#forgotten.delete(endpoint);
    this.#failedAt.delete(endpoint);
    if (this.current === endpoint) return;
    this.current = endpoint;
    /* The next failover may need a probe. Node.js loads fetch() on first use, which is slow and
     * partly runs in another thread, so make it do that beforehand. */
    if (isNode && this.urls.length > 2) setIdleTimer(() => globalThis.Response, FORGET_MS / 3);
    this.emit('endpoint', { endpoint });
  }

  /* `waitedMs` is how long the failure took to detect, which does not count as working. */
  failed(endpoint, error, waitedMs = 0) {
    if (endpoint === this.current) {
      this.#forgetFailures(Date.now() - waitedMs);
      this.#workingSince = Infinity;
    }
    this.#forgotten.delete(endpoint);
    this.#failedAt.delete(endpoint);
    this.#failedAt.set(endpoint, Date.now());
    this.#tooOld[error?.code === 'unsupported' ? 'add' : 'delete'](endpoint);
    this.emit('failover', { endpoint, error });
  }

  /** Returns true if waiting cannot cure this error, because every node is too old. */
  needsUpgrade(error) {
    return error?.code === 'unsupported' && this.urls.every((url) => this.#tooOld.has(url));
  }

  /** Returns how long to wait after this many consecutive failures: a short random delay until all
   * nodes have been tried, then exponential backoff. */
  retryMs(failures) {
    const rounds = failures - this.urls.length + 1;
    return rounds > 0 ? retryMs(rounds) : Math.random() * JITTER_MS;
  }

  /* --- Requests ------------------------------------------------------------------------------ */

  /**
   * Sends a request to each node in turn until one answers. A refusal counts as an answer, since
   * other nodes would also refuse.
   * @param {{method?: string, path: string, body?: object|string, signal?: AbortSignal,
   *   headers?: Record<string, string>, mayBeEmpty?: boolean, isWrite?: boolean,
   *   onHeaders?: (headers: Headers, body: any) => void,
   *   isFromOldNode?: (body: any) => boolean, hasCustomPath?: boolean}} what
   */
  ask(what) {
    return this.tokenFile?.use(() => this.#ask(what)) ?? this.#ask(what);
  }

  async #ask(what) {
    const { deadlineMs, timeoutMs } = this.options;
    let last = null, leftMs = deadlineMs;
    for await (const endpoint of this.#candidates()) {
      if (leftMs <= 0) break;
      const began = Date.now(), allowedMs = Math.min(timeoutMs, leftMs);
      try {
        const answer = await request(endpoint, { ...this.options, ...what, timeoutMs: allowedMs });
        this.answered(endpoint);
        return answer;
      } catch (error) {
        if (isNodeFault(error)) this.failed(endpoint, error);
        else if (error.code !== 'aborted') this.answered(endpoint);
        if (!isNodeFault(error)) throw error;
        last = error;
        /* Any time beyond the timeout was a pause of this program. */
        leftMs -= error.code === 'timeout' ? allowedMs : Math.min(Date.now() - began, allowedMs);
      }
    }
    this.#hasHttpWorked = false;
    throw last;
  }

  /* --- WebSockets ---------------------------------------------------------------------------- */

  /** True if it is time to try a WebSocket (again). */
  get mayOpen() {
    return this.mayOpenInMs === 0;
  }

  /** Milliseconds until `mayOpen` becomes true. */
  get mayOpenInMs() {
    if (this.#isAttemptDue) return 0;
    return this.#attempts.hasSocket ? 0 : Math.max(0, this.#refusedUntil - Date.now());
  }

  /** The WebSocket that all groups share, or undefined if there is none. */
  get ofGroups() {
    return [...this.#sockets].find(({ uses }) => uses.has('groups'));
  }

  /**
   * Returns a WebSocket for this use. If possible, shares one that was opened for another use.
   * Otherwise, opens a new one.
   * @param {'peer'|'groups'|'watch'|object} use an object stands for a single job whose usual
   *   WebSocket leads to a node that is stopping
   * @returns {Promise<Socket|null>} null if no node is reachable over WebSocket
   */
  async socketFor(use) {
    while (this.#opening) await this.#opening;
    const staying = [...this.#sockets].filter(({ isLeaving }) => !isLeaving);
    const free = (use === 'groups' && this.ofGroups)
      || staying.find(({ uses }) => !uses.has(use));
    this.#opening = free ? null : this.#opened();
    const socket = free ?? await this.#opening;
    this.#opening = null;
    socket?.uses.add(use);
    return socket;
  }

  /* The pages of a crowded node spread their reconnections, as far as the failure has not done so.
   * A node that stops closes their WebSockets gradually, and they notice silence at different times
   * within their keepalive interval. */
  #noteCrowd({ pageCount, keepaliveMs }, error) {
    this.#pageCount = pageCount;
    this.#spreadMs = error.isUnheard ? 0
      : spreadMs(pageCount) - (error.code === 'timeout' ? keepaliveMs : 0);
  }

  /** Makes the next WebSocket wait its turn in the crowd of a failed node in another list.
   * @param {Nodes} other */
  takeCrowdOf(other) {
    this.#pageCount = other.#pageCount;
    this.#spreadMs = other.#spreadMs;
    this.#timeoutCount = other.#timeoutCount;
  }

  /** Ends the slow attempts to open a WebSocket. */
  cancelAttempts() {
    this.#attempts.cancel();
    this.#attempts.take()?.close();
  }

  /* Opens a WebSocket, or returns null. Only a page lets a slow attempt continue after that: it
   * would keep a program from exiting. */
  async #opened() {
    const { signal } = this.options;
    this.tokenFile?.read();
    this.#hasTimedOut = false;
    if (!this.mayOpen) return null;
    const followsHttp = this.#hasHttpWorked;
    if (this.#spreadMs > 0 && !this.#attempts.hasSocket)
      await pause(Math.random() * this.#spreadMs, signal);
    const socket = await this.#tryNodes();
    if (!isPage) this.#attempts.cancel();
    if (socket) this.#pageCount = 0;
    this.#timeoutCount = this.#hasTimedOut && !socket ? this.#timeoutCount + 1 : 0;
    this.#spreadMs = spreadMs(this.#pageCount, this.#timeoutCount);
    this.#isBlocked = followsHttp && !socket;
    this.#isAttemptDue = false;
    if (!socket) return null;
    this.#refusals = this.#refusedUntil = 0;
    this.#hasRetried = this.#hasHttpWorked = false;
    this.answered(socket.endpoint);
    if (signal.aborted) socket.close();
    if (!socket.isOpen) return null;
    this.#sockets.add(socket);
    return socket;
  }

  /* Returns the first WebSocket that opens. Marks the nodes that refused or were slow as failed.
   * But if every node refuses quickly, marks none: a proxy may be blocking WebSockets, and plain
   * HTTP may still work. A page from a crowd waits for as long as the crowd can explain the delay,
   * because each further attempt or request would add a handshake. */
  async #tryNodes() {
    const crowdMs = queueMs(this.#pageCount);
    const timeoutMs = Math.max(Math.min(SOCKET_TIMEOUT_MS, this.options.timeoutMs), crowdMs);
    const until = Date.now() + Math.max(OPENING_MS, 1.5 * crowdMs);
    const passed = [];
    for await (const endpoint of this.#candidates()) {
      if (this.options.signal.aborted || (passed.length > 0 && Date.now() >= until)) break;
      const began = Date.now();
      await this.#attempts.try(endpoint, timeoutMs);
      if (this.#attempts.hasSocket) break;
      passed.push(endpoint);
      this.#hasTimedOut ||= Date.now() - began > timeoutMs / 2;
    }
    const socket = this.#attempts.take();
    if (socket || Date.now() >= until)
      for (const url of passed.filter((one) => one !== socket?.endpoint))
        this.failed(url, faultOf(url, 'unreachable', 'cannot open a WebSocket'));
    return socket;
  }

  /**
   * Sends a message over a WebSocket, and retries until a node has received it.
   * @param {() => Promise<Socket>} reach @param {(socket: Socket) => Promise<any>} say
   * @param {boolean} [isSafe] whether the message may be sent twice; if so, retries until a
   *   node has answered
   */
  async insist(reach, say, isSafe = false) {
    const until = Date.now() + this.options.deadlineMs;
    for (;;) {
      const socket = await reach();
      try {
        return await say(socket);
      } catch (error) {
        const maySay = error.isUnheard || (isSafe && isNodeFault(error) && Date.now() < until);
        if (!maySay || this.needsUpgrade(error)) throw error;
      }
      if (socket.isOpen) await pause(this.retryMs(this.urls.length), this.options.signal);
    }
  }

  /** True if the last WebSocket failed by a timeout, and deserves a second attempt as soon as HTTP
   * works: the node or this program may only have been busy. */
  get mayRetry() {
    return this.#hasTimedOut && !this.#hasRetried;
  }

  /** Records that the second attempt begins. HTTP has overtaken the first, which must be stuck. */
  retried() {
    this.#attempts.cancel();
    this.#hasRetried = this.#hasHttpWorked = true;
  }

  /** Records that HTTP works but WebSockets do not, and postpones the next attempt. */
  refused() {
    this.#hasHttpWorked = true;
    if (!this.mayOpen) return;
    const ms = Math.min(REFUSED_MIN_MS * 2 ** this.#refusals++, REFUSED_MAX_MS);
    this.#refusedUntil = Date.now() + ms;
  }

  /** Allows another attempt at once and returns true, unless WebSockets are proven to be blocked.
   * A refusal before HTTP has worked is no proof, because the node may have been restarting. */
  allowAttempt() {
    return this.#isAttemptDue = !this.#isBlocked;
  }

  /** Returns an error that explains why no WebSocket could be opened.
   * @param {string} what the feature that needs a WebSocket */
  async noSocket(what) {
    await this.ask({ path: '/health' }); /* throws a better error if no node answers at all */
    this.refused();
    /* Browsers hide why a handshake was refused, and /health is open to every origin. */
    const refusal = isPage && await request(this.current, { ...this.options, path: '/v1' })
      .then(() => null, (error) => error);
    if (refusal?.status === 403) throw refusal;
    return faultOf(this.current, 'no-websocket',
      `cannot open a WebSocket, which ${what} require: see docs/develop/webrtc.md`);
  }

  /** Ends one use of a WebSocket, such as `watch`. Closes the WebSocket if that was the last one.
   * @param {Socket|null} socket */
  release(socket, use) {
    socket?.uses.delete(use);
    if (socket?.uses.size === 0) socket.close();
  }

  close() {
    this.#attempts.close();
    for (const socket of [...this.#sockets]) socket.close();
  }
}
