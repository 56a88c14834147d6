// SPDX-License-Identifier: Apache-2.0
/* negotiation.js - the state machine that sets up one RTCPeerConnection, and keeps it working */
import { CandidateBatches, isFirstOfType } from './candidates.js';
import { repeatIgnoredRestarts } from './ignored_restarts.js';
import { compress, decompress } from './sdp_compression.js';
import { AuroraError, droppedError, isNodeFault, oldPeerError } from '../base/error.js';
import { BudgetError, SignalBudget } from './signal_budget.js';
import { END_CLOSED, END_NEGOTIATION_FAILED, END_NO_PATH, END_UNKNOWN_SESSION, TEXT_MAX_CHARS,
         announcement, candidatesOf, isPeerAway, resolveExtensionIds, summarize, winsCollision,
         withCheckPriority, withRole } from './signals.js';
import { answerProvisionally, setServers } from './spare_connection.js';
import { NamedTimers } from '../base/timers.js';
import { directionsOf, isLarge, isRefusal, recordStreams, reportTrackError } from './tracks.js';

/* How long a first description waits for its first candidate, which would need a message. */
const GATHERING_MS = 150;
/* How long the caller waits for a path, before it tries more relays. This counts from the answer,
 * and again from the other side's first reflexive candidate and its first relay. */
const PATH_MS = { none: 1250, one: 2000 };
/* The first delays before messages are repeated, after a delivery and after a failure. */
const REPEAT_MS = 2000;
const RETRY_MS = 500;
const BACKOFF_FACTOR = 1.3;
const BACKOFF_MAX_MS = 15000;
/* These span over a minute. A node notices much sooner that it delivers to a dead connection. */
const DELIVERIES_MAX = 10;
/* After this many deliveries without an answer, the other side probably ignores the offer. */
const IGNORED_DELIVERIES = 3;
/* How long an interrupted connection may search for a path: in total, and for each ICE restart. */
const RECOVERY_MS = 30000;
const RESTART_MS = 6000;
/* How soon after an interruption a node's response can prove that the peer has gone. A node holds a
 * message for 5 s. A later response may be about a peer whose lease has expired in the outage. */
const PROOF_MS = 7000;
/* In an ICE restart with Firefox, how long candidates are awaited and repeated. This allows for
 * three repetitions, and bounds the delay of a restart that can work without candidates. */
const CANDIDATES_MS = 10000;
/* How long other candidates are awaited if the relay has refused the first ones. Chromium gives up
 * an unanswered check after 15 s, so that failure still ends a session at once. */
const REFUSAL_MS = 10000;
/* When an unanswered change of tracks is reported, and how often the next change is looked for. */
const ANSWER_MS = 30000;
const TRACKS_POLL_MS = 1000;
/* Closing a connection would overtake the reason, which passes through the nodes. */
const REASON_MS = 1000;
const LOST_ADVICE = 'the connection was lost; a side may be offline, suspended or too busy';
const OFFLINE_ADVICE = 'this machine has no network that WebRTC may use; connect it to one';

/**
 * @typedef {import('./signals.js').Description} Description
 * @typedef {import('./signals.js').Signal} Signal
 *
 * @typedef {object} Environment
 * @property {import('./trust.js').CallTrust} transport
 * @property {typeof import('../base/timers.js').systemTimers} timers
 * @property {(configuration: RTCConfiguration) => RTCPeerConnection} createConnection
 * @property {import('./ice_servers.js').IceServers} servers
 *
 * @typedef {{peerId: string, session: string, isCaller: boolean,
 *   relays: import('./signals.js').Relays}} SessionOptions
 */

/**
 *     queued --> connecting --> connected <--> interrupted        any state --> ended
 *
 * The rule: a session works or ends, whatever happens to its messages.
 *
 * 1. The sides complete one round of offer and answer at a time. An offer is repeated until it is
 *    answered, and a repeated offer gets the same answer. Candidates are repeated until there is a
 *    path. All repetition stops after DELIVERIES_MAX.
 * 2. Of two crossing offers, the caller's wins. An offer after the first is applied only with its
 *    answer, so dropping it needs no rollback, after which Chromium rejects Firefox's offers.
 * 3. A connection that loses its path restarts ICE with all relays, for up to RECOVERY_MS. The
 *    caller responds to the other side's restart with its own, because Firefox gives the offerer
 *    control of ICE, whereas Chromium leaves it with the caller.
 * 4. A message that cannot be sent never ends a connection that has a path. The application gets
 *    an `error` event instead. A description that is too large is given up, and others repeated.
 * 5. A connection never outlives its other half, which its fingerprint identifies. But a protected
 *    call ignores other connections' descriptions, which a node may have obtained itself.
 * 6. The callee's application gets the connection with the first channel. An offer that overtakes
 *    that channel waits for it, or the application would miss the offer's `track` events.
 * 7. Firefox ends the call if a restart finds no path, even while the old path works, and allows
 *    only 5 s for the other side's first candidate. So it applies the answer only once it has that
 *    candidate, and both sides repeat their candidates although they have a path. Chromium
 *    repeats a restart whose path it has ranked below the old one (ignored_restarts.js).
 * 8. A relay refuses private addresses. If that leaves no candidate pair, as on an IPv6-only
 *    network, Chromium reports `failed`, but continues with the next candidate. So does a session.
 */
export class Negotiation {
  /** @type {'queued' | 'connecting' | 'connected' | 'interrupted' | 'ended'} */
  state = 'queued';
  /** Null until the servers are known. @type {RTCPeerConnection} */
  connection = /** @type {any} */ (null);
  /** The other side's last accepted description. @type {Description | null} */
  remoteDescription = null;
  /** What the other side has announced. @type {string[]} */
  peerFeatures = [];
  /** Why the session has ended. @type {AuroraError | null} */
  error = null;
  /** True if it has ended because one side has dropped it, so that a new one may well work. */
  isAbandoned = false;
  /** True if it has ended, but its connection stays open until the reason has arrived. */
  isLingering = false;

  #environment;
  #onChange;
  #timers;
  #batches;
  #resume = () => {};
  /** Operations on the connection, which run one at a time. @type {Promise<void>} */
  #tasks = new Promise((resolve) => { this.#resume = () => resolve(undefined); });
  #completedRounds = 0;
  #remoteRole = ''; /* in DTLS, as the first round has decided */
  #needsOffer = false;
  #needsRestart = false;
  /** Our unanswered offer. @type {Signal | null} */
  #offer = null;
  #awaitsChannel;
  /** The offer that waits for the first channel. @type {Signal | null} */
  #heldOffer = null;
  /** Our answer, if it completed the last round. @type {Signal | null} */
  #answer = null;
  /** The last round's candidates that its description lacks. @type {Signal[]} */
  #candidates = [];
  /** Of the other side's candidates. @type {Set<string>} */
  #peerTypes = new Set();
  /** Set while a description waits for a candidate. @type {(() => void) | null} */
  #finishGathering = null;
  #budget = new SignalBudget();
  /** Set while a restart waits for the other side's candidate. @type {(() => void) | null} */
  #onQueued = null;
  /** Messages whose last transmission has failed. @type {WeakSet<Signal>} */
  #unsent = new WeakSet();
  #offeredDirections = '';
  /** The streams that addTrack() got since our last offer. @type {Map<RTCRtpSender, any[]>} */
  #addedStreams = new Map();
  /** Undefined until the other side's first description. @type {boolean | undefined} */
  #peerDecompresses;
  /** Keeps later messages behind one that is being compressed. @type {Promise<Signal>} */
  #encoding = Promise.resolve({ session: '' });
  /** @type {AuroraError | null} */
  #sendError = null;
  #deliveryCount = 0;
  #failureCount = 0;
  /** True if the nodes have had no connection to the peer since the interruption began. */
  #isPeerAway = false;
  #hasConnected = false;
  /** True while our first description has no candidate, as on a machine with only loopback. */
  #isOffline = false;

  /** @param {Environment} environment @param {SessionOptions} options
   * @param {() => void} onChange called when a public property may have changed */
  constructor(environment, { peerId, session, isCaller, relays }, onChange) {
    this.#environment = environment;
    this.#onChange = onChange;
    this.#timers = new NamedTimers(environment.timers);
    this.peerId = peerId;
    this.session = session;
    this.isCaller = isCaller;
    this.#awaitsChannel = !isCaller;
    this.relays = relays;
    this.winsCollision = winsCollision(environment.transport.ownId(), peerId);
    this.#batches = new CandidateBatches(this, this.#timers, (candidate) => {
      this.#candidates.push({ session, candidate });
      this.#transmit(this.#candidates.slice(-1));
    });
    const { servers } = environment;
    this.#enqueue(() => (relays === 'none' ? servers.awaitProbe() : servers.refresh()));
    this.#enqueue(() => this.#createConnection());
  }

  /** Creates the connection, and handles the messages that have arrived so far. */
  start() {
    this.state = 'connecting';
    this.#resume();
  }

  /** @param {() => any} task is skipped if the session has ended by then */
  #enqueue(task) {
    this.#tasks = this.#tasks.then(() => this.state !== 'ended' && task())
      .catch((cause) => this.fail(cause));
  }

  #createConnection() {
    const { servers } = this.#environment;
    if (this.isCaller && !servers.omitsAny(this.relays)) this.relays = undefined;
    const connection = servers.createConnection(this.relays);
    /* The connection's `on...` handlers belong to the application. */
    connection.addEventListener('negotiationneeded', () => {
      this.#needsOffer = true;
      this.#enqueue(() => this.#offerIfNeeded());
    });
    connection.addEventListener('icecandidate', ({ candidate }) => this.#onCandidate(candidate));
    connection.addEventListener('connectionstatechange', () => this.#onConnectionState());
    repeatIgnoredRestarts(this, connection, this.#timers);
    recordStreams(connection, this.#addedStreams);
    this.connection = connection;
    this.#onChange();
  }

  /* --- Rounds (rules 1, 2, 5, 6 and 7) ------------------------------------------------------- */

  /** @param {Signal} signal */
  receive(signal) {
    const { description, round, failed, end } = signal;
    if (end !== undefined) {
      this.#onPeerEnd(end);
      return;
    }
    /* No signature covers these hints, so a node could repeat the description with other ones. */
    if (round === 1 && this.#peerDecompresses === undefined) {
      this.#peerDecompresses = Boolean(signal.compression);
      this.peerFeatures = signal.features ?? [];
    }
    try {
      this.#budget.addWaiting(signal);
    } catch (error) {
      /* A node must not end a protected call by repeating genuine signals. */
      if (!(this.#hasConnected && this.#environment.transport.isProtected)) this.fail(error);
      return;
    }
    this.#onQueued?.();
    this.#enqueue(async () => {
      this.#budget.removeWaiting(signal);
      if (description) await this.#onDescription(await decompress(description), round);
      else if (failed && failed === this.#offer?.round) this.#onTooLarge(this.#offer);
      else for (const candidate of candidatesOf(signal)) await this.#addCandidate(candidate);
    });
  }

  /** @param {RTCIceCandidateInit} candidate may be unusable, or of another round */
  async #addCandidate(candidate) {
    this.#budget.addCandidate(candidate.candidate ?? '');
    const isWaiting = this.state === 'connecting' && this.#timers.has('path');
    if (isFirstOfType(this.#peerTypes, candidate) && isWaiting) this.#awaitPath();
    try {
      await this.#pass('addIceCandidate', candidate);
    } catch { /* another candidate may work */ }
  }

  /** Chromium records each place in the code that gives a connection candidates, but close() clears
   * only the last one. A second place would keep the page out of the back/forward cache.
   * @param {'addIceCandidate' | 'setRemoteDescription'} method @param {object} argument
   * @returns {Promise<void>} */
  #pass(method, argument) {
    return /** @type {any} */ (this.connection)[method](argument);
  }

  async #offerIfNeeded() {
    if (this.#offer || !(this.#needsOffer || this.#needsRestart)) return;
    const { session, relays } = this, round = this.#completedRounds + 1;
    if (round === 1) {
      await this.#describe((description) => {
        this.#offer = { session, description, round, relays, ...announcement() };
        this.repeat();
      });
      return;
    }
    const iceRestart = this.#needsRestart;
    if (iceRestart) await this.#addRelays();
    this.#offeredDirections = directionsOf(this.connection);
    this.#addedStreams.clear();
    const created = await this.connection.createOffer({ iceRestart });
    const sdp = resolveExtensionIds(created.sdp ?? '', this.connection.localDescription?.sdp ?? '');
    this.#offer = { session, description: { type: 'offer', sdp }, round };
    const offer = this.#offer;
    this.#timers.clear('tracks');
    this.#timers.set('answer', ANSWER_MS, () => this.#needsOffer && reportTrackError(
      this, offer, this.#sendError ?? new AuroraError('timeout', 'no answer')));
    this.repeat();
  }

  /** Applies our next description, and passes it on.
   * @param {(description: Description) => void} send */
  async #describe(send) {
    const gathering = this.#completedRounds === 0 && new Promise((resolve) => {
      this.#finishGathering = () => resolve(null);
      this.#timers.set('gathering', GATHERING_MS, this.#finishGathering);
    });
    const isProvisional = gathering && !this.isCaller && await answerProvisionally(this.connection);
    if (!isProvisional) await this.connection.setLocalDescription();
    await gathering;
    this.#timers.clear('gathering');
    this.#finishGathering = null;
    const { type, sdp } = /** @type {Description} */ (this.connection.localDescription);
    if (gathering) this.#isOffline = !sdp.includes('a=candidate:');
    /* At this line, aiortc gives up if it cannot resolve the browser's mDNS candidates. */
    send({ type: isProvisional ? 'answer' : type,
           sdp: sdp.replaceAll('a=end-of-candidates\r\n', '') });
    if (isProvisional) await this.connection.setLocalDescription();
  }

  /** @param {RTCIceCandidate | null} candidate null after the last one */
  #onCandidate(candidate) {
    if (candidate?.candidate) this.#isOffline = false;
    if (this.#finishGathering) this.#finishGathering();
    else if (candidate?.candidate) this.#batches.add(candidate.toJSON());
  }

  /** @param {Description} description @param {number | undefined} round */
  async #onDescription(description, round) {
    if (this.state === 'ended') return;
    const received = summarize(description), last = summarize(this.remoteDescription);
    const isOffer = description.type === 'offer', next = this.#completedRounds + 1;
    if (round === undefined) {
      const error = oldPeerError(this.peerId);
      if (next === 1) this.end(error, error.message);
    } else if (round < next) {
      if (isOffer && round === next - 1 && this.#answer)
        this.#transmit([this.#answer, ...this.#candidates]);
    } else if (next > 1 && received.fingerprint !== last.fingerprint) {
      if (received.fingerprint && !this.#environment.transport.isProtected)
        this.abandon(END_UNKNOWN_SESSION);
    } else if (!isOffer) {
      if (round === next && this.#offer) await this.#onAnswer(this.#offer, description);
    } else if (round > next || (this.#offer && this.isCaller)) this.repeat();
    else if (this.isCaller && received.ufrag !== last.ufrag && !this.#timers.has('tracks'))
      this.restart(); /* unless our offers are too large */
    else if (this.#awaitsChannel && received.ufrag === last.ufrag && next > 1)
      this.#heldOffer = { session: this.session, description, round };
    else await this.#onOffer(description);
  }

  /** The application has got a channel, and so the connection. */
  onChannelOpen() {
    if (this.#heldOffer) this.receive(this.#heldOffer);
    this.#awaitsChannel = false;
    this.#heldOffer = null;
  }

  /** @param {Description} offer */
  async #onOffer(offer) {
    const restarts = this.#beginRound(offer);
    if (restarts) await this.#addRelays();
    await this.#applyRemote(offer, restarts);
    this.#needsOffer = false; /* the connection reports again what this round does not cover */
    const round = this.#completedRounds + 1;
    /** @param {Description} description */
    const send = (description) => {
      this.#answer = { session: this.session, description, round };
      if (round === 1) Object.assign(this.#answer, announcement());
      this.#completeRound(restarts);
      this.#transmit([this.#answer]);
    };
    if (restarts && this.#isFirefox) {
      const { sdp = '' } = await this.connection.createAnswer();
      send({ type: 'answer', sdp });
      await this.#awaitCandidate(round);
      await this.connection.setLocalDescription({ type: 'answer', sdp });
    } else await this.#describe(send);
  }

  /** @param {Signal} offer @param {Description} answer */
  async #onAnswer(offer, answer) {
    const restarts = this.#beginRound(answer);
    if (offer.round !== 1) await this.connection.setLocalDescription(offer.description);
    for (const [sender, streams] of this.#addedStreams) sender.setStreams?.(...streams);
    this.#needsOffer = false;
    if (restarts && this.#isFirefox) await this.#awaitCandidate(this.#completedRounds + 1);
    await this.#applyRemote(answer, restarts);
    if (offer.relays) this.#awaitPath();
    this.#completeRound(restarts);
  }

  /** @param {Description} received @returns {boolean} whether the round restarts ICE */
  #beginRound(received) {
    const last = this.remoteDescription;
    const restarts = Boolean(last) && summarize(received).ufrag !== summarize(last).ufrag;
    this.#budget.addDescription(received.sdp, restarts);
    this.remoteDescription = received;
    this.#offer = this.#answer = null;
    this.#timers.clear('answer', 'tracks');
    if (!last) this.#batches.flush();
    if (restarts) {
      this.#needsRestart = false;
      this.#candidates = [];
      this.#batches.reset();
      if (this.#isFirefox || summarize(received).isFirefox)
        this.#timers.set('search', CANDIDATES_MS, () => {});
    }
    return restarts;
  }

  /** @param {Description} received @param {boolean} restarts */
  #applyRemote(received, restarts) {
    return this.#pass('setRemoteDescription',
                      restarts ? withRole(received, this.#remoteRole) : received);
  }

  get #isFirefox() {
    return summarize(this.connection.localDescription).isFirefox;
  }

  /** Waits until the other side has sent a candidate of this restart, or has begun a later round.
   * @param {number} restartRound */
  async #awaitCandidate(restartRound) {
    const { ufrag, hasCandidates } = summarize(this.remoteDescription);
    /** @param {Signal} signal */
    const isAwaited = (signal) => (signal.round ?? 0) > restartRound
      || candidatesOf(signal).some(({ usernameFragment }) => (usernameFragment ?? ufrag) === ufrag);
    await new Promise((resolve) => {
      this.#timers.set('candidate', CANDIDATES_MS, () => resolve(null));
      this.#onQueued = () =>
        (hasCandidates || [...this.#budget.waiting.keys()].some(isAwaited)) && resolve(null);
      this.#onQueued();
    });
    this.#timers.clear('candidate');
    this.#onQueued = null;
  }

  /** @param {boolean} hasRestarted */
  #completeRound(hasRestarted) {
    const { role } = summarize(this.#answer?.description ?? this.remoteDescription);
    this.#remoteRole ||= (role === 'active') === this.isCaller ? 'active' : 'passive';
    this.#completedRounds++;
    this.#deliveryCount = this.#failureCount = 0;
    if (hasRestarted) this.#scheduleRestart();
    this.#scheduleRepeat();
    this.#enqueue(() => this.#offerIfNeeded());
  }

  /* --- Repeating messages (rules 1 and 4) ---------------------------------------------------- */

  /** The messages that the other side may still need. */
  get #outstanding() {
    const signals = this.#offer ? [this.#offer] : [];
    /* While a restart waits, a repeated offer stays queued, and cannot replace a lost answer. */
    if (this.#answer && (this.#onQueued || this.#unsent.has(this.#answer)))
      signals.unshift(this.#answer);
    const isSearching = (!this.#hasPath || this.#timers.has('search')) && !this.#needsRestart;
    return [...signals, ...this.#candidates.filter((one) => isSearching || this.#unsent.has(one))];
  }

  /** Sends the outstanding messages now, because they have a new chance to arrive. */
  repeat() {
    this.#deliveryCount = this.#failureCount = 0;
    this.#transmitOutstanding();
  }

  async #transmitOutstanding() {
    const rounds = this.#completedRounds;
    this.#timers.clear('repeat');
    const isDelivered = await this.#transmit(this.#outstanding);
    if (rounds !== this.#completedRounds) return;
    if (isDelivered) this.#deliveryCount++;
    else this.#failureCount++;
    this.#onChange();
  }

  /** @param {Signal[]} signals @returns {Promise<boolean>} whether all were delivered */
  async #transmit(signals) {
    if (this.state === 'ended') return false;
    await Promise.all(signals.map(async (signal) => {
      const sent = await this.#encode(signal);
      if (this.state === 'ended') return;
      const error = await this.#environment.transport.send(this.peerId, sent)
        .then(() => null, (failure) => failure);
      this.#unsent[error ? 'add' : 'delete'](signal);
      if (!signal.description) return;
      if (error && this.#isFatal(error)) this.end(error);
      else if (error && isRefusal(error) && signal.round !== 1) {
        if (isLarge(sent)) this.#onTooLarge(signal);
        else reportTrackError(this, signal, error);
      }
      this.#sendError = error;
      this.#isPeerAway = this.#mayHaveExited && isPeerAway(error);
      this.#timers.clear('proof');
    }));
    if (!this.#timers.has('repeat')) this.#scheduleRepeat();
    return !signals.some((signal) => this.#unsent.has(signal));
  }

  /** @param {Signal} signal @returns {Promise<Signal>} */
  #encode(signal) {
    const sent = this.#isFirefox ? withCheckPriority(signal) : signal;
    const mayCompress = this.#peerDecompresses && signal.round !== 1;
    return this.#encoding = this.#encoding.then(() => (mayCompress ? compress(sent) : sent));
  }

  #scheduleRepeat() {
    const signals = this.#outstanding;
    this.#timers.clear('repeat');
    if (signals.length === 0 || this.#deliveryCount + 1 >= DELIVERIES_MAX) return;
    const delayMs = signals.some((signal) => this.#unsent.has(signal))
      ? RETRY_MS * BACKOFF_FACTOR ** this.#failureCount
      : REPEAT_MS * BACKOFF_FACTOR ** this.#deliveryCount;
    const jitter = 0.75 + this.#environment.timers.random() / 2;
    this.#timers.set('repeat', Math.min(delayMs, BACKOFF_MAX_MS) * jitter,
                     () => this.#transmitOutstanding());
  }

  get #mayHaveExited() {
    return this.#isPeerAway || this.#timers.has('proof');
  }

  /** @param {AuroraError} error why a description was not sent */
  #isFatal(error) {
    /* A peer that exits loses its path and its WebSocket together, and is then unregistered. One
     * that is merely offline expires too, but its node needs 20 s to give up its WebSocket. */
    if (this.state === 'interrupted') return error.code === 'unknown-peer' && this.#mayHaveExited;
    if (this.state !== 'connecting' || this.#hasPath) return false;
    /* The node has waited for the recipient's connection before each 503. */
    return !isNodeFault(error) || (error.status === 503 && this.#sendError?.status === 503);
  }

  /** @param {Signal} signal our description that is too large, or our offer whose answer is */
  #onTooLarge(signal) {
    this.#unsent.delete(signal);
    const notice = { session: this.session, failed: signal.round };
    if (signal === this.#answer) this.#environment.transport.notify(this.peerId, notice);
    if (signal === this.#offer) {
      this.#offer = null;
      this.#timers.clear('answer');
      this.#awaitTrackChange();
    }
    reportTrackError(this, signal, new AuroraError('too-large', 'a description is too large'));
  }

  /* Browsers fire no further `negotiationneeded` until a round is complete. */
  #awaitTrackChange() {
    this.#timers.set('tracks', TRACKS_POLL_MS, () => {
      if (directionsOf(this.connection) === this.#offeredDirections) this.#awaitTrackChange();
      else this.#enqueue(() => this.#offerIfNeeded());
    });
  }

  /* --- The network path (rules 3 and 8) ------------------------------------------------------ */

  get #hasPath() {
    return ['connected', 'completed'].includes(this.connection?.iceConnectionState);
  }

  /** More relays would not help while the node refuses our candidates. */
  #awaitPath(wasRefused = false) {
    this.#timers.set('path', PATH_MS[this.relays ?? 'one'], () => {
      const isRefused = this.#candidates.some((signal) => this.#unsent.has(signal));
      if (isRefused || wasRefused) this.#awaitPath(isRefused);
      else if (!this.#hasPath) this.#endWithoutPath();
    });
  }

  /** True if the path has failed, and the other side does not help to find another. */
  get isRestartIgnored() {
    return this.state === 'interrupted' && this.#offer !== null
      && this.#deliveryCount >= IGNORED_DELIVERIES;
  }

  #onConnectionState() {
    const { connectionState } = this.connection;
    if (this.state === 'ended') return;
    if (connectionState === 'connected') {
      this.state = 'connected';
      this.#hasConnected = true;
      this.#timers.clear('path', 'restart', 'refusal');
    } else if (this.state === 'connecting') {
      if (connectionState === 'connecting')
        this.#timers.set('refusal', REFUSAL_MS, () => this.#endIfFailed());
      if (!this.#mayBeRefused) this.#endIfFailed();
    } else if (this.state === 'connected') {
      this.state = 'interrupted';
      this.#isPeerAway = false;
      this.#timers.set('proof', PROOF_MS, () => {});
      this.#timers.set('path', RECOVERY_MS, () => this.#endWithoutPath());
      if (connectionState === 'connecting') this.#scheduleRestart(); /* one is under way */
      else this.restart();
    }
    this.#onChange();
  }

  /** True if a failure may only mean that our relay has refused the candidates so far. In Firefox,
   * a failure is final, and one with a path comes from DTLS. */
  get #mayBeRefused() {
    return this.#timers.has('refusal') && !this.#hasPath && !this.#isFirefox
      && summarize(this.connection.localDescription).hasRelay;
  }

  #endIfFailed() {
    if (this.connection.connectionState === 'failed') this.#endWithoutPath();
  }

  #scheduleRestart() {
    if (this.state === 'interrupted') this.#timers.set('restart', RESTART_MS, () => this.restart());
  }

  /** Searches for a new path, while the channels stay open. A caller without one starts again. */
  restart() {
    if (this.state === 'connecting' && this.isCaller && !this.#hasPath) this.abandon();
    if (this.state !== 'connected' && this.state !== 'interrupted') return;
    this.#needsRestart = true;
    if (this.#offer) this.repeat();
    else this.#enqueue(() => this.#offerIfNeeded());
  }

  async #addRelays() {
    const { servers } = this.#environment;
    await servers.refresh();
    setServers(this.connection, servers.select());
  }

  /* --- The end of the session ---------------------------------------------------------------- */

  noPathError() {
    let advice = this.#hasConnected ? LOST_ADVICE : this.#environment.servers.advice;
    /* A connection that may use only relays also lacks candidates if they fail. */
    if (this.#isOffline && this.connection.getConfiguration?.().iceTransportPolicy !== 'relay')
      advice = OFFLINE_ADVICE;
    return new AuroraError('no-path', `no network path to ${this.peerId}: ${advice}`);
  }

  /** @param {number} ms @returns {AuroraError} why there is no connection after that time */
  timeoutError(ms) {
    if (this.#completedRounds > 0) return this.noPathError();
    return this.#sendError ?? new AuroraError('timeout', `${this.peerId} did not respond in ` +
      `${ms} ms: its page may be busy, or suspended in a background tab`);
  }

  #endWithoutPath() {
    const error = this.noPathError();
    /* A session with more relays follows, and replaces this one without an `end`. */
    const hasSuccessor = this.state === 'connecting' && this.isCaller && this.relays;
    this.end(error, hasSuccessor ? undefined : error.message);
  }

  /** @param {string} reason */
  #onPeerEnd(reason) {
    const code = reason.startsWith(END_NEGOTIATION_FAILED) ? 'negotiation-failed' : 'refused';
    if (reason === END_UNKNOWN_SESSION) this.abandon();
    else if (reason === END_CLOSED) this.end(null);
    else if (END_NO_PATH.test(reason)) this.end(this.noPathError());
    else this.end(new AuroraError(code, `${this.peerId}: ${reason}`));
  }

  /** Ends the call with this code and reason on both sides.
   * @param {string} reason @param {string} [code] @param {unknown} [cause] */
  refuse(reason, code = 'refused', cause = undefined) {
    this.isLingering ||= this.state === 'connected';
    this.end(new AuroraError(code, `${this.peerId}: ${reason}`, { cause }), reason);
  }

  /** Ends the call because of an exception. @param {any} cause packages also throw strings */
  fail(cause) {
    const reason = `${END_NEGOTIATION_FAILED}: ${cause?.message ?? cause}`;
    if (cause instanceof BudgetError) this.refuse(cause.message);
    else this.refuse(reason, 'negotiation-failed', cause);
  }

  /** @param {string} [reason] as for end() */
  abandon(reason) {
    if (this.state === 'ended') return;
    this.isAbandoned = true;
    this.end(droppedError(this.peerId), reason);
  }

  /** @param {AuroraError | null} error null if an application has ended the call
   * @param {string} [reason] is sent to the other side, which otherwise notices the lost path */
  end(error, reason) {
    if (this.state === 'ended') return;
    this.state = 'ended';
    this.error = error;
    this.#timers.close();
    const end = reason?.slice(0, TEXT_MAX_CHARS);
    if (end) this.#environment.transport.notify(this.peerId, { session: this.session, end });
    if (this.isLingering) this.#environment.timers.set(() => this.connection.close(), REASON_MS);
    else this.connection?.close();
    this.#onChange();
  }
}
