// SPDX-License-Identifier: Apache-2.0
/* manager.js - the rooms of one client, and their subscriptions to groups */
import { admitOf } from '../call/manager.js';
import { encodeText } from '../base/encoding.js';
import { invalid } from '../base/error.js';
import { whenPageIsUnloaded } from '../base/page_lifecycle.js';
import { checkNames } from '../base/options.js';
import { metadataText } from '../base/query.js';
import { METADATA_MAX_BYTES } from './group_message.js';
import { Room } from './room.js';
import { createCredentials } from './credentials.js';
import { isPage } from '../base/timers.js';
import { maxBytesOf } from '../channel/transfer_receiver.js';

/* The first hello does not wait until all nodes know the subscriptions, so it may miss a member
 * that joins at the same time. By the time of the second, most members have a channel. */
const SECOND_HELLO_MS = 1000;

/** @typedef {import('./room.js').Options & import('./credentials.js').Wanted} Options */

/** @param {unknown} name @param {import('../../aurora.js').RoomOptions} [given]
 * @param {string[]} [otherNames] the options that the caller reads itself
 * @returns {Options} */
export function parseRoomOptions(name, given, otherNames = []) {
  if (typeof name !== 'string' || name === '')
    throw invalid('name', 'must be a string that is not empty');
  if (typeof given === 'string') throw invalid('options', 'must be an object');
  const options = typeof given === 'number' ? {} : given ?? {}; /* map() passes an index */
  checkNames(options,
             ['metadata', 'maxBytes', 'password', 'admit', 'identity', 'verify', ...otherNames]);
  const { password, identity = false, verify = true } = options;
  if (typeof verify !== 'boolean') throw invalid('verify', 'must be true or false');
  if (identity === '' || !(['boolean', 'string'].includes(typeof identity)
                           || typeof Object(identity).sign === 'function'))
    throw invalid('identity', 'must be true, a name, or an Identity');
  if (password !== undefined && (typeof password !== 'string' || password === ''))
    throw invalid('password', 'must be a string that is not empty');
  const text = metadataText(options.metadata), size = encodeText(text).length;
  if (size > METADATA_MAX_BYTES)
    throw invalid('metadata', `must be at most ${METADATA_MAX_BYTES} bytes of JSON, not ${size}`);
  const metadata = text === '{}' ? undefined : JSON.parse(text);
  const maxBytes = maxBytesOf(options), admit = admitOf(options);
  return { metadata, maxBytes, password, admit, identity, verify };
}

export class Rooms {
  /** The members that each subscribed group reaches. A client has one subscription to a group, but
   * may join a room again before it has left, as React's effects do.
   * @type {Map<string, Set<Room>>} */
  #subscribers = new Map();
  #client;
  #platform;

  /** @param {import('../messaging/subscriptions.js').Subscriptions
   *   | import('../transport/sites.js').Sites} client
   * @param {import('../call/manager.js').Platform} platform */
  constructor(client, platform) {
    this.#client = client;
    this.#platform = { ...platform, gathersEarly: isPage };
    client.on('missed', ({ group }) => {
      for (const room of this.#subscribers.get(group) ?? []) room.onMissed();
    });
  }

  /** @returns {Set<Room>} */
  get #all() {
    return new Set([...this.#subscribers.values()].flatMap((rooms) => [...rooms]));
  }

  /** @param {string} name @param {Options} options
   * @param {() => void} [onEnd] called when the member has left, or has failed to join
   * @returns {Promise<Room>} */
  async join(name, options, onEnd) {
    /* The keys are created while the WebSocket opens. So is a page's first connection, which is
     * slow. #enter() handles a failure to connect. */
    const connecting = this.#client.connect();
    connecting.catch(() => {});
    if (isPage) this.#platform.timers.defer(() => this.#warmUp());
    const credentials = await createCredentials(name, options, this.#platform).catch((error) => {
      onEnd?.();
      throw error;
    });
    const { group, memberId } = credentials, inbox = `${group}-${memberId}`;
    /** @type {Room} */
    const room = new Room(credentials, {
      publish: (to, data) => this.#publish(to, data, room),
      notify: (to, data) => {
        this.#client.notify(to, data);
        queueMicrotask(() => this.#deliver(to, data));
      },
      unsubscribe: () => {
        forgetPage();
        for (const each of [inbox, group]) this.#unsubscribe(each, room);
      },
      onEnd,
    }, this.#platform, options);
    const forgetPage = whenPageIsUnloaded((isLast) => room.onPageUnloaded(isLast));
    try {
      /* The inbox comes first, because replies to a hello go there. */
      await this.#enter([inbox, group], room, connecting);
    } catch (error) {
      room.leave();
      throw error;
    }
    return room;
  }

  #warmUp() {
    try {
      this.#platform.createConnection({}).close();
    } catch { /* the first call reports this */ }
  }

  /** Passes a group's message to our own members. @param {string} group @param {unknown} data */
  #deliver(group, data) {
    for (const member of [...this.#subscribers.get(group) ?? []]) member.receive(data, group);
  }

  /** Returns the number of other members that the group reaches. Nodes count our connection as one
   * subscriber, and do not return a message to it, so this delivers it to our own members.
   * @param {string} group @param {object} data @param {Room} sender @returns {Promise<number>} */
  async #publish(group, data, sender) {
    const count = await this.#client.publish(group, data);
    const own = [...this.#subscribers.get(group) ?? []];
    this.#deliver(group, data);
    return Math.max(0, count - Math.min(own.length, 1))
      + own.filter((member) => member !== sender).length;
  }

  /** Subscribes and greets. @param {string[]} groups @param {Room} room
   * @param {Promise<unknown>} connecting */
  #enter(groups, room, connecting) {
    for (const group of groups)
      this.#subscribers.set(group, (this.#subscribers.get(group) ?? new Set()).add(room));
    return this.#client.enter(groups, (group, data) => this.#deliver(group, data), async () => {
      room.prepare();
      await room.greet();
      room.greetAfter(SECOND_HELLO_MS);
    }, connecting);
  }

  /** @param {string} group @param {Room} room */
  #unsubscribe(group, room) {
    const rooms = this.#subscribers.get(group);
    if (!rooms?.delete(room) || rooms.size > 0) return;
    this.#subscribers.delete(group);
    /* This fails only without a connection, and the subscription has then ended anyway. */
    this.#client.leave(group).catch(() => {});
  }

  get requestQueues() {
    return [...this.#all].map((room) => room.requestQueue);
  }

  onNetworkChange() {
    for (const room of this.#all) room.onNetworkChange();
  }

  onPageCached() {
    for (const room of this.#all) room.onPageCached();
  }

  /** After close(), the promises for which rooms still need the nodes. */
  get openings() {
    return [...this.#all].flatMap((room) => room.opening ?? []);
  }

  close() {
    return Promise.all([...this.#all].map((room) => room.leave()));
  }
}
