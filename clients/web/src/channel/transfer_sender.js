// SPDX-License-Identifier: Apache-2.0
/* transfer_sender.js - sends the transfers of one channel */
import { isBlob } from '../base/encoding.js';
import { invalid } from '../base/error.js';
import { encodeJson, hasLoneSurrogate } from '../base/json.js';
import { onAbort } from '../base/timers.js';
import { parseControl } from './frames.js';
import { abortedError, cancelledError, checkOptions, closedError, reportProgress, sendMessage,
         tooLargeError } from './transfer_protocol.js';

/* The largest message that all browsers and aiortc accept. */
const PART_BYTES = 64 << 10;
/* A channel fails if its send buffer overflows. Sending resumes, and progress is reported, whenever
 * the buffer has shrunk by STEP_BYTES. */
const BUFFER_MAX_BYTES = 1 << 20;
const STEP_BYTES = 256 << 10;
/* A file is read in blocks, so that it need not fit in memory. */
const BLOCK_BYTES = 1 << 20;
/* An offer must fit in one message. */
const DESCRIPTION_MAX_BYTES = 16 << 10;

/**
 * @typedef {object} Transfer
 * @property {'queued' | 'offered' | 'sending' | 'sent'} state
 * @property {{type: 'offer', id: number, size: number, description: unknown,
 *   header?: object}} offer
 * @property {(start: number, length: number) => Promise<any>} read returns a Uint8Array
 * @property {import('../../aurora.js').SendBytesOptions} options
 * @property {(error: Error | null) => void} settle
 * @property {() => void} [onSent] from now on, the receiver may have all the data
 */

/** @param {Uint8Array | Blob} data @returns {{size: number, read: Transfer['read']}} */
function sourceOf(data) {
  if (isBlob(data))
    return { size: data.size, read: async (start, length) =>
      new Uint8Array(await data.slice(start, start + length).arrayBuffer()) };
  return { size: data.length, read: async (start, length) => data.subarray(start, start + length) };
}

/** Returns a copy, since the program may change its object while the transfer is queued.
 * @param {unknown} description */
export function copyDescription(description = null) {
  const text = encodeJson('description', description);
  if (hasLoneSurrogate(text)) throw invalid('description', 'contains an unpaired surrogate');
  if (new TextEncoder().encode(text).length > DESCRIPTION_MAX_BYTES)
    throw invalid('description', `must be at most ${DESCRIPTION_MAX_BYTES} bytes of JSON`);
  return JSON.parse(text);
}

/**
 *     queued --> offered --> sending --> sent
 *
 * The rule: transfers run one at a time, and one succeeds only with the receiver's `done`. The
 * receiver may close the parent channel right after that message, and the close may overtake it. So
 * a transfer that is `sent` outlives the parent, until the transfer channel closes too.
 */
export class Sender {
  /** The first one is under way. @type {Transfer[]} */
  #transfers = [];
  /** @type {RTCDataChannel | null} */
  #channel = null;
  #lastId = 0;
  #isClosing = false;
  /** Ends the wait for the send buffer. */
  #wake = () => {};
  #peerId;
  #budget;
  #openChannel;

  /** @param {import('./budget.js').CallBudget} budget
   * @param {() => RTCDataChannel} openChannel for transfers */
  constructor(budget, openChannel) {
    this.#peerId = budget.peerId;
    this.#budget = budget;
    this.#openChannel = openChannel;
  }

  /** @param {Uint8Array | Blob} data must not change @param {Transfer['options']} options
   * @param {object} [header] for a message link @param {() => void} [onSent]
   * @returns {Promise<void>} */
  send(data, options, header, onSent) {
    return new Promise((resolve, reject) => {
      checkOptions(options, 'description');
      const { size, read } = sourceOf(data), description = copyDescription(options.description);
      if (options.signal?.aborted) throw abortedError(this.#peerId);
      this.#channel ??= this.#open();
      /** @type {Transfer} */
      const transfer = {
        state: 'queued', offer: { type: 'offer', id: ++this.#lastId, size, description, header },
        read, options, onSent,
        settle: (error) => {
          forgetSignal();
          return error ? reject(error) : resolve();
        },
      };
      const forgetSignal =
        onAbort(options.signal, () => this.#cancel(transfer, abortedError(this.#peerId)));
      this.#transfers.push(transfer);
      if (size === 0) onSent?.();
      this.#offerNext();
    });
  }

  #open() {
    const channel = this.#openChannel();
    channel.onopen = () => this.#offerNext();
    channel.onmessage = ({ data }) => this.#budget.guard(() => this.#onReply(parseControl(data)));
    channel.onbufferedamountlow = () => this.#wake();
    channel.onclose = () => {
      this.#channel = null;
      this.abort(closedError(this.#peerId));
    };
    return channel;
  }

  #offerNext() {
    const [transfer] = this.#transfers;
    if (this.isFinished) this.#channel?.close();
    if (transfer?.state !== 'queued' || this.#channel?.readyState !== 'open') return;
    transfer.state = 'offered';
    sendMessage(this.#channel, transfer.offer);
  }

  /** @param {import('./frames.js').Control | null} reply */
  #onReply(reply) {
    const [transfer] = this.#transfers;
    if (!reply || reply.id !== transfer?.offer.id) return;
    const { state, offer, options } = transfer;
    if (reply.type === 'accept' && state === 'offered') this.#sendParts(transfer);
    else if (reply.type === 'cancel') this.#finish(transfer, cancelledError(this.#peerId));
    else if (reply.type === 'too-large')
      this.#finish(transfer, tooLargeError(this.#peerId, offer.size, reply.limit));
    else if (reply.type === 'done' && state === 'sent') {
      this.#finish(transfer, null);
      reportProgress(options, offer, offer.size);
    }
  }

  /** @param {Transfer} transfer */
  async #sendParts(transfer) {
    const channel = /** @type {RTCDataChannel} */ (this.#channel), { offer, options } = transfer;
    const isActive = () => this.#transfers[0] === transfer && channel.readyState === 'open';
    let block = new Uint8Array(), sentBytes = 0;
    transfer.state = offer.size > 0 ? 'sending' : 'sent';
    try {
      while (isActive() && (sentBytes < offer.size || channel.bufferedAmount > STEP_BYTES)) {
        if (sentBytes === offer.size || channel.bufferedAmount >= BUFFER_MAX_BYTES) {
          channel.bufferedAmountLowThreshold = channel.bufferedAmount - STEP_BYTES;
          await new Promise((resolve) => { this.#wake = () => resolve(null); });
          const bytes = sentBytes - channel.bufferedAmount;
          if (isActive() && bytes > 0 && bytes < offer.size) reportProgress(options, offer, bytes);
        } else if (block.length === 0)
          block = await transfer.read(sentBytes, Math.min(BLOCK_BYTES, offer.size - sentBytes));
        else {
          const part = block.subarray(0, PART_BYTES);
          channel.send(part);
          block = block.subarray(part.length);
          sentBytes += part.length;
          if (sentBytes < offer.size) continue;
          transfer.state = 'sent';
          transfer.onSent?.();
        }
      }
    } catch (error) { /* a file has changed, or the channel fails before its `close` event */
      const isClosed = ['InvalidStateError', 'OperationError'].includes(error.name);
      this.#cancel(transfer, isClosed ? closedError(this.#peerId)
        : invalid('data', `cannot be read: ${error.message}`));
    }
  }

  /** @param {Transfer} transfer @param {Error} error */
  #cancel(transfer, error) {
    if (transfer.state !== 'queued')
      sendMessage(this.#channel, { type: 'cancel', id: transfer.offer.id });
    this.#finish(transfer, error);
  }

  /** @param {Transfer} transfer @param {Error | null} error */
  #finish(transfer, error) {
    if (this.#transfers[0] === transfer) this.#wake();
    this.#transfers = this.#transfers.filter((other) => other !== transfer);
    transfer.settle(error);
    this.#offerNext();
  }

  get isFinished() {
    return this.#isClosing && this.#transfers.length === 0;
  }

  /** The parent channel has closed. @param {Error} error */
  close(error) {
    this.#isClosing = true;
    for (const transfer of [...this.#transfers].reverse())
      if (transfer.state !== 'sent') this.#finish(transfer, error);
    this.#offerNext();
  }

  /** No reply can arrive any more. @param {Error} error */
  abort(error) {
    for (const transfer of this.#transfers.splice(0)) transfer.settle(error);
    this.#wake();
  }
}
