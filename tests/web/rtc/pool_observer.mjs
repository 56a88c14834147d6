// SPDX-License-Identifier: Apache-2.0
/* pool_observer.mjs - compares what happens to a pool's requests with the manual's promises
 *
 * It knows nothing of the library: handlers and callers report to it, and the history sets the
 * times of their faults. A run is one execution of the handler. */

export const TIMEOUT_MS = 40000;
export const WAIT_MS = 20000;
/* A request may wait for `timeout` in the pool and again at a worker, and for 30 s more while its
 * call searches for a path. */
const SILENCE_MAX_MS = 2 * TIMEOUT_MS + 35000;
const KILLED_MAX_MS = 10000;
const CANCEL_MAX_MS = 1000;
/* The shortest time after which a request can time out. */
const UNREAD_MS = 30000;
const CREDIT_BYTES = 4 << 20;
const RUNS_MAX = 3;

export class PoolObserver {
  requests = [];

  constructor(world) {
    this.world = world;
  }

  get #now() {
    return this.world.clock.now;
  }

  #check(isTrue, request, fault) {
    if (!isTrue) this.world.report(`request ${request.id}: ${fault}`);
  }

  /** `plan` has `repeat`, `isJoined`, and the reply's `partCount`, `partBytes` and `failsAt`. */
  add(caller, plan) {
    const request = { ...plan, id: this.requests.length, caller, runs: [], readCount: 0,
                      sentAt: this.#now, waitsSince: this.#now };
    this.requests.push(request);
    return request;
  }

  /* --- What the handlers see ----------------------------------------------------------------- */

  onRun(request, worker, signal) {
    const run = { number: request.runs.length, worker, signal, producedCount: 0, isOver: false };
    this.world.log(worker.name, 'runs', request.id);
    if (request.runs.push(run) > 1) this.world.count('repeated');
    this.#check(request.runs.length <= (request.repeat ? RUNS_MAX : 1), request, 'runs too often');
    /* A worker that wakes up may find a request that the pool has long given up. */
    this.#check(request.readCount === 0 || worker.hasStalled, request, 'runs after a part');
    this.#check(!worker.isOld, request, 'runs at a worker that is too old');
    this.#check(!worker.isDraining, request, 'starts at a worker that drains');
    return run;
  }

  onProduced(request, run) {
    const unreadBytes = (run.producedCount++ - request.readCount) * request.partBytes;
    if (request.isJoined) return;
    if (unreadBytes > CREDIT_BYTES / 2) this.world.count('parts held back');
    this.#check(unreadBytes <= CREDIT_BYTES + 2 * request.partBytes, request, 'exceeds its credit');
  }

  /* --- What the callers see ------------------------------------------------------------------ */

  /** A part's label is the number of its run, and its own index. */
  onPart(request, peerId, [runNumber, index]) {
    const run = request.runs[runNumber];
    request.deliveredRun ??= run;
    request.caller.repliedAt = this.#now;
    this.#check(!request.outcome, request, 'has a part after its end');
    this.#check(run === request.deliveredRun, request, 'mixes the parts of two runs');
    this.#check(index === request.readCount++, request, `has part ${index} out of order`);
    this.#check(run.worker.id === peerId, request, 'names the wrong worker');
  }

  /** The caller has used a signal, left the loop, or closed its tab. */
  onCancel(request) {
    request.isCancelled = true;
    
    this.world.clock.after(CANCEL_MAX_MS, () => {
      this.#check(request.outcome || request.caller.hasLeft || request.waitsSince === null,
                  request, 'outlasts its cancellation');
      
      for (const { worker, signal, isOver } of request.runs)
        this.#check(isOver || signal.aborted || worker.isFaulty, request, 'is not cancelled');
    });
  }

  onEnd(request, error) {
    this.world.log(request.caller.name, 'ends', request.id, error?.code, error?.message);
    this.#check(!request.outcome, request, 'ends twice');
    request.outcome = error?.code ?? (error ? 'bug' : request.hasLeftLoop ? 'left' : 'complete');
    this.world.count(request.outcome);
    if (error) this.#check(this.#explains(request, error), request, `has no cause for ${error}`);
    else if (!request.hasLeftLoop)
      this.#check(request.readCount === request.partCount && request.failsAt === undefined,
                  request, 'is cut short without an error');
  }

  /** Returns true if the history gives this error a cause. */
  #explains(request, { code, peerId }) {
    const { runs, repeat, isCancelled, failsAt } = request, { workers } = this.world;
    const worker = workers.find(({ id }) => id === peerId) ?? runs.at(-1)?.worker;
    if (request.mustSucceed) return false;
    const isUnserved = (repeat || runs.length === 0) && this.#now - request.sentAt >= WAIT_MS;
    return {
      aborted: isCancelled,
      failed: failsAt !== undefined && runs.length > 0,
      timeout: this.#now - request.sentAt >= UNREAD_MS,
      busy: isUnserved,
      nobody: isUnserved,
      lost: worker?.isFaulty || worker?.hasTimedOut,
      'drain-timeout': worker?.hasTimedOut,
    }[code];
  }

  /* --- Deadlines ----------------------------------------------------------------------------- */

  get unfinished() {
    return this.requests.filter(({ outcome, caller }) => !outcome && !caller.hasLeft);
  }

  /** Returns the requests that run at a worker, and cannot be repeated. */
  dependingOn(worker) {
    return this.unfinished.filter(({ runs, repeat }) =>
      !repeat && runs.some((run) => run.worker === worker && !run.isOver));
  }

  /** The worker's process has ended, and its host has closed its WebSocket. */
  onKilled(worker) {
    const since = this.#now, affected = this.dependingOn(worker);
    this.world.clock.after(KILLED_MAX_MS, () => {
      if (!this.world.site.hasWorkedSince(since)) return;
      for (const request of affected) {
        this.world.count('killed in time');
        this.#check(request.outcome || request.caller.hasLeft || request.isSlow, request,
                    'waits for a killed worker');
      }
    });
  }

  /** Call this regularly. */
  checkWaits() {
    for (const request of this.unfinished) {
      const since = Math.max(request.waitsSince ?? Infinity, request.caller.repliedAt);
      const runCount = Math.max(1, request.runs.length);
      this.#check(this.#now - since <= runCount * SILENCE_MAX_MS, request, 'waits for too long');
    }
  }

  checkEnd() {
    for (const request of this.unfinished) this.#check(false, request, 'never ends');
    for (const request of this.requests)
      for (const { isOver, worker } of request.runs)
        this.#check(isOver || worker.page.isGone, request, 'leaves its generator open');
  }
}
