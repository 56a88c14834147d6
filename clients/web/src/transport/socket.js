// SPDX-License-Identifier: Apache-2.0
/* socket.js - a WebSocket to a node, for requests, the peer's lease and a watch
 *
 * docs/reference/websocket.md describes the messages. Any protocol error closes the
 * socket, and rejects all pending requests. */
import { ATTEMPT_MS, QUIET_MS, keepaliveMs, responseMs } from './crowd.js';
import { AuroraError, faultOf, invalid, oldNodeError } from '../base/error.js';
import { Queue } from '../base/events.js';
import { whenPageIsCached } from '../base/page_lifecycle.js';
import { Snapshot, hasLoneSurrogate } from '../base/json.js';
import { objectOf, refusalOf } from './request.js';
import { onAbort, pause, setDeadline, within } from '../base/timers.js';

/* Maps response types to request types, to find the request that a response belongs to. */
const ANSWERS = {
  registered: 'register', renewed: 'heartbeat', ended: 'goodbye', unwatched: 'unwatch',
  sent: 'send', joined: 'join', left: 'leave', published: 'publish',
  answer: 'ask', working: 'work', rejected: 'reject', ice: 'ice',
};
/* Request types with an id, so that several can be pending at the same time. */
const NAMED = new Set(['send', 'join', 'leave', 'publish', 'ask', 'reject', 'ice']);
/* Responses that contain `call_reports`, unless the node is too old for this library. */
const ANNOUNCING = new Set(['registered', 'joined']);
/* Types of messages about jobs that this client works on. */
const OF_JOBS = new Set(['job', 'read', 'stop', 'return', 'move']);
/* Nodes accept up to 256 pending requests. Jobs may use only some of these, so that slow jobs
 * cannot block other requests. */
const UNDER_WAY_MAX = 250;
const JOBS_MAX = 200;
/* 1 MiB of data, plus other fields, such as the receiver's id. */
const MESSAGE_MAX_BYTES = (1 << 20) + (16 << 10);
/* Job data may be 1 MiB of binary data, which base64 makes a third longer. */
const JOB_MAX_BYTES = Math.floor((4 << 20) / 3) + (16 << 10);
/* Responses that contain `pages` if the node has a crowd, as do errors of a heartbeat. */
const COUNTS_PAGES = new Set(['registered', 'renewed', 'joined', 'alive']);
/* The last part of a heartbeat's timeout has its own timer, in case this program was too busy to
 * read the response. */
const MOMENT_MS = 100;
/* Slowest network speed to tolerate. A heartbeat has to wait for earlier data to be sent, so its
 * timeout grows with the amount of that data. */
const BYTES_PER_MS = 64;
/* Close code that nodes send to a client that reads too slowly. */
const CLOSE_POLICY = 1008;
/* Close code of a node that is shutting down and has answered all requests that it received. */
const CLOSE_RESTART = 1012;
/* Close code with which we ask the node to remove the peer, unless other clients share it. Released
 * nodes rely on this number. */
const CLOSE_LEFT = 4001;

/** Converts a message to JSON. Its `data` is a Snapshot, or a value that is converted now.
 * @param {Record<string, unknown>} message is modified, which is faster than copying it */
export function jsonOf(message) {
  const { data } = message;
  if (data === undefined) return JSON.stringify(message);
  const { json } = data instanceof Snapshot ? data : new Snapshot(data);
  message.data = undefined;
  return `${JSON.stringify(message).slice(0, -1)},"data":${json}}`;
}

/** Returns true if the text is longer than nodes accept for this type of message.
 * @param {string} type */
export function isTooLarge(text, type) {
  const mostBytes = type === 'ask' || type === 'result' ? JOB_MAX_BYTES : MESSAGE_MAX_BYTES;
  return text.length > mostBytes / 3 && /* quick check: no character takes more than three bytes */
    new TextEncoder().encode(text).length > mostBytes;
}

/* Returns the text, or throws `invalid` if nodes would refuse it. @param {string} type */
function checked(text, type) {
  if (hasLoneSurrogate(text)) throw invalid('data', 'contains an unpaired surrogate');
  if (isTooLarge(text, type)) throw invalid('data', 'must be at most 1 MiB of JSON');
  return text;
}

/**
 * A WebSocket to a node. It calls `tell` with these events: `renewed` (the peer's lease was
 * renewed), `lost` ({socket, error, reason}: this node no longer holds the peer), `message`
 * ({socket, said, text}), `withdrawn` ({message: its id}), `group` ({type: 'message' or
 * 'missed', group, ...}), `work` ({socket, said: {type: 'job', 'read', 'stop', 'return', 'move',
 * 'moved' or 'working', ...}}), and `closed` ({socket, error}; no error if the client closed it).
 */
export class Socket {
  /** What the socket is currently used for: `peer`, `groups`, `watch`, or single jobs, each at most
   * once (see Nodes.socketFor). */
  uses = new Set();
  isOpen = true;
  /** True if the node is shutting down, and ignores new jobs. */
  isLeaving = false;
  /** The access token with which the socket was opened. @type {string | null | undefined} */
  apiKey;
  /** The node's latest count of pages (crowd.js). Until it sends one, that of the previous node. */
  pageCount = 0;
  /** True if the client sends `keepalive` and `ice`, which every node that reports a crowd knows.
   * The program must have raised `maxKeepaliveMs`: it gets fewer `heartbeat` events, and bypasses a
   * proxy's own response to /v1/ice. */
  usesCheaperMessages = false;
  #maxKeepaliveMs;
  #roundTripMs; /* of the last heartbeat, or at first of the handshake */
  #heartbeatAt = 0; /* when a heartbeat was sent, until something arrives */
  #web;
  #tell;
  #questions = []; /* requests sent, but not answered */
  #waiting = []; /* requests not sent yet, because too many are pending */
  #lastId = 0;
  /** @type {Queue | null} events that watch() has not read yet */
  #watched = null;
  #heardAt = performance.now();
  #bytes = 0; /* length of the data sent since the last message from the node */
  #closing = new AbortController();
  #forgetPage = whenPageIsCached(() => this.#leaveWithPage());

  /** Use Socket.open() instead. @internal */
  constructor(web, endpoint, tell, { apiKey, pageCount, maxKeepaliveMs = QUIET_MS, beganAt }) {
    this.apiKey = apiKey;
    this.pageCount = pageCount;
    this.#maxKeepaliveMs = maxKeepaliveMs;
    this.#roundTripMs = performance.now() - beganAt;
    this.#web = web;
    this.#tell = tell;
    this.endpoint = endpoint;
    web.onerror = null; /* onclose follows each error, and handles it */
    web.onmessage = ({ data }) => this.#heard(data);
    web.onclose = ({ code, reason }) => {
      if (code === CLOSE_POLICY)
        this.#watched?.push({ type: 'dropped', data: { reason: 'too-slow' } });
      this.close(faultOf(endpoint, 'unreachable', reason || 'connection lost',
                         { isUnheard: code === CLOSE_RESTART }));
    };
    this.#look();
  }

  /**
   * @param {string} endpoint
   * @param {{signal: AbortSignal, apiKey: string|null, pageCount: number,
   *   maxKeepaliveMs?: number, nodejs?: import('../nodejs/support.js').NodeSupport}} options
   *   the key is sent in the URL, since browsers cannot set headers for a WebSocket
   * @param {(name: string, event: any) => void} tell
   * @returns {Promise<Socket|null>} null if it could not be opened; browsers do not say why
   */
  static async open(endpoint, options, tell) {
    const { apiKey, signal } = options, beganAt = performance.now();
    const query = apiKey ? `?access_token=${encodeURIComponent(apiKey)}` : '';
    const url = `${endpoint.replace(/^http/, 'ws')}/v1/connect${query}`;
    /** @type {any} */
    let web = null;
    let forgetSignal = () => {};
    const socket = await within(ATTEMPT_MS, new Promise((resolve) => {
      web = options.nodejs?.openWebSocket?.(url) ?? new WebSocket(url);
      web.onopen = () => resolve(new Socket(web, endpoint, tell, { ...options, beganAt }));
      web.onerror = web.onclose = () => resolve(null);
      forgetSignal = onAbort(signal, () => resolve(null));
    }), setDeadline);
    forgetSignal();
    if (!socket) web?.close();
    return socket ?? null;
  }

  /** True if no request is waiting for its response. */
  get isIdle() {
    return this.#questions.length === 0;
  }

  /* The error for requests that were never sent, and so can safely go to another node. */
  #unheard() {
    return faultOf(this.endpoint, 'unreachable', 'closed', { isUnheard: true });
  }

  /* --- Sending requests ---------------------------------------------------------------------- */

  /**
   * Sends a request, and returns the response. Queues the request if too many are pending.
   * @param {string} type @param {object|string} [message] the fields, or the complete message as a
   *   text
   * @param {{hear?: (part: any) => void, deadline?: import('./request.js').Deadline,
   *   moved?: (ticket?: string) => void}} more for jobs: `hear` gets the parts of the answer,
   *   `deadline` cancels the job, and `moved` gets the ticket with which the next node continues it
   * @returns {Promise<any>}
   */
  ask(type, message = {}, { hear, deadline, moved } = {}) {
    return new Promise((resolve, reject) => {
      const id = NAMED.has(type) ? String(++this.#lastId) : undefined;
      const said = typeof message === 'string' ? message : jsonOf({ type, id, ...message });
      const text = () => (!deadline ? said
        : `{"timeout_ms":${Math.max(1, deadline.until - Date.now())},${said.slice(1)}`);
      const first = id ? checked(text(), type) : said;
      if (!this.isOpen) throw this.#unheard();
      const question = { type, id, text, hear, moved, resolve, reject };
      if (this.#waiting.length === 0 && this.#questions.length < JOBS_MAX)
        this.#put(question, first);
      else {
        this.#waiting.push(question);
        this.#say();
      }
      deadline?.over.catch((why) => this.#cancel(question, why));
    });
  }

  #cancel(question, reason) {
    const isSaid = this.#questions.includes(question);
    this.#questions = this.#questions.filter((one) => one !== question);
    this.#waiting = this.#waiting.filter((one) => one !== question);
    if (isSaid) this.say('cancel', { id: question.id });
    question.reject(reason);
    this.#say();
  }

  /** Sends a message that gets no response. @param {string} type @param {object} message */
  say(type, message) {
    const text = checked(jsonOf({ type, ...message }), type);
    if (this.isOpen) this.#web.send(text);
  }

  /* Removes and returns the first queued request that may be sent now, or returns null. */
  #next() {
    if (this.#waiting.length === 0 || this.#questions.length >= UNDER_WAY_MAX) return null;
    const jobs = this.#questions.filter(({ type }) => type === 'ask').length;
    const at = this.#waiting.findIndex(({ type }) => type !== 'ask' || jobs < JOBS_MAX);
    return at < 0 ? null : this.#waiting.splice(at, 1)[0];
  }

  #say() {
    for (let question; (question = this.#next());) this.#put(question, question.text());
  }

  #put(question, text) {
    this.#questions.push(question);
    this.#bytes += text.length;
    this.#web.send(text);
  }

  /** Sends a message to another peer. Resolves with the node's receipt.
   * @param {{wait?: boolean, key?: string}} [terms] */
  async send(to, data, terms = {}) {
    try {
      return await this.ask('send', { to, ...terms, data });
    } catch (error) { /* replace the node's URL in the message with the receiver's id */
      if (error.code === 'invalid') throw error;
      const reason = error.message.replace(`${this.endpoint}: `, '');
      throw new AuroraError(error.code, `${to}: ${reason}`, { ...error, cause: error });
    }
  }

  /* Removes and returns the request that a response belongs to. A node that cannot parse a request,
   * because its data is nested too deeply, names no `type`. */
  #questionOf(type, id) {
    const at = this.#questions.findIndex((one) => (type ? one.type === type && one.id === id
      : one.type === 'publish' || one.type === 'ask'));
    if (at < 0) return null;
    const [question] = this.#questions.splice(at, 1);
    this.#say();
    return question;
  }

  /* --- Messages from the node ---------------------------------------------------------------- */

  #heard(text) {
    this.#heardAt = performance.now();
    this.#bytes = 0;
    if (this.#heartbeatAt) this.#roundTripMs = this.#heardAt - this.#heartbeatAt;
    this.#heartbeatAt = 0;
    try {
      const said = objectOf(() => text, 'received a malformed message', this.endpoint);
      /* Handle `answer` and job messages here: #understood() copies the message, which would be the
       * slowest step of a short job. */
      if (said.type === 'answer') this.#answered('answer', said);
      else if (OF_JOBS.has(said.type)) this.#tell('work', { socket: this, said });
      else this.#understood(said, text);
    } catch (error) {
      this.close(error);
    }
  }

  /** @param {Record<string, any>} words @param {string} text */
  #understood({ type, ...said }, text) {
    if (typeof type !== 'string') throw faultOf(this.endpoint, 'nonsense', 'a message has no type');
    if (COUNTS_PAGES.has(type) || said.of === 'heartbeat') {
      this.pageCount = said.pages > 0 ? Number(said.pages) : 0;
      this.usesCheaperMessages = this.pageCount > 0 && this.#maxKeepaliveMs > QUIET_MS;
    }
    if (type === 'alive') return;
    if (type === 'error' && said.of === 'call') return; /* nothing depends on a report */
    if (type === 'error') this.#refused(said);
    else if (type in ANSWERS) this.#answered(type, said);
    else if (type === 'part') this.#questions.find(({ id }) => id === said.id)?.hear(said);
    else if (type === 'moved' && said.job !== undefined)
      this.#tell('work', { socket: this, said: { type, ...said } });
    else if (type === 'moved') this.#moved(said);
    else if (said.group !== undefined) this.#tell('group', { type, ...said });
    else if (type === 'message') this.#tell('message', { socket: this, said, text });
    else if (type === 'withdrawn') this.#tell('withdrawn', said);
    else this.#watched?.push({ type, id: said.id, data: said });
  }

  /* Called when the node is stopping, so that this job must continue at another one. The socket may
   * stay open for other jobs. */
  #moved(said) {
    this.isLeaving = true;
    const question = this.#questionOf('ask', said.id);
    question?.moved(said.ticket);
    question?.reject(this.#unheard());
  }

  #answered(type, said) {
    /* Pass `working` to the worker synchronously: the next messages may be about its jobs, and
     * would be handled before the request's promise resolves. */
    if (type === 'working') this.#tell('work', { socket: this, said: { type, ...said } });
    if (ANNOUNCING.has(type) && said.call_reports !== true) throw oldNodeError(this.endpoint);
    const question = this.#questionOf(ANSWERS[type], said.id);
    if (question) question.resolve(said);
    else this.#tell(type, said);
  }

  #refused(said) {
    const { endpoint } = this;
    const { outcome, status } = said;
    const error = outcome /* a job has failed, and its outcome is the error code */
      ? new AuroraError(outcome, String(said.error), { status, endpoint, peerId: said.from })
      : refusalOf({ status, headers: new Headers() }, said, endpoint);
    if (error.code === 'unsupported') throw error;
    const question = this.#questionOf(said.of === 'continue' ? 'ask' : said.of, said.id);
    if (question) question.reject(error);
    else if (said.of === 'watch') this.#watched?.end(error);
    else if (said.of === 'result') this.#warn(error);
    else if (['unknown-peer', 'forbidden'].includes(error.code))
      this.#tell('lost', { socket: this, error, reason: said.reason });
    else if (said.of === undefined) this.#warn(error); /* the node did not understand our message */
    if (!outcome && (status === 401 || said.of === 'register'))
      this.#tell('refused', { socket: this, error });
  }

  /* Logs the error if the node refuses a job's result, since no caller awaits it. */
  #warn(error) {
    console.warn(`aurora: the node rejected a job's result: ${error.message}`);
  }

  /* --- Detecting a dead connection ----------------------------------------------------------- */

  /** How long the node may be silent before it gets a heartbeat. */
  get keepaliveMs() {
    return keepaliveMs(this.pageCount, this.#maxKeepaliveMs);
  }

  /** Milliseconds until the next heartbeat, unless data arrives first. */
  get quietMs() {
    return Math.max(0, this.#heardAt + this.keepaliveMs - performance.now());
  }

  /* Sends a heartbeat if the node has been silent, and closes the socket if there is no response.
   * Also checks the connection when the computer comes back online, perhaps on another network. */
  async #look() {
    const { signal } = this.#closing;
    while (this.isOpen) {
      const isOnline = await pause(this.quietMs, signal);
      if (!this.isOpen || (!isOnline && this.quietMs > 0)) continue;
      const heardAt = this.#heardAt;
      const timeoutMs = responseMs(this.pageCount, this.#roundTripMs);
      this.#heartbeatAt = performance.now();
      this.#web.send(this.usesCheaperMessages ? '{"type":"keepalive"}' : '{"type":"heartbeat"}');
      const isOther = await pause(timeoutMs - MOMENT_MS, signal)
        || await pause(MOMENT_MS + this.#bytes / BYTES_PER_MS, signal);
      if (!isOther && this.#heardAt === heardAt)
        this.close(faultOf(this.endpoint, 'timeout', 'the node stopped responding'));
    }
  }

  /* --- Watching peers ------------------------------------------------------------------------ */

  /** Starts a watch, and returns the queue of its events: {type, id, data}.
   * @param {string} query the query string of GET /v1/watch, without the `?` */
  watch(query) {
    this.#watched = new Queue();
    this.#web.send(JSON.stringify({ type: 'watch', query }));
    return this.#watched;
  }

  /** Ends the watch, and drops events that are still arriving. Once this resolves, a new watch can
   * start on this socket. */
  async unwatch() {
    this.#watched = null;
    await this.ask('unwatch');
  }

  /* --- Closing the socket -------------------------------------------------------------------- */

  /** Closes the socket, and lets the node remove the peer unless other clients share it. Resolves
   * when the node has confirmed. */
  leave() {
    return new Promise((resolve) => {
      this.close(null, CLOSE_LEFT);
      this.#web.onclose = resolve;
    });
  }

  /* Closes the socket as if the page had been closed. Requests fail as after a broken connection,
   * so that they are repeated where that is safe, but the node does not count as failed. */
  #leaveWithPage() {
    const error = faultOf(this.endpoint, 'unreachable', 'the page was left');
    for (const { reject } of this.#questions) reject(error);
    for (const { reject } of this.#waiting) reject(this.#unheard());
    this.close(null, CLOSE_LEFT);
  }

  /** @param {AuroraError|null} [error] null if the socket is closed on purpose */
  close(error = null, code = 1000) {
    if (!this.isOpen) return;
    this.isOpen = false;
    this.#closing.abort();
    this.#forgetPage();
    this.#web.onmessage = this.#web.onclose = null;
    this.#web.close(code);
    const why = error ?? faultOf(this.endpoint, 'aborted', 'closed');
    for (const { reject } of this.#questions) reject(why);
    for (const { reject } of this.#waiting) reject(error ? this.#unheard() : why);
    this.#watched?.end(error);
    this.#tell('closed', { socket: this, error });
  }
}
