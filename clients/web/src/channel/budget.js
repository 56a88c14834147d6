// SPDX-License-Identifier: Apache-2.0
/* budget.js - limits what the other side of one call can make this side hold on its channels
 *
 * docs/reference/webrtc.md, "The budget of a call", states the limits. */

/* Far more than programs use, even with a hidden channel for the transfers of each one. */
const CHANNELS_MAX = 1024;
const LABELS_MAX_BYTES = 1 << 20;
const UNREAD_MAX_BYTES = 64 << 20;
/* Parsed JSON takes up to this many times the memory of its text. */
const JSON_GROWTH = 32;
/** The limit for JSON that the default `maxBytes` gives. A smaller `maxBytes` only caps it. */
export const JSON_MAX_BYTES = 8 << 20;

/** @typedef {{bytes: number, drop: () => void}} Unread the held messages of one channel */

/** Returns the size of the largest data to accept.
 * @param {{json: boolean}} header @param {number} maxBytes */
export function sizeLimitOf({ json }, maxBytes) {
  const jsonBytes = Math.max(JSON_MAX_BYTES, maxBytes / JSON_GROWTH);
  return Math.floor(json ? Math.min(maxBytes, jsonBytes) : maxBytes);
}

export class CallBudget {
  #channelCount = 0;
  #labelBytes = 0;
  /** @type {Set<Unread>} */
  #unread = new Set();
  #unreadBytes = 0;
  #call;

  /** @param {import('../call/negotiation.js').Negotiation} call */
  constructor(call) {
    this.#call = call;
    this.peerId = call.peerId;
  }

  /** Ends the call. @param {string} what exceeds the budget */
  exceed(what) {
    this.#call.refuse(`the call exceeds its budget: more than ${what}`);
  }

  /** Handles the other side's data. An exception ends the call, where it would otherwise end a
   * Node.js program. @param {() => Promise<unknown> | void} handle */
  guard(handle) {
    if (this.#call.isLingering) return;
    try {
      handle()?.catch(this.#fail);
    } catch (error) {
      this.#fail(error);
    }
  }

  /** @param {unknown} error */
  #fail = (error) => {
    console.error(`aurora: a frame of ${this.peerId} could not be handled:`, error);
    this.#call.refuse('a frame could not be handled');
  };

  /** Counts a channel of the other side until it closes. Returns false if that ends the call.
   * @param {RTCDataChannel} channel */
  admit(channel) {
    if (this.#call.isLingering) return false;
    const bytes = channel.label.length + (channel.protocol?.length ?? 0);
    if (this.#channelCount >= CHANNELS_MAX) this.exceed(`${CHANNELS_MAX} channels`);
    else if (this.#labelBytes + bytes > LABELS_MAX_BYTES)
      this.exceed(`${LABELS_MAX_BYTES} bytes of channel labels`);
    else {
      this.#channelCount++;
      this.#labelBytes += bytes;
      channel.addEventListener('close', () => {
        this.#channelCount--;
        this.#labelBytes -= bytes;
      }, { once: true });
      return true;
    }
    return false;
  }

  /** Records how much a channel holds for a listener that it does not have yet.
   * @param {Unread} unread @param {number} bytes */
  setUnread(unread, bytes) {
    this.#unreadBytes += bytes - unread.bytes;
    unread.bytes = bytes;
    this.#unread[bytes > 0 ? 'add' : 'delete'](unread);
  }

  /** Drops messages of the fullest channels, while the call holds too much. */
  trimUnread() {
    while (this.#unreadBytes > UNREAD_MAX_BYTES)
      [...this.#unread].reduce((most, one) => (one.bytes > most.bytes ? one : most)).drop();
  }
}
