// SPDX-License-Identifier: Apache-2.0
/* client.js - DiscoveryClient, the complete client, with messages and WebRTC channels between
 * peers */
import { AuroraError, invalid } from './error.js';
import { Turns, refuseGenerator } from './events.js';
import { postAtExit } from './exit.js';
import { Handled } from './handled.js';
import { Inbox } from './inbox.js';
import { whenPageIsCached } from './page.js';
import { checkNames } from './query.js';
import { Receiver } from './receiving.js';
import { Call, serversOf } from './rtc.js';
import { msOf, whenOnline, within } from './timers.js';
import { Working } from './working.js';

const TIMEOUT_MS = 30000;
/* How long close() lets async listeners finish, so that their messages are acknowledged. */
const ACKNOWLEDGE_MS = 500;
const KEY_MAX_BYTES = 128;

/** Returns a random idempotency key. It must be unique, but not secret. WebCrypto would have to be
 * awaited in Node.js 18, and later messages could then overtake this one. */
const randomKey = () => [0, 1, 2].map(() => Math.random().toString(36).slice(2)).join('');

/** See aurora.d.ts for the options, events and methods. */
export class DiscoveryClient extends Working {
  /** @type {Map<string, Call>} WebRTC connections by peer id */
  #calls = new Map();
  #inbox;
  #receiver;
  /** The lease token at close(). @type {string | null | undefined} */
  #lastToken;
  #turns = new Turns(); /* to handle each peer's WebRTC messages in order */
  /* After a network change, look for new paths to all connected peers. */
  #forget = whenOnline(() => this.#calls.forEach((call) => call.restart()));
  /* This hook is older than those of the sockets, so the other peers can still be notified. */
  #forgetPage = whenPageIsCached(() => this.#endCalls());

  constructor(given) {
    const isAddress = typeof given === 'string' || Array.isArray(given) || given instanceof URL;
    const options = isAddress ? { endpoints: given } : given ?? {};
    super(options);
    const handled = new Handled();
    const open = async () => {
      /* A peer with a random id is never restarted, and needs to store nothing. */
      if (options.peerId !== undefined || this.identity)
        await handled.open(this.peerId, options.tokenStorage);
    };
    const post = (action, body) => this.nodes.ask(this.#mailboxRequest(action, body));
    this.#receiver = new Receiver(handled, post);
    this.#inbox = new Inbox(this, this.#receiver, handled, open, {
      late: (id) => post('ack', { messages: [id] }),
      last: (messages) => postAtExit(this.nodes, this.#mailboxRequest('ack', { messages })),
    });
    /* A deleted message counts as handled, so that no further listener or loop gets it. */
    this.nodes.on('withdrawn', ({ message }) => {
      this.#inbox.acknowledge(message);
      this.#receiver.withdraw(message);
    });
    this.nodes.on('message', ({ socket, said }) => {
      const isSignal = typeof said.data?.rtc?.session === 'string';
      if (said.message !== undefined && isSignal) socket.say('confirm', { message: said.message });
      if (said.message === undefined) this.#inbox.deliver(true);
      if (isSignal) this.#signalled(said);
      else if (said.message !== undefined) this.#inbox.add(socket, said);
      else if (this.#receiver.isActive) this.#receiver.add(socket, said);
      else this.emit('message', said);
    });
  }

  /** Creates a client, and opens its identity.
   * @param {any} options @returns {Promise<DiscoveryClient>} */
  static async create(options) {
    const client = new DiscoveryClient(options);
    await client.ready();
    return client;
  }

  on(name, listener, isOnce = false) {
    if (name === 'message' || name === '*') {
      refuseGenerator(listener);
      this.listens = true;
      this.restate();
      Promise.resolve().then(() => this.#inbox.deliver());
    }
    return super.on(name, listener, isOnce);
  }

  #signalled({ from, data }) {
    this.#turns.take(from, () => this.#heard(from, data.rtc))
      .catch((error) => this.#calls.get(from)?.end(error));
  }

  #endCalls() {
    for (const call of [...this.#calls.values()]) call.end();
  }

  async end(stays) {
    this.#forget();
    this.#forgetPage();
    this.#endCalls();
    this.#inbox.close();
    this.#receiver.close();
    if (this.#inbox.busy.size > 0) await within(ACKNOWLEDGE_MS, Promise.all(this.#inbox.busy));
    this.#inbox.isDetached = true;
    this.#lastToken ??= this.leaseToken;
    await super.end(stays);
    this.#inbox.endLoops();
  }

  /** @param {{timeout?: number, signal?: AbortSignal}} options */
  async receive(options = {}) {
    if (typeof options !== 'object') throw invalid('options', 'must be like { timeout: 30000 }');
    checkNames(options, ['timeout', 'signal']);
    const { timeout = Infinity, signal } = options;
    const timeoutMs = [0, Infinity].includes(timeout) ? timeout : msOf('timeout', timeout);
    if (!this.#receiver.isActive) {
      this.#receiver.isActive = this.listens = true;
      this.restate();
      this.#inbox.deliver();
    }
    await this.startHeartbeat();
    return this.#receiver.get(timeoutMs, signal);
  }

  async consume(handler, options = {}) {
    if (typeof handler !== 'function') throw invalid('handler', 'must be a function');
    refuseGenerator(handler);
    checkNames(options, ['signal']);
    const isOver = (error) => { if (error.code !== 'aborted') throw error; };
    for (let message; (message = await this.receive(options).catch(isOver));) {
      const log = (error) => console.error(`aurora: message ${message.id} has failed:`, error);
      let result;
      try {
        result = await handler(message);
      } catch (error) {
        log(error);
        await message.reject().catch(log);
        continue;
      }
      refuseGenerator(result); /* without a rejection, since the handler has not run */
      await message.acknowledge().catch(log);
    }
  }

  messages() {
    return this.#inbox.loop();
  }

  acknowledge(message) {
    if (typeof message !== 'object' || message === null)
      throw invalid('message', 'must be a message event from a listener or a `for await` loop');
    this.#inbox.acknowledge(message.message);
  }

  /** Returns a request about messages, which also works after close().
   * @param {string} action @param {object} body */
  #mailboxRequest(action, body) {
    const token = this.#lastToken ?? this.leaseToken;
    return {
      method: 'POST', path: `/v1/peers/${encodeURIComponent(this.peerId)}/messages/${action}`,
      body, mayBeEmpty: true, signal: undefined, /* close() aborts ours */
      headers: token ? { Authorization: `Bearer ${token}` } : {},
    };
  }

  async send(peerId, data, options = {}) {
    checkNames(options, ['wait', 'key']);
    const { wait = false, key } = options;
    const bytes = typeof key === 'string' ? new TextEncoder().encode(key).length : 0;
    if (key !== undefined && (bytes < 1 || bytes > KEY_MAX_BYTES))
      throw invalid('key', `must be a string of 1 to ${KEY_MAX_BYTES} bytes`);
    const isQueued = wait || key !== undefined;
    const terms = isQueued ? { wait: true, key: key ?? randomKey() } : {};
    const { message = null, state = 'delivered' } =
      await this.nodes.insist(() => this.reach(), (socket) => socket.send(peerId, data, terms));
    return isQueued ? { message, state } : undefined;
  }

  /** Sends a message without waiting for the result. Drops it if no WebSocket is open, and ignores
   * errors. @internal */
  tell(peerId, data) {
    this.socket?.send(peerId, data).catch(() => {});
  }

  async connect(peerId, { timeout = TIMEOUT_MS, label = 'aurora' } = {}) {
    if (typeof RTCPeerConnection === 'undefined')
      throw new AuroraError('no-webrtc', 'RTCPeerConnection is not available');
    await this.reach();
    if (peerId === this.peerId) throw invalid('peer_id', 'a client cannot connect to itself');
    const until = Date.now() + timeout;
    for (;;) {
      const call = await this.#turns.take(
        peerId, async () => this.#calls.get(peerId) ?? this.#begin(peerId));
      const channel = call.open(label);
      const opened = new Promise((resolve) => channel.addEventListener('open', resolve));
      await within(until - Date.now(), Promise.race([opened, call.over]));
      if (channel.readyState === 'open') return channel;
      if (!call.isOver) throw call.giveUp(channel, timeout);
      if (call.why) throw call.why;
    }
  }

  async #begin(peerId, session = Math.random().toString(36)) {
    const call = new Call(this, peerId, session, await serversOf(this));
    this.#calls.set(peerId, call);
    call.over.then(() => this.#calls.get(peerId) === call && this.#calls.delete(peerId));
    return call;
  }

  async #heard(from, rtc) {
    const call = await this.#callOf(from, rtc);
    if (!call) return;
    if (rtc.end === undefined) await Promise.race([call.hear(rtc), call.over]);
    else call.endedByPeer(String(rtc.end));
  }

  /* Returns the call that a signalling message belongs to, or null. An offer may start a new call
   * that replaces ours, if both peers called at the same time or the other page was reloaded.
   * Always uses a new RTCPeerConnection for it: after a rollback, Chromium does not always search
   * for a network path. */
  async #callOf(from, { session, description }) {
    const call = this.#calls.get(from);
    if (call?.session === session) return call;
    if (description?.type !== 'offer') return null; /* a late message for a call that has ended */
    const isCrossing = call && !call.isAnswered;
    if (isCrossing && !call.givesWay) {
      call.repeat();
      return null;
    }
    call?.close();
    if (isCrossing || this.hears('connection')) return this.#begin(from, session);
    this.tell(from, { rtc: { session, end: 'not accepting connections' } });
    return null;
  }
}
