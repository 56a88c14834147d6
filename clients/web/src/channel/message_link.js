// SPDX-License-Identifier: Apache-2.0
/* message_link.js - carries JSON or bytes of any size over one call, on channels of its own
 *
 * clients/PROTOCOL.md, "Message protocol", describes the frames. */
import { encodeFrame, parseFrame } from './frames.js';
import { holdEvents } from './held_events.js';
import { decodeJson } from './payload.js';
import { closedError } from './transfer_protocol.js';
import { Receiver } from './transfer_receiver.js';
import { Sender } from './transfer_sender.js';

const PROTOCOL = 'aurora-messages';
/* A channel fails if its send buffer overflows, so further frames wait in the link. */
const BUFFER_MAX_BYTES = 1 << 20;
/* Responses that wait beyond this pause the other side's requests. Each counts as at least
 * RESPONSE_MIN_BYTES, so a caller is paused long before their number ends its call. */
const PAUSE_BYTES = 4 << 20;
const RESPONSE_MIN_BYTES = 256;
const RESPONSES_MAX = 65536;
/* A stream's frame up to this size uses the channel for frames, while that buffers little. So a
 * token neither waits for another channel to open, nor behind a file. */
const TOKEN_MAX_BYTES = 4 << 10;
const TOKENS_BUFFER_BYTES = 16 << 10;

/**
 * @typedef {{type: string} & Record<string, any>} Header one that we send
 * @typedef {import('./payload.js').Payload} Payload
 * @typedef {() => {data: any, description: any}} Decode parses the data, and throws if its JSON is
 *   malformed. Call it as late as possible, because the result may take far more memory.
 *
 * @typedef {object} Incoming a frame, or the offer of large data
 * @property {import('./frames.js').Header} header
 * @property {number} size of the data
 * @property {number} frameBytes the size with the header, or 0 for large data
 * @property {boolean} isLarge
 * @property {import('./frames.js').Frame} [frame] unless it is large
 * @property {boolean} [isFile] the frame has come on the channel for files
 * @property {(options?: import('../../aurora.js').ReceiveBytesOptions) => Promise<Decode>} read
 *   must be called at once, or never. It rejects if the transfer fails.
 *
 * @typedef {object} LinkListeners
 * @property {(link: MessageLink, incoming: Incoming) => Promise<unknown> | void} [onMessage]
 * @property {(link: MessageLink, streams: readonly MediaStream[]) => void} [onTrack]
 */

/** The link of each call. @type {WeakMap<RTCPeerConnection, MessageLink>} */
export const links = new WeakMap();

/** @param {{header: import('./frames.js').Header, describe: () => unknown}} announced
 * @param {ArrayBuffer} data @returns {Decode} */
const decoderOf = ({ header: { json }, describe }, data) => () =>
  ({ data: json ? decodeJson(data) : data, description: describe() });

/** @param {number} size */
const costOf = (size) => Math.max(size, RESPONSE_MIN_BYTES);

/** @param {RTCDataChannel} channel */
export const isFrameChannel = ({ protocol, label }) => protocol === PROTOCOL && label === 'small';

export class MessageLink {
  /** The first channel for frames, whichever side has opened it. @type {RTCDataChannel | null} */
  #channel = null;
  /** Ours for a room's files, whose buffer must delay no other frame.
   * @type {RTCDataChannel | null} */
  #fileChannel = null;
  /** Likewise for streamed replies, which a room's files must not starve.
   * @type {RTCDataChannel | null} */
  #partChannel = null;
  /** Each is called once, in order, when writePart() may succeed again. @type {Set<() => void>} */
  partWaiters = new Set();
  /** Frames that wait for the channel. @type {Set<ReturnType<typeof encodeFrame>>} */
  #frames = new Set();
  /** Likewise, those that the other side has caused. They are sent first, or our own backlog would
   * count against the other side. @type {Set<ReturnType<typeof encodeFrame>>} */
  #responses = new Set();
  /** The unfinished large responses, in order. @type {Set<Payload>} */
  #largeResponses = new Set();
  #responseBytes = 0;
  /** The last frame of respondOnce(). */
  #replaceable = encodeFrame({});
  /** The last attempt has left frames or responses unsent. */
  #isWaiting = false;
  /** The other side's page reads no more frames, and is about to close the connection. A send()
   * that coincides with that can crash @roamhq/wrtc; see webrtc_adapter.js. */
  #isPeerUnloading = false;
  /** Called when `isPaused` may have become false. */
  onResume = () => {};
  /** Called when isWritable() may have become true. */
  onWritable = () => {};
  /** True once either side has sent a frame. */
  isUsed = false;
  /** True while the call lacks a network path, and after it has ended without one. */
  isInterrupted = false;
  /** Lets the other side's channels be read. */
  start = () => {};
  #started = new Promise((resolve) => { this.start = () => resolve(null); });
  /** Operations that end with the call. @type {Set<(result: void) => void>} */
  #waiting = new Set();
  #environment;
  #negotiation;
  #open;
  #sender;
  #receiver;

  /** @param {import('../call/rtc.js').Environment} environment
   * @param {import('../call/negotiation.js').Negotiation} negotiation
   * @param {RTCPeerConnection['createDataChannel']} createChannel
   * @param {import('./budget.js').CallBudget} budget */
  constructor(environment, negotiation, createChannel, budget) {
    this.peerId = negotiation.peerId;
    this.session = negotiation.session;
    this.budget = budget;
    this.connection = negotiation.connection;
    this.#environment = environment;
    this.#negotiation = negotiation;
    this.#open = (/** @type {string} */ label) => createChannel(label, { protocol: PROTOCOL });
    this.#sender = new Sender(budget, () => this.#open('large'));
    this.#receiver = new Receiver(budget, (offer) => this.#onOffer(offer));
    links.set(this.connection, this);
    this.connection.addEventListener('track', (event) =>
      environment.onTrack?.(this, event.streams));
  }

  /** Returns true if the other side has announced this feature. @param {string} feature */
  supports(feature) {
    return this.#negotiation.peerFeatures.includes(feature);
  }

  /** Takes the other side's message channels, and returns false for any other channel.
   * @param {RTCDataChannel} channel */
  accept(channel) {
    if (channel.protocol !== PROTOCOL) return false;
    const { label } = channel;
    if (!['small', 'large', 'files', 'parts'].includes(label)) return true;
    channel.binaryType = 'arraybuffer';
    holdEvents(channel, 'message', this.budget, this.#environment.timers.defer);
    this.#started.then(() => {
      if (label === 'large') this.#receiver.attach(channel);
      else if (label === 'small') this.#attach(channel);
      else this.#read(channel, label === 'files');
    });
    return true;
  }

  /** @param {RTCDataChannel} channel for frames */
  #attach(channel) {
    this.#channel ??= channel;
    channel.binaryType = 'arraybuffer';
    this.#read(channel, false);
    this.#watchBuffer(channel);
  }

  /** @param {RTCDataChannel} channel */
  #watchBuffer(channel) {
    channel.onopen = channel.onbufferedamountlow = () => {
      this.#flush();
      this.onWritable();
      for (const wake of this.partWaiters) wake();
      this.partWaiters.clear();
    };
    channel.bufferedAmountLowThreshold = BUFFER_MAX_BYTES / 2;
    return channel;
  }

  /** @param {RTCDataChannel} channel @param {boolean} isFile */
  #read(channel, isFile) {
    channel.onmessage = ({ data }) => this.budget.guard(() => this.#onFrame(data, isFile));
  }

  /** @param {ArrayBuffer} bytes or a text, which is malformed @param {boolean} isFile */
  #onFrame(bytes, isFile) {
    const frame = parseFrame(bytes);
    if (!frame) return;
    const { header, data } = frame;
    this.isUsed = true;
    this.#isPeerUnloading ||= header.type === 'goodbye' && header.id === 0;
    this.#pass({ header, size: data.byteLength, frameBytes: bytes.byteLength, isLarge: false,
                 frame, isFile, read: async () => decoderOf(frame, data.slice().buffer) });
  }

  /** @param {import('./transfer_receiver.js').Offer} offer */
  #onOffer({ header, size, describe }) {
    if (!header) return;
    this.#pass({ header, size, frameBytes: 0, isLarge: true, read: async (options) => {
      const { data } = await this.#receiver.receive({ ...options, maxBytes: size });
      return decoderOf({ header, describe }, data);
    } });
  }

  /** @param {Incoming} incoming */
  #pass(incoming) {
    this.budget.guard(() => this.#environment.onMessage?.(this, incoming));
  }

  /** Opens the channel for frames before it is needed, which a page that unloads cannot do. */
  open() {
    this.#flush();
  }

  /** Returns true if write() would neither overfill a buffer, nor overtake a waiting frame.
   * @param {boolean} isFile */
  isWritable(isFile) {
    if (this.#isPeerUnloading) return false;
    try {
      if (isFile) this.#fileChannel ??= this.#watchBuffer(this.#open('files'));
    } catch { /* as in #flush() */ }
    const channel = isFile ? this.#fileChannel : this.#channel;
    return channel?.readyState === 'open' && channel.bufferedAmount <= BUFFER_MAX_BYTES
      && (isFile || !this.#isWaiting);
  }

  /** Sends a frame at once, for a caller with a queue of its own. Returns false if that fails.
   * @param {ReturnType<typeof encodeFrame>} frame @param {boolean} isFile */
  write(frame, isFile) {
    try {
      (isFile ? this.#fileChannel : this.#channel)?.send(frame);
      this.isUsed = true;
      return true;
    } catch {
      return false; /* as in #flush() */
    }
  }

  /** Sends a frame of a streamed reply, or returns false if it has to wait.
   * @param {ReturnType<typeof encodeFrame>} frame */
  writePart(frame) {
    if (this.#isPeerUnloading) return false;
    try {
      const isToken = frame.length <= TOKEN_MAX_BYTES && this.isWritable(false)
        && Number(this.#channel?.bufferedAmount) <= TOKENS_BUFFER_BYTES;
      if (!isToken && this.partWaiters.size > 0) return false; /* or it could starve them */
      const channel = isToken ? this.#channel
        : this.#partChannel ??= this.#watchBuffer(this.#open('parts'));
      if (channel?.readyState !== 'open' || channel.bufferedAmount > BUFFER_MAX_BYTES) return false;
      channel.send(frame);
      return true;
    } catch {
      return false; /* as in #flush() */
    }
  }

  /** Never throws. If the call ends, the data is lost, which the owner learns from its channel.
   * @param {Header} header @param {Payload} [payload]
   * @param {import('./transfer_protocol.js').OnProgress} [onProgress] only for large data
   * @param {(error: Error & {code?: string}) => void} [onError] likewise
   * @returns {() => void} cancels what has not been sent yet */
  send(header, payload, onProgress, onError) {
    if (payload && !payload.small)
      return this.#transfer(header, payload, (error) => error && onError?.(error), onProgress);
    const frame = encodeFrame(header, payload);
    this.#frames.add(frame);
    this.#flush();
    return () => this.#frames.delete(frame);
  }

  /** Like send(), for what the other side has caused, which counts towards its budget.
   * @param {Header} header @param {Payload} [payload]
   * @param {(error?: Error) => void} [onEnd] only for large data
   * @returns {() => void} cancels large data */
  respond(header, payload, onEnd) {
    if (payload && !payload.small) {
      this.#largeResponses.add(payload);
      this.#responseBytes += costOf(payload.size);
      return this.#transfer(header, payload, (error) => {
        this.#largeResponses.delete(payload);
        this.#responseBytes -= costOf(payload.size);
        onEnd?.(error);
        this.onResume();
      });
    }
    const limit = RESPONSES_MAX + this.#environment.requestQueue.placesMax;
    if (this.#responses.size >= limit) this.budget.exceed(`${limit} unsent replies`);
    else this.#respondWith(encodeFrame(header, payload));
    return () => {};
  }

  /** Like respond(), but replaces the previous such frame if that is still unsent.
   * @param {Header} header */
  respondOnce(header) {
    if (this.#responses.delete(this.#replaceable))
      this.#responseBytes -= costOf(this.#replaceable.length);
    this.#respondWith(this.#replaceable = encodeFrame(header));
  }

  /** @param {ReturnType<typeof encodeFrame>} frame */
  #respondWith(frame) {
    this.#responses.add(frame);
    this.#responseBytes += costOf(frame.length);
    this.#flush();
  }

  /** True while the other side's requests must wait for its earlier replies. The large one that is
   * on its way does not count, so that the handler can prepare the next one meanwhile. */
  get isPaused() {
    if (this.#responseBytes <= PAUSE_BYTES) return false;
    const [first] = this.#largeResponses;
    return this.#responseBytes - (first?.size ?? 0) > PAUSE_BYTES;
  }

  /** @param {Header} header @param {Payload} payload @param {(error?: Error) => void} onEnd
   * @param {import('./transfer_protocol.js').OnProgress} [onProgress] */
  #transfer(header, { source, description, json, onSent }, onEnd, onProgress) {
    const transfer = new AbortController();
    this.#sender.send(source, { description, onProgress, signal: transfer.signal },
                      { ...header, json }, onSent).then(() => onEnd(), onEnd);
    return () => transfer.abort();
  }

  #flush() {
    if (this.#isPeerUnloading) return;
    const { isPaused } = this, wasWaiting = this.#isWaiting;
    try {
      if (!this.#channel) this.#attach(this.#open('small'));
      const channel = /** @type {RTCDataChannel} */ (this.#channel);
      for (const frames of [this.#responses, this.#frames])
        for (const frame of frames) {
          if (channel.readyState !== 'open' || channel.bufferedAmount > BUFFER_MAX_BYTES) break;
          channel.send(frame);
          this.isUsed = true;
          frames.delete(frame);
          if (frames === this.#responses) this.#responseBytes -= costOf(frame.length);
        }
    } catch { /* the connection has failed or closed, and the call is about to end */ }
    this.#isWaiting = this.#responses.size + this.#frames.size > 0;
    if (isPaused && !this.isPaused) this.onResume();
    if (wasWaiting && !this.#isWaiting) this.onWritable();
  }

  /** An operation on a connection never settles if that closes meanwhile. This then resolves.
   * @param {Promise<void> | undefined} operation @returns {Promise<void>} */
  unlessClosed(operation) {
    return new Promise((resolve, reject) => {
      this.#waiting.add(resolve);
      Promise.resolve(operation).then(resolve, reject).then(() => this.#waiting.delete(resolve));
    });
  }

  /** The call has ended. */
  close() {
    for (const resolve of this.#waiting) resolve();
    this.#responses.clear();
    const error = closedError(this.peerId);
    this.#sender.abort(error);
    this.#receiver.close(error);
  }
}
