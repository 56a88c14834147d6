// SPDX-License-Identifier: Apache-2.0
/* client.js - DiscoveryClient, the complete client, with messages and WebRTC channels between
 * peers */
import { AuroraError, invalid } from './error.js';
import { Turns } from './events.js';
import { Call, serversOf } from './rtc.js';
import { whenOnline, within } from './timers.js';
import { Working } from './working.js';

const TIMEOUT_MS = 30000;
/* How many message ids to remember, to detect repeated messages. A node stores at most this many
 * messages for a peer. */
const HEARD_MAX = 1000;

/** See aurora.d.ts for the options, events and methods. */
export class DiscoveryClient extends Working {
  /** @type {Map<string, Call>} WebRTC connections by peer id */
  #calls = new Map();
  /** @type {Set<string>} ids of the last messages */
  #heardIds = new Set();
  /** Messages with an id that no listener has got yet. They are not confirmed, so the node keeps
   * them, too, and limits their number.
   * @type {Map<string, {socket: import('./socket.js').Socket, said: any}>} */
  #unread = new Map();
  #turns = new Turns(); /* to handle each peer's WebRTC messages in order */
  /* After a network change, look for new paths to all connected peers. */
  #forget = whenOnline(() => this.#calls.forEach((call) => call.restart()));

  constructor(options) {
    super(options);
    this.nodes.on('message', ({ socket, said }) => {
      if (said.message === undefined) this.#deliver(said);
      else this.#unread.set(said.message, { socket, said });
      this.#deliverUnread();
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
      this.listens = true;
      this.restate();
      Promise.resolve().then(() => this.#deliverUnread());
    }
    return super.on(name, listener, isOnce);
  }

  #deliver(message) {
    const { from, data } = message;
    if (typeof data?.rtc?.session !== 'string') this.emit('message', message);
    else this.#turns.take(from, () => this.#heard(from, data.rtc))
      .catch((error) => this.#calls.get(from)?.end(error));
  }

  /* Confirms and passes on the messages that have an id, as long as there is a listener. */
  #deliverUnread() {
    for (const [id, { socket, said }] of this.#unread) {
      if (!this.hears('message', '*')) return;
      this.#unread.delete(id);
      socket.say('confirm', { message: id });
      if (!this.#isRepeated(id)) this.#deliver(said);
    }
  }

  /* Returns true if this message has arrived before: if a node crashes, the next one may send it
   * again. Otherwise, remembers its id. */
  #isRepeated(id) {
    if (this.#heardIds.has(id)) return true;
    this.#heardIds.add(id);
    if (this.#heardIds.size > HEARD_MAX) this.#heardIds.delete([...this.#heardIds][0]);
    return false;
  }

  end(stays) {
    this.#forget();
    for (const call of [...this.#calls.values()]) call.end();
    return super.end(stays);
  }

  messages() {
    return this.eventsOf('message');
  }

  async send(peerId, data) {
    await this.nodes.insist(() => this.reach(), (socket) => socket.send(peerId, data));
  }

  /** Sends a message without waiting for the result. Drops it if no WebSocket is open, and ignores
   * errors. @internal */
  tell(peerId, data) {
    this.socket?.send(peerId, data).catch(() => {});
  }

  async connect(peerId, { timeout = TIMEOUT_MS, label = 'aurora' } = {}) {
    if (typeof RTCPeerConnection === 'undefined')
      throw new AuroraError('no-webrtc', 'there is no RTCPeerConnection here');
    await this.reach();
    if (peerId === this.peerId) throw invalid('peer_id', 'that is this client itself');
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
    else call.end(new AuroraError('refused', `${from}: ${rtc.end}`), false);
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
    this.tell(from, { rtc: { session, end: 'its page takes no connections' } });
    return null;
  }
}
