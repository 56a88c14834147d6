// SPDX-License-Identifier: Apache-2.0
/* worker.js - a pool's call to one worker: its load, its health, and whether it is alive
 *
 * The rule: a worker is dead only if it answers nothing, its connection receives nothing, and the
 * site cannot reach it. One that computes, or has lost only the site, is not dead. */
import { AuroraError } from '../base/error.js';
import { NamedTimers } from '../base/timers.js';
import { askLoad } from '../channel/load.js';
import { windowOf } from './selection.js';

const CONNECT_MS = 15000;
/* A call that takes longer to open is no longer counted on. */
const PROMPT_MS = 3000;
const IDLE_MS = 60000;
/* How long a worker is left alone: after a refusal, after a failed call, and if it is too old. */
const REFUSED_MS = 500;
const FAILED_MS = 2000;
const TOO_OLD_MS = 60000;
/* How long a record is believed, how long a request waits for a new one, and for how long none
 * waits after the site has failed. */
const RECORD_MS = 1000;
const LOOKUP_MS = 500;
const SITE_DOWN_MS = 5000;
/* The interval of pings, and the time after which a worker counts as silent. */
const PING_MS = 1000;
/* The least time in which a dead worker's connection has received nothing. */
const DEAD_MS = 3000;
/* A worker whose last runs have all failed is always idle, and would attract every request. */
const FAILURES_MAX = 2;
const BIAS = 0.2;
/* Libraries ignore this signal, and keep it from their programs. */
const PROBE = { rtc: { session: '' } };

/** Includes acknowledgements, which WebRTC's own threads send while a program's loop is blocked.
 * @param {RTCPeerConnection} connection */
async function receivedBytesOf(connection) {
  let bytes = 0;
  try {
    (await connection.getStats()).forEach(({ type, bytesReceived = 0 }) => {
      if (type === 'transport' || type === 'candidate-pair') bytes += bytesReceived;
    });
  } catch { /* a package may lack statistics, which leaves the other two signs of life */ }
  return bytes;
}

export class PoolWorker {
  /** Null until it is open. @type {import('../call/rtc.js').Channel} */
  channel = /** @type {any} */ (null);
  /** Its last report. @type {Awaited<ReturnType<typeof askLoad>> | undefined} */
  load;
  /** True from a report until the pool's next decision. Only such a worker gets requests. */
  isFresh = false;
  isAsking = false;
  /** Set once it is found dead. @type {AuroraError | undefined} */
  death;
  /** What cancels each unfinished request, and from when the request counts as accepted.
   * @type {Map<AbortController, number>} */
  runs = new Map();
  /** Since the last request that has failed. */
  #replyCount = 0;
  #roundTripMs = Infinity;
  /** When the oldest unanswered question was asked. */
  #silentSince = Infinity;
  #askedAt = -Infinity;
  #isSuspected = false;
  /** Why the registry excludes it. */
  #exclusion = '';
  #lookUpAt = -Infinity;
  #isSiteDown = false;
  /** Ends with the last lookup, or when that is overdue. @type {Promise<unknown> | undefined} */
  #vetting;
  #ending = new AbortController();
  #calledAt;
  #bias;
  #member;
  #members;
  #environment;
  #timers;
  #listeners;

  /** @param {import('./pool.js').Environment} environment
   * @param {import('./members.js').Members} members @param {import('./members.js').Member} member
   * @param {{onOpen: () => void, onLoad: () => void, onEnd: () => void}} listeners */
  constructor(environment, members, member, listeners) {
    const { timers, connect } = this.#environment = environment, { signal } = this.#ending;
    this.id = member.id;
    this.#member = member;
    this.#members = members;
    this.#listeners = listeners;
    this.#timers = new NamedTimers(timers);
    this.#calledAt = timers.now();
    this.#bias = 1 + BIAS * timers.random();
    connect(this.id, { verify: true, timeout: CONNECT_MS, signal }).then((channel) => {
      this.channel = channel;
      if (signal.aborted) return channel.close();
      member.error = undefined;
      channel.addEventListener('close', () => this.close(channel.closeReason ?? undefined));
      this.#awaitIdleness();
      return listeners.onOpen();
    }, (error) => this.close(error));
  }

  get #now() {
    return this.#environment.timers.now();
  }

  get isOpen() {
    return this.channel?.readyState === 'open' && !this.#ending.signal.aborted;
  }

  /** Why it takes no requests, if there is a reason. */
  get refusal() {
    return this.#exclusion || this.load?.refusal || (this.#timers.has('rest') ? 'busy' : '');
  }

  /** Other callers' bad requests do not count against a worker that serves this pool. */
  get isFailing() {
    return this.#replyCount === 0 && (this.load?.failures ?? 0) >= FAILURES_MAX;
  }

  get isServing() {
    return [...this.runs.values()].some((acceptedAt) => acceptedAt <= this.#now);
  }

  /** True if it should be able to serve a request sooner or later. */
  get isPromising() {
    if (!this.channel) return this.#now - this.#calledAt < PROMPT_MS;
    return ['', 'busy'].includes(this.refusal) && !this.isFailing;
  }

  get isUseful() {
    return this.isPromising && this.#now - this.#silentSince < PING_MS;
  }

  /** True if a new request would have to wait. */
  get isFull() {
    const { load } = this;
    return load && Math.max(this.runs.size, this.isFresh ? load.held : 0) >= load.concurrency;
  }

  /** Returns nothing if the worker is out of the question. One that is at work for the pool, and
   * has not answered yet, has no room now, but may be worth waiting for. */
  estimate() {
    const { load, runs: { size } } = this;
    if (!load || !this.isOpen || this.#timers.has('rest') || !['', 'busy'].includes(this.refusal))
      return undefined;
    const { concurrency, durationMs } = load;
    const isAtWork = size > 0 && this.#now - this.#silentSince < 2 * (durationMs ?? 0) + LOOKUP_MS;
    if (!this.isFresh && !isAtWork) return undefined;
    const room = windowOf(load, this.#roundTripMs, this.#replyCount) - size;
    return { worker: this, concurrency, durationMs, bias: this.#bias,
             ahead: Math.max(0, load.ahead - load.own) + size,
             room: this.isFresh ? Math.min(room, load.refusal ? 1 : room) : 0 };
  }

  /** Resolves with the load, or with nothing if the call has ended. */
  async #ping() {
    const askedAt = this.#askedAt = this.#now;
    this.#silentSince = Math.min(this.#silentSince, askedAt);
    try {
      const load = await askLoad(this.channel, this.#ending.signal);
      this.#silentSince = Infinity;
      this.#roundTripMs = Math.min(this.#roundTripMs, this.#now - askedAt);
      return load;
    } catch (error) {
      return this.close(error);
    }
  }

  /** Asks the worker for its load, and meanwhile the registry for its health. */
  async ask() {
    this.isAsking = true;
    this.isFresh = false;
    const [load] = await Promise.all([this.#ping(), this.#vet()]);
    if (!load || this.#ending.signal.aborted) return;
    this.load = load;
    this.isAsking = false;
    this.isFresh = true;
    this.#listeners.onLoad();
  }

  /** Only the registry knows of a failed check, or of an operator's maintenance. */
  #vet() {
    if (this.#now >= this.#lookUpAt) {
      const mayWait = !this.#isSiteDown || this.#now > this.#lookUpAt + SITE_DOWN_MS;
      this.#vetting = new Promise((resolve) => {
        this.#timers.set('lookup', mayWait ? LOOKUP_MS : 0, () => resolve(null));
        this.#lookUp().then(resolve);
      });
    }
    return this.#vetting;
  }

  async #lookUp() {
    const startedAt = this.#now;
    this.#lookUpAt = Infinity;
    this.#isSiteDown = await this.#members.lookUp(this.id).then((exclusion) => {
      this.#exclusion = exclusion ?? this.#exclusion;
      return false;
    }, () => true);
    this.#lookUpAt = (this.#isSiteDown ? this.#now : startedAt) + RECORD_MS;
  }

  /** While the site is down, a call that is closed could not be opened again. */
  #awaitIdleness() {
    this.#timers.set('idle', IDLE_MS, async () => {
      if (this.runs.size === 0) await this.#lookUp();
      const isUsed = this.runs.size > 0 || this.#timers.has('idle');
      if (isUsed || this.#isSiteDown) this.#awaitIdleness();
      else this.close(undefined, 0);
    });
  }

  /** A full queue will probably refuse the request. @param {AbortController} run */
  startRun(run) {
    this.runs.set(run, this.#now + (this.load?.refusal ? PING_MS : 0));
  }

  /** @param {AbortController} run @param {'replied' | 'refused' | 'failed'} result */
  endRun(run, result) {
    this.runs.delete(run);
    if (result === 'refused') this.#timers.set('rest', REFUSED_MS, () => {});
    if (result === 'failed') this.#replyCount = 0;
    if (result === 'replied') {
      this.#replyCount++;
      this.#timers.clear('rest');
    }
    this.#awaitIdleness();
  }

  /** The pool calls this regularly while it has requests. */
  watch() {
    const isSilent = this.#now - this.#silentSince >= PING_MS;
    if (!this.isOpen) return;
    if ((this.runs.size > 0 || isSilent) && this.#now - this.#askedAt >= PING_MS) this.#ping();
    if (isSilent && !this.#isSuspected) this.#examine();
  }

  async #examine() {
    const { connection } = this.channel, since = this.#silentSince;
    this.#isSuspected = true;
    const bytes = await receivedBytesOf(connection);
    const [status] = await Promise.all([
      this.#environment.send(this.id, PROBE).then(() => 200, (error) => error.status),
      new Promise((resolve) => { this.#timers.set('examine', DEAD_MS, () => resolve(null)); })]);
    const isDead = [404, 503].includes(status) && await receivedBytesOf(connection) === bytes
      && this.#silentSince === since && this.isOpen;
    this.#isSuspected = false;
    if (!isDead) return;
    this.close(this.death =
      new AuroraError('unavailable', `${this.id} is silent, and the site cannot reach it either`));
    for (const run of this.runs.keys()) run.abort();
  }

  /** @param {Error & {code?: string}} [error] */
  close(error, restMs = error?.code === 'unsupported' ? TOO_OLD_MS : FAILED_MS) {
    if (this.#ending.signal.aborted) return;
    this.#ending.abort();
    this.#timers.close();
    this.channel?.close();
    this.#member.error = error;
    this.#member.restsUntil = this.#now + restMs;
    this.#listeners.onEnd();
  }
}
