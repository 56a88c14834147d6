// SPDX-License-Identifier: Apache-2.0
/* dispatcher.js - keeps a pool's calls, and gives its waiting requests to workers, in order
 *
 * The rule: a request goes only to a verified worker that has just reported its load. The waiting
 * requests share each round of questions. */
import { AuroraError } from '../base/error.js';
import { NamedTimers } from '../base/timers.js';
import { plan, turnsOf } from './selection.js';
import { PoolWorker } from './worker.js';

/* How many useful calls a pool seeks, and how many it may have if those are all busy. */
const CALLS = 3;
const CALLS_MAX = 6;
/* A pool in use also tries a further worker this often, which may be new or faster. */
const EXPLORE_MS = 30000;
const TICK_MS = 500;
/* How old the list of members may be when a call is wanted, and if no call is useful. */
const LIST_MS = 5000;
const EMPTY_LIST_MS = 1000;
/* A round waits for the slower answers for a quarter of the time that the first worker needs. */
const GRACE_MIN_MS = 10;
const GRACE_MAX_MS = 500;
const UNKNOWN_DURATION_MS = 200;
const REASONS_MAX = 3;

/**
 * @typedef {object} Ticket a request's place in the pool, which it keeps when it moves
 * @property {number} order
 * @property {number} waitMs the limit of `unservedMs`
 * @property {number} timeoutMs the limit of `waitedMs`
 * @property {number} waitedMs how long it has waited here since the pool's last reply
 * @property {number} unservedMs the part of that in which the pool had no request at a worker
 * @property {number} countedAt
 * @property {(worker: PoolWorker) => void} start must add a run to the worker at once
 * @property {(error: Error) => void} fail
 */

export class Dispatcher {
  /** In their order. @type {Ticket[]} */
  #waiting = [];
  /** By ID. @type {Map<string, PoolWorker>} */
  #workers = new Map();
  /** The workers whose answers the current round lacks. @type {Set<PoolWorker>} */
  #awaited = new Set();
  #hasReply = false;
  #calledAt = 0;
  #environment;
  #members;
  #timers;

  /** @param {import('./pool.js').Environment} environment
   * @param {import('./members.js').Members} members */
  constructor(environment, members) {
    this.#environment = environment;
    this.#members = members;
    this.#timers = new NamedTimers(environment.timers);
  }

  get #all() {
    return [...this.#workers.values()];
  }

  /** @param {Ticket} ticket */
  add(ticket) {
    const waiting = this.#waiting;
    const now = this.#environment.timers.now();
    /* The time until a prompt refusal counts as waiting. */
    if (now - ticket.countedAt > 2 * TICK_MS) ticket.countedAt = now;
    let index = waiting.length;
    while (index > 0 && waiting[index - 1].order > ticket.order) index--;
    waiting.splice(index, 0, ticket);
    if (!this.#timers.has('tick')) this.#timers.set('tick', TICK_MS, () => this.#tick());
    this.#ask();
  }

  /** @param {Ticket} ticket */
  remove(ticket) {
    const index = this.#waiting.indexOf(ticket);
    if (index >= 0) this.#waiting.splice(index, 1);
  }

  /** @param {boolean} hasReply */
  onRunEnd(hasReply) {
    this.#hasReply ||= hasReply;
    this.#ask();
  }

  #tick() {
    const now = this.#environment.timers.now();
    const isServed = this.#all.some(({ isServing }) => isServing);
    this.#waiting = this.#waiting.filter((ticket) => {
      const ms = now - ticket.countedAt;
      ticket.countedAt = now;
      ticket.waitedMs = this.#hasReply ? 0 : ticket.waitedMs + ms;
      ticket.unservedMs = this.#hasReply ? 0 : ticket.unservedMs + (isServed ? 0 : ms);
      const isOver = isServed ? ticket.waitedMs >= ticket.timeoutMs
        : ticket.unservedMs >= ticket.waitMs;
      if (isOver) ticket.fail(this.#unservedError(isServed));
      return !isOver;
    });
    this.#hasReply = false;
    if (this.#waiting.length === 0 && this.#all.every(({ runs }) => runs.size === 0)) return;
    this.#timers.set('tick', TICK_MS, () => this.#tick());
    for (const worker of this.#all) worker.watch();
    this.#ask();
  }

  /** @param {boolean} isServed */
  #unservedError(isServed) {
    const workers = this.#all;
    const isBusy = isServed || workers.some(({ refusal }) => /^(busy|draining)$/.test(refusal));
    const reasons = [
      ...workers.map(({ id, refusal, runs, channel }) => `${id}: ${
        refusal || (runs.size > 0 ? 'busy' : `no answer to the ${channel ? 'pool' : 'call'}`)}`),
      ...this.#members.all.flatMap(({ error }) => error?.message ?? [])];
    /* One old library must not hide behind the others' errors. */
    reasons.sort((one, other) => Number(/too old/.test(other)) - Number(/too old/.test(one)));
    const more = reasons.splice(REASONS_MAX).length;
    const text = [this.#members.findings, ...reasons, more && `and ${more} more`]
      .filter(Boolean).join('; ');
    return new AuroraError(isBusy ? 'busy' : 'nobody', `no worker is available: ${text}`);
  }

  /** Begins a round, or adds to the current one. */
  #ask() {
    if (this.#waiting.length === 0) return;
    this.#callMore();
    for (const worker of this.#all)
      if (worker.isOpen && !worker.isAsking && !(worker.isFresh && this.#timers.has('grace'))) {
        this.#awaited.add(worker);
        worker.ask();
      }
  }

  /** @param {PoolWorker} worker has answered, or its call has ended */
  #onAnswer(worker) {
    this.#awaited.delete(worker);
    const estimate = worker.estimate();
    if (this.#awaited.size === 0) this.#decide();
    else if (estimate && !this.#timers.has('grace')) {
      const { durationMs, ahead, concurrency } = estimate;
      const ms = (durationMs ?? UNKNOWN_DURATION_MS) * turnsOf(ahead, concurrency) / 4;
      const graceMs = Math.min(Math.max(ms, GRACE_MIN_MS), GRACE_MAX_MS);
      this.#timers.set('grace', graceMs, () => this.#decide());
    }
  }

  #decide() {
    this.#timers.clear('grace');
    this.#awaited.clear();
    if (this.#waiting.length > 0) this.#callMore();
    const workers = this.#all, hasBetter = workers.some(({ isPromising }) => isPromising);
    const usable = workers.filter(({ isFailing }) => !(isFailing && hasBetter))
      .flatMap((worker) => worker.estimate() ?? []);
    /* A full queue is tried last. It may make room, by ending a stream that nobody reads. */
    const willing = usable.filter(({ worker }) => !worker.refusal);
    const chosen = plan(willing.length > 0 ? willing : usable, this.#waiting.length);
    for (const worker of workers) worker.isFresh = false;
    this.#waiting.splice(0, chosen.length).forEach((ticket, i) => ticket.start(chosen[i].worker));
  }

  #callMore() {
    for (;;) {
      const workers = this.#all, useful = workers.filter(({ isUseful }) => isUseful);
      const explores = this.#environment.timers.now() - this.#calledAt >= EXPLORE_MS;
      if (!explores && useful.length >= CALLS && !useful.every(({ isFull }) => isFull)) return;
      const spare = workers.find((one) =>
        one.isOpen && !one.isUseful && !one.isFailing && one.runs.size === 0);
      if (workers.length >= CALLS_MAX && !spare) return;
      this.#members.refresh(useful.length > 0 ? LIST_MS : EMPTY_LIST_MS, this.#workers,
                            () => this.#onList());
      const member = this.#members.pick(this.#workers);
      if (!member) return;
      if (workers.length >= CALLS_MAX) spare?.close();
      this.#call(member);
    }
  }

  #onList() {
    const { refusal } = this.#members;
    if (refusal) for (const ticket of this.#waiting.splice(0)) ticket.fail(refusal);
    this.#ask();
  }

  /** @param {import('./members.js').Member} member */
  #call(member) {
    const worker = new PoolWorker(this.#environment, this.#members, member, {
      onOpen: () => this.#ask(),
      onLoad: () => this.#onAnswer(worker),
      onEnd: () => {
        this.#workers.delete(member.id);
        /* This may be the middle of a round's start, or of #callMore(). */
        queueMicrotask(() => {
          if (this.#awaited.has(worker)) this.#onAnswer(worker);
          this.#ask();
        });
      },
    });
    this.#workers.set(member.id, worker);
    this.#calledAt = this.#environment.timers.now();
  }

  close() {
    this.#timers.close();
    for (const worker of this.#all) worker.close();
  }
}
