// SPDX-License-Identifier: Apache-2.0
/* shared_id.js - notices that another tab or program gets the signals for this client's peer ID
 *
 * Nodes deliver a peer's messages to the connection that has registered last. So the calls of any
 * other connection get no answer, and would only time out. */
import { AuroraError } from '../base/error.js';
import { clearTimer, setDeadline, setTimer } from '../base/timers.js';

/* Nearly all calls are answered sooner, and so cause no probe. */
const SILENCE_MS = 3000;
/* The node's receipt may overtake the probe itself. */
const ARRIVAL_MS = 1000;

export class SharedIdDetector {
  #signalCount = 0;
  /** @type {unknown} */
  #timer;
  #pendingCount = 0;
  #ownId;
  #send;
  #onConflict;

  /** @param {() => string} ownId
   * @param {(peerId: string, signal: {session: string}) => Promise<unknown>} send
   * @param {(error: AuroraError) => void} onConflict */
  constructor(ownId, send, onConflict) {
    this.#ownId = ownId;
    this.#send = send;
    this.#onConflict = onConflict;
  }

  onSignal() {
    this.#signalCount++;
  }

  /** If no signal arrives while a connect() is pending, the client sends one to its own ID.
   * @template T @param {Promise<T>} connecting */
  async watch(connecting) {
    if (this.#pendingCount++ === 0) {
      const count = this.#signalCount;
      this.#timer = setTimer(() => this.#probe(count), SILENCE_MS);
    }
    try {
      return await connecting;
    } finally {
      if (--this.#pendingCount === 0) {
        clearTimer(this.#timer);
        this.#timer = undefined;
      }
    }
  }

  /** A probe that the node refuses proves nothing. @param {number} count */
  async #probe(count) {
    const timer = this.#timer, ownId = this.#ownId();
    if (count !== this.#signalCount) return;
    /* All libraries ignore a signal without a description. */
    const isSent = await this.#send(ownId, { session: '' }).then(() => true, () => false);
    if (!isSent || timer !== this.#timer) return;
    this.#timer = setDeadline(() => count === this.#signalCount && this.#onConflict(
      new AuroraError('conflict', `another tab or program has registered as ${ownId}, and gets ` +
        'the answers to its calls; close that one, or give each its own ID')), ARRIVAL_MS);
  }
}
