// SPDX-License-Identifier: Apache-2.0
/* rtc.js - WebRTC connections between peers, which exchange the handshake as messages
 *
 * Implements the W3C's "perfect negotiation": each side may send an offer at any time, and if two
 * offers collide, the peer with the smaller id withdraws its own. See docs/reference/webrtc.md,
 * "Signalling protocol", for the messages. */
import { AuroraError, isNodeFault } from './error.js';
import { hexOf } from './identity.js';
import { clearTimer, setTimer } from './timers.js';

/* How long to wait for a broken connection to recover, for example when a laptop changes
 * networks. */
const RECOVER_MS = 30000;
/* Reasons in `end` messages that have their own error codes. All releases of both client libraries
 * send these words, so they must not change. */
const END_CLOSED = 'closed';
const END_NO_PATH = /(^|: )no network path to /;

/* Requests the list of STUN and TURN servers from a node. */
export async function serversOf(client) {
  try {
    const answer = await client.get('/v1/ice');
    return { servers: answer.ice_servers ?? [], why: answer.no_turn_because };
  } catch (error) {
    /* Continue without servers: peers on the same network can still connect. */
    return { servers: [], why: error.message };
  }
}

/** One RTCPeerConnection with a peer, and its channels. */
export class Call {
  connection;
  #client;
  #channels = new Set();
  #isOffering = false;
  #isIgnoring = false;
  #end;
  /** Resolves when the call ends. Race every RTCPeerConnection operation against this promise: once
   * the connection is closed, the operation's own promise never settles. */
  over = new Promise((resolve) => { this.#end = resolve; });
  isOver = false;
  /** The error that ended the call, or null if a newer call has replaced it.
   * @type {AuroraError | null} */
  why = null;
  #wasConnected = false;
  #recovery = null;

  /** @param {import('./client.js').DiscoveryClient} client */
  constructor(client, peerId, session, ice) {
    this.#client = client;
    this.peerId = peerId;
    this.session = session;
    this.ice = ice;
    /* Compare the ids as UTF-8 bytes, so that clients in all languages agree on the order. */
    const [own, other] = [client.peerId, peerId].map((id) => hexOf(new TextEncoder().encode(id)));
    this.givesWay = own < other;
    /** True once an offer has been answered, by us or by the other peer. */
    this.isAnswered = false;
    this.connection = new RTCPeerConnection({ iceServers: ice.servers });
    this.connection.onnegotiationneeded = () => this.#offer();
    this.connection.onicecandidate = ({ candidate }) => {
      if (candidate?.candidate) this.#say(() => ({ candidate: candidate.toJSON() }));
    };
    this.connection.ondatachannel = ({ channel }) => this.#offered(channel);
    this.connection.onconnectionstatechange = () => this.#changed();
  }

  /* --- Signalling messages ------------------------------------------------------------------- */

  /* Sends a signalling message, and retries once if the node fails. Calls what() for each attempt,
   * so that the message includes all ICE candidates found so far. Throws if heartbeats are off,
   * because sending would turn them on again. */
  async #say(what) {
    const say = async () => {
      if (!this.#client.isHeartbeating) throw new AuroraError('aborted', 'no longer registered');
      await this.#client.send(this.peerId, { rtc: { session: this.session, ...what() } });
    };
    try {
      await say().catch((error) => (isNodeFault(error) ? say() : Promise.reject(error)));
    } catch (error) {
      if (!this.#wasConnected || error.code === 'unknown-peer') this.end(error, false);
    }
  }

  /** Sends the current description (again), in case the other peer has missed it. */
  repeat() {
    const { localDescription } = this.connection;
    if (localDescription) this.#say(() => ({ description: this.connection.localDescription }));
  }

  async #offer() {
    this.#isOffering = true;
    try {
      await this.connection.setLocalDescription();
      this.repeat();
    } catch (error) {
      this.end(error);
    }
    this.#isOffering = false;
  }

  async hear({ description, candidate }) {
    if (description) await this.#described(description);
    else if (candidate && !this.#isIgnoring)
      /* Ignore errors, since other candidates may work. */
      await this.connection.addIceCandidate(candidate).catch(() => {});
  }

  async #described(description) {
    const { connection } = this;
    const isOffer = description.type === 'offer';
    /* Ignore a duplicate answer. */
    if (!isOffer && connection.signalingState !== 'have-local-offer') return;
    const isCrossing = isOffer && (this.#isOffering || connection.signalingState !== 'stable');
    this.#isIgnoring = isCrossing && !this.givesWay;
    if (this.#isIgnoring) return;
    await connection.setRemoteDescription(description); /* this also withdraws our own offer */
    this.isAnswered = true;
    if (!isOffer) return;
    await connection.setLocalDescription();
    this.repeat();
  }

  /* --- Data channels ------------------------------------------------------------------------- */

  #keep(channel) {
    channel.binaryType = 'arraybuffer';
    /* connect() returns only the channel, and its caller may want to add audio or video. */
    channel.connection = this.connection;
    this.#channels.add(channel);
    channel.addEventListener('close', () => {
      this.#channels.delete(channel);
      if (this.#channels.size === 0) this.end();
    });
  }

  #offered(channel) {
    this.#keep(channel);
    const { connection, peerId } = this;
    const tell = () => this.#client.emit('connection', { peerId, channel, connection });
    if (channel.readyState === 'open') tell();
    else channel.addEventListener('open', tell, { once: true });
  }

  /** @param {string} label @returns {RTCDataChannel} which is not open yet */
  open(label) {
    const channel = this.connection.createDataChannel(label);
    this.#keep(channel);
    return channel;
  }

  /** Handles a timeout of connect(): closes the channel, but keeps a connection that is already
   * established. */
  giveUp(channel, timeoutMs) {
    const error = this.isAnswered ? this.#noPath() : new AuroraError(
      'timeout', `${this.peerId} did not respond in ${timeoutMs} ms: its page may be busy, or ` +
      'suspended in a background tab');
    if (this.#wasConnected) channel.close();
    else this.end(error);
    return error;
  }

  #noPath() {
    const urls = this.ice.servers.flatMap((server) => server.urls);
    const relay = urls.find((url) => /^turns?:/.test(url));
    const advice = relay ? `the TURN relay ${relay} also failed`
      : `add a TURN server, see docs/addons/webrtc.md${this.ice.why ? ` (${this.ice.why})` : ''}`;
    return new AuroraError('no-path', `no network path to ${this.peerId}: ${advice}`);
  }

  /* --- Connection state ---------------------------------------------------------------------- */

  #changed() {
    const { connectionState } = this.connection;
    if (connectionState === 'connected') {
      this.#wasConnected = true;
      clearTimer(this.#recovery);
      this.#recovery = null;
    } else if (connectionState === 'failed' && !this.#wasConnected) this.end(this.#noPath());
    else if (connectionState === 'failed' || connectionState === 'disconnected') this.restart();
  }

  /** Searches for a new network path (ICE restart). The channels stay open. */
  async restart() {
    if (!this.#wasConnected || this.isOver) return;
    this.#recovery ??= setTimer(() => {
      this.#recovery = null;
      if (this.connection.connectionState !== 'connected') this.end(this.#noPath());
    }, RECOVER_MS);
    this.ice = await serversOf(this.#client); /* the old TURN credentials may have expired */
    if (this.isOver) return;
    this.connection.setConfiguration({ iceServers: this.ice.servers });
    this.connection.restartIce();
  }

  /** Closes the connection without notifying the other peer. */
  close() {
    this.isOver = true;
    this.#end();
    clearTimer(this.#recovery);
    this.connection.close();
  }

  /** Handles the other peer's `end` message. @param {string} reason */
  endedByPeer(reason) {
    const code = reason === END_CLOSED ? 'unavailable' : 'refused';
    this.end(END_NO_PATH.test(reason) ? this.#noPath()
      : new AuroraError(code, `${this.peerId}: ${reason}`), false);
  }

  /** Ends the call, and notifies the other peer unless `isTold` is false.
   * @param {AuroraError} [error] what a pending connect() throws */
  end(error, isTold = true) {
    if (this.isOver) return;
    const rtc = { session: this.session, end: error?.message ?? END_CLOSED };
    /* If this fails, the other peer will notice that the connection has closed. */
    if (isTold) this.#client.tell(this.peerId, { rtc });
    this.why = error ?? new AuroraError('aborted', `${this.peerId}: closed`);
    this.close();
  }
}
