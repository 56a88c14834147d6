// SPDX-License-Identifier: Apache-2.0
/* talk.js - a direct connection to another peer, for chat and a speed test */
import { byId, say } from './dom.js';
import { Log } from './log.js';
import { TENSOR_BYTES, echo, tensorOf, thereAndBack } from './tensor.js';
import { reasonOf } from './words.js';

const TEXT = 'text';
const TENSOR = 'tensor';

export class Talk {
  /** The peer that this page is connected or connecting to, or null. */
  peerId = null;
  #you;
  #onChange;
  #lines = new Log(byId('talk-lines'));
  #channel = null; /* the open chat channel */
  #isSending = false;

  /** @param {import('./you.js').You} you @param {() => void} onChange */
  constructor(you, onChange) {
    this.#you = you;
    this.#onChange = onChange;
    byId('talk').addEventListener('submit', (event) => {
      event.preventDefault();
      this.#write();
    });
    byId('talk-tensor').addEventListener('click', () => this.#sendTensor());
    byId('talk-end').addEventListener('click', () => this.#channel?.close());
  }

  get isConnected() {
    return this.#channel !== null;
  }

  /* --- Connecting ---------------------------------------------------------------------------- */

  /** Makes the client accept connections from other peers. */
  listen(client) {
    client.on('connection', ({ peerId, channel }) => {
      if (channel.label === TENSOR) echo(channel);
      else this.#joined(peerId, channel);
    });
  }

  /** Connects to a peer, after registering this page if necessary. */
  async to(peerId) {
    if (peerId === this.peerId || peerId === this.#you.peerId) return;
    this.#channel?.close();
    this.peerId = peerId;
    this.#show(`connecting to ${peerId}`, 'is-warn');
    try {
      if (!this.#you.client) await this.#you.register();
      if (!this.#you.client) throw new Error('Register this browser first');
      const channel = await this.#you.client.connect(peerId, { label: TEXT });
      if (this.peerId === peerId) this.#joined(peerId, channel);
      else channel.close(); /* the user has chosen another peer in the meantime */
    } catch (error) {
      if (this.peerId !== peerId || this.#channel) return;
      this.peerId = null;
      this.#lines.add(reasonOf(error), 'bad');
      this.#show('not connected', 'is-bad');
    }
  }

  /* Starts a chat on a new channel. If another chat is open, only shows the new peer's messages,
   * and does not allow replies. */
  #joined(peerId, channel) {
    channel.addEventListener('message', ({ data }) => this.#lines.add(`${peerId}: ${data}`));
    channel.addEventListener('close', () => this.#left(peerId, channel));
    if (this.#channel) return;
    this.#channel = channel;
    this.peerId = peerId;
    this.#lines.add(`connected to ${peerId}`, 'good');
    this.#show(`connected to ${peerId}`, 'is-good');
  }

  #left(peerId, channel) {
    if (channel !== this.#channel) return;
    this.#channel = null;
    this.peerId = null;
    this.#lines.add(`disconnected from ${peerId}`, 'warn');
    this.#show('not connected', '');
  }

  /* --- Sending ------------------------------------------------------------------------------- */

  #write() {
    const input = byId('talk-text');
    if (!this.#channel || input.value === '') return;
    this.#channel.send(input.value);
    this.#lines.add(`you: ${input.value}`);
    input.value = '';
  }

  async #sendTensor() {
    const { peerId } = this;
    this.#isSending = true;
    this.#progress(0, `Sending 16 MiB to ${peerId} and waiting for the echo…`);
    try {
      const channel = await this.#you.client.connect(peerId, { label: TENSOR });
      const tensor = tensorOf(TENSOR_BYTES);
      const { ms, isEqual } = await thereAndBack(channel, tensor, (share) => this.#progress(share));
      channel.close();
      const speed = Math.round((2 * TENSOR_BYTES * 8) / (ms * 1000));
      this.#progress(1, `Sent 16 MiB to ${peerId} and back in ` +
        `${(ms / 1000).toFixed(1)} s (${speed} Mbit/s), ` +
        `${isEqual ? 'and the data matches' : 'but the data does NOT match'}.`);
    } catch (error) {
      this.#progress(0, reasonOf(error));
    }
    this.#isSending = false;
    this.#buttons();
  }

  /* --- Display ------------------------------------------------------------------------------- */

  #progress(share, text = null) {
    byId('talk-progress').hidden = false;
    byId('talk-progress').value = share;
    if (text !== null) say(byId('talk-result'), text);
    this.#buttons();
  }

  #buttons() {
    byId('talk-text').disabled = byId('talk-send').disabled = !this.#channel;
    byId('talk-end').disabled = !this.#channel;
    byId('talk-tensor').disabled = !this.#channel || this.#isSending;
  }

  #show(state, kind) {
    say(byId('talk-state'), state);
    byId('talk-state').className = `aside state clip ${kind}`;
    byId('talk-hint').hidden = true;
    byId('talk-lines').hidden = false;
    this.#buttons();
    if (this.#channel && document.activeElement === document.body) byId('talk-text').focus();
    this.#onChange();
  }
}
