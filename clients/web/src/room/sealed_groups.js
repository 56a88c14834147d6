// SPDX-License-Identifier: Apache-2.0
/* sealed_groups.js - seals what a member publishes, and passes on what is genuine and new
 *
 * clients/PROTOCOL.md, "Sealed rooms", describes the checks. */
import { withProtection } from '../call/protected_transport.js';
import { PUBLIC_KEY, VERSION } from './cipher.js';
import { identityOf } from './credentials.js';
import { parseGroupMessage, parseMetadata } from './group_message.js';
import { Profile } from './roster.js';

const MEMBER_ID = /^[0-9a-f]{16}$/;
/* A site can deliver messages faster than they open. Members repeat those that they need. */
const WAITING_MAX = 1024;

/**
 * @typedef {import('./group_message.js').GroupMessage} GroupMessage
 *
 * @typedef {object} Listeners
 * @property {(profile: Profile) => void} onRoomHello which any member may have forged
 * @property {(profile: Profile, message: GroupMessage) => void} onInboxMessage
 * @property {(id: string, version: unknown) => void} onMismatch with an unknown ID whose message
 *   has another version, or does not open
 */

/** In the methods that send, `id` is a member, or empty for the whole room. An unknown member gets
 * only an empty message with the room's key, which it cannot open. */
export class SealedGroups {
  #lastNumber = 0;
  #waitingCount = 0;
  /** @type {Promise<void>} */
  #opening = Promise.resolve();
  #cipher;
  #roster;
  #clock;
  #listeners;
  /** Resolves with the number of subscribers. */
  send;
  notify;
  prepare;

  /** @param {import('./cipher.js').Cipher} cipher @param {import('./room.js').Groups} groups
   * @param {import('./roster.js').Roster} roster @param {{now: () => number}} clock
   * @param {Listeners} listeners */
  constructor(cipher, groups, roster, clock, listeners) {
    this.#cipher = cipher;
    this.#roster = roster;
    this.#clock = clock;
    this.#listeners = listeners;
    /** @param {string} id */
    const groupOf = (id) => (id ? `${cipher.group}-${id}` : cipher.group);
    const { send, notify, prepare } = withProtection({
      send: (id, envelope) => groups.publish(groupOf(id), envelope),
      notify: (id, envelope) => groups.notify(groupOf(id), envelope),
    }, (id, message) => {
      const number = parseGroupMessage(message).isFinal ? undefined : ++this.#lastNumber;
      const pair = roster.find(id)?.pair;
      return cipher.seal(groupOf(id), id && !pair ? {} : { ...message, number }, pair);
    });
    this.send = send;
    this.notify = notify;
    this.prepare = prepare;
  }

  /** @param {any} envelope @param {string} group the room's, or our inbox */
  receive(envelope, group) {
    const id = envelope?.member;
    if (typeof id !== 'string' || !MEMBER_ID.test(id) || id === this.#cipher.memberId) return;
    if (this.#waitingCount >= WAITING_MAX) return;
    this.#waitingCount++;
    this.#opening = this.#opening.then(() => this.#open(id, envelope, group))
      .catch((error) => console.error(`aurora: cannot handle a message of ${id}:`, error))
      .finally(() => this.#waitingCount--);
  }

  /** Returns null unless the key is that member's. @param {string} id @param {any} key */
  async #profileOf(id, key) {
    const known = this.#roster.find(id), cipher = this.#cipher;
    if (known) return known.key === key ? known : null;
    if (typeof key !== 'string' || !PUBLIC_KEY.test(key)) return null;
    const [keyId, pair] =
      await Promise.all([cipher.idOf(key), cipher.pairWith(key).catch(() => null)]);
    return keyId === id && pair ? new Profile(id, key, pair) : null;
  }

  /** @param {string} id @param {import('./cipher.js').Envelope} envelope @param {string} group */
  async #open(id, envelope, group) {
    const { onMismatch, onRoomHello, onInboxMessage } = this.#listeners;
    const reject = () => this.#roster.find(id) || onMismatch(id, envelope.version);
    if (envelope.version !== VERSION) return void reject();
    const profile = await this.#profileOf(id, envelope.key), isInbox = group !== this.#cipher.group;
    if (!profile) return;
    const fields = await this.#cipher.open(group, envelope, isInbox ? profile.pair : undefined)
      .catch(() => undefined);
    if (fields === undefined) return void reject();

    const message = parseGroupMessage(fields), { number } = message;
    const isNew = !isInbox ? message.isHello && profile.acceptHello(number, this.#clock.now())
      : number ? profile.acceptNumber(number) : message.isFinal && this.#roster.find(id);
    if (!isNew) return;
    if (isInbox && message.hasIntroduction && !profile.isIntroduced) {
      profile.identity = await identityOf(fields.identity, this.#cipher.group, profile.key);
      profile.metadata = parseMetadata(fields.metadata);
      profile.isIntroduced = true;
    }
    /* A site may repeat a message without a number for ever, so that is no sign of life. */
    if (number || !isInbox) this.#roster.hear(profile);
    if (isInbox) onInboxMessage(profile, message);
    else onRoomHello(profile);
  }
}
