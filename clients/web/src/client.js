// SPDX-License-Identifier: Apache-2.0
/* client.js - DiscoveryClient, which creates its parts, connects them, and forwards to them */
import { noWebRtcError } from './base/error.js';
import { Emitter } from './base/events.js';
import { refuseOptions } from './base/options.js';
import { whenPageIsCached } from './base/page_lifecycle.js';
import { systemTimers, whenOnline } from './base/timers.js';
import { ClientCalls, checkCallOptions } from './call/client_calls.js';
import { drainQueue, drainTimeoutOf } from './channel/drain.js';
import { createNodes } from './client_nodes.js';
import { JobRequester } from './jobs/requester.js';
import { JobWorker } from './jobs/worker.js';
import { Messages } from './messaging/messages.js';
import { Subscriptions } from './messaging/subscriptions.js';
import { identitySeedOf } from './nodejs/key_files.js';
import { openConnection } from './nodejs/webrtc_adapter.js';
import { Pool } from './pool/pool.js';
import { Description, FIELDS, checkOptionNames, initialFields } from './registry/description.js';
import { Discovery } from './registry/discovery.js';
import { Registration } from './registry/registration.js';
import { Rooms, parseRoomOptions } from './room/manager.js';

/**
 * @typedef {import('../aurora.js').DiscoveryClient} PublishedClient
 * @typedef {import('../aurora.js').AskOptions} AskOptions
 * @typedef {import('../aurora.js').ClientOptions} ClientOptions
 * @typedef {import('../aurora.js').DiscoverFilter} DiscoverFilter
 * @typedef {import('../aurora.js').DiscoverOptions} DiscoverOptions
 * @typedef {(event: any, name: any) => unknown} Listener
 * @typedef {Parameters<PublishedClient['ask']>[0]} Wanted
 */

/** @param {unknown} given the options, or only their `endpoints` @returns {ClientOptions} */
function optionsOf(given) {
  const isAddress = typeof given === 'string' || Array.isArray(given) || given instanceof URL;
  return isAddress ? { endpoints: /** @type {string} */ (given) } : given ?? {};
}

/** Returns a live view of the peer's fields, without the rest of the client.
 * @param {any} client @returns {import('./registry/description.js').Fields} */
const fieldsOf = (client) => Object.create(null, Object.fromEntries(FIELDS.map((name) =>
  [name, { get: () => client[name], set: (value) => { client[name] = value; } }])));

/** Returns the methods with which a part reaches the program's listeners.
 * @param {Emitter} emitter
 * @returns {import('./messaging/messages.js').Listeners} */
const listenersOf = (emitter) => ({
  emit: (...args) => emitter.emit(...args),
  hears: (...names) => emitter.hears(...names),
  takeListeners: (...args) => emitter.takeListeners(...args),
});

/** See aurora.d.ts for the options, events and methods.
 * @extends {Emitter<keyof import('../aurora.js').ClientEvents>} @implements {PublishedClient} */
export class DiscoveryClient extends Emitter {
  #closing = new AbortController();
  #nodes;
  #discovery;
  #description;
  #registration;
  #subscriptions;
  #requester;
  /** @type {JobWorker} */
  #worker;
  /** @type {Messages} */
  #messages;
  /** @type {ClientCalls} */
  #calls;
  #rooms;
  /** @type {Set<Pool>} */
  #pools = new Set();
  #removeNetworkHook;
  #removePageHook;

  /** @param {ClientOptions | string | string[]} [given] */
  constructor(given) {
    const options = optionsOf(given);
    checkOptionNames(options);
    checkCallOptions(options); /* throws before the client has any listeners */
    super();
    const nodes = this.#nodes = createNodes(options, this.#closing.signal);
    for (const name of ['endpoint', 'failover']) nodes.on(name, (event) => this.emit(name, event));

    /* These are plain properties, which a subclass may redeclare, and JSON.stringify() shows. */
    const fields = initialFields(options);
    this.peerId = fields.peerId;
    this.archetypes = fields.archetypes;
    this.address = fields.address;
    this.port = fields.port;
    this.metadata = fields.metadata;
    this.leaseToken = fields.leaseToken;
    this.weight = fields.weight;
    this.permanent = fields.permanent;

    this.#discovery = new Discovery(nodes, { ownId: () => this.peerId });
    const description = this.#description = new Description(fieldsOf(this), nodes.options, {
      lookUp: (peerId) => this.peer(peerId),
      onUnsigned: (error) => this.emit('vouched', { error }),
    }, options);
    const listeners = listenersOf(this);
    const get = (/** @type {string} */ path) => this.get(path);
    const registration = this.#registration = new Registration(nodes, description, {
      listeners, get,
      roles: () => ({ listens: this.#messages.listens, jobs: this.#worker.jobsAtOnce }),
    }, options);
    this.#subscriptions = new Subscriptions(nodes, () => registration.reachIfRegistered());
    this.#subscriptions.on('missed', (event) => this.emit('missed', event));
    this.#requester = new JobRequester(nodes, this.#subscriptions, () => registration.lacksSocket);
    this.#worker = new JobWorker(nodes, registration);
    this.#messages = new Messages(nodes, registration, description, {
      listeners,
      onSignal: (peerId, signal) => this.#calls.onSignal(peerId, signal),
    }, options);
    this.#calls = new ClientCalls(nodes, registration, description, {
      send: (peerId, data) => this.send(peerId, data),
      get,
      openConnection,
      hasListener: () => this.hears('connection'),
      onChannel: (event) => this.emit('connection', event),
    }, options);
    this.#rooms = new Rooms(this.#subscriptions, { ...this.#calls.platform, identitySeedOf });
    this.#removeNetworkHook = whenOnline(() => {
      this.#calls.onNetworkChange();
      this.#rooms.onNetworkChange();
    });
    /* This hook is older than those of the sockets, so the other peers can still be notified. */
    this.#removePageHook = whenPageIsCached(() => {
      this.#calls.onPageCached();
      this.#rooms.onPageCached();
    });
  }

  /** Creates a client, and opens its identity.
   * @param {ClientOptions | string | string[]} [options] @returns {Promise<DiscoveryClient>} */
  static async create(options) {
    const client = new DiscoveryClient(options);
    await client.ready();
    return client;
  }

  /** @param {string} name @param {Listener} listener */
  #prepareListener(name, listener) {
    if (name === 'message' || name === '*') this.#messages.prepareListener(name, listener);
    if (name === 'connection') this.#calls.prepare();
  }

  /** @param {string} name @param {Listener} listener */
  on(name, listener) {
    this.#prepareListener(name, listener);
    return super.on(name, listener);
  }

  /** @param {string} name @param {Listener} listener */
  once(name, listener) {
    this.#prepareListener(name, listener);
    return super.on(name, listener, true);
  }

  /* --- Nodes and discovery -------------------------------------------------------------------- */

  /** @returns {string[]} */
  get endpoints() {
    return this.#nodes.urls;
  }

  set endpoints(given) {
    this.#nodes.list(given);
  }

  get endpoint() {
    return this.#nodes.current;
  }

  /** @param {string} path @param {{signal?: AbortSignal}} [options] */
  get(path, options) {
    return this.#discovery.get(path, options);
  }

  /** @param {unknown} [options] internal: refused */
  async health(options) {
    refuseOptions('health', options);
    return this.#discovery.health();
  }

  /** @param {string} peerId
   * @param {unknown} [options] internal: refused */
  async peer(peerId, options) {
    refuseOptions('peer', options);
    return this.#discovery.peer(peerId);
  }

  /** @param {string | string[] | null | DiscoverFilter & DiscoverOptions} [wanted]
   * @param {DiscoverOptions} [options] */
  discover(wanted, options) {
    return this.#discovery.discover(wanted, options);
  }

  /** @param {string | string[] | null | DiscoverFilter} [wanted]
   * @param {{cached?: boolean}} [options] */
  choose(wanted, options) {
    return this.#discovery.choose(wanted, options);
  }

  /** @param {Wanted} [wanted] @param {{timeout?: number, signal?: AbortSignal}} [options] */
  waitFor(wanted, options) {
    return this.#discovery.waitFor(wanted, options);
  }

  /** @param {Wanted} [wanted] @param {import('../aurora.js').WatchOptions} [options] */
  watch(wanted, options) {
    return this.#discovery.watch(wanted, options);
  }

  /* --- The peer's description ----------------------------------------------------------------- */

  ready() {
    return this.#description.ready();
  }

  get isSelfCertified() {
    return this.#description.isSelfCertified;
  }

  get vouchedBecause() {
    return this.#description.vouchedBecause;
  }

  /** @returns {number} */
  get ttlSeconds() {
    return this.#description.ttlSecondsWhen(this.isHeartbeating);
  }

  set ttlSeconds(seconds) {
    this.#description.chosenTtlSeconds = seconds;
  }

  /* --- Registration --------------------------------------------------------------------------- */

  get state() {
    return this.#registration.state;
  }

  get isRegistered() {
    return this.#registration.isRegistered;
  }

  get isHeartbeating() {
    return this.#registration.isHeartbeating;
  }

  get nextHeartbeatMs() {
    return this.#registration.nextHeartbeatMs;
  }

  get confirmation() {
    return this.#registration.confirmation;
  }

  get registered() {
    return this.#registration.registered;
  }

  get ended() {
    return this.#registration.ended;
  }

  /** @param {Parameters<PublishedClient['register']>[0]} [changes] */
  register(changes) {
    return this.#registration.register(changes);
  }

  /** @param {'healthy' | 'unhealthy'} health @param {string} [reason]
   * @param {unknown} [options] internal: refused */
  async setHealth(health, reason, options) {
    refuseOptions('setHealth', options);
    return this.#registration.setHealth(health, reason);
  }

  /** @param {boolean} [enabled] @param {string} [reason]
   * @param {unknown} [options] internal: refused */
  async setMaintenance(enabled, reason, options) {
    refuseOptions('setMaintenance', options);
    return this.#registration.setMaintenance(enabled, reason);
  }

  heartbeat() {
    return this.#registration.heartbeat();
  }

  /** @param {number} [intervalMs] */
  startHeartbeat(intervalMs) {
    return this.#registration.startHeartbeat(intervalMs);
  }

  stopHeartbeat() {
    this.#registration.stopHeartbeat();
  }

  /** @returns {ReturnType<PublishedClient['states']>}
   * @param {unknown} [options] internal: refused */
  states(options) {
    refuseOptions('states', options);
    return this.eventsOf('state');
  }

  /* --- Messages ------------------------------------------------------------------------------- */

  /** @param {string} peerId @param {unknown} data
   * @param {{wait?: boolean, key?: string}} [options] */
  send(peerId, data, options) {
    /* The options decide which of the published overloads applies. */
    return /** @type {Promise<void> & Promise<{message: string, state: string}>} */ (
      this.#messages.send(peerId, data, options));
  }

  /** @param {{timeout?: number, signal?: AbortSignal}} [options] */
  receive(options) {
    return this.#messages.receive(options);
  }

  /** @param {Parameters<PublishedClient['consume']>[0]} handler
   * @param {{signal?: AbortSignal}} [options] */
  consume(handler, options) {
    return this.#messages.consume(handler, options);
  }

  /** @param {unknown} [options] internal: refused */
  messages(options) {
    refuseOptions('messages', options);
    return this.#messages.messages();
  }

  /** @param {Parameters<PublishedClient['acknowledge']>[0]} message */
  acknowledge(message) {
    this.#messages.acknowledge(message);
  }

  /* --- Groups --------------------------------------------------------------------------------- */

  /** @param {string} group
   * @param {(message: import('../aurora.js').GroupMessage) => void} listener
   * @param {unknown} [options] internal: refused */
  async join(group, listener, options) {
    refuseOptions('join', options);
    return this.#subscriptions.join(group, listener);
  }

  /** @param {string} group */
  leave(group) {
    return this.#subscriptions.leave(group);
  }

  /** @param {string} group @param {unknown} data
   * @param {unknown} [options] internal: refused */
  async publish(group, data, options) {
    refuseOptions('publish', options);
    return this.#subscriptions.publish(group, data);
  }

  /* --- Jobs ----------------------------------------------------------------------------------- */

  /** @param {Wanted} wanted @param {unknown} [data] @param {AskOptions} [options] */
  ask(wanted, data, options) {
    return this.#requester.ask(wanted, data, options);
  }

  /** @param {Wanted} wanted @param {unknown} [data] @param {AskOptions} [options] */
  parts(wanted, data, options) {
    return this.#requester.parts(wanted, data, options);
  }

  interactions() {
    return this.#requester.interactions();
  }

  /** @param {Parameters<PublishedClient['answer']>[0]} answer @param {{jobs?: number}} [options] */
  answer(answer, options) {
    return this.#worker.answer(answer, options);
  }

  /* --- Calls and rooms ------------------------------------------------------------------------ */

  /** @param {string} peerId @param {import('../aurora.js').ConnectOptions} [options] */
  connect(peerId, options) {
    return this.#calls.connect(peerId, options);
  }

  /** @param {import('../aurora.js').RequestHandler} handler
   * @param {import('../aurora.js').HandlerOptions} [options] */
  handleRequests(handler, options) {
    this.#calls.handleRequests(handler, options);
  }

  /** @param {Parameters<PublishedClient['pool']>[0]} wanted
   * @param {unknown} [options] internal: refused @returns {import('../aurora.js').Pool} */
  pool(wanted, options) {
    refuseOptions('pool', options);
    /** @type {Pool} */
    const pool = new Pool({
      timers: systemTimers,
      connect: (peerId, terms) => this.connect(peerId, terms),
      get: (path, terms) => this.get(path, terms),
      send: (peerId, data) => this.send(peerId, data),
      ownId: () => this.peerId,
      onClose: () => this.#pools.delete(pool),
    }, wanted);
    if (!this.#calls.hasWebRtc) throw noWebRtcError();
    this.#pools.add(pool);
    if (this.#closing.signal.aborted) pool.close();
    return pool;
  }

  /** @param {string} name @param {import('../aurora.js').RoomOptions} [options] */
  async joinRoom(name, options) {
    if (!this.#calls.hasWebRtc) throw noWebRtcError();
    return this.#rooms.join(name, parseRoomOptions(name, options));
  }

  /* --- Shutdown ------------------------------------------------------------------------------- */

  /** @param {{timeout?: number}} [options] */
  async drain(options = {}) {
    const timeoutMs = drainTimeoutOf(options);
    this.#registration.isDrained = true;
    await Promise.all([this.#calls.requestQueue, ...this.#rooms.requestQueues]
      .map((queue) => drainQueue(queue, systemTimers, timeoutMs)));
  }

  async deregister() {
    if (this.#worker.isActive) await this.#worker.finish();
    await this.#registration.deregister();
  }

  close() {
    return this.#shutDown(false);
  }

  stop() {
    return this.#shutDown(true);
  }

  /** States the order of shutdown. Awaits nothing before the peer's removal unless jobs,
   * listeners or a room's first broadcast are pending, because an unloading page cannot wait.
   * @param {boolean} keepsPeer whether the peer stays listed until its lease expires */
  async #shutDown(keepsPeer) {
    if (this.#worker.isActive) await this.#worker.finish();
    this.#removeNetworkHook();
    for (const pool of this.#pools) pool.close();
    const callsEnded = Promise.all([this.#calls.close(), this.#rooms.close()])
      .then(this.#removePageHook);
    for (const opening of this.#rooms.openings) await opening;
    this.#messages.close();
    if (this.#messages.isBusy) await this.#messages.finish();
    this.#messages.detach();
    this.#closing.abort();
    await this.#registration.close(keepsPeer);
    this.#nodes.close();
    this.endEvents();
    await callsEnded;
  }
}
