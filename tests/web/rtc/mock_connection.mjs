// SPDX-License-Identifier: Apache-2.0
/* mock_connection.mjs - an RTCPeerConnection in simulated time
 *
 * It models signalling states, ICE generations and fingerprints, and throws on a rollback. Channels
 * and tracks are only what tests need to observe these. contract.mjs compares it with browsers.
 *
 * Two connections find a path if each has the other's current ICE generation and one of its
 * candidates. The path lasts until a host changes its network. Data flows only between the two
 * connections that found the first path, as with DTLS. On a host with `isFirefox`, a connection
 * fails if a restart has no candidate of the other side in time. On one with `isIpv6Only`, it is
 * `failed` while it knows only private addresses, which its relay refuses. */
import { TICK_MS } from './clock.mjs';

const DISCONNECTED_MS = 5000;
const FAILED_MS = 15000;
const FIREFOX_GRACE_MS = 5000;
const MESSAGE_MAX_BYTES = 65536;

const valuesOf = (sdp, prefix) => sdp.split('\r\n').filter((line) => line.startsWith(prefix))
  .map((line) => line.slice(prefix.length));

const mediaText = (section, direction) =>
  `m=${section}\r\na=mid:${section.split(' ')[1]}\r\na=${direction}`;

const isReachable = ({ end, network }) => end.signalingState !== 'closed'
  && end.page.host.isUp && end.page.host.network === network;

function check(isTrue, message) {
  if (!isTrue) throw new Error(message);
}

class MockEvent {
  constructor(type, fields) {
    Object.assign(this, fields);
    this.type = type;
    this.isStopped = false;
  }

  stopImmediatePropagation() {
    this.isStopped = true;
  }
}

class Target {
  #listeners = [];

  addEventListener(type, run, options) {
    this.#listeners.push({ type, run, once: options?.once, isCapturing: options === true });
  }

  removeEventListener(type, run) {
    this.#listeners = this.#listeners.filter((one) => one.type !== type || one.run !== run);
  }

  #listenersOf(type) {
    return [...this.#listeners.filter((one) => one.type === type)
      .sort((one, other) => other.isCapturing - one.isCapturing),
            { run: (event) => this[`on${type}`]?.(event) }];
  }

  #call({ run, once }, event) {
    if (event.isStopped) return;
    if (once) this.removeEventListener(event.type, run);
    run?.(event);
  }

  fire(type, fields) {
    this.#dispatch(new MockEvent(type, fields), this.#listenersOf(type));
  }

  /** Lets promise callbacks run after each listener, as browsers do. */
  fireInSteps(type, page) {
    const event = new MockEvent(type);
    for (const listener of this.#listenersOf(type)) page.post(0, () => this.#call(listener, event));
  }

  /** Firefox's connection calls its `on...` handlers only for its own events. */
  dispatchEvent(event) {
    const listeners = this.#listenersOf(event.type);
    this.#dispatch(event, this.page?.host.isFirefox ? listeners.slice(0, -1) : listeners);
  }

  #dispatch(event, listeners) {
    for (const listener of listeners) this.#call(listener, event);
  }
}

class MockChannel extends Target {
  readyState = 'connecting';
  bufferedAmount = 0;
  /** The data of every `message` event, whether or not anybody has listened. */
  arrived = [];

  constructor(owner, label, options) {
    super();
    Object.assign(this, { owner, label }, options);
    owner.channels.push(this);
  }

  send(data) {
    check(this.readyState === 'open', 'the channel is not open');
    check(typeof data === 'string' || data.length <= MESSAGE_MAX_BYTES, 'the message is too large');
    this.bufferedAmount += data.length;
    this.owner.peakBufferedBytes = Math.max(this.owner.peakBufferedBytes, this.bufferedAmount);
    this.owner.packets.push((other) => {
      const threshold = this.bufferedAmountLowThreshold, wasAbove = this.bufferedAmount > threshold;
      this.bufferedAmount -= data.length;
      if (wasAbove && this.bufferedAmount <= threshold)
        this.owner.post(() => this.fire('bufferedamountlow'));
      other.post(() => {
        this.twin.arrived.push(data);
        this.twin.fire('message', { data });
      });
    });
  }

  close() {
    if (this.readyState.startsWith('clos')) return;
    this.readyState = 'closing';
    if (!this.isAnnounced) return this.finish();
    this.owner.packets.push((other) => {
      this.twin.open();
      this.twin.finish();
      other.packets.push(() => this.finish());
    });
  }

  finish(isAborted = false) {
    this.owner.page.post(0, () => {
      if (this.isFinished) return;
      this.isFinished = true;
      this.readyState = 'closed';
      if (isAborted) this.fire('error');
      this.fire('close');
    });
  }

  /* Like a browser, opens the channel without waiting for the other side. With `opensLate`, the
   * other side's first messages overtake the event, as they may in Chromium. */
  announce() {
    if (this.readyState !== 'connecting') return;
    this.isAnnounced = true;
    this.open(this.owner.page.host.opensLate ? 10 * TICK_MS : 0);
    this.owner.packets.push((other) => {
      this.twin = new MockChannel(other, this.label, { twin: this, protocol: this.protocol,
                                                       readyState: 'open', isAnnounced: true });
      other.post(() => other.fire('datachannel', { channel: this.twin }));
    });
  }

  open(ms = 0) {
    if (this.readyState !== 'connecting') return;
    this.owner.post(() => {
      if (this.readyState !== 'connecting') return;
      this.readyState = 'open';
      if (ms > 0) this.fireInSteps('open', this.owner.page);
      else this.fire('open');
    }, ms);
  }
}

export class MockConnection extends Target {
  signalingState = 'stable';
  connectionState = 'new';
  iceGatheringState = 'new';
  remoteDescription = null;
  channels = [];
  packets = [];
  peakBufferedBytes = 0;
  senders = [];
  relays = new Set(); /* every TURN URL on which this connection has an allocation */
  foundAt = new Map(); /* by candidate */
  #id;
  #servers;
  #version = 0;
  #created = null; /* the text of the last createOffer() */
  #local = null;
  #sections = []; /* the negotiated media sections */
  #ownSections = [];
  #sending = new Set(); /* the own sections whose track has not been removed */
  #received = new Map(); /* by section, the fields of its `track` event */
  #generation = null;
  #remote = null; /* the other side's generation */
  #wantsRestart = false;
  #isAnsweringRestart = false;
  #isNeedReported = false;
  #operations = Promise.resolve();
  #path = null;
  #partner = null;
  #state = 'new';
  #silentMs = 0;
  #checkedMs = 0;

  constructor(page, configuration) {
    super();
    this.page = page;
    this.world = page.host.world;
    this.#id = this.world.nextId();
    this.setConfiguration(configuration);
    this.world.connections.add(this);
  }

  post(run, ms = 0) {
    this.page.post(ms, () => this.signalingState !== 'closed' && run());
  }

  get iceConnectionState() {
    return this.connectionState === 'connecting' ? 'checking' : this.connectionState;
  }

  get localDescription() {
    const lines = this.#generation?.candidates.map((candidate) => `a=${candidate}\r\n`);
    return this.#local && { type: this.#local.type, sdp: this.#local.sdp + lines.join('') };
  }

  setConfiguration({ iceServers = [] } = {}) {
    this.#servers = iceServers.flatMap(({ urls }) => urls);
  }

  createDataChannel(label, options) {
    check(this.signalingState !== 'closed', 'the connection is closed');
    const channel = new MockChannel(this, label, options);
    if (this.#partner) channel.announce();
    this.#addSection('application');
    return channel;
  }

  addTransceiver(track, { streams = [] } = {}) {
    const mid = this.world.nextId();
    const section = [track.kind ?? track, mid, ...streams.map(({ id }) => id)].join(' ');
    const sender = { section, track, replaceTrack: async (next) => { sender.track = next; } };
    this.#sending.add(section);
    this.#addSection(section);
    this.senders.push(sender);
    return { mid, sender };
  }

  /* A track's section has one sender, and is never reused. Its `mid` is the received track's ID. */
  addTrack({ kind }) {
    return this.addTransceiver(kind).sender;
  }

  removeTrack(sender) {
    sender.track = null;
    this.#sending.delete(sender.section);
    this.#reportNeed();
  }

  getTransceivers() {
    return [...new Set([...this.#sections, ...this.#ownSections])]
      .filter((section) => section !== 'application')
      .map((section) => ({ sender: { replaceTrack: async () => {} },
                           currentDirection: this.#sections.includes(section) || null }));
  }

  restartIce() {
    this.#wantsRestart = !this.page.ignoresRestarts;
    this.#reportNeed();
  }

  close() {
    if (this.signalingState === 'closed') return;
    /* The other side learns of this from a single packet, which may be lost. */
    if (this.#carriesData && (this.world.random() < 0.5 || this.page.closesReliably))
      for (const channel of this.#partner.channels) channel.finish(true);
    this.signalingState = this.connectionState = 'closed';
    this.world.connections.delete(this);
    for (const { track } of this.#received.values()) track.readyState = 'ended';
    for (const channel of this.channels) {
      channel.readyState = 'closed';
      channel.finish();
    }
  }

  /* --- Signalling states --------------------------------------------------------------------- */

  #addSection(section) {
    this.#ownSections.push(section);
    this.#reportNeed();
  }

  #reportNeed() {
    this.#chain(() => {
      const isNeeded = this.#wantsRestart
        || this.#ownSections.some((section) => !this.#sections.includes(section)
          || !this.#local.sdp.includes(this.#textOf(section)));
      if (!isNeeded || this.#isNeedReported || this.signalingState !== 'stable') return;
      this.#isNeedReported = true;
      this.fire('negotiationneeded');
    });
  }

  /* Operations run one at a time, and never settle once the connection is closed. */
  #chain(run) {
    const result = this.#operations
      .then(() => new Promise((resolve) => this.post(resolve, 10 * this.world.random()))).then(run);
    this.#operations = result.catch(() => {});
    return result;
  }

  #textOf(section) {
    if (section === 'application') return 'm=application';
    if (!this.#ownSections.includes(section)) return mediaText(section, 'recvonly');
    return mediaText(section, this.#sending.has(section) ? 'sendonly' : 'inactive');
  }

  #describe(type, sections, restarts) {
    const ufrag = restarts || !this.#generation ? this.world.nextId() : this.#generation.ufrag;
    const author = this.page.host.isFirefox ? 'mozilla' : '-';
    const lines = ['v=0', `o=${author} ${this.#id} ${++this.#version} IN IP4 127.0.0.1`,
                   `a=fingerprint:${this.#id}`, ...sections.map((section) => this.#textOf(section)),
                   `a=ice-ufrag:${ufrag}`, ''];
    return { type, sdp: lines.join('\r\n') };
  }

  #createOffer(restarts) {
    const offer = this.#describe('offer', [...new Set([...this.#sections, ...this.#ownSections])],
                                 restarts || this.#wantsRestart);
    this.#created = offer.sdp;
    return offer;
  }

  createOffer({ iceRestart } = {}) {
    return this.#chain(() => this.#createOffer(iceRestart));
  }

  #createAnswer() {
    const sections = valuesOf(this.remoteDescription.sdp, 'm=');
    const answer = this.#describe('answer', sections, this.#isAnsweringRestart);
    this.#created = answer.sdp;
    return answer;
  }

  createAnswer() {
    return this.#chain(() => this.#createAnswer());
  }

  setLocalDescription(given) {
    return this.#chain(() => {
      const isAnswer = this.signalingState === 'have-remote-offer';
      check(given?.type !== 'rollback', 'rollback');
      check(!given || (isAnswer === (given.type === 'answer') && given.sdp === this.#created),
            'not the last created description');
      this.#local = given ?? (isAnswer ? this.#createAnswer() : this.#createOffer());
      const [ufrag] = valuesOf(this.#local.sdp, 'a=ice-ufrag:');
      this.isOfferingRestart = ufrag !== this.#generation?.ufrag;
      if (this.isOfferingRestart) this.#gather(ufrag);
      if (isAnswer) this.#becomeStable();
      else this.signalingState = 'have-local-offer';
    });
  }

  setRemoteDescription({ type, sdp }) {
    return this.#chain(() => {
      const sections = valuesOf(sdp, 'm='), [ufrag] = valuesOf(sdp, 'a=ice-ufrag:');
      const restarts = ufrag !== this.#remote?.ufrag;
      check(ufrag, 'malformed description');
      if (type === 'offer') {
        check(this.signalingState === 'stable', 'rollback');
        check(this.#sections.every((one, i) => one === sections[i]), 'sections were removed');
      } else {
        check(this.signalingState === 'have-local-offer', 'answer without an offer');
        check(`${sections}` === `${valuesOf(this.#local.sdp, 'm=')}`, 'answer to another offer');
        check(!restarts || this.isOfferingRestart, 'the answer restarts ICE');
      }
      this.remoteDescription = { type, sdp };
      if (restarts) this.#remote = { ufrag, candidates: new Set() };
      for (const candidate of valuesOf(sdp, 'a=candidate:')) this.#remote.candidates.add(candidate);
      this.#isAnsweringRestart = restarts;
      if (type === 'answer') this.#becomeStable();
      else this.signalingState = 'have-remote-offer';
      for (const section of sections)
        if (!this.#received.has(section) && sdp.includes(mediaText(section, 'sendonly')))
          this.#receiveTrack(section);
    });
  }

  #receiveTrack(section) {
    const [kind, mid, ...streamIds] = section.split(' ');
    const track = { id: mid, kind, readyState: 'live' }, streams = streamIds.map((id) => ({ id }));
    this.#received.set(section, { track, transceiver: { mid }, streams });
    this.fire('track', this.#received.get(section));
  }

  #becomeStable() {
    this.signalingState = 'stable';
    this.#sections = valuesOf(this.#local.sdp, 'm=');
    this.#created = null;
    this.#isNeedReported = false;
    this.#reportNeed();
    if (this.page.host.isFirefox && this.#path) this.#failWithoutCandidate(this.#remote);
  }

  #failWithoutCandidate(remote) {
    this.post(() => {
      if (remote !== this.#remote || this.knowsCandidate) return;
      this.connectionState = 'failed';
      for (const channel of this.channels) channel.finish();
    }, FIREFOX_GRACE_MS);
  }

  /** True if it has a candidate of the other side's latest generation. */
  get knowsCandidate() {
    return [...this.#remote.candidates].some((one) => one.startsWith(`${this.#remote.ufrag} `));
  }

  /* --- ICE generations ----------------------------------------------------------------------- */

  #gather(ufrag) {
    const { network } = this.page.host, { world } = this;
    const generation = this.#generation = { ufrag, network, candidates: [] };
    const relays = this.#servers.filter((url) => url.startsWith('turn'));
    const routes = ['direct', ...relays.filter((url) => !world.deadRelays.includes(url))];
    const { found, isComplete } = this.page.host.gather?.(this.#servers) ?? {
      found: routes.map((route) => [1 + world.gatheringMs * world.random(), route]),
      isComplete: routes.length > relays.length,
    };
    for (const url of relays) this.relays.add(url);
    this.#wantsRestart = false;
    this.iceGatheringState = 'gathering';
    for (const [ms, route] of found)
      this.post(() => {
        if (generation !== this.#generation) return;
        const json = { candidate: `candidate:${ufrag} ${route}`, sdpMid: '0',
                       usernameFragment: ufrag };
        generation.candidates.push(json.candidate);
        this.foundAt.set(json.candidate, world.clock?.now);
        this.fire('icecandidate', { candidate: { ...json, toJSON: () => json } });
        if (generation.candidates.length < found.length || !isComplete) return;
        this.iceGatheringState = 'complete';
        this.fire('icecandidate', { candidate: null });
      }, ms);
  }

  async getStats() {
    const candidateType = this.world.needsRelay ? 'relay' : 'host';
    return [{ id: 'pair', selected: true, localCandidateId: 'local' },
            { id: 'local', candidateType }];
  }

  addIceCandidate({ candidate }) {
    return this.#chain(() => {
      check(this.#remote, 'no remote description');
      this.#remote.candidates.add(candidate.slice('candidate:'.length));
    });
  }

  /* Returns the routes of the other side's current generation that this side knows. */
  #routesTo(other) {
    const { ufrag, network } = other.#generation ?? {};
    if (!ufrag || this.#remote?.ufrag !== ufrag || network !== other.page.host.network) return [];
    return [...this.#remote.candidates].filter((one) => one.startsWith(`${ufrag} `));
  }

  #findPath() {
    for (const other of this.world.connections) {
      if (other.#generation?.ufrag !== this.#remote?.ufrag) continue; /* only saves time */
      const routes = [this.#routesTo(other), other.#routesTo(this)];
      if (routes.some((list) => list.length === 0) || !other.page.host.isUp) continue;
      if (this.world.needsRelay && !routes.flat().some((one) => one.includes('turn'))) continue;
      if (this.world.checkMs && (this.#checkedMs += TICK_MS) < this.world.checkMs) continue;
      const ends = [this, other];
      this.#path = other.#path = ends.map((end) => ({ end, network: end.page.host.network }));
      if (this.#partner || other.#partner) return;
      [other.#partner, this.#partner] = ends;
      for (const end of ends) end.#setState('connected');
      for (const channel of ends.flatMap((end) => end.channels)) channel.announce();
    }
  }

  get #hasPath() {
    return this.#path && isReachable(this.#path[0]) && isReachable(this.#path[1]);
  }

  get #carriesData() {
    return this.#hasPath && this.#path.some(({ end }) => end === this.#partner);
  }

  /* As in Chromium, the checks start first, and a further candidate starts them again. */
  get #isRefused() {
    return this.page.host.isIpv6Only && !this.#path && this.#state !== 'new'
      && this.#generation?.candidates.some((one) => one.includes(' typ relay'))
      && [...this.#remote.candidates].every((one) => one.includes(' typ host'));
  }

  #setState(state) {
    if (state === this.#state) return;
    this.#state = state;
    this.post(() => {
      this.connectionState = state;
      this.fire('iceconnectionstatechange');
      this.fire('connectionstatechange');
    });
  }

  /** Returns true if there is nothing to do. */
  tick() {
    const { host } = this.page;
    if (host.isAsleep || !this.#remote?.candidates.size && !this.#path) return true;
    if (this.#state === 'connected' && this.#silentMs === 0 && this.packets.length === 0
        && this.#hasPath) return true;
    if (!this.#hasPath && host.isUp) this.#findPath();
    this.#silentMs = this.#hasPath ? 0 : this.#silentMs + TICK_MS;
    if (this.#silentMs === 0) this.#setState('connected');
    else if (this.#silentMs >= FAILED_MS || this.#isRefused) this.#setState('failed');
    else if (!this.#path) this.#setState('connecting');
    else if (this.#silentMs >= DISCONNECTED_MS) this.#setState('disconnected');
    if (this.#carriesData)
      for (const deliver of this.packets.splice(0, this.world.packetsPerTick ?? 1))
        deliver(this.#partner);
    return false;
  }
}
