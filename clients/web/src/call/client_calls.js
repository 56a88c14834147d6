// SPDX-License-Identifier: Apache-2.0
/* client_calls.js - connects a client's calls to its nodes and its registration */
import { AuroraError, faultOf, invalid, isNodeFault, noWebRtcError } from '../base/error.js';
import { connectionClassOf, isNode } from '../base/host.js';
import { publicKeyOf } from '../base/identity_keys.js';
import { whenPageIsUnloaded } from '../base/page_lifecycle.js';
import { clearTimer, onAbort, setTimer, systemTimers } from '../base/timers.js';
import { Calls, admitOf, packageFaultOf, parseConnectOptions, unverifiedError } from './manager.js';
import { inOrder, withProtection } from './protected_transport.js';
import { reportCall } from './reports.js';
import { SharedIdDetector } from './shared_id.js';
import { isPeerAway } from './signals.js';
import { signSignal, verifySignal, whyNoSignatures } from './signatures.js';

/**
 * @typedef {import('../../aurora.js').DiscoveryClient} PublishedClient
 * @typedef {import('../../aurora.js').ClientOptions} ClientOptions
 * @typedef {Pick<import('../registry/registration.js').Registration,
 *   'socket' | 'trouble' | 'isHeartbeating' | 'reach'>} Registration
 * @typedef {Pick<import('../registry/description.js').Description,
 *   'peerId' | 'identity' | 'reports'>} Description
 * @typedef {ReturnType<PublishedClient['connect']>} Opening
 *
 * @typedef {object} Hooks
 * @property {(peerId: string, data: unknown) => Promise<unknown>} send sends a direct message
 * @property {(path: string) => Promise<any>} get sends a GET request to a node
 * @property {typeof import('../nodejs/webrtc_adapter.js').openConnection} openConnection
 * @property {() => boolean} hasListener whether the program listens for incoming calls
 * @property {(event: object) => void} onChannel gets each incoming call
 */

/** Throws if an option for calls is invalid. @param {ClientOptions} options */
export function checkCallOptions(options) {
  admitOf(options);
  connectionClassOf(options);
}

/** A client's incoming and outgoing calls.
 * @implements {Pick<PublishedClient, 'connect' | 'handleRequests'>} */
export class ClientCalls {
  #nodes;
  #registration;
  #description;
  #hooks;
  /** The option `RTCPeerConnection`. */
  #Connection;
  #calls;
  #sharedId = new SharedIdDetector(() => this.#description.peerId,
                                   (peerId, signal) => this.#sendSignal(peerId, signal),
                                   (error) => this.#calls.failUnanswered(error));
  #removePageHook = whenPageIsUnloaded((isLast) => this.#calls.sayGoodbye(isLast));
  /** @type {Promise<string | null> | undefined} */
  #whyUnverifiable;
  #hasWarnedOfToken = false;
  /** What calls and rooms have in common. @type {import('./manager.js').Platform} */
  platform;

  /** @param {import('../transport/nodes.js').Nodes} nodes @param {Registration} registration
   * @param {Description} description @param {Hooks} hooks @param {ClientOptions} options */
  constructor(nodes, registration, description, hooks, options) {
    this.#nodes = nodes;
    this.#registration = registration;
    this.#description = description;
    this.#hooks = hooks;
    this.#Connection = connectionClassOf(options);
    const reportsCalls = options.reportCalls ?? true;
    this.platform = {
      timers: systemTimers,
      createConnection: (configuration) => hooks.openConnection(this.#Connection, configuration),
      fetchServers: () => this.#fetchIceServers(),
      onResult: (result) => reportsCalls && reportCall(this.#anySocket, result),
    };
    this.#calls = this.#createCalls(options);
    this.#calls.requestQueue.isUnhealthy = () => description.reports.health.health === 'unhealthy'
      || description.reports.maintenance.maintenance === true;
    nodes.on('placed', () => {
      this.#calls.onTransportReady();
      if (this.#acceptsCalls) this.prepare();
    });
  }

  /** @param {ClientOptions} options @returns {Calls} */
  #createCalls(options) {
    const own = this.#description;
    /** @type {Parameters<typeof withProtection>[0]} */
    const plain = {
      send: (peerId, rtc) => this.#sendSignal(peerId, rtc),
      notify: (peerId, rtc) => this.#registration.socket?.send(peerId, { rtc }).catch(() => {}),
    };
    /** @type {Parameters<typeof withProtection>[1]} */
    const sign = async (peerId, signal, offerSdp) =>
      (own.identity ? signSignal(own.identity, peerId, signal, offerSdp) : signal);
    /** @param {Parameters<typeof verifySignal>} given */
    const verify = async (...given) => !await this.#checkRuntime() && verifySignal(...given);
    const enqueue = inOrder();
    return new Calls({
      ...this.platform,
      transport: {
        ...options.identity ? withProtection(plain, sign) : plain,
        ownId: () => own.peerId,
        fetchServers: this.platform.fetchServers,
      },
      hasWebRtc: () => this.hasWebRtc,
      accepts: () => this.#acceptsCalls,
      admit: options.admit,
      verify: (peerId, signal, signature, offerSdp) => (publicKeyOf(peerId)
        ? enqueue(verify(peerId, own.peerId, signal, signature, offerSdp)) : null),
      onChannel: this.#hooks.onChannel,
    });
  }

  /** Resolves with the reason why this runtime cannot verify calls, or with null if it can. */
  #checkRuntime() {
    return this.#whyUnverifiable ??= (async () => {
      const mayBePackage = this.#Connection ?? (isNode && this.hasWebRtc);
      return (mayBePackage && packageFaultOf(this.platform)) || whyNoSignatures();
    })().catch((error) => {
      this.#whyUnverifiable = undefined;
      return `cannot create an RTCPeerConnection (${error?.message})`;
    });
  }

  /** Throws unless a call to this peer can be verified. @param {string} peerId */
  async #checkVerifiable(peerId) {
    if (!publicKeyOf(peerId))
      throw unverifiedError(peerId, 'its ID is not a public key, such as ed25519:...');
    const reason = await this.#checkRuntime();
    if (reason) throw unverifiedError(peerId, `${reason}, or pass verify: false`);
  }

  get hasWebRtc() {
    return Boolean(this.#Connection ?? globalThis.RTCPeerConnection);
  }

  get #anySocket() {
    return this.#registration.socket ?? this.#nodes.ofGroups;
  }

  get #acceptsCalls() {
    return this.#hooks.hasListener() || Boolean(this.#calls.requestQueue.handler);
  }

  /** Gets ready for incoming calls. A client without a WebSocket cannot be called yet. */
  prepare() {
    if (this.#registration.socket && this.hasWebRtc) this.#calls.prepare();
  }

  /* Uses the WebSocket if it may, because an HTTP request usually needs a TLS handshake. */
  async #fetchIceServers() {
    const socket = this.#anySocket;
    try {
      if (socket?.usesCheaperMessages) return await socket.ask('ice');
    } catch (error) {
      if (!isNodeFault(error)) throw error;
    }
    return this.#hooks.get('/v1/ice');
  }

  /** Throws if heartbeats are off, because sending would turn them on again.
   * @param {string} peerId @param {import('./signals.js').Signal} rtc */
  async #sendSignal(peerId, rtc) {
    if (!this.#registration.isHeartbeating)
      throw new AuroraError('aborted', 'no longer registered');
    try {
      await this.#hooks.send(peerId, { rtc });
    } catch (error) {
      if (rtc.description?.type === 'answer') this.#warnOfRefusedAnswer(peerId, error);
      /* The node's own text is about messages, and mentions mailboxes, which calls do not use. */
      throw isPeerAway(error) ? new AuroraError(error.code, `${peerId} is registered but not ` +
        'connected to a node; it may have stopped, or lost its network', { ...error }) : error;
    }
  }

  /** No call of the program gets this error. It is logged once, because any caller can cause it.
   * @param {string} peerId @param {AuroraError} error */
  #warnOfRefusedAnswer(peerId, { status, message }) {
    if (this.#hasWarnedOfToken || (status !== 401 && status !== 403)) return;
    this.#hasWarnedOfToken = true;
    console.warn(`aurora: cannot answer the call from ${peerId}: ${message}; the access token ` +
      'needs the permission `send` for its callers');
  }

  /** Resolves when the peer has a WebSocket, or the signal aborts. After the timeout, throws the
   * node's last failure, as reach() does after the client's deadline.
   * @param {import('./manager.js').ConnectOptions} options */
  #awaitNode({ timeout, signal }) {
    /** @type {unknown} */
    let timer;
    let forgetSignal = () => {};
    return new Promise((resolve, reject) => {
      forgetSignal = onAbort(signal, () => resolve(null));
      const message = `no connection to the node in ${timeout} ms`;
      timer = setTimer(() => reject(
        this.#registration.trouble ?? faultOf(this.#nodes.current, 'timeout', message)), timeout);
      this.#registration.reach().then(resolve, reject);
    }).finally(() => {
      forgetSignal();
      clearTimer(timer);
    });
  }

  /** @param {string} peerId @param {import('../../aurora.js').ConnectOptions} [given] */
  async connect(peerId, given = {}) {
    if (!this.hasWebRtc) throw noWebRtcError();
    const options = parseConnectOptions(given, Boolean(publicKeyOf(peerId)));
    if (options.verify) await this.#checkVerifiable(peerId);
    if (this.#registration.isHeartbeating && this.#calls.isConnectedTo(peerId))
      return /** @type {Opening} */ (this.#calls.connect(peerId, options));
    const startedAt = performance.now();
    this.#calls.prepare();
    await this.#awaitNode(options);
    if (peerId === this.#description.peerId)
      throw invalid('peer_id', 'a client cannot connect to itself');
    const waitedMs = performance.now() - startedAt;
    return /** @type {Opening} */ (
      this.#sharedId.watch(this.#calls.connect(peerId, options, waitedMs)));
  }

  /** @param {import('../../aurora.js').RequestHandler} handler
   * @param {import('../../aurora.js').HandlerOptions} [options] */
  handleRequests(handler, options) {
    this.#calls.requestQueue.setHandler(handler, options);
    this.prepare();
  }

  get requestQueue() {
    return this.#calls.requestQueue;
  }

  /** @param {string} peerId @param {object} signal is not checked yet */
  onSignal(peerId, signal) {
    this.#sharedId.onSignal();
    this.#calls.receive(peerId, signal);
  }

  onNetworkChange() {
    this.#calls.onNetworkChange();
  }

  onPageCached() {
    this.#calls.abort();
  }

  close() {
    return this.#calls.close().then(this.#removePageHook);
  }
}
