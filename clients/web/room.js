// SPDX-License-Identifier: Apache-2.0
/* room.js - one member of a room, which keeps one channel to each other member
 *
 * docs/reference/webrtc.md, "Room protocol", describes the messages. */
import { Calls, parseConnectOptions } from './calls.js';
import { AuroraError, isNodeFault } from './error.js';
import { Emitter, reported } from './events.js';
import { END_UNKNOWN_SESSION } from './signals.js';
import { NamedTimers } from './timers.js';

const LABEL = 'aurora-room';
const MEMBER_ID = /^[0-9a-f]{16}$/;
/* The delays before a member is contacted again. A channel that has lasted STABLE_MS resets them,
 * so that an application which closes every channel at once causes no flood of calls. */
const RETRY_MIN_MS = 500;
const RETRY_MAX_MS = 30000;
const STABLE_MS = 10000;
/* The mean time between hellos. No event reports that a partition between the nodes has ended. */
const HELLO_MS = 60000;
/* How long a member may lack a channel before it counts as unreachable. This exceeds the timeout of
 * a call, whose error is more precise. It is also the time between two probes of such a member. */
const UNREACHABLE_MS = 35000;
/* A goodbye through the nodes waits this long, since it may have overtaken the page's last data. */
const GOODBYE_MS = 250;
/* A member that leaves or reloads causes these, so they deserve no warning or event. */
const ORDINARY_ERRORS = ['unknown-peer', 'unavailable', 'aborted'];

/**
 * @typedef {import('./rtc.js').Channel} Channel
 *
 * @typedef {object} Groups a member's access to the nodes
 * @property {(group: string, data: object) => Promise<number>} publish returns the subscribers
 * @property {(group: string, data: object) => void} notify publishes at once, or not at all
 * @property {() => void} unsubscribe
 *
 * @typedef {object} Contact another member, with or without a channel
 * @property {number} failureCount
 * @property {boolean} isBusy a call or a hello is under way
 * @property {boolean} hasGreeted a hello has arrived since that began
 * @property {boolean} hasWarned
 */

/**
 * The rule: of two members, the one with the smaller ID calls, until they have a channel or the
 * other's inbox has no subscriber. The other one only makes itself known, with a hello: in reply to
 * one, and after losing the channel. A member that may have missed messages greets the whole room.
 */
export class Room extends Emitter {
  /** @type {Map<string, Channel>} */
  members = new Map();
  /** @type {Map<string, Contact>} */
  #contacts = new Map();
  /** The members that have been reported, and why. @type {Map<string, AuroraError>} */
  #unreachable = new Map();
  #helloFailureCount = 0;
  /** @type {Promise<void> | null} */
  #left = null;
  #group;
  #groups;
  #clock;
  #timers;
  #calls;

  /** @param {string} group @param {string} memberId @param {Groups} groups
   * @param {import('./calls.js').Platform} platform */
  constructor(group, memberId, groups, platform) {
    super();
    this.memberId = memberId;
    this.#group = group;
    this.#groups = groups;
    this.#clock = platform.timers;
    this.#timers = new NamedTimers(platform.timers);
    this.#calls = new Calls({
      ...platform,
      transport: {
        ownId: () => memberId,
        send: (id, rtc) => this.#sendTo(id, { rtc }),
        notify: (id, rtc) => groups.notify(`${group}-${id}`, { member: memberId, rtc }),
        fetchServers: platform.fetchServers,
      },
      /* Every departure ends with a call to an empty inbox, which is no failure. */
      onResult: (result) => result.error?.code !== 'unknown-peer' && platform.onResult?.(result),
      accepts: (id) => id < memberId,
      onChannel: ({ peerId, channel }) => {
        if (channel.label === LABEL && peerId < memberId) this.#add(peerId, channel);
      },
      onIncomingFailure: (id, error) => this.#probe(id, error),
    });
  }

  /** A listener for `join` or `unreachable` also gets the members that are in that state now, as
   * the program may have awaited a camera.
   * @param {string} name @param {(event: any, name: string) => any} listener */
  on(name, listener, isOnce = false) {
    const [current, field] = name === 'join' ? [this.members, 'channel']
      : [name === 'unreachable' ? this.#unreachable : [], 'error'];
    for (const [memberId, value] of [...current]) {
      (async () => listener({ memberId, [field]: value }, name))().catch(reported);
      if (isOnce) return () => {};
    }
    return super.on(name, listener, isOnce);
  }

  /** @param {string} id @param {object} message */
  async #sendTo(id, message) {
    const data = { member: this.memberId, ...message };
    if (await this.#groups.publish(`${this.#group}-${id}`, data) !== 0) return;
    this.#clearUnreachable(id);
    throw new AuroraError('unknown-peer', `${id} has left the room`, { peerId: id });
  }

  /** @param {number} failureCount */
  #retryMs(failureCount) {
    const ms = Math.min(RETRY_MAX_MS, RETRY_MIN_MS * 2 ** failureCount);
    return ms * (0.75 + this.#clock.random() / 2);
  }

  /** Sends a hello to the whole room, now and from time to time. Throws if a node refuses it.
   * @internal */
  async greet() {
    let delayMs = HELLO_MS * (0.75 + this.#clock.random() / 2);
    try {
      await this.#groups.publish(this.#group, { member: this.memberId, hello: true });
      this.#helloFailureCount = 0;
    } catch (error) {
      delayMs = this.#retryMs(this.#helloFailureCount++);
      if (!isNodeFault(error)) throw error;
    } finally {
      this.#timers.set('hello', delayMs, () => this.greet().catch(() => {}));
    }
  }

  /** @param {any} message from the room's group, or from our inbox @internal */
  receive(message) {
    const { member: id, hello, rtc } = message ?? {};
    if (this.#left || typeof id !== 'string' || !MEMBER_ID.test(id) || id === this.memberId) return;
    if (typeof rtc?.session === 'string') {
      if (rtc.description) this.#expectChannel(id);
      if (rtc.end === END_UNKNOWN_SESSION && this.members.has(id))
        this.#timers.set(`${id} ${rtc.session}`, GOODBYE_MS, () => this.#calls.receive(id, rtc));
      else this.#calls.receive(id, rtc);
    } else if (hello === true && !this.members.has(id)) {
      this.#contactOf(id).hasGreeted = true;
      this.#contact(id);
    }
  }

  /** @param {string} id */
  #contactOf(id) {
    const contact = this.#contacts.get(id)
      ?? { failureCount: 0, isBusy: false, hasGreeted: false, hasWarned: false };
    this.#contacts.set(id, contact);
    return contact;
  }

  /** @param {string} id a member without a channel */
  async #contact(id) {
    const contact = this.#contactOf(id);
    if (contact.isBusy) return;
    Object.assign(contact, { isBusy: true, hasGreeted: false });
    this.#timers.clear(id);
    this.#expectChannel(id);
    try {
      if (this.memberId < id)
        this.#add(id, await this.#calls.connect(id, parseConnectOptions({ label: LABEL })));
      else {
        await this.#sendTo(id, { hello: true });
        if (!this.members.has(id)) this.#timers.set(id, HELLO_MS, () => this.#contacts.delete(id));
      }
    } catch (error) {
      this.#onFailure(id, contact, error);
    }
    contact.isBusy = false;
  }

  /** @param {string} id @param {Contact} contact @param {AuroraError} error */
  #onFailure(id, contact, error) {
    if (this.#left || this.members.has(id)) return;
    if (error.code === 'unknown-peer' && !contact.hasGreeted) this.#contacts.delete(id);
    else this.#contactLater(id);
    if (this.memberId < id) this.#probe(id, error); /* a failed hello is the fault of a node */
    if (contact.hasWarned || ORDINARY_ERRORS.includes(error.code)) return;
    contact.hasWarned = true;
    console.warn(`aurora: cannot connect to a member of the room: ${error.message}; retrying`);
  }

  /** @param {string} id */
  #contactLater(id) {
    const delayMs = this.#retryMs(this.#contactOf(id).failureCount++);
    this.#timers.set(id, delayMs, () => this.#contact(id));
  }

  /** @param {string} id @param {Channel} channel */
  #add(id, channel) {
    if (this.#left) return;
    const older = this.members.get(id);
    if (older) this.#remove(id, older);
    this.members.set(id, channel);
    this.#clearUnreachable(id);
    this.#timers.set(id, STABLE_MS, () => this.#contacts.delete(id));
    channel.addEventListener('close', () => this.#remove(id, channel));
    this.emit('join', { memberId: id, channel });
  }

  /** @param {string} id @param {Channel} channel */
  #remove(id, channel) {
    if (this.members.get(id) !== channel) return;
    this.members.delete(id);
    channel.close();
    this.#contactLater(id);
    this.emit('leave', { memberId: id, channel });
  }

  /** Resolves when sent data has arrived, and all channels have closed. */
  leave() {
    if (this.#left) return this.#left;
    this.#timers.close();
    this.#unreachable.clear();
    this.#groups.unsubscribe();
    return this.#left = this.#calls.close().then(() => {
      for (const [id, channel] of this.members) this.#remove(id, channel);
    });
  }

  /* --- Unreachable members ------------------------------------------------------------------- */

  /** A member that is suspended, or whose messages are lost, may cause no failed call on this side.
   * @param {string} id */
  #expectChannel(id) {
    if (this.members.has(id) || this.#timers.has(`probe ${id}`)) return;
    this.#timers.set(`probe ${id}`, UNREACHABLE_MS, () => this.#probe(id,
      new AuroraError('timeout', `no channel to ${id} has opened in ${UNREACHABLE_MS} ms`)));
  }

  /** Reports a member if its inbox still has a subscriber, because one that has vanished during a
   * call causes the same errors. Members ignore the empty message, whereas a hello would cut their
   * delays short. @param {string} id @param {AuroraError} error */
  async #probe(id, error) {
    if (ORDINARY_ERRORS.includes(error.code)) return;
    const isPresent = await this.#sendTo(id, {}).then(() => true, () => false);
    if (isPresent && !this.#left && !this.members.has(id) && !this.#unreachable.has(id)) {
      this.#unreachable.set(id, error);
      this.emit('unreachable', { memberId: id, error });
    }
    if (this.#unreachable.has(id)) this.#expectChannel(id);
  }

  /** @param {string} id a member that has joined or gone */
  #clearUnreachable(id) {
    this.#unreachable.delete(id);
    this.#timers.clear(`probe ${id}`);
  }

  /* --- Events of the client ------------------------------------------------------------------ */

  /** The member's subscriptions may have lost messages. @internal */
  onMissed() {
    this.#calls.onTransportReady();
    this.#timers.set('hello', 0, () => this.greet().catch(() => {}));
  }

  /** @internal */
  onNetworkChange() {
    this.#calls.onNetworkChange();
  }

  /** @param {boolean} isLast @internal */
  onPageUnloaded(isLast) {
    this.#calls.sayGoodbye(isLast);
  }

  /** @internal */
  onPageCached() {
    this.#calls.abort();
    for (const [id, channel] of this.members) this.#remove(id, channel);
  }
}
