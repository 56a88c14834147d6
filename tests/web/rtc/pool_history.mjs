// SPDX-License-Identifier: Apache-2.0
/* pool_history.mjs - pages that send requests to a pool of workers, during faults
 *
 * It needs the npm packages of tests/integration/support/npm in the build directory. */
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { createRequire } from 'node:module';
import { resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { PoolObserver, TIMEOUT_MS, WAIT_MS } from './pool_observer.mjs';
import { seededCrypto } from './seeded_crypto.mjs';
import { SimulatedBrowser } from './simulated_browser.mjs';
import { SimulatedRegistry } from './simulated_registry.mjs';
import { World } from './world.mjs';

const ROOT = fileURLToPath(new URL('../../../', import.meta.url));
const require = createRequire(resolve(ROOT, process.env.AURORA_BUILD ?? 'build', 'npm/_'));
const [{ text: LIBRARY }] = require('esbuild').buildSync({
  entryPoints: [`${ROOT}clients/web/aurora.js`], bundle: true, write: false, format: 'cjs',
  logLevel: 'error',
}).outputFiles;

const SITE = 'https://site.test';
const STEPS = 12;
const WORKERS_MAX = 5;
/* After a fault of the site, a client waits up to 30 s before it reconnects. */
const RECONNECT_MS = 35000;
/* Longer than all requests together can take once the faults are over. */
const ENDING_MAX_MS = 900000;
const LABEL_BYTES = 8;

/* Stands in for Ed25519, which WebCrypto computes in other threads. */
const signatureOf = (key, bytes) => createHash('sha512').update(key).update(bytes).digest();
const verify = async (_, key, signature, bytes) => signatureOf(key, bytes).equals(signature);

class Site extends SimulatedRegistry {
  accept(socket) {
    super.accept(socket);
    if (socket.page.lacksSiteUntil > this.world.clock.now) this.drop(socket);
  }

  disconnect(page) {
    for (const socket of this.sockets) if (socket.page === page) this.drop(socket);
  }

  fetch(page, ...rest) {
    if (page.lacksSiteUntil > this.world.clock.now) throw new TypeError('Failed to fetch');
    return super.fetch(page, ...rest);
  }
  /** Returns true if the site has had no fault, and its clients have all been connected. */
  hasWorkedSince(time) {
    return this.faultyUntil < 0 || this.faultyUntil + RECONNECT_MS < time;
  }
}

/** A page with a client. */
class Program {
  constructor(world, role, options) {
    const host = world.add(world.nextId()), { page } = host, crypto = seededCrypto(world.random);
    Object.assign(this, { world, host, page, name: `${role} ${host.id}` });
    crypto.subtle.verify = verify;
    this.browser = new SimulatedBrowser(page, {
      crypto,
      fetch: (url, init) => world.site.fetch(page, url, init),
      console: {
        warn: (text) => world.log(this.name, text),
        error: (...words) => /on purpose/.test(words.join()) || world.report(`logged: ${words}`),
      },
      reportError: (error) => world.report(`uncaught: ${error.stack}`),
    });
    const { DiscoveryClient } = this.browser.run(LIBRARY);
    this.client = new DiscoveryClient({ endpoints: SITE, address: 'browser', ...options });
  }

  pause(ms) {
    return this.page.respond(ms);
  }
}

class Worker extends Program {
  constructor(world, isOld = false) {
    const key = createHash('sha256').update(world.nextId()).digest();
    const peerId = `ed25519:${key.toString('hex')}`;
    const sign = async (bytes) => signatureOf(key, bytes).toString('hex');
    super(world, 'worker', { archetypes: ['inference'], identity: { peerId, sign } });
    Object.assign(this, { id: peerId, isOld, slowness: world.pick([1, 2, 4]) });
    if (isOld) world.site.oldPeers.add(peerId);
    this.client.handleRequests((incoming) => this.#handle(incoming),
                               { concurrency: world.pick([1, 2, 4]) });
    this.client.setHealth('healthy').then(() => this.client.startHeartbeat());
  }

  /** A reply's parts begin with their label. Small ones are JSON. */
  async* #produce(request, run) {
    const { partCount, partBytes, gapMs, failsAt, stallsAt } = request;
    try {
      for (let index = 0; index <= partCount; index++) {
        if (index === failsAt) throw new Error('on purpose');
        if (index === partCount) return;
        if (gapMs > 0) await this.pause(gapMs * this.slowness);
        if (index === stallsAt && !run.signal.aborted)
          await new Promise((wake) => run.signal.addEventListener('abort', wake));
        const part = new Uint32Array(partBytes / 4);
        part.set([run.number, index]);
        this.world.observer.onProduced(request, run);
        yield partBytes === LABEL_BYTES ? [...part] : new Uint8Array(part.buffer);
      }
    } finally {
      run.isOver = true;
    }
  }

  #handle({ description, signal }) {
    const { observer } = this.world, request = observer.requests[description.id];
    const parts = this.#produce(request, observer.onRun(request, this, signal));
    return request.isPlain ? parts.next().then(({ value }) => parts.return().then(() => value))
      : parts;
  }

  async drain(timeout) {
    const { clock } = this.world, since = clock.now;
    this.isDraining = true;
    const timer = clock.after(timeout, () => { this.hasTimedOut = true; });
    await this.client.drain({ timeout });
    timer.isCancelled = true;
    if (clock.now - since > timeout + 2000 && !this.isFaulty) this.world.report('drain() is late');
    await this.client.close();
    this.host.reload();
  }
}

class Caller extends Program {
  repliedAt = 0;

  constructor(world) {
    super(world, 'caller', { archetypes: ['browser'], peerId: `visitor-${world.nextId()}` });
    this.pool = this.client.pool('inference');
  }

  /** Sends a request, reads its reply as planned, and reports everything to the observer. */
  async send(plan) {
    const { observer } = this.world, request = observer.add(this, plan);
    const cancelling = new AbortController(), data = new Uint8Array(plan.requestBytes ?? 1);
    const options = { description: { id: request.id }, repeat: request.repeat, wait: WAIT_MS,
                      timeout: TIMEOUT_MS, signal: cancelling.signal };
    this.world.log(this.name, 'sends', request.id, plan);
    if (plan.cancelMs !== undefined)
      this.page.post(plan.cancelMs, () => {
        if (!request.outcome) observer.onCancel(request);
        cancelling.abort();
      });
    try {
      if (plan.isJoined) this.#split(request, await this.pool.request(data, options));
      else await this.#read(request, this.pool.parts(data, options));
      observer.onEnd(request);
    } catch (error) {
      observer.onEnd(request, error);
    }
  }

  #split(request, { data, peerId }) {
    const { partBytes, isPlain, isJoined } = request, { observer } = this.world;
    if (partBytes === LABEL_BYTES) {
      for (const label of isJoined && !isPlain ? data : [data])
        observer.onPart(request, peerId, label);
      return;
    }
    const bytes = Buffer.from(data.buffer ?? data, data.byteOffset, data.byteLength);
    assert.equal(bytes.length % partBytes, 0, 'a part is incomplete');
    for (let at = 0; at < bytes.length; at += partBytes)
      observer.onPart(request, peerId, [bytes.readUInt32LE(at), bytes.readUInt32LE(at + 4)]);
  }

  async #read(request, parts) {
    const { observer, clock } = this.world;
    for await (const part of parts) {
      this.#split(request, part);
      request.waitsSince = null;
      if (request.readCount === request.pausesAt) await this.pause(request.pauseMs);
      if (request.readCount === request.leavesAt) {
        request.hasLeftLoop = true;
        observer.onCancel(request);
        break;
      }
      request.waitsSince = clock.now;
    }
  }
}

export class PoolHistory extends World {
  packetsPerTick = 64;
  site = new Site(this, SITE);
  nodes = new Map([[SITE, this.site]]);
  observer = new PoolObserver(this);
  workers = [];
  callers = [];
  faults = [];
  /** When the workers' faults will have ended. */
  faultyUntil = 0;

  /** @param {object} counts of events, to which this history adds its own */
  constructor(seed, counts = {}) {
    super(seed);
    this.counts = counts;
  }

  report(fault) {
    this.log('FAULT', fault);
    this.faults.push(fault);
  }

  count(name) {
    this.counts[name] = (this.counts[name] ?? 0) + 1;
  }

  get serving() {
    return this.workers.filter(({ page, isDraining, isOld }) =>
      !page.isGone && !isDraining && !isOld);
  }

  addWorker(isOld) {
    if (this.serving.length < WORKERS_MAX) this.workers.push(new Worker(this, isOld));
  }

  addCaller() {
    const caller = new Caller(this);
    const sendSome = () => {
      if (this.isEnding) return;
      for (let i = this.pick([1, 1, 1, 5]); i > 0; i--) caller.send(this.#plan());
      caller.page.post(16000 * this.random(), sendSome);
    };
    this.callers.push(caller);
    caller.page.post(1000 * this.random(), sendSome);
  }

  /** Returns a random request, with what its handler and its caller will do. */
  #plan() {
    const { random } = this, isPlain = random() < 0.4, isBulk = !isPlain && random() < 0.04;
    const partCount = isPlain ? 1 : isBulk ? 80 : 1 + Math.floor(12 * random());
    const somewhere = (chance) =>
      (random() < chance ? Math.floor(partCount * random()) : undefined);
    const plan = {
      isPlain, partCount, isJoined: !isBulk && random() < 0.4, repeat: random() < 0.5,
      requestBytes: random() < 0.1 ? 200000 : 1,
      partBytes: isBulk ? 100000 : this.pick([LABEL_BYTES, LABEL_BYTES, 5000, 40000]),
      gapMs: isBulk ? 0 : Math.floor((isPlain ? 1500 : 200) * random()),
      failsAt: somewhere(0.05), stallsAt: somewhere(0.02),
      cancelMs: random() < 0.1 ? Math.floor(4000 * random() ** 2) : undefined,
      leavesAt: somewhere(0.1),
      pausesAt: somewhere(isBulk ? 0.8 : 0.1), pauseMs: Math.floor(60000 * random() ** 2),
    };
    return { ...plan, isSlow: plan.pausesAt !== undefined };
  }

  async #advance(ms) {
    await this.clock.advance(ms);
    this.observer.checkWaits();
  }

  /** Runs a whole history, and throws if it breaks a rule. */
  async play() {
    for (let i = 0; i < 3; i++) this.addWorker();
    this.addWorker(true);
    for (let i = 0; i < 2; i++) this.addCaller();
    for (let step = 0; step < STEPS; step++) {
      await this.#advance(15000 * this.random());
      const name = this.pick(Object.keys(EVENTS)), ms = Math.floor(40000 * this.random() ** 2);
      const worker = this.pick(this.serving.filter(({ host }) => host.isUp));
      this.log('EVENT', name, worker?.name, ms);
      if (worker) EVENTS[name](this, worker, ms);
      else this.addWorker();
    }
    await this.#finish();
  }

  /** Lets everything end, and checks that the pools then work again. */
  async #finish() {
    const { clock, observer } = this, deadline = clock.now + ENDING_MAX_MS;
    this.isEnding = true;
    this.addWorker();
    const calmAt = Math.max(clock.now, this.site.faultyUntil, this.faultyUntil) + 2 * RECONNECT_MS;
    while (clock.now < calmAt || (observer.unfinished.length > 0 && clock.now < deadline))
      await this.#advance(5000);
    for (const caller of this.callers.filter(({ hasLeft }) => !hasLeft))
      caller.send({ partCount: 3, partBytes: LABEL_BYTES, gapMs: 0, mustSucceed: true });
    await this.#advance(WAIT_MS);
    observer.checkEnd();
    assert.deepEqual(this.faults.slice(0, 3), []);
  }
}

/** What may happen to a worker, or meanwhile, for some milliseconds. */
const EVENTS = {
  join: (world) => world.addWorker(),
  drain(world, worker, ms) {
    worker.drain(world.pick([1 + ms, 30000]));
    world.clock.after(ms / 10, () => world.addWorker());
  },
  kill(world, anyWorker, ms) {
    /* Prefers a worker whose death a caller must notice. */
    const worker = world.serving.find((one) =>
      one.host.isUp && world.observer.dependingOn(one).length > 0) ?? anyWorker;
    worker.isFaulty = true;
    world.observer.onKilled(worker);
    world.site.disconnect(worker.page);
    worker.browser.crash();
    world.clock.after(ms, () => world.addWorker());
  },
  losePower(world, worker, ms) {
    worker.isFaulty = true;
    worker.browser.crash();
    world.clock.after(ms, () => world.addWorker());
  },
  stall(world, worker, ms) {
    worker.isFaulty = worker.hasStalled = true;
    world.faultyUntil = Math.max(world.faultyUntil, world.clock.now + ms);
    worker.host.sleep(ms);
  },
  /* This is no fault of the worker, which must lose no request. */
  loseSite(world, { page }, ms) {
    page.lacksSiteUntil = world.clock.now + ms;
    world.faultyUntil = Math.max(world.faultyUntil, page.lacksSiteUntil);
    world.site.disconnect(page);
  },
  restartSite: (world, _, ms) => world.site.fail(world.pick(['down', 'down', 'hung']), ms),
  closeTab(world) {
    const caller = world.pick(world.callers.filter(({ hasLeft }) => !hasLeft));
    const { observer } = world, requests = observer.unfinished;
    caller.hasLeft = caller.page.closesReliably = true;
    for (const request of requests) if (request.caller === caller) observer.onCancel(request);
    caller.browser.unload();
    world.addCaller();
  },
};
