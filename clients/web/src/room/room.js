// SPDX-License-Identifier: Apache-2.0
/* room.js - one member of a room, which keeps one channel to each other member
 *
 * clients/PROTOCOL.md, "Room protocol", describes the messages. */
import { Calls, parseConnectOptions } from '../call/manager.js';
import { AuroraError, isNodeFault } from '../base/error.js';
import { Emitter, reported } from '../base/events.js';
import { links } from '../channel/message_link.js';
import { END_NOT_ADMITTED } from '../call/signals.js';
import { NamedTimers } from '../base/timers.js';
import { Admission } from './admission.js';
import { HeldMessages } from './held_messages.js';
import { RoomMessages } from './messages.js';
import { Mismatches } from './mismatches.js';
import { Pacing } from './pacing.js';
import { Roster } from './roster.js';
import { SealedGroups } from './sealed_groups.js';
import { RoomStreams } from './streams.js';
import { ORDINARY_ERRORS, Unreachable } from './unreachable.js';

const LABEL = 'aurora-room';
/* The delays before a member is contacted again. A channel that has lasted STABLE_MS resets them,
 * so that an application which closes every channel at once causes no flood of calls. */
const RETRY_MIN_MS = 500;
const RETRY_MAX_MS = 30000;
const STABLE_MS = 10000;
/* The mean time between hellos. No event reports that a partition between the nodes has ended. */
const HELLO_MS = 60000;
/* Members that join at the same time answer each other's hellos within this time, unasked. */
const ASK_MS = 250;
/* Stands for the whole room as a recipient. */
const EVERYBODY = '';

/**
 * @typedef {import('../../aurora.js').Room} PublishedRoom
 * @typedef {import('../../aurora.js').MemberChannel} MemberChannel
 * @typedef {import('../../aurora.js').PeerChannel} Channel
 * @typedef {import('../channel/message_link.js').MessageLink} MessageLink
 * @typedef {import('./roster.js').Profile} Profile
 * @typedef {Pick<import('../../aurora.js').RoomOptions, 'metadata' | 'admit'>
 *   & {maxBytes: number}} Options
 *
 * @typedef {object} Groups a member's access to the nodes
 * @property {(group: string, data: object) => Promise<number>} publish returns the subscribers
 * @property {(group: string, data: object) => void} notify publishes at once, or not at all
 * @property {() => void} unsubscribe
 * @property {() => void} [onEnd] called when nothing needs the nodes any more
 *
 * @typedef {object} Contact another member, with or without a channel
 * @property {number} failureCount
 * @property {boolean} isBusy a call or a hello is under way
 * @property {boolean} hasGreeted a hello has arrived since that began
 * @property {boolean} hasAnswered so has one to our inbox, which nobody can forge or replay
 * @property {boolean} hasWarned
 */

/** @param {Channel} channel */
const linkOf = (channel) => /** @type {MessageLink} */ (links.get(channel.connection));

/**
 * The rule: of two members, the one with the smaller ID calls, until they have a channel or the
 * other's inbox has no subscriber. The other one only makes itself known, with a hello: in reply to
 * one, and after losing the channel. A member that may have missed messages greets the whole room.
 *
 * @implements {PublishedRoom}
 */
export class Room extends Emitter {
  /** @type {Map<string, MemberChannel>} */
  members = new Map();
  /** @type {Map<string, Contact>} */
  #contacts = new Map();
  #pacing = new Pacing(() => this.#calls.setupCount, (id) => this.#contact(id));
  #streams = new RoomStreams((name, id, fields) => this.emit(name, this.#eventOf(id, fields)));
  #helloFailureCount = 0;
  /** How often our page has entered the back/forward cache. */
  #visit = 0;
  /** @type {Promise<void> | null} */
  #leaving = null;
  /** While leave() waits for the members that were present. @type {Promise<unknown> | null} */
  #opening = null;
  #left = false;
  #groups;
  #clock;
  #timers;
  /** @type {Calls} */
  #calls;
  #admission;
  #roster;
  #mismatches;
  #unreachable;
  #held;
  #messages;
  #options;
  #proof;
  #transport;

  /** @param {import('./credentials.js').Credentials} credentials @param {Groups} groups
   * @param {import('../call/manager.js').Platform} platform @param {Options} options */
  constructor(credentials, groups, platform, options) {
    super();
    const { memberId, proof } = credentials, { admit } = options;
    this.memberId = memberId;
    this.identity = proof?.id ?? null;
    this.#proof = proof;
    this.#groups = groups;
    this.#clock = platform.timers;
    this.#timers = new NamedTimers(platform.timers);
    this.#options = options;
    this.#mismatches = new Mismatches(this.#timers);
    this.#roster = new Roster(platform.timers, {
      hasChannel: (id) => this.members.has(id),
      onEvicted: (id) => this.#forget(id),
    });
    this.#admission = new Admission(admit, (id) => this.#messages.removeRecipient(id));
    this.#unreachable = new Unreachable(this.#timers, {
      lacksChannel: (id) => !this.#left && !this.members.has(id),
      mayReport: (id) => this.#admission.mayReport(this.#roster.find(id)),
      /* Members ignore the empty message, whereas a hello would cut their delays short. */
      ping: (id) => this.#sendTo(id, {}),
      report: (id, error) => {
        if (error.code !== 'refused') this.#messages.onUnreachable(id);
        this.emit('unreachable', this.#eventOf(id, { error }));
      },
    });
    this.#held = new HeldMessages(this, options.maxBytes, (id) => this.#eventOf(id, {}));
    this.#messages = new RoomMessages(platform.timers, options.maxBytes, this.#held, (id) => {
      const channel = this.members.get(id);
      if (!channel) return;
      this.#endIfOutdated(id, channel);
      this.#remove(id, channel);
    });
    this.#transport = new SealedGroups(credentials, groups, this.#roster, platform.timers, {
      onRoomHello: (profile) => this.#left || this.#onRoomHello(profile),
      onInboxMessage: (profile, message) => this.#left || this.#onInboxMessage(profile, message),
      onMismatch: (id, version) => this.#left || this.#onMismatch(id, version),
    });
    this.#calls = new Calls({
      ...platform,
      transport: {
        ownId: () => memberId,
        send: (id, rtc) => this.#sendTo(id, this.#messageOf(id, rtc)),
        notify: (id, rtc) => this.#transport.notify(id, this.#messageOf(id, rtc)),
        prepare: (id, rtc) => this.#transport.prepare(id, { rtc }),
        isSealed: true,
        fetchServers: platform.fetchServers,
      },
      /* Every departure ends with a call to an empty inbox, which is no failure. */
      onResult: (result) => result.error?.code !== 'unknown-peer' && platform.onResult?.(result),
      accepts: (id) => id < memberId,
      admit: admit && (({ peerId }) => this.#admission.decide(this.#roster.find(peerId))),
      onChannel: ({ peerId, channel }) => {
        if (channel.label === LABEL && peerId < memberId) this.#add(peerId, channel);
      },
      onIncomingFailure: (id, error) => this.#unreachable.probe(id, error),
      pacing: this.#pacing.incoming,
      onMessage: (link, incoming) => (incoming.header.type === 'streams' && !incoming.isLarge
        ? incoming.read().then((decode) => decode())
          .then(({ data }) => this.#streams.onLabels(link, data), () => {})
        : this.#messages.receive(link, incoming)),
      onTrack: (link, streams) => this.#streams.onTrack(link, streams),
    });
  }

  /* --- The application's methods and events -------------------------------------------------- */

  /** A listener for `join`, `unreachable` or `stream` also gets what is in that state now, as the
   * program may have awaited a camera.
   * @param {string} name @param {(event: any, name: string) => any} listener
   * @param {boolean} [isOnce] internal: for once() */
  on(name, listener, isOnce = false) {
    const current = name === 'join'
      ? [...this.members].map(([id, channel]) =>
        [id, { channel, missed: this.#roster.find(id)?.missed }])
      : name === 'unreachable' ? [...this.#unreachable.errors, ...this.#mismatches.errors]
        .map(([id, error]) => [id, { error }])
        : name === 'stream' ? this.#streams.current : [];
    for (const [id, fields] of /** @type {[string, object][]} */ (current)) {
      (async () => listener(this.#eventOf(id, fields), name))().catch(reported);
      if (isOnce) return () => {};
    }
    if (!this.#held.isEmpty) this.#clock.defer(() => this.#held.flush());
    return super.on(name, listener, isOnce);
  }

  /** @param {string} memberId @param {object} fields */
  #eventOf(memberId, fields) {
    const { metadata = {}, identity = null } = this.#roster.find(memberId) ?? {};
    return { memberId, metadata, identity, ...fields };
  }

  /** @param {unknown} data @param {import('../../aurora.js').RoomSendOptions} [options] */
  send(data, options = {}) {
    return this.#messages.send(data, options);
  }

  /** @param {import('../../aurora.js').RequestHandler} handler
   * @param {import('../../aurora.js').HandlerOptions} [options] */
  handleRequests(handler, options) {
    this.#calls.requestQueue.setHandler(handler, options);
  }

  /** @param {MediaStream} stream */
  addStream(stream, label = '') {
    this.#streams.add(stream, label);
  }

  /** @param {MediaStream} stream */
  removeStream(stream) {
    this.#streams.remove(stream);
  }

  /** @param {MediaStreamTrack} oldTrack @param {MediaStreamTrack} newTrack */
  replaceTrack(oldTrack, newTrack) {
    return this.#streams.replaceTrack(oldTrack, newTrack);
  }

  /** Resolves when sent data has arrived, and all channels have closed. */
  leave() {
    if (this.#leaving) return this.#leaving;
    this.#opening = this.#messages.finishOpening();
    this.#leaving = this.#opening?.then(() => this.#depart()) ?? this.#depart();
    for (const channel of this.members.values()) this.#streams.detach(linkOf(channel));
    return this.#leaving;
  }

  /** What leave() still needs the nodes for, or null. @internal */
  get opening() {
    return this.#left ? null : this.#opening;
  }

  #depart() {
    this.#left = true;
    this.#timers.close();
    this.#unreachable.close();
    this.#pacing.close();
    this.#sayGoodbye();
    this.#groups.unsubscribe();
    const close = () => this.#calls.close();
    return (this.#messages.leave()?.then(close) ?? close()).then(() => {
      for (const [id, channel] of this.members) this.#remove(id, channel);
      this.#groups.onEnd?.();
    });
  }

  /* --- Finding and calling members ----------------------------------------------------------- */

  /** Adds what the other member needs to know before it has a channel to us.
   * @param {string} id @param {object} message */
  #introduce(id, message) {
    return {
      ...message, metadata: this.#options.metadata, identity: this.#proof,
      drops: this.#messages.dropsOf(id) || undefined, visit: this.#visit || undefined,
      greeted: this.#roster.find(id)?.hasGreetedRoom || undefined,
    };
  }

  /** @param {string} id @param {import('../call/signals.js').Signal} rtc */
  #messageOf(id, rtc) {
    const isFirst = rtc.round === 1;
    if (isFirst) this.#roster.find(id)?.noteAnnounced(rtc.session, this.#messages.dropsOf(id));
    return isFirst || rtc.end === END_NOT_ADMITTED ? this.#introduce(id, { rtc }) : { rtc };
  }

  /** Rejects unless the member's inbox has a subscriber.
   * @param {string} id @param {object} message */
  async #sendTo(id, message) {
    const mayBePresent = this.members.has(id) || this.#roster.findPresent(id);
    if (mayBePresent && await this.#transport.send(id, message) !== 0) return;
    this.#unreachable.forget(id);
    throw new AuroraError('unknown-peer', `${id} has left the room`, { peerId: id });
  }

  #sayGoodbye() {
    for (const id of new Set([...this.members.keys(), ...this.#contacts.keys()]))
      this.#roster.find(id)?.sayGoodbye?.();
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
      const count = await this.#transport.send(EVERYBODY, { hello: true });
      this.#messages.expect(count);
      this.#helloFailureCount = 0;
    } catch (error) {
      delayMs = this.#retryMs(this.#helloFailureCount++);
      if (!isNodeFault(error)) throw error;
    } finally {
      this.greetAfter(delayMs);
    }
  }

  /** @param {number} ms @internal */
  greetAfter(ms) {
    this.#timers.set('hello', ms, () => this.greet().catch(() => {}));
  }

  /** @param {unknown} envelope @param {string} group the room's, or our inbox @internal */
  receive(envelope, group) {
    this.#transport.receive(envelope, group);
  }

  /** A site can replay the hellos of members that have left, and calls to these may take all turns
   * that are open to them. So a member that has to wait is asked to show that it is there.
   * @param {Profile} profile */
  #onRoomHello(profile) {
    const { id } = profile;
    this.#mismatches.forget(id);
    this.#onHello(id, false);
    if (this.#pacing.isWaiting(id))
      this.#timers.set(`ask ${id}`, ASK_MS, () => {
        if (this.#pacing.isWaiting(id) && !this.#contactOf(id).hasAnswered) this.#sendHello(id);
      });
  }

  /** @param {Profile} profile @param {import('./group_message.js').GroupMessage} message */
  #onInboxMessage(profile, message) {
    const { id } = profile, { isHello, isGoodbye, rtc, visit } = message;
    this.#mismatches.forget(id);
    if (message.isRefusal) this.#onRefused(profile);
    if (message.hasIntroduction) {
      profile.drops = Math.max(profile.drops, message.drops);
      profile.visit = Math.max(profile.visit, visit);
      profile.sayGoodbye = this.#transport.prepare(id, { goodbye: true, visit: this.#visit });
      if (profile.isAdmitted === false || profile.hasRefused) this.#messages.removeRecipient(id);
      else if (message.isGreeted) this.#messages.addRecipient(id);
    }
    if (isGoodbye) {
      /* A site may keep a page's goodbye until that page is back from the cache. */
      if (visit >= profile.visit) this.#messages.onGoodbye(id);
    } else if (rtc) {
      if (rtc.description) this.#unreachable.expectChannel(id);
      this.#calls.receive(id, rtc);
    } else if (isHello) this.#onHello(id, true);
  }

  /** @param {string} id @param {boolean} isAnswer */
  #onHello(id, isAnswer) {
    if (this.members.has(id)) return;
    const contact = this.#contactOf(id);
    contact.hasGreeted = true;
    contact.hasAnswered ||= isAnswer;
    this.#contact(id);
    if (id < this.memberId) this.#calls.expectCall();
  }

  /** @param {string} id */
  #contactOf(id) {
    const contact = this.#contacts.get(id) ?? {
      failureCount: 0, isBusy: false, hasGreeted: false, hasAnswered: false, hasWarned: false };
    this.#contacts.set(id, contact);
    return contact;
  }

  /** @param {string} id a member without a channel */
  async #contact(id) {
    const profile = this.#roster.findPresent(id), contact = this.#contactOf(id);
    if (contact.isBusy) return;
    if (!profile) return this.#forget(id);
    this.#timers.clear(id);
    const isCaller = this.memberId < id;
    if (!this.#mayContact(profile, contact, isCaller)) return;
    this.#unreachable.expectChannel(id);
    if (isCaller && !this.#pacing.takeTurn(id, !contact.hasAnswered)) return;
    Object.assign(contact, { isBusy: true, hasGreeted: false, hasAnswered: false });
    if (isCaller)
      try {
        this.#add(id, await this.#calls.connect(id, parseConnectOptions({ label: LABEL })));
      } catch (error) {
        this.#onFailure(id, contact, error);
      }
    else if (await this.#sendHello(id) && !this.members.has(id))
      this.#timers.set(id, HELLO_MS, () => this.#contacts.delete(id));
    contact.isBusy = false;
    this.#pacing.endTurn(id);
  }

  /** @param {string} id @returns {Promise<boolean>} whether it was delivered */
  #sendHello(id) {
    const contact = this.#contactOf(id);
    contact.hasGreeted = false;
    return this.#sendTo(id, this.#introduce(id, { hello: true })).then(() => true, (error) => {
      this.#onFailure(id, contact, error);
      return false;
    });
  }

  /** Stops contacting a member until it is heard again. @param {string} id */
  #forget(id) {
    this.#contacts.delete(id);
    this.#timers.clear(id, `ask ${id}`);
    this.#pacing.cancel(id);
    this.#unreachable.forget(id);
  }

  /** @param {string} id @param {Contact} contact @param {AuroraError} error */
  #onFailure(id, contact, error) {
    if (this.#left || this.members.has(id)) return;
    if (this.#roster.find(id)?.hasRefused) {
      this.#contacts.delete(id);
      return;
    }
    if (error.code === 'unknown-peer' && !contact.hasGreeted) this.#contacts.delete(id);
    else this.#contactLater(id);
    /* A failed hello is the fault of a node. */
    if (this.memberId < id) this.#unreachable.probe(id, error);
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
    const profile = this.#roster.find(id), older = this.members.get(id);
    if (older) this.#remove(id, older);
    if (!profile) return channel.close(); /* a flood of other members has displaced it */
    if (this.#endIfOutdated(id, channel)) return this.#contactLater(id);
    const { metadata, identity, drops, dropsAtJoin } = profile;
    this.members.set(id, Object.assign(channel, { metadata, identity }));
    this.#unreachable.forget(id);
    this.#timers.set(id, STABLE_MS, () => this.#contacts.delete(id));
    channel.addEventListener('close', () => this.#remove(id, channel));
    const missed = this.#messages.attach(linkOf(channel)) || drops > dropsAtJoin;
    Object.assign(profile, { missed, dropsAtJoin: drops });
    this.emit('join', this.#eventOf(id, { channel, missed }));
    /* A listener may have left the room. */
    if (!this.#leaving) this.#streams.attach(linkOf(channel));
  }

  /** Ends a call if we have dropped messages since it began. Only a new call tells the member.
   * @param {string} id @param {Channel} channel */
  #endIfOutdated(id, channel) {
    const announced = this.#roster.find(id)?.announcedIn(linkOf(channel).session) ?? 0;
    const isOutdated = this.#messages.dropsOf(id) > announced;
    if (isOutdated) channel.connection.close();
    return isOutdated;
  }

  /** @param {string} id @param {Channel} channel */
  #remove(id, channel) {
    if (this.members.get(id) !== channel) return;
    const event = this.#eventOf(id, { channel });
    this.#roster.hear(/** @type {Profile} */ (this.#roster.find(id)));
    this.members.delete(id);
    channel.close();
    this.#contactLater(id);
    this.#messages.detach(id);
    this.#streams.detach(linkOf(channel));
    this.emit('leave', event);
  }

  /* --- Members that get no channel ------------------------------------------------------------ */

  /** Returns false if either side has refused the other, or we have to decide before we call.
   * @param {Profile} profile @param {Contact} contact @param {boolean} isCaller */
  #mayContact(profile, contact, isCaller) {
    const { id } = profile, obstacle = this.#admission.obstacleTo(profile, isCaller);
    if (!obstacle) return true;
    this.#pacing.cancel(id);
    if (obstacle === 'not-admitted') this.#refuse(id);
    if (obstacle === 'not-introduced') this.#sendHello(id);
    else if (obstacle !== 'undecided' || this.#calls.isFull) this.#contacts.delete(id);
    else {
      contact.isBusy = true;
      this.#calls.decide(id).then(() => {
        contact.isBusy = false;
        if (!this.#left) this.#contact(id);
      });
    }
    return false;
  }

  /** @param {Profile} profile a member whose `admit` has refused us */
  #onRefused(profile) {
    const { id } = profile;
    if (profile.hasRefused || this.members.has(id)) return;
    profile.hasRefused = true;
    this.#unreachable.probeAgain(id,
      new AuroraError('refused', `${id}: ${END_NOT_ADMITTED}`, { peerId: id }));
    /* That member will never call, so only this can tell it that we refuse it too. */
    if (id < this.memberId && this.#options.admit && !this.#calls.isFull)
      this.#calls.decide(id).then((isAdmitted) => isAdmitted || this.#left || this.#refuse(id));
  }

  /** @param {string} id */
  #refuse(id) {
    this.#sendTo(id, this.#introduce(id, { refused: true })).catch(() => {});
  }

  /** Nothing proves the ID of a message that we cannot open, so this touches no member's state.
   * @param {string} id @param {unknown} version of that message */
  #onMismatch(id, version) {
    const error = this.#mismatches.note(id, version);
    if (!error) return;
    this.#transport.send(id, {}).catch(() => {}); /* so that the other side notices it too */
    this.emit('unreachable', this.#eventOf(id, { error }));
  }

  /* --- Events of the client ------------------------------------------------------------------ */

  /** @internal */
  get requestQueue() {
    return this.#calls.requestQueue;
  }

  /** Calls are about to begin. @internal */
  prepare() {
    this.#calls.prepare();
    this.#calls.expectCall();
  }

  /** The member's subscriptions may have lost messages. @internal */
  onMissed() {
    this.#calls.onTransportReady();
    this.greetAfter(0);
  }

  /** @internal */
  onNetworkChange() {
    this.#calls.onNetworkChange();
  }

  /** @param {boolean} isLast @internal */
  onPageUnloaded(isLast) {
    this.#sayGoodbye();
    this.#messages.onPageUnloaded();
    this.#calls.sayGoodbye(isLast);
  }

  /** @internal */
  onPageCached() {
    this.#sayGoodbye();
    this.#messages.onPageUnloaded();
    this.#visit++;
    this.#calls.abort();
    for (const [id, channel] of this.members) this.#remove(id, channel);
  }
}
