// SPDX-License-Identifier: Apache-2.0
/* messages.js - sends messages to other peers, and passes incoming ones to the program */
import { invalid } from '../base/error.js';
import { refuseGenerator } from '../base/events.js';
import { Snapshot } from '../base/json.js';
import { checkNames } from '../base/options.js';
import { clearTimer, msOf, within } from '../base/timers.js';
import { Handled } from './handled_ids.js';
import { MessageLoops } from './message_loops.js';
import { Entry } from './message_queue.js';
import { ReceivedMessage, Receiver } from './receiver.js';

/**
 * @typedef {import('../../aurora.js').DiscoveryClient} PublishedClient
 * @typedef {import('../../aurora.js').ClientOptions} ClientOptions
 * @typedef {import('../../aurora.js').ClientEvents['message']} Message
 * @typedef {Pick<import('../registry/registration.js').Registration,
 *   'reach' | 'restate' | 'startHeartbeat'>} Registration
 * @typedef {Pick<import('../registry/description.js').Description,
 *   'peerId' | 'identity' | 'leaseToken'>} Description
 * @typedef {import('./message_queue.js').Listeners} Listeners
 */

/* How long close() lets async listeners finish, so that their messages are acknowledged. */
const ACKNOWLEDGE_MS = 500;
const KEY_MAX_BYTES = 128;

/** Returns a random idempotency key. It must be unique, but not secret. */
const randomKey = () => [0, 1, 2].map(() => Math.random().toString(36).slice(2)).join('');

/** Acknowledges a message if the handler succeeds, and otherwise rejects it.
 * @param {Parameters<PublishedClient['consume']>[0]} handler @param {ReceivedMessage} message */
async function handle(handler, message) {
  const log = (/** @type {unknown} */ error) =>
    console.error(`aurora: message ${message.id} has failed:`, error);
  let result;
  try {
    result = await handler(message);
  } catch (error) {
    log(error);
    await message.reject().catch(log);
    return;
  }
  refuseGenerator(result); /* without a rejection, since the handler has not run */
  await message.acknowledge().catch(log);
}

/** A client's direct and queued messages.
 * @implements {Pick<PublishedClient, 'receive' | 'consume' | 'messages' | 'acknowledge'>} */
export class Messages {
  #nodes;
  #registration;
  #description;
  #listeners;
  #onSignal;
  #receiver;
  #loops;
  /** @type {(() => void) | null} opens the handled IDs at the first queued message */
  #open;
  /** True until the program has a callback or a reader, or was warned that it has none. */
  #onlyObserves = true;
  /** The lease token at close(). @type {string | null | undefined} */
  #lastToken;
  /** True if the program receives messages, or has done so. */
  listens = false;

  /**
   * @param {import('../transport/nodes.js').Nodes} nodes
   * @param {Registration} registration @param {Description} description
   * @param {object} hooks
   * @param {Listeners} hooks.listeners the program's listeners for `message`
   * @param {(peerId: string, signal: any) => void} hooks.onSignal gets the signalling of calls
   * @param {ClientOptions} options
   */
  constructor(nodes, registration, description, { listeners, onSignal }, options) {
    this.#nodes = nodes;
    this.#registration = registration;
    this.#description = description;
    this.#listeners = listeners;
    this.#onSignal = onSignal;
    const handled = new Handled();
    this.#open = () => {
      this.#open = null;
      /* A peer with a random id is never restarted, and needs to store nothing. */
      if (options.peerId !== undefined || description.identity)
        handled.open(description.peerId, options.tokenStorage);
    };
    this.#receiver = new Receiver(listeners, handled, (action, body) =>
      nodes.ask(this.#mailboxRequest(action, body)));
    this.#loops = new MessageLoops(this.#receiver);
    nodes.on('withdrawn', ({ message }) => this.#receiver.withdraw(message));
    nodes.on('message', ({ socket, said, text }) => this.#dispatch(socket, said, text));
  }

  /** @param {import('../transport/socket.js').Socket} socket
   * @param {Message} said @param {string} text */
  #dispatch(socket, said, text) {
    const id = said.message;
    /* Signalling bypasses the queue, which may be full. */
    if (typeof said.data?.rtc?.session === 'string') {
      if (id !== undefined) socket.say('confirm', { message: id });
      this.#onSignal(said.from, said.data.rtc);
      return;
    }
    if (id !== undefined) this.#open?.();
    this.#receiver.add(new Entry(socket, said, text));
    if (id !== undefined && this.#onlyObserves) this.#warnOfObserver(id);
  }

  /** @param {string} id */
  #warnOfObserver(id) {
    if (!this.#receiver.queue.find(id) || !this.#listeners.hears('*')) return;
    this.#onlyObserves = false;
    console.warn(`aurora: message ${id} stays queued, because a listener for '*' only observes; ` +
      "call acknowledge(), or use consume() or on('message')");
  }

  /** Has the node deliver the queued messages. */
  #listen(onlyObserves = false) {
    this.#onlyObserves &&= onlyObserves;
    if (this.listens) return;
    this.listens = true;
    this.#registration.restate();
  }

  #addReader() {
    this.#receiver.queue.hasReader = true;
    this.#listen();
  }

  /** Call this before adding a listener.
   * @param {'message' | '*'} name @param {Function} listener */
  prepareListener(name, listener) {
    refuseGenerator(listener);
    this.#listen(name === '*');
    this.#receiver.queue.dispatchSoon();
  }

  /** @param {number} timeoutMs @param {AbortSignal} [signal] */
  async #take(timeoutMs, signal) {
    this.#addReader();
    await this.#registration.startHeartbeat();
    const entry = await this.#receiver.queue.take(timeoutMs, signal);
    return entry && new ReceivedMessage(this.#receiver, entry);
  }

  /** @param {{timeout?: number, signal?: AbortSignal}} [options] */
  async receive(options = {}) {
    if (typeof options !== 'object') throw invalid('options', 'must be like { timeout: 30000 }');
    checkNames(options, ['timeout', 'signal']);
    const { timeout = Infinity, signal } = options;
    const timeoutMs = [0, Infinity].includes(timeout) ? timeout : msOf('timeout', timeout);
    const { queue } = this.#receiver;
    if (queue.isInCallback)
      throw invalid('receive', "cannot be called in a 'message' callback, for which it would " +
        'wait; use receive() for both messages');
    const timer = queue.watchCallbacks();
    try {
      return await this.#take(timeoutMs, signal);
    } finally {
      clearTimer(timer);
    }
  }

  /** @param {Parameters<PublishedClient['consume']>[0]} handler
   * @param {{signal?: AbortSignal}} [options] */
  async consume(handler, options = {}) {
    if (typeof handler !== 'function') throw invalid('handler', 'must be a function');
    refuseGenerator(handler);
    checkNames(options, ['signal']);
    const isOver = (/** @type {any} */ error) => { if (error.code !== 'aborted') throw error; };
    for (let message; (message = await this.#take(Infinity, options.signal).catch(isOver));)
      await handle(handler, message);
  }

  messages() {
    this.#addReader();
    return this.#loops.open(() => this.#registration.startHeartbeat());
  }

  /** @param {Message | import('../../aurora.js').ReceivedMessage} message */
  acknowledge(message) {
    if (typeof message !== 'object' || message === null)
      throw invalid('message', 'must be a message event from a listener or a `for await` loop');
    const id = 'id' in message ? message.id : message.message;
    if (typeof id === 'string') this.#receiver.acknowledge(id);
  }

  /** Returns a request about messages, which also works after close().
   * @param {string} action @param {object} body */
  #mailboxRequest(action, body) {
    const { peerId, leaseToken } = this.#description;
    const token = this.#lastToken ?? leaseToken;
    return {
      method: 'POST', path: `/v1/peers/${encodeURIComponent(peerId)}/messages/${action}`,
      body, mayBeEmpty: true, signal: undefined, /* close() aborts ours */
      headers: /** @type {Record<string, string>} */ (
        token ? { Authorization: `Bearer ${token}` } : {}),
    };
  }

  /** @param {string} peerId @param {unknown} data
   * @param {{wait?: boolean, key?: string}} [options] */
  async send(peerId, data, options = {}) {
    checkNames(options, ['wait', 'key']);
    const { wait = false, key } = options;
    const bytes = typeof key === 'string' ? new TextEncoder().encode(key).length : 0;
    if (key !== undefined && (bytes < 1 || bytes > KEY_MAX_BYTES))
      throw invalid('key', `must be a string of 1 to ${KEY_MAX_BYTES} bytes`);
    const isQueued = wait || key !== undefined;
    const terms = isQueued ? { wait: true, key: key ?? randomKey() } : {};
    const snapshot = new Snapshot(data);
    const { message, state } = await this.#nodes.insist(
      () => this.#registration.reach(), (socket) => socket.send(peerId, snapshot, terms));
    return isQueued ? { message, state } : undefined;
  }

  /* --- Shutdown ------------------------------------------------------------------------------- */

  /** Passes no more messages to the program. The node keeps the queued ones. */
  close() {
    this.#receiver.close();
  }

  /** True while async listeners are running. */
  get isBusy() {
    return this.#receiver.queue.busy.length > 0;
  }

  /** Waits briefly for the async listeners. */
  async finish() {
    await within(ACKNOWLEDGE_MS, Promise.all(this.#receiver.queue.busy));
  }

  /** Keeps the lease token for late acknowledgements, because the peer is about to be removed. */
  detach() {
    this.#lastToken ??= this.#description.leaseToken;
  }
}
