// SPDX-License-Identifier: Apache-2.0
/* part_sender.js - sends the parts of one reply, as far as the caller's credit allows
 *
 * clients/PROTOCOL.md, "Request protocol", describes the frames. */
import { isBlob } from '../base/encoding.js';
import { onAbort } from '../base/timers.js';
import { PART_OVERHEAD_BYTES, encodeFrame } from './frames.js';


/* A chat message waits for the frame that is being sent, so frames are kept short. */
const PIECE_BYTES = 32 << 10;
/* A Blob is read in blocks, so that it need not fit in memory. */
const BLOCK_BYTES = 1 << 20;

export class PartSender {
  /** How many frames were sent. */
  seq = 0;
  /** For how many checks the caller has had something to read, and has not read it. */
  #idleChecks = 0;
  #unreadBytes = 0;
  #isBlocked = false;
  #resume = () => {};
  #wake = () => this.#resume();
  #link;
  #id;
  #window;
  #signal;

  /** @param {import('./message_link.js').MessageLink} link @param {number} id of the request
   * @param {number} window how much may be unread @param {AbortSignal} signal ends the sending */
  constructor(link, id, window, signal) {
    this.#link = link;
    this.#id = id;
    this.#window = window;
    this.#signal = signal;
    onAbort(signal, () => {
      link.partWaiters.delete(this.#wake);
      this.#wake();
    });
  }

  /** The caller has read this much. @param {number} bytes */
  credit(bytes) {
    if (bytes === 0 || this.#unreadBytes === 0) return;
    this.#unreadBytes = Math.max(0, this.#unreadBytes - bytes);
    this.#idleChecks = 0;
    this.#wake();
  }

  /** Counts a check, and returns for how many in a row the caller has not read. */
  checkReader() {
    if (this.#unreadBytes === 0 && !this.#isBlocked) this.#idleChecks = 0;
    else if (!this.#link.isInterrupted) this.#idleChecks++;
    return this.#idleChecks;
  }

  /** @param {import('./payload.js').Payload} payload */
  async send(payload) {
    const { source, size } = payload, header = { type: 'part', id: this.#id };
    let block = isBlob(source) ? new Uint8Array() : source, offset = 0;
    do {
      if (isBlob(source) && block.length === 0 && size > 0) {
        block = new Uint8Array(await source.slice(offset, offset + BLOCK_BYTES).arrayBuffer());
        if (block.length === 0) throw new Error('the file has become shorter');
      }
      const piece = block.subarray(0, PIECE_BYTES), { seq } = this;
      const frame = offset > 0 ? encodeFrame({ ...header, seq }, undefined, piece)
        : encodeFrame({ ...header, seq, size: piece.length < size ? size : undefined }, payload,
                      piece);
      await this.#write(frame); /* this also makes the streams of a call take turns */
      block = block.subarray(piece.length);
      offset += piece.length;
    } while (offset < size && !this.#signal.aborted);
  }

  /** @param {ReturnType<typeof encodeFrame>} frame */
  async #write(frame) {
    while (!this.#signal.aborted) {
      if (this.#unreadBytes < this.#window) {
        if (this.#link.writePart(frame)) {
          this.seq++;
          this.#unreadBytes += frame.length + PART_OVERHEAD_BYTES;
          break;
        }
        this.#link.partWaiters.add(this.#wake);
      }
      this.#isBlocked = true;
      await new Promise((resolve) => { this.#resume = () => resolve(null); });
    }
    this.#link.partWaiters.delete(this.#wake);
    this.#isBlocked = false;
  }
}
