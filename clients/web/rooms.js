// SPDX-License-Identifier: Apache-2.0
/* rooms.js - the rooms of one client, and their subscriptions to groups */
import { AuroraError, invalid, isNodeFault } from './error.js';
import { webCrypto } from './host.js';
import { hexOf } from './identity.js';
import { whenPageIsUnloaded } from './page.js';
import { Room } from './room.js';
import { pause } from './timers.js';

const GROUP_PREFIX = 'aurora-room-';
const MEMBER_ID_BYTES = 8;
/* An older node's refusal does not mention rooms. */
const REFUSAL_ADVICE =
  '; rooms need a token that allows them, and Aurora 1.10.0 or later on every node';

export class Rooms {
  /** The members that each subscribed group reaches. A client has one subscription to a group, but
   * may join a room again before it has left, as React's effects do.
   * @type {Map<string, Set<Room>>} */
  #subscribers = new Map();
  #client;
  #platform;

  /** @param {import('./groups.js').Groups} client
   * @param {import('./calls.js').Platform} platform */
  constructor(client, platform) {
    this.#client = client;
    this.#platform = platform;
  }

  /** @returns {Set<Room>} */
  get all() {
    return new Set([...this.#subscribers.values()].flatMap((rooms) => [...rooms]));
  }

  /** @param {unknown} name @returns {Promise<Room>} */
  async join(name) {
    if (typeof name !== 'string' || name === '')
      throw invalid('name', 'must be a string that is not empty');
    const crypto = await webCrypto(), client = this.#client;
    if (!crypto.subtle)
      throw new AuroraError('insecure-context', 'rooms need a page with https:, or on localhost');
    const bytes = new TextEncoder().encode(name.normalize('NFC'));
    const hash = await crypto.subtle.digest('SHA-256', bytes);
    const memberId = hexOf(crypto.getRandomValues(new Uint8Array(MEMBER_ID_BYTES)));
    const group = GROUP_PREFIX + hexOf(new Uint8Array(hash)), inbox = `${group}-${memberId}`;
    /** @type {Room} */
    const room = new Room(group, memberId, {
      publish: (to, data) => this.#publish(to, data),
      notify: (to, data) => client.nodes.ofGroups?.ask('publish', { group: to, data })
        .catch(() => {}),
      unsubscribe: () => {
        forgetPage();
        for (const each of [inbox, group]) this.#unsubscribe(each, room);
      },
    }, this.#platform);
    const forgetPage = whenPageIsUnloaded((isLast) => room.onPageUnloaded(isLast));
    client.on('missed', this.#onMissed);
    try {
      /* The inbox comes first, because replies to a hello go there. */
      await this.#subscribe(inbox, room);
      await this.#subscribe(group, room);
      await room.greet();
    } catch (error) {
      room.leave();
      throw error;
    }
    return room;
  }

  /** Nodes do not return a message to its connection, so this delivers it to our own members.
   * @param {string} group @param {object} data @returns {Promise<number>} */
  async #publish(group, data) {
    const count = await this.#client.publish(group, data).catch((error) => {
      if (error.status === 403) error.message += REFUSAL_ADVICE;
      throw error;
    });
    const own = [...this.#subscribers.get(group) ?? []];
    for (const member of own) member.receive(data);
    return count + own.length;
  }

  #onMissed = (/** @type {{group: string}} */ { group }) => {
    for (const room of this.#subscribers.get(group) ?? []) room.onMissed();
  };

  /** Retries until the client's deadline, because a page may load while its node restarts.
   * @param {string} group @param {Room} room */
  async #subscribe(group, room) {
    const { nodes, deadlineMs, closing } = this.#client, until = Date.now() + deadlineMs;
    this.#subscribers.set(group, (this.#subscribers.get(group) ?? new Set()).add(room));
    const deliver = (/** @type {{data: unknown}} */ { data }) => {
      for (const member of this.#subscribers.get(group) ?? []) member.receive(data);
    };
    for (let failureCount = 1; ; failureCount++)
      try {
        return await this.#client.join(group, deliver);
      } catch (error) {
        const delayMs = nodes.retryMs(failureCount);
        if (!isNodeFault(error) || Date.now() + delayMs > until) throw error;
        await pause(delayMs, closing.signal);
      }
  }

  /** @param {string} group @param {Room} room */
  #unsubscribe(group, room) {
    const rooms = this.#subscribers.get(group);
    if (!rooms?.delete(room) || rooms.size > 0) return;
    this.#subscribers.delete(group);
    /* This fails only without a connection, and the subscription has then ended anyway. */
    this.#client.leave(group).catch(() => {});
  }

  close() {
    return Promise.all([...this.all].map((room) => room.leave()));
  }
}
