// SPDX-License-Identifier: Apache-2.0
/* transfer_receiver.js - receives the transfers of one channel */
import { AuroraError, invalid } from '../base/error.js';
import { onAbort } from '../base/timers.js';
import { parseControl } from './frames.js';
import { abortedError, cancelledError, checkOptions, closedError, reportProgress, sendMessage,
         tooLargeError } from './transfer_protocol.js';

/* The default limit. The other side chooses the size, and a transfer is held in memory. */
export const MAX_BYTES = 256 << 20;
/* Only a sender that keeps offering, and reads no response, can fill the send buffer this far. */
const BUFFER_MAX_BYTES = 64 << 10;
/* A transfer's memory grows by this factor, so only a 15th of its data is copied again. */
const GROWTH = 16;
const FIRST_BUFFER_BYTES = 32 << 10;

/**
 * @typedef {import('../../aurora.js').Transfer} Transfer
 * @typedef {import('./frames.js').Control & {size: number, description: unknown}} Offer its
 *   `description` is set when it is accepted
 * @typedef {{options: import('../../aurora.js').ReceiveBytesOptions,
 *   settle: (result: Transfer | Error) => void}} Request a pending receiveBytes()
 */

/** Returns the option `maxBytes`, or its default. @param {{maxBytes?: number}} options */
export function maxBytesOf({ maxBytes = MAX_BYTES }) {
  if (typeof maxBytes === 'number' && maxBytes >= 0) return maxBytes;
  throw invalid('maxBytes', 'must be a number of bytes, or Infinity');
}

/** Returns a larger copy of a transfer's buffer, or null if there is no memory for it. Allocating
 * the whole size at once would let each offer cause a garbage collection, without sending a byte.
 * @param {Uint8Array} buffer @param {number} neededBytes @param {number} size of the transfer */
export function grow(buffer, neededBytes, size) {
  let bytes = size;
  while (bytes / GROWTH >= Math.max(neededBytes, FIRST_BUFFER_BYTES))
    bytes = Math.ceil(bytes / GROWTH);
  try {
    const larger = new Uint8Array(bytes);
    larger.set(buffer);
    return larger;
  } catch {
    return null;
  }
}

/** The rule: an offer waits until the program asks for a transfer, and only then takes memory. Each
 * offer that a request has taken settles that request, and no other. */
export class Receiver {
  /** The first one gets the next offer. @type {Request[]} */
  #requests = [];
  /** @type {RTCDataChannel | null} */
  #channel = null;
  /** @type {Offer | null} */
  #offer = null;
  /** Set once the offer is accepted. @type {Uint8Array | null} */
  #buffer = null;
  #receivedBytes = 0;
  #peerId;
  #budget;
  #onOffer;
  /** Why the other side is about to close the parent channel. @type {AuroraError | null} */
  closeReason = null;

  /** @param {import('./budget.js').CallBudget} budget
   * @param {(offer: Offer) => void} [onOffer] may call receive() */
  constructor(budget, onOffer) {
    this.#peerId = budget.peerId;
    this.#budget = budget;
    this.#onOffer = onOffer ?? (() => this.#acceptOffer());
  }

  /** @param {RTCDataChannel} channel the sender's transfer channel
   * @param {() => void} [onClose] called if it closes before it is replaced */
  attach(channel, onClose) {
    this.#detach(closedError(this.#peerId));
    this.#channel = channel;
    channel.binaryType = 'arraybuffer';
    channel.onmessage = ({ data }) => this.#budget.guard(() =>
      (typeof data === 'string' ? this.#onControl(parseControl(data)) : this.#onPart(data)));
    channel.onclose = () => {
      this.#detach(closedError(this.#peerId));
      onClose?.();
    };
  }

  /** @param {object} message */
  #respond(message) {
    if (this.#channel && this.#channel.bufferedAmount > BUFFER_MAX_BYTES)
      this.#budget.exceed(`${BUFFER_MAX_BYTES} bytes of unsent replies to offers`);
    else sendMessage(this.#channel, message);
  }

  /** @param {Error} error for a transfer that is under way */
  #detach(error) {
    this.#finish(error);
    if (this.#channel) this.#channel.onmessage = this.#channel.onclose = null;
    this.#channel?.close();
    this.#channel = null;
  }

  /** @param {Request['options']} options @returns {Promise<Transfer>} */
  receive(options) {
    return new Promise((resolve, reject) => {
      checkOptions(options, 'maxBytes');
      const { signal } = options;
      maxBytesOf(options);
      if (signal?.aborted) throw abortedError(this.#peerId);
      /** @type {Request} */
      const request = {
        options,
        settle: (result) => {
          forgetSignal();
          this.#requests = this.#requests.filter((other) => other !== request);
          return result instanceof Error ? reject(result) : resolve(result);
        },
      };
      const forgetSignal = onAbort(signal, () => {
        if (this.#buffer && this.#requests[0] === request) this.#cancel(abortedError(this.#peerId));
        else request.settle(abortedError(this.#peerId));
      });
      this.#requests.push(request);
      this.#acceptOffer();
    });
  }

  /** @param {import('./frames.js').Control | null} message */
  #onControl(message) {
    if (!message) return;
    const { type, id, size, reason } = message;
    if (type === 'close' && reason !== null)
      this.closeReason = new AuroraError('refused', `${this.#peerId}: ${reason}`);
    const isOffer = type === 'offer';
    if (isOffer || (type === 'cancel' && id === this.#offer?.id))
      this.#finish(cancelledError(this.#peerId));
    if (!isOffer) return;
    if (size === null) this.#respond({ type: 'cancel', id });
    else this.#onOffer(this.#offer = { ...message, size, description: null });
  }

  #acceptOffer() {
    const [request] = this.#requests, offer = this.#offer;
    if (!request || !offer || this.#buffer) return;
    const maxBytes = maxBytesOf(request.options);
    if (offer.size > maxBytes) {
      this.#refuse(offer, Math.floor(maxBytes));
      return;
    }
    this.#buffer = new Uint8Array();
    this.#receivedBytes = 0;
    offer.description = offer.describe();
    this.#respond({ type: 'accept', id: offer.id });
    this.#onPart(new ArrayBuffer(0));
  }

  /** @param {Offer} offer @param {number} limit its own size if memory is short */
  #refuse({ id, size }, limit) {
    const [request] = this.#requests;
    this.#offer = this.#buffer = null;
    request.settle(tooLargeError(this.#peerId, size, limit));
    this.#respond({ type: 'too-large', id, limit });
  }

  /** @param {ArrayBuffer} part */
  #onPart(part) {
    const held = this.#buffer, offer = this.#offer, [request] = this.#requests;
    if (!held || !offer) return; /* it was in flight when we cancelled */
    const bytes = this.#receivedBytes + part.byteLength;
    if (bytes > offer.size) {
      this.#cancel(new AuroraError('nonsense',
                                   `${this.#peerId} has sent more bytes than it has offered`));
      return;
    }
    const buffer = bytes > held.length ? grow(held, bytes, offer.size) : held;
    if (!buffer) {
      this.#refuse(offer, offer.size);
      return;
    }
    buffer.set(new Uint8Array(part), this.#receivedBytes);
    this.#buffer = buffer;
    this.#receivedBytes = bytes;
    if (bytes === offer.size) {
      this.#respond({ type: 'done', id: offer.id });
      this.#finish({ data: /** @type {ArrayBuffer} */ (buffer.buffer),
                     description: offer.description });
    }
    reportProgress(request.options, offer, bytes);
  }

  /** @param {Error} error */
  #cancel(error) {
    this.#respond({ type: 'cancel', id: this.#offer?.id });
    this.#finish(error);
  }

  /** Forgets the offer, and settles its request if it was accepted.
   * @param {Transfer | Error} result */
  #finish(result) {
    if (this.#buffer) this.#requests[0].settle(result);
    this.#offer = this.#buffer = null;
  }

  /** The parent channel has closed. @param {Error} error */
  close(error) {
    this.#detach(error);
    for (const request of this.#requests) request.settle(error);
  }
}
