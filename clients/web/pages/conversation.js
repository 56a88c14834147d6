// SPDX-License-Identifier: Apache-2.0
/* conversation.js - the chat with one peer: its channels, lines, draft and speed test */
import { explain } from './form_error.js';
import { LINES_MAX, lineOf } from './log.js';
import { TENSOR_BYTES, echo, tensorOf, thereAndBack } from './tensor.js';
import { count } from './words.js';

/** @typedef {import('../aurora.js').PeerChannel} Channel */

const TEXT = 'text';
export const TENSOR = 'tensor';
/* The reply to a third peer. It is a sentence, because other programs show it as a message. */
export const BUSY = '(automatic reply) I am busy in another chat. Try again later.';
const MESSAGE_MAX_BYTES = 256 << 10; /* Chromium's limit */

/** Explains why a call has failed. @param {any} error @param {string} peerId */
function explainCall(error, peerId) {
  if (error.code === 'unknown-peer') return `${peerId} is no longer registered.`;
  if (error.code === 'no-path')
    return `There is no network path to ${peerId}. The firewall test may show why.`;
  const isSilent = error.code === 'timeout' && !error.endpoint;
  if (isSilent || error.code === 'refused' || /not connected|mailbox/.test(error.message))
    return `${peerId} does not answer. Choose a browser that has this page open, with its ` +
      'heartbeats running.';
  return explain(error);
}

export class Conversation {
  /** @type {HTMLElement[]} */
  lines = [];
  /** What the user has typed for this peer, and not sent yet. */
  draft = '';
  /** Why the last call has failed, or an empty text. */
  failure = '';
  /** The last speed test. @type {{isRunning: boolean, share: number, text: string} | null} */
  test = null;
  /** There are two if both peers call at once. @type {Channel[]} */
  #channels = [];
  /** Aborts when the chat ends, and is null until the next one. @type {AbortController | null} */
  #active = null;
  #onChange;

  /** @param {string} peerId @param {() => void} onChange */
  constructor(peerId, onChange) {
    this.peerId = peerId;
    this.#onChange = onChange;
  }

  /** @returns {'connected' | 'connecting' | 'ended'} */
  get state() {
    return this.#channels.length > 0 ? 'connected' : this.#active ? 'connecting' : 'ended';
  }

  /** @param {string} text @param {'good'|'warn'|''} [kind] */
  #add(text, kind = '') {
    this.lines.push(lineOf(text, kind));
    if (this.lines.length > LINES_MAX) this.lines.shift();
    this.#onChange();
  }

  /** @param {() => Promise<any>} registeredClient */
  async call(registeredClient) {
    if (this.#active) return;
    const { signal } = this.#active = new AbortController();
    this.failure = '';
    this.#onChange();
    try {
      const client = await registeredClient();
      const channel = await client.connect(this.peerId, { label: TEXT, signal });
      if (signal.aborted) channel.close();
      else this.accept(channel);
    } catch (error) {
      if (!signal.aborted && this.state === 'connecting') this.end(explainCall(error, this.peerId));
    }
  }

  /** Adds a channel to or from this peer. @param {Channel} channel */
  accept(channel) {
    if (channel.label === TENSOR) {
      echo(channel);
      return;
    }
    const { signal } = this.#active ??= new AbortController();
    channel.addEventListener('message', ({ data }) => {
      if (data === BUSY) this.end(`${this.peerId} is busy in another chat. Try again later.`);
      else this.#add(`${this.peerId}: ${data}`);
    }, { signal });
    channel.addEventListener('close', () => {
      if (this.#channels.length === 1) this.end();
      else this.#channels = this.#channels.filter((other) => other !== channel);
    }, { signal });
    this.failure = '';
    if (this.#channels.push(channel) === 1) this.#add(`connected to ${this.peerId}`, 'good');
  }

  end(failure = '') {
    this.#active?.abort();
    this.#active = null;
    this.failure = failure;
    if (this.test?.isRunning) this.test = null;
    const channels = this.#channels.splice(0);
    for (const channel of channels) channel.close();
    if (channels.length > 0) this.#add(`disconnected from ${this.peerId}`, 'warn');
    this.#onChange();
  }

  /** Sends the draft, or throws and keeps it. */
  send() {
    const channel = this.#channels.at(-1);
    if (channel?.readyState !== 'open') throw new Error(`${this.peerId} is not connected`);
    if (this.draft === '') throw new Error('Type a message first');
    const { sctp } = channel.connection;
    const maxBytes = Math.min(sctp?.maxMessageSize ?? Infinity, MESSAGE_MAX_BYTES);
    const { read } = new TextEncoder().encodeInto(this.draft, new Uint8Array(maxBytes));
    if (read < this.draft.length) {
      const excess = count([...this.draft.slice(read)].length, 'character');
      throw new Error(`This message is too long by ${excess}. Send it in parts`);
    }
    channel.send(this.draft);
    const text = this.draft;
    this.draft = '';
    this.#add(`you: ${text}`);
  }

  /** @param {Pick<import('../aurora.js').DiscoveryClient, 'connect'>} client */
  async testSpeed(client) {
    if (!this.#active || this.state !== 'connected' || this.test?.isRunning) return;
    const { peerId } = this, { signal } = this.#active;
    const test = {
      isRunning: true, share: 0, text: `Sending 16 MiB to ${peerId} and waiting for the echo…` };
    this.test = test;
    this.#onChange();
    /** @type {Channel | undefined} */
    let channel;
    const close = () => channel?.close();
    signal.addEventListener('abort', close);
    try {
      channel = await client.connect(peerId, { label: TENSOR, signal });
      const { ms, isEqual } = await thereAndBack(channel, tensorOf(TENSOR_BYTES), (share) => {
        test.share = share;
        this.#onChange();
      });
      const speed = Math.round((2 * TENSOR_BYTES * 8) / (ms * 1000));
      test.text = `Sent 16 MiB to ${peerId} and back in ${(ms / 1000).toFixed(1)} s ` +
        `(${speed} Mbit/s), ${isEqual ? 'and the data matches' : 'but the data does NOT match'}.`;
    } catch (error) {
      test.share = 0;
      test.text = explainCall(error, peerId);
    }
    signal.removeEventListener('abort', close);
    close();
    test.isRunning = false;
    this.#onChange();
  }
}
