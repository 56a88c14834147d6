// SPDX-License-Identifier: Apache-2.0
/* webrtc_adapter.js - makes the connections and channels of WebRTC packages behave like a browser's
 *
 * The library relies on the standard, from which each package for Node.js departs in its own way.
 * @roamhq/wrtc and werift have no real event targets, and node-datachannel calls the `on...`
 * handlers before any listener. So a real event target stands in for each of their objects. */
import { builtin, isNode } from '../base/host.js';
import { inSlices } from './event_slices.js';

const CHANNEL_EVENTS = ['open', 'message', 'error', 'closing', 'close'];
const CONNECTION_EVENTS = ['negotiationneeded', 'icecandidate', 'datachannel', 'track',
                           'connectionstatechange', 'iceconnectionstatechange',
                           'icegatheringstatechange', 'signalingstatechange'];
const EVENT_FIELDS =
  ['data', 'error', 'candidate', 'channel', 'track', 'streams', 'receiver', 'transceiver'];
/* These identify node-datachannel, @roamhq/wrtc and werift. */
const PACKAGE_MEMBERS = ['ext_maxDataChannelId', '_pc', 'onIceCandidate'];
/* werift 0.24 compares the certificate's fingerprint, but checks no signature of the DTLS
 * handshake. So whoever has seen the certificate can pose as its owner. 0.29 has such checks, but
 * no test here shows that they reject an impostor, so every version counts as unable to verify. */
const WERIFT_FAULT = 'werift does not check who is at the other end of a connection; ' +
  'use @roamhq/wrtc or node-datachannel';
/* The library buffers up to 1 MiB for each channel, so this allows for 200 MB per second. */
const BUFFER_POLL_MS = 5;

/** held_events.js copies an event with its constructor. */
class PeerEvent extends Event {
  /** @param {string} type @param {any} [fields] */
  constructor(type, fields) {
    super(type);
    for (const name of EVENT_FIELDS) /** @type {any} */ (this)[name] = fields?.[name];
  }
}

/** Returns an event target with these members, which reads all others from the package's object.
 * @param {any} native @param {string[]} types the events that it passes on
 * @param {(event: any) => unknown} prepare may change an event, and returns false to drop it
 * @param {object} members @param {boolean} [isSliced] see event_slices.js @returns {any} */
function standIn(native, types, prepare, members, isSliced = false) {
  const target = Object.assign(new EventTarget(), members);
  const add = target.addEventListener.bind(target);
  /** @type {any} */
  const handlers = { onbufferedamountlow: null };
  /** @param {Event} event */
  const handle = (event) => handlers[`on${event.type}`]?.call(target, event);
  /** @param {Event} event */
  const dispatch = (event) => target.dispatchEvent(event);
  const deliver = isSliced ? inSlices(dispatch) : dispatch;
  /* Each pending transfer listens for `close`. */
  if (isNode) builtin('events').setMaxListeners(Infinity, target);
  for (const type of types) {
    handlers[`on${type}`] = null;
    native.addEventListener(type, (/** @type {any} */ fields) => {
      const event = new PeerEvent(type, fields);
      if (prepare(event) !== false) deliver(event);
    });
  }
  return Object.setPrototypeOf(target, new Proxy(/** @type {any} */ (EventTarget.prototype), {
    get: (base, name) => (name in base ? base[name]
      : name in handlers ? handlers[name] : native[name]?.bind?.(native) ?? native[name]),
    set(base, /** @type {string} */ name, value) {
      if (name in base || !(name in handlers)) return Reflect.set(base, name, value, target);
      handlers[name] = value;
      add(name.slice(2), handle);
      return true;
    },
  }));
}

/** @param {any} native @param {boolean} isSliced @returns {RTCDataChannel} */
function adaptChannel(native, isSliced) {
  /** @type {any} */
  let timer;
  /* @roamhq/wrtc has no `bufferedamountlow`. Its `bufferedAmount` also shrinks in the middle of a
   * task, as does that of node-datachannel, so a sender could miss its threshold. */
  const poll = () => {
    if (native.readyState === 'closed') return;
    const { bufferedAmount: before, bufferedAmountLowThreshold: threshold } = channel;
    const bytes = channel.bufferedAmount = native.bufferedAmount;
    timer = bytes && setTimeout(poll, BUFFER_POLL_MS);
    if (before > threshold && bytes <= threshold)
      channel.dispatchEvent(new Event('bufferedamountlow'));
  };
  const channel = standIn(native, CHANNEL_EVENTS, (event) => {
    if (event.data?.buffer) event.data = new Uint8Array(event.data).buffer; /* werift's Buffer */
  }, {
    bufferedAmount: 0,
    bufferedAmountLowThreshold: 0,
    /** @param {any} data */
    send(data) {
      /* @roamhq/wrtc checks the state and then sends, while another thread may close the channel
       * and clear its pointer. No check here can prevent that crash. */
      /* werift and node-datachannel would cut each element of a Float32Array down to a byte. */
      native.send(
        data.buffer ? new Uint8Array(data.buffer, data.byteOffset, data.byteLength) : data);
      channel.bufferedAmount = Math.max(channel.bufferedAmount, native.bufferedAmount);
      if (!timer && channel.bufferedAmount) timer = setTimeout(poll, BUFFER_POLL_MS);
    },
  }, isSliced);
  native.binaryType = 'arraybuffer';
  return channel;
}

/** Without a STUN server, werift would reveal the program's address and each call to Google's.
 * Version 0.24 has no option against that, and one `stunServer`; 0.29 has a list.
 * @param {any} native one of its connections */
function removeDefaultStunServer(native) {
  for (const { connection: agent } of native.iceTransports ?? []) {
    const options = agent?.options;
    if (!options) continue;
    options.useDefaultStunServer = false; /* an ICE restart derives the servers again */
    if (!options.stunServer && !options.stunServers?.length) agent.stunServer = undefined;
  }
}

/** @param {any} native a new connection @returns {RTCPeerConnection} */
function adaptConnection(native) {
  const isNodeDatachannel = PACKAGE_MEMBERS[0] in native;
  const isWrtc = isNode && PACKAGE_MEMBERS[1] in native;
  const isWerift = PACKAGE_MEMBERS[2] in native;
  let earlyId = -1;
  const connection = standIn(native, CONNECTION_EVENTS, (event) => {
    event.channel &&= adaptChannel(event.channel, isWrtc);
  }, {
    whyUnverifiable: isWerift ? WERIFT_FAULT : null,
    /** @param {string} label @param {RTCDataChannelInit} [options] */
    createDataChannel(label, options = {}) {
      /* node-datachannel reports the ID 65535 for ever if a channel precedes the connection, and
       * transfers need the real one. The caller becomes the DTLS server, whose IDs are odd. */
      const isEarly = isNodeDatachannel && native.connectionState !== 'connected';
      const channel = adaptChannel(
        native.createDataChannel(label, isEarly ? { id: earlyId += 2, ...options } : options),
        isWrtc);
      /* It also fires no event for its first channel. */
      if (isEarly && earlyId === 1) connection.dispatchEvent(new Event('negotiationneeded'));
      return channel;
    },
    /** @roamhq/wrtc requires the argument, while node-datachannel has applied one by itself.
     * @param {RTCSessionDescriptionInit} [description] */
    async setLocalDescription(description) {
      const create = native.signalingState === 'have-remote-offer' ? 'createAnswer' : 'createOffer';
      if (isNodeDatachannel) return;
      const own = description ?? await native[create]();
      if (isWerift) removeDefaultStunServer(native);
      await native.setLocalDescription(own);
    },
  });
  return connection;
}

/** A program may also have made a package's class the global one.
 * @param {any} Given the option `RTCPeerConnection` @param {RTCConfiguration} configuration
 * @returns {RTCPeerConnection} */
export function openConnection(Given, configuration) {
  const native = new (Given ?? RTCPeerConnection)(configuration);
  const isPackage = Given ?? (isNode && PACKAGE_MEMBERS.some((name) => name in native));
  return isPackage ? adaptConnection(native) : native;
}
