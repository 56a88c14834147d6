// SPDX-License-Identifier: Apache-2.0
/* rtc.js - one call: the data channels of a negotiated connection, which ends with the last one */
import { CallTrust } from './trust.js';
import { AuroraError, droppedError } from '../base/error.js';
import { CallBudget } from '../channel/budget.js';
import { holdEvents } from '../channel/held_events.js';
import { MessageLink, isFrameChannel } from '../channel/message_link.js';
import { Negotiation } from './negotiation.js';
import { Requests } from '../channel/requests.js';
import { END_CLOSED, END_UNKNOWN_SESSION } from './signals.js';
import { NamedTimers } from '../base/timers.js';
import { Transfers } from '../channel/transfers.js';

/* A call outlives its last channel by this time, because a browser opens a channel before the other
 * side knows of it. With media, it must end soon, because applications wait for the tracks' end. */
const IDLE_MS = 3000;
const MEDIA_IDLE_MS = 400;
/* close() gives up after this long without progress, which allows for several retransmissions. */
const STALLED_MS = 10000;
const PROGRESS_CHECK_MS = 500;
/* A closing page's `end` waits this long, since it may have overtaken the page's last data. */
const GOODBYE_MS = 250;

/**
 * @typedef {import('../../aurora.js').PeerChannel} PeerChannel
 * @typedef {Omit<PeerChannel, keyof RTCDataChannel | 'closeReason'> & RTCDataChannel
 *   & {closeReason: AuroraError | null, isVerified: boolean}} Channel
 * @typedef {Omit<import('./negotiation.js').Environment, 'transport'>
 *   & import('../channel/message_link.js').LinkListeners
 *   & {transport: import('./trust.js').Transport,
 *   requestQueue: import('../channel/request_queue.js').RequestQueue}} Environment
 * @typedef {{onChange: (call: Call) => void, onChannel: (channel: Channel) => void}} Listeners
 */

/** True if the track of a held event has been removed or added again. An application would wait in
 * vain for a removed track's `mute` or `removetrack` event. `currentDirection` would be out of date
 * during a round.
 * @param {RTCPeerConnection} connection
 * @param {RTCTrackEvent} event
 * @param {RTCTrackEvent[]} later */
function isTrackObsolete({ remoteDescription }, { track, transceiver }, later) {
  const section = remoteDescription?.sdp.split('\nm=')
    .find((text) => text.includes(`\na=mid:${transceiver.mid}\r`));
  return track.readyState === 'ended' || /^a=(recvonly|inactive)/m.test(section ?? '')
    || later.some((event) => event.track === track);
}

/** Chromium may announce the other side's channel as open before its signalling thread has opened
 * it, and silently drops what is sent meanwhile. Reading this property waits for that thread.
 * Minifiers could remove a plain read. @param {RTCPeerConnection} connection */
function finishOpening(connection) {
  Reflect.get(connection, 'canTrickleIceCandidates');
}

export class Call {
  /** True once a channel has opened. */
  isEstablished = false;
  /** The result of `admit` for an incoming call. @type {Promise<boolean> | undefined} */
  decision;
  isAwaitingDecision = false;
  /** @type {Set<Channel>} */
  #channels = new Set();
  /** The channels that keep the call. Those that the application creates on the connection do not,
   * since it hangs up by closing the one from connect(). @type {Set<RTCDataChannel>} */
  #holders = new Set();
  /** Null until there is a connection. @type {Transfers} */
  #transfers = /** @type {any} */ (null);
  /** Likewise. @type {MessageLink} */
  #link = /** @type {any} */ (null);
  /** Likewise. @type {Requests} */
  #requests = /** @type {any} */ (null);
  #isClosing = false;
  #hasPeerClosed = false;
  #environment;
  #listeners;
  #timers;
  #defer;
  #budget;

  /** @param {Environment} environment
   * @param {import('./negotiation.js').SessionOptions} options @param {Listeners} listeners */
  constructor(environment, options, listeners) {
    this.#environment = environment;
    this.#listeners = listeners;
    this.#timers = new NamedTimers(environment.timers);
    this.#defer = environment.timers.defer;
    this.trust = new CallTrust(environment.transport);
    this.negotiation = new Negotiation({ ...environment, transport: this.trust }, options,
                                       () => this.#onNegotiationChange());
    this.#budget = new CallBudget(this.negotiation);
  }

  /** @param {import('./signals.js').Signal} signal */
  receive(signal) {
    const { negotiation } = this;
    if (!this.trust.accepts(signal, negotiation)) return;
    if (signal.end !== END_UNKNOWN_SESSION || negotiation.state !== 'connected')
      negotiation.receive(signal);
    else if (!this.#timers.has('goodbye'))
      this.#timers.set('goodbye', GOODBYE_MS, () => negotiation.receive(signal));
  }

  /** Only a verified call replaces a verified one. @param {Call} other */
  mayReplace(other) {
    return this.trust.isVerified || !other.trust.isVerified;
  }

  get isEnded() {
    return this.negotiation.state === 'ended';
  }

  #onNegotiationChange() {
    const { connection, error, state } = this.negotiation;
    if (this.isEnded) {
      this.#timers.close();
      for (const channel of this.#channels) channel.closeReason ??= error;
      this.#channels.clear();
      this.#transfers?.end();
      this.#requests?.close();
      this.#link?.close();
    } else if (connection && !this.#transfers) this.#attach(connection);
    else if (this.#link) this.#link.isInterrupted = state === 'interrupted';
    this.#listeners.onChange(this);
  }

  /** Applications get the connection, and no event reports that they create a channel on it or
   * close it. So this wraps those two methods. @param {RTCPeerConnection} connection */
  #attach(connection) {
    const { createDataChannel, close } = connection;
    /** @type {RTCPeerConnection['createDataChannel']} */
    const createHidden = (...given) => this.#watch(createDataChannel.apply(connection, given));
    this.#transfers = new Transfers(this.#budget, createHidden);
    this.#link = new MessageLink({
      ...this.#environment,
      onMessage: (link, incoming) => {
        this.#requests.receive(incoming);
        return this.#environment.onMessage?.(link, incoming);
      },
    }, this.negotiation, createHidden, this.#budget);
    this.#requests = new Requests(this.#environment, this.#link, this.trust);
    connection.createDataChannel = (...given) =>
      this.#track(createDataChannel.apply(connection, given));
    connection.close = () => {
      close.call(connection);
      this.negotiation.end(null, END_CLOSED);
    };
    /* This listener comes first, so that the application's own ones get no hidden channel. */
    connection.addEventListener('datachannel', (event) => {
      const { channel } = event;
      finishOpening(connection);
      this.#watch(channel);
      if (!this.#budget.admit(channel) || this.#transfers.accept(channel)
          || this.#link.accept(channel))
        event.stopImmediatePropagation();
      else {
        this.#holdFor(channel);
        this.#track(channel, this.#listeners.onChannel);
      }
    });
    holdEvents(connection, 'track', this.#budget, this.#defer,
               isTrackObsolete.bind(null, connection));
  }

  /** A page that unloads may close its channels one by one, as if it had hung up. But the channel
   * for requests closes only with its connection, so the call and its requests need not linger.
   * @param {RTCDataChannel} channel */
  #watch(channel) {
    if (isFrameChannel(channel))
      channel.addEventListener('close', () => {
        this.#hasPeerClosed = true;
        if (this.isIdle) this.negotiation.end(null, END_CLOSED);
      });
    return channel;
  }

  /** @param {string} label @param {RTCDataChannelInit} options @returns {Channel} not open yet */
  open(label, options) {
    const channel = this.negotiation.connection.createDataChannel(label, options);
    this.#holdFor(channel);
    return /** @type {Channel} */ (channel);
  }

  /** Makes the call last as long as this channel. @param {RTCDataChannel} channel */
  #holdFor(channel) {
    channel.binaryType = 'arraybuffer';
    this.#holders.add(channel);
    this.#timers.clear('idle');
  }

  /** @param {RTCDataChannel} plain @param {(channel: Channel) => void} [onOpen] */
  #track(plain, onOpen) {
    const { connection, peerId } = this.negotiation;
    const channel = /** @type {Channel} */ (plain);
    const opened = () => {
      this.isEstablished = true;
      this.#listeners.onChange(this);
      onOpen?.(channel);
      this.negotiation.onChannelOpen();
      this.#defer(this.#link.start); /* the caller gets its channel in a later microtask */
    };
    this.#channels.add(channel);
    channel.addEventListener('error', () => {
      if (this.#channels.has(channel)) channel.closeReason = droppedError(peerId);
    });
    channel.addEventListener('close', () => this.#onChannelClose(channel));
    const { trust } = this, members = /** @satisfies {Omit<PeerChannel, keyof RTCDataChannel>} */ ({
      connection, closeReason: null,
      /* A package may report a channel as open, and connect() return it, before its event. */
      get isVerified() { return trust.isVerified === true; },
      ...this.#transfers.attach(channel), /* after that listener, which sets `closeReason` */
      /** @param {unknown} data @param {import('../../aurora.js').RequestOptions} [options] */
      request: (data, options = {}) => this.#requests.send(channel, data, options),
      /** @param {unknown} data @param {import('../../aurora.js').RequestOptions} [options] */
      parts: (data, options = {}) => this.#requests.parts(channel, data, options),
    });
    Object.defineProperties(channel, Object.getOwnPropertyDescriptors(members));
    holdEvents(channel, 'message', this.#budget, this.#defer); /* last, as it may delay `close` */
    if (this.#isClosing) channel.close();
    else if (channel.readyState === 'open') opened();
    else channel.addEventListener('open', opened, { once: true });
    return channel;
  }

  get #transceivers() {
    return this.negotiation.connection.getTransceivers?.() ?? [];
  }

  /* An application that has hung up must not be seen or heard while the connection lingers. */
  #stopMedia() {
    for (const { sender } of this.#transceivers) sender.replaceTrack(null).catch(() => {});
  }

  /** @param {Channel} channel */
  #onChannelClose(channel) {
    if (!this.#channels.delete(channel)) return;
    this.#holders.delete(channel);
    const { negotiation } = this, { connectionState } = negotiation.connection;
    /* Firefox closes the channels of a failed connection without an `error` event. */
    if (connectionState === 'failed') channel.closeReason = negotiation.noPathError();
    const { closeReason } = channel;
    const end = () => negotiation.end(closeReason, closeReason ? END_UNKNOWN_SESSION : END_CLOSED);
    if ((this.#isClosing ? this.#channels : this.#holders).size === 0) {
      if (this.#isClosing || this.#hasPeerClosed || closeReason || this.#channels.size > 0) end();
      else this.#stopMedia();
      this.#timers.set('idle', this.#transceivers.length > 0 ? MEDIA_IDLE_MS : IDLE_MS, end);
    }
    this.#listeners.onChange(this);
  }

  get isIdle() {
    return this.isEstablished && this.#holders.size === 0;
  }

  /** False if a new channel might not work, because the call is not ready or is about to end. */
  get acceptsChannel() {
    const { state, isCaller } = this.negotiation;
    if (this.#timers.has('goodbye')) return false;
    if (!this.isEstablished) return isCaller && this.#transfers !== null;
    /* An application that has added to the connection expects a new one after it has hung up. */
    const lingers = this.#transceivers.length === 0 && this.#channels.size === this.#holders.size;
    return state === 'connected'
      && [...this.#holders].some(({ readyState }) => lingers || !readyState.startsWith('clos'));
  }

  /** Ends the call once sent data has arrived, which a channel's `close` event confirms. */
  close() {
    const { negotiation } = this, { state, peerId } = negotiation;
    if (this.#isClosing) return;
    this.#isClosing = true;
    if (!this.isEstablished || this.isIdle) negotiation.end(null, END_CLOSED);
    else if (state === 'interrupted')
      negotiation.end(negotiation.noPathError(), END_UNKNOWN_SESSION);
    if (this.isEnded) return;
    this.#stopMedia();
    for (const channel of this.#channels) channel.close();

    /* Counts checks instead of reading the clock, since a busy page sees no progress. */
    let leastBytes = Infinity, stalledMs = 0;
    const check = () => {
      const bytes = [...this.#channels].reduce((sum, channel) => sum + channel.bufferedAmount, 0);
      stalledMs = bytes < leastBytes ? 0 : stalledMs + PROGRESS_CHECK_MS;
      leastBytes = bytes;
      if (stalledMs < STALLED_MS) this.#timers.set('progress', PROGRESS_CHECK_MS, check);
      else negotiation.end(new AuroraError('timeout', `${peerId} has stopped receiving data`));
    };
    check();
  }
}
