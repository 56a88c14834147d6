// SPDX-License-Identifier: Apache-2.0
/* manager.js - all WebRTC calls of one client: decides which call a message or a connect() gets
 *
 * A client has one established call with each peer. A new session replaces it only by connecting,
 * so that a late or repeated offer does no harm. */
import { AuroraError, invalid, oldPeerError } from '../base/error.js';
import { IceServers } from './ice_servers.js';
import { checkNames } from '../base/options.js';
import { RequestQueue } from '../channel/request_queue.js';
import { Call } from './rtc.js';
import { END_CLOSED, END_NOT_ADMITTED, END_UNKNOWN_SESSION, parseSignal, summarize }
  from './signals.js';
import { NamedTimers, onAbort } from '../base/timers.js';

/* The default timeout of connect(), and the deadline of incoming calls. */
const TIMEOUT_MS = 30000;
/* A connect() with less time than this cannot afford an attempt without relays. */
const SHORT_TIMEOUT_MS = 10000;
/* How long connect() waits for an unfinished call that it has not started, which may be dead. */
const JOIN_MS = 8000;
/* Bounds the connections that a peer can make one connect() create, by dropping each. */
const ATTEMPTS_MAX = 10;
/* Unfinished incoming calls hold connections and relays, and browsers allow about 500 connections.
 * A caller may have two, because it cannot be known which of two offers is the newer one. */
const UNFINISHED_MAX = 64;
const UNFINISHED_PER_PEER_MAX = 2;
/* Further calls wait without a connection, and replace those that are older than STALE_MS. */
const QUEUED_MAX = 1024;
const STALE_MS = 5000;
/* Ended sessions are remembered, so that a late copy of a first offer starts no new one. */
const ENDED_MAX = 256;
/* The `relays` of the sessions that one connect() tries. */
const RELAY_ORDER = ['none', 'one', undefined];
const CHANNEL_LIMITS = /** @type {const} */ (['maxRetransmits', 'maxPacketLifeTime']);

/**
 * @typedef {import('./rtc.js').Channel} Channel
 * @typedef {import('./signals.js').Relays} Relays
 * @typedef {import('./signals.js').Signal} Signal
 * @typedef {ReturnType<typeof parseConnectOptions>} ConnectOptions
 *
 * @typedef {{connection: RTCPeerConnection, connectMs: number, error?: undefined}
 *   | {error: Error & {code?: string}}} Result of an outgoing call
 *
 * @typedef {object} Platform what a client's calls and those of its rooms have in common
 * @property {import('./negotiation.js').Environment['timers']} timers
 * @property {import('./negotiation.js').Environment['createConnection']} createConnection
 * @property {() => Promise<any>} fetchServers
 * @property {boolean} [gathersEarly] connections can gather before their call, as in browsers
 * @property {(result: Result) => unknown} [onResult]
 * @property {(name: string) => string} [identitySeedOf] reads a key file in Node.js
 *
 * @typedef {object} Pacing replaces the limit on unfinished calls
 * @property {number} setupsMax counts pending connect()s too
 * @property {number} staleMs
 * @property {() => void} onUpdate called when the number of setups may have fallen
 *
 * @typedef {object} Request a pending connect()
 * @property {string} peerId
 * @property {ConnectOptions} options
 * @property {Relays} relays for the next session that it starts
 * @property {number} attemptCount
 * @property {Call[]} olderCalls those that existed before this request
 * @property {NamedTimers} timers
 * @property {(result: Channel | Error) => void} settle
 * @property {Call} [call]
 * @property {Channel} [channel]
 */

/** @param {import('../../aurora.js').ConnectOptions} options
 * @param {boolean} [isKey] whether the other peer's ID is a public key */
export function parseConnectOptions(options, isKey = false) {
  const { label = 'aurora', signal, ordered = true, verify = isKey } = options;
  let { timeout = TIMEOUT_MS } = options;
  checkNames(options, ['timeout', 'label', 'signal', 'ordered', 'verify', ...CHANNEL_LIMITS]);
  if (typeof timeout !== 'number' || Number.isNaN(timeout)) {
    console.warn(`aurora: timeout: must be a number of milliseconds; using ${TIMEOUT_MS}`);
    timeout = TIMEOUT_MS;
  }
  if (signal && !signal.addEventListener) throw invalid('signal', 'must be an AbortSignal');
  if (typeof ordered !== 'boolean') throw invalid('ordered', 'must be true or false');
  if (typeof verify !== 'boolean') throw invalid('verify', 'must be true or false');
  /** @type {RTCDataChannelInit} */
  const channel = { ordered };
  for (const field of CHANNEL_LIMITS) {
    const value = options[field] ?? null;
    if (value === null) continue;
    if (!Number.isInteger(value) || value < 0 || value > 65535)
      throw invalid(field, 'must be an integer from 0 to 65535');
    if ('maxRetransmits' in channel) throw invalid(field, 'cannot be combined with maxRetransmits');
    channel[field] = value;
  }
  return { timeout, label, signal, channel, verify };
}

/** Returns the option `admit`.
 * @template Admit @param {{admit?: Admit}} options */
export function admitOf({ admit }) {
  if (admit === undefined || typeof admit === 'function') return admit;
  throw invalid('admit', 'must be a function');
}

/** Returns why a WebRTC package cannot verify the other end, if it cannot. Only a connection shows
 * its package, because a program may have wrapped the class.
 * @param {Platform} platform @returns {string | null | undefined} */
export function packageFaultOf({ createConnection }) {
  const connection = /** @type {any} */ (createConnection({ iceServers: [] }));
  connection.close();
  return connection.whyUnverifiable;
}

/** @param {string} peerId @param {string} cause */
export const unverifiedError = (peerId, cause) =>
  new AuroraError('unverified', `cannot verify ${peerId}: ${cause}`, { peerId });

/** @param {string} peerId @param {string} session @param {{sdp?: string} | null} [description] */
const sessionKey = (peerId, session, description) =>
  JSON.stringify([peerId, session, summarize(description).connectionId]);

export class Calls {
  /** Each peer's calls, the oldest first. @type {Map<string, Call[]>} */
  #calls = new Map();
  /** Incoming calls without an open channel. @type {Map<Call, NamedTimers>} */
  #unfinished = new Map();
  /** @type {Set<string>} */
  #ended = new Set();
  /** @type {Set<Request>} */
  #requests = new Set();
  /** Calls whose result has been passed on. @type {WeakSet<Call>} */
  #reported = new WeakSet();
  /** @type {Promise<void> | null} */
  #closed = null;
  #onLastCallEnd = () => {};
  #isUpdateDue = false;
  /** Calls of `admit` that have not returned.
   * @type {Set<{peerId: string, isVerified: boolean, result: Promise<boolean>}>} */
  #decisions = new Set();
  #environment;

  /**
   * @param {Omit<import('./rtc.js').Environment, 'servers' | 'requestQueue'>
   *   & {hasWebRtc?: () => boolean,
   *   accepts: (peerId: string) => boolean, onChannel: (event: {peerId: string, channel: Channel,
   *   connection: RTCPeerConnection}) => void,
   *   onIncomingFailure?: (peerId: string, error: AuroraError) => void,
   *   admit?: import('../../aurora.js').Admit,
   *   verify?: (peerId: string, signal: Signal, signature: unknown, offerSdp?: string)
   *     => Promise<boolean> | null,
   *   pacing?: Pacing} & Pick<Platform, 'onResult' | 'gathersEarly'>} options
   */
  constructor(options) {
    const servers = new IceServers({ ...options, fetchServers: options.transport.fetchServers });
    this.requestQueue = new RequestQueue(options.timers);
    this.#environment = { ...options, servers, requestQueue: this.requestQueue };
  }

  /** A call is likely. */
  prepare() {
    if (!this.#closed) this.#environment.servers.prepare();
  }

  /** A call is likely within a few round trips. Needs prepare(). */
  expectCall() {
    if (this.#environment.gathersEarly) this.#environment.servers.prepareConnection();
  }

  /** @param {string} peerId */
  #callsWith(peerId) {
    return this.#calls.get(peerId) ?? [];
  }

  get #all() {
    return [...this.#calls.values()].flat();
  }

  /** @param {import('./negotiation.js').SessionOptions} options */
  #add(options) {
    const { peerId } = options;
    const call = new Call(this.#environment, options, {
      onChange: (changed) => this.#onCallChange(changed),
      onChannel: (channel) =>
        this.#environment.onChannel({ peerId, channel, connection: channel.connection }),
    });
    this.#calls.set(peerId, [...this.#callsWith(peerId), call]);
    return call;
  }

  /** @param {Call} call */
  #onCallChange(call) {
    const { peerId, session, remoteDescription, error, relays } = call.negotiation;
    const calls = this.#callsWith(peerId), index = calls.indexOf(call);
    if (index < 0) return;
    /* After a session that lacked some relays, the caller tries one with more. */
    if (error && this.#unfinished.has(call) && !(relays && error.code === 'no-path'))
      this.#environment.onIncomingFailure?.(peerId, error);
    if (call.isEstablished || call.isEnded) {
      this.#unfinished.get(call)?.close();
      this.#unfinished.delete(call);
    }
    if (call.isEnded) {
      if (calls.length > 1) this.#calls.set(peerId, calls.filter((other) => other !== call));
      else this.#calls.delete(peerId);
      this.#ended.add(sessionKey(peerId, session, remoteDescription));
      if (this.#ended.size > ENDED_MAX) this.#ended.delete([...this.#ended][0]);
      if (this.#calls.size === 0) this.#onLastCallEnd();
    } else if (call.negotiation.state === 'connected')
      for (const older of calls.slice(0, index))
        if (call.mayReplace(older)) older.negotiation.abandon();
    this.#scheduleUpdate();
  }

  /* Runs after the current event, so that it never sees a call in the middle of a change. */
  #scheduleUpdate() {
    if (this.#isUpdateDue) return;
    this.#isUpdateDue = true;
    queueMicrotask(() => {
      this.#isUpdateDue = false;
      this.#startQueuedCalls();
      for (const request of this.#requests)
        try {
          this.#advance(request);
        } catch (error) { /* the browser has rejected the label, or has no channel left */
          request.settle(error);
        }
      this.#environment.pacing?.onUpdate();
    });
  }

  /* --- Outgoing calls ------------------------------------------------------------------------ */

  /** Returns true if a new channel to this peer needs no signalling. @param {string} peerId */
  isConnectedTo(peerId) {
    return this.#callsWith(peerId).some((call) => call.isEstablished && call.acceptsChannel);
  }

  /** @param {string} peerId @param {ConnectOptions} options
   * @param {number} [waitedMs] the part of the timeout that has passed
   * @returns {Promise<Channel>} */
  connect(peerId, options, waitedMs = 0) {
    const { timeout, signal } = options, startedAt = this.#environment.timers.now();
    return new Promise((resolve, reject) => {
      const forgetSignal = onAbort(signal, () => this.#scheduleUpdate());
      /** @type {Request} */
      const request = {
        peerId, options, relays: timeout < SHORT_TIMEOUT_MS ? undefined : 'none', attemptCount: 0,
        olderCalls: this.#callsWith(peerId), timers: new NamedTimers(this.#environment.timers),
        settle: (result) => {
          this.#requests.delete(request);
          request.timers.close();
          forgetSignal();
          this.#scheduleUpdate();
          this.#report(request, result, startedAt);
          if (!(result instanceof Error)) return resolve(result);
          this.#release(request, result);
          return reject(result);
        },
      };
      request.timers.set('timeout', timeout - waitedMs, () => request.settle(
        /** @type {Call} */ (request.call).negotiation.timeoutError(timeout)));
      this.#requests.add(request);
      this.#scheduleUpdate();
    });
  }

  /** Fails each connect() that has no description of the other side. @param {Error} error */
  failUnanswered(error) {
    for (const request of this.#requests)
      if (!request.call?.negotiation.remoteDescription) request.settle(error);
  }

  /** Only the caller reports a call, once, and not if it has cancelled it.
   * @param {Request} request @param {Channel | (Error & {code?: string})} result
   * @param {number} startedAt */
  #report({ call }, result, startedAt) {
    const { onResult, timers } = this.#environment;
    if (!call?.negotiation.isCaller || this.#reported.has(call)) return;
    if (result instanceof Error && result.code === 'aborted') return;
    this.#reported.add(call);
    onResult?.(result instanceof Error ? { error: result }
      : { connection: result.connection, connectMs: Math.max(0, timers.now() - startedAt) });
  }

  /** Undoes what a connect() has started, unless another one needs it.
   * @param {Request} request @param {Error & {code?: string}} [error] */
  #release(request, error) {
    const { call, channel } = request;
    request.call = request.channel = undefined;
    channel?.close();
    if (!call?.negotiation.isCaller || call.isEstablished) return;
    if (![...this.#requests].some((other) => other.call === call))
      call.negotiation.end(null, error?.code === 'no-path' ? error.message : END_CLOSED);
  }

  /** Takes a connect() one step further, or throws its error. @param {Request} request */
  #advance(request) {
    const { peerId, options } = request;
    if (this.#closed) throw new AuroraError('aborted', `${peerId}: closed`);
    if (options.signal?.aborted) throw new AuroraError('aborted', `${peerId}: cancelled`);
    if (options.verify && request.call?.trust.isVerified === false)
      throw unverifiedError(peerId, 'its answer has no valid signature, so somebody else may ' +
        'have answered; to call a peer that does not sign, pass verify: false');
    if (request.call?.isEnded || request.channel?.readyState === 'closed') this.#retry(request);
    const call = this.#callFor(request);
    if (call !== request.call) {
      this.#release(request);
      request.call = call;
      const isJoining = !call.negotiation.isCaller || request.olderCalls.includes(call);
      request.timers.set('join', JOIN_MS, () => {
        if (isJoining && !call.isEstablished) call.negotiation.abandon();
      });
    }
    if (call.acceptsChannel) request.channel ??= call.open(options.label, options.channel);
    if (request.channel?.readyState === 'open') request.settle(request.channel);
  }

  /** A connect() fails only with an outgoing session that began after it, and with `no-path` only
   * if that had all relays. Otherwise it tries again. @param {Request} request */
  #retry(request) {
    const call = /** @type {Call} */ (request.call), { negotiation, isEstablished } = call;
    const error = negotiation.error ?? new AuroraError('unavailable', `${request.peerId}: closed`);
    if (++request.attemptCount >= ATTEMPTS_MAX || error.code === 'aborted') throw error;
    if (negotiation.isCaller && !isEstablished && !negotiation.isAbandoned) {
      if (error.code === 'no-path' && negotiation.relays)
        request.relays = request.relays && negotiation.relays === 'none' ? 'one' : undefined;
      else if (!request.olderCalls.includes(call)) throw error;
    }
    request.call = request.channel = undefined;
  }

  /** Returns the call to use or to wait for, which may be a new one. @param {Request} request */
  #callFor({ peerId, relays, options }) {
    const usable = () => this.#callsWith(peerId)
      .filter(({ trust }) => !options.verify || trust.isVerified !== false);
    for (const call of usable()) {
      if (call.acceptsChannel) return call;
      if (call.negotiation.isRestartIgnored) call.negotiation.abandon();
    }
    const existing = usable().filter((call) => !call.isIdle).at(-1);
    if (existing) return existing;
    const session = this.#environment.timers.random().toString(36).slice(2);
    const call = this.#add({ peerId, session, isCaller: true, relays });
    call.negotiation.start();
    return call;
  }

  /* --- Incoming messages --------------------------------------------------------------------- */

  /** @param {string} peerId @param {string} session */
  #find(peerId, session) {
    return this.#callsWith(peerId).find(({ negotiation }) => negotiation.session === session);
  }

  /** Never throws. @param {string} peerId @param {{signature?: unknown}} received */
  receive(peerId, received) {
    const signal = parseSignal(received);
    if (!signal) return;
    const offerSdp = this.#find(peerId, signal.session)?.trust.offerSdp;
    const verifying = this.#environment.verify?.(peerId, signal, received.signature, offerSdp);
    if (verifying) verifying.then((isVerified) => this.#handle(peerId, { ...signal, isVerified }));
    else this.#handle(peerId, signal);
  }

  /** @param {string} peerId @param {Signal} signal */
  #handle(peerId, signal) {
    const { session } = signal, call = this.#find(peerId, session);
    if (signal.description) this.#scheduleUpdate(); /* it may fail a connect() with `verify` */
    try {
      if (call) call.receive(signal);
      else if (signal.description) {
        const end = this.#refusalOf(peerId, signal);
        if (end) this.#environment.transport.notify(peerId, { session, end });
        else this.#accept(peerId, signal);
      }
    } catch (error) {
      console.error(`aurora: cannot handle a signal of ${peerId}:`, error);
      this.#find(peerId, session)?.negotiation.fail(error);
    }
  }

  /** @param {string} peerId @param {Signal} signal @returns {string | null} */
  #refusalOf(peerId, { session, description, round }) {
    const { accepts, admit, hasWebRtc } = this.#environment;
    if (this.#closed) return END_CLOSED;
    if (description?.type === 'offer' && !round) return oldPeerError(peerId).message;
    if (description?.type !== 'offer' || round !== 1
        || this.#ended.has(sessionKey(peerId, session, description))) return END_UNKNOWN_SESSION;
    if (hasWebRtc?.() === false) return 'WebRTC is not available';
    const isCrossing = [...this.#requests].some((request) => request.peerId === peerId);
    if (!isCrossing && !accepts(peerId)) return 'not accepting connections';
    return this.isFull && (admit || !isCrossing) ? 'too many incoming calls' : null;
  }

  /** A decision counts until `admit` returns, although its call may end sooner. */
  get isFull() {
    return this.#decidedCount + this.#decisions.size >= UNFINISHED_MAX + QUEUED_MAX;
  }

  /** The unfinished incoming calls that do not wait for `admit`. */
  get #decidedCount() {
    return [...this.#unfinished.keys()].filter((call) => !call.isAwaitingDecision).length;
  }

  /** Calls `admit`, and never rejects. A caller that keeps trying shares its latest decision,
   * because `admit` may ask a person. @param {string} peerId @returns {Promise<boolean>} */
  decide(peerId, isVerified = false) {
    const { admit } = this.#environment;
    const latest = [...this.#decisions].filter((one) =>
      one.peerId === peerId && one.isVerified === isVerified)[UNFINISHED_PER_PEER_MAX - 1];
    if (latest) return latest.result;
    const result = (async () => Boolean(await admit?.({ peerId, isVerified, metadata: {} })))()
      .catch((error) => {
        console.error(`aurora: refusing ${peerId}, because admit has failed:`, error);
        return false;
      }).finally(() => this.#decisions.delete(decision));
    const decision = { peerId, isVerified, result };
    this.#decisions.add(decision);
    return result;
  }

  /** @param {Call} call incoming @param {Call[]} unfinished the caller's others */
  async #awaitDecision(call, unfinished) {
    const { negotiation, trust: { isVerified } } = call;
    /** @param {Call} one */
    const rank = (one) => RELAY_ORDER.indexOf(one.negotiation.relays);
    /* One connect() may need three sessions, and `admit` may ask a person. */
    const earlier =
      unfinished.find((other) => other.trust.isVerified === isVerified && rank(other) < rank(call));
    call.isAwaitingDecision = true;
    call.decision = earlier?.decision ?? this.decide(negotiation.peerId, isVerified);
    if (!await call.decision) negotiation.end(null, END_NOT_ADMITTED);
    call.isAwaitingDecision = false;
    this.#scheduleUpdate();
  }

  /** @param {string} peerId @param {Signal} offer the first of a session */
  #accept(peerId, offer) {
    const calls = this.#callsWith(peerId);
    const crossing = calls.map(({ negotiation }) => negotiation)
      .find(({ isCaller, remoteDescription }) => isCaller && !remoteDescription);
    if (crossing?.winsCollision) {
      crossing.repeat();
      return;
    }
    crossing?.abandon();
    const { session, relays } = offer;
    const unfinished = calls.filter((one) => this.#unfinished.has(one));
    const call = this.#add({ peerId, session, isCaller: false, relays });
    const timers = new NamedTimers(this.#environment.timers);
    timers.set('deadline', TIMEOUT_MS, () => call.negotiation.abandon(END_UNKNOWN_SESSION));
    this.#unfinished.set(call, timers);
    call.receive(offer);
    if (this.#environment.admit) this.#awaitDecision(call, unfinished);

    const replaceable = unfinished.filter((other) => call.mayReplace(other));
    for (const { negotiation } of replaceable.slice(0, 1 - UNFINISHED_PER_PEER_MAX))
      negotiation.abandon();
  }

  /** How many calls are being set up, or wait for that. */
  get setupCount() {
    return this.#decidedCount + this.#requests.size;
  }

  #startQueuedCalls() {
    const { pacing } = this.#environment, unfinished = [...this.#unfinished];
    const limit = pacing ? pacing.setupsMax - this.#requests.size : UNFINISHED_MAX;
    let started = unfinished.filter(([call]) => call.negotiation.state !== 'queued');
    for (const entry of unfinished) {
      const [call, timers] = entry, { negotiation } = call;
      if (negotiation.state !== 'queued' || call.isAwaitingDecision) continue;
      if (started.length >= limit) {
        /* A caller's session with more relays must not wait behind the one that it has given up. */
        const replaced = started.find(([other]) =>
          other.negotiation.peerId === negotiation.peerId && call.mayReplace(other))
          ?? started.find(([, itsTimers]) => !itsTimers.has('stale'));
        if (!replaced) continue;
        replaced[0].negotiation.abandon(END_UNKNOWN_SESSION);
        started = started.filter((other) => other !== replaced);
      }
      started.push(entry);
      timers.set('stale', pacing?.staleMs ?? STALE_MS, () => this.#scheduleUpdate());
      negotiation.start();
    }
  }

  /* --- Events of the client ------------------------------------------------------------------ */

  /** The computer is online again, perhaps in another network. */
  onNetworkChange() {
    this.#environment.servers.probe?.forget();
    this.#environment.servers.spare.discard();
    for (const { negotiation } of this.#all) negotiation.restart();
  }

  /** The transport works again, and may have lost messages. */
  onTransportReady() {
    for (const { negotiation } of this.#all) negotiation.repeat();
  }

  /** Ends all calls at once, because the page enters the back/forward cache. */
  abort() {
    this.#environment.servers.probe?.stop();
    this.#environment.servers.spare.discard();
    for (const { negotiation, isEstablished } of this.#all)
      negotiation.end(new AuroraError('aborted', `${negotiation.peerId}: closed`),
                      isEstablished ? END_UNKNOWN_SESSION : END_CLOSED);
  }

  /** Notifies the other sides that the page is being unloaded, because Chromium does not if its tab
   * is closed. This bypasses the calls, so that the dying page gets no events or errors.
   * @param {boolean} isLast whether the application has sent everything. Closing the connection is
   *   then better than a message through the nodes, which could overtake that data. */
  sayGoodbye(isLast) {
    for (const { negotiation: { peerId, session, connection }, trust } of this.#all)
      if (isLast && connection) Object.getPrototypeOf(connection).close.call(connection);
      else trust.notify(peerId, { session, end: END_UNKNOWN_SESSION });
  }

  /** Resolves when sent data has arrived, and all calls have ended. @returns {Promise<void>} */
  close() {
    return this.#closed ??= new Promise((resolve) => {
      this.#onLastCallEnd = resolve;
      this.#environment.servers.close();
      for (const call of this.#all) call.close();
      if (this.#calls.size === 0) resolve();
    });
  }
}
