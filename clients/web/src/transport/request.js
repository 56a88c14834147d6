// SPDX-License-Identifier: Apache-2.0
/* request.js - sends HTTP requests to a node, with limits on time and size */
import { AuroraError, faultOf, invalid, oldNodeError, redacted } from '../base/error.js';
import { clearTimer, onAbort, setDeadline } from '../base/timers.js';

/** Default timeout for a request, including the time to read the whole response. */
export const TIMEOUT_MS = 5000;
/** The largest response that a node sends. */
export const ANSWER_MAX_BYTES = 256 << 20;
/** Longer error messages from nodes are truncated. */
const REASON_MAX_CHARS = 300;
/* How old nodes refuse this library's query parameters and WebSocket messages. */
const OLD_NODE_REFUSAL = /^((wait|serving): unknown query parameter|type: "\w+" is unknown)/;

const HOST_AND_PORT = /^([\w.-]+|\[[\da-f:.]+\]):\d+(\/.*)?$/i;
const HOST_ALONE = /^(localhost|[\w-]+(\.[\w-]+)+|\[[\da-f:.]+\])$/i;
const HTTP_PORT = 4780;

/**
 * Checks an endpoint, and returns its URL without a trailing slash.
 * @param {unknown} endpoint
 * @returns {string}
 */
export function endpointOf(endpoint) {
  let url;
  try {
    const text = String(endpoint).trim();
    url = new URL(HOST_AND_PORT.test(text) ? `http://${text}`
      : HOST_ALONE.test(text) ? `http://${text}:${HTTP_PORT}` : text);
  } catch {
    const shown = redacted(String(endpoint)).slice(0, REASON_MAX_CHARS);
    throw invalid('endpoint', `"${shown}" is not a valid node URL, such as http://127.0.0.1:4780`);
  }
  if (url.protocol !== 'http:' && url.protocol !== 'https:')
    throw invalid('endpoint', `must begin with http: or https:, not ${url.protocol}`);
  if (url.username || url.password || url.search || url.hash)
    throw invalid('endpoint', 'must not have a user name, query or fragment');
  return url.origin + url.pathname.replace(/\/+$/, '');
}

/* Node.js's error codes for certificates from an unknown authority. Browsers do not report a
 * reason. */
const UNKNOWN_AUTHORITY = new Set([
  'DEPTH_ZERO_SELF_SIGNED_CERT', 'SELF_SIGNED_CERT_IN_CHAIN', 'UNABLE_TO_VERIFY_LEAF_SIGNATURE',
  'UNABLE_TO_GET_ISSUER_CERT_LOCALLY',
]);

/** The deadline of a request, combined with the caller's AbortSignal. When the request is done,
 * call end(). To stop reading an unfinished response, call abort(). */
export class Deadline {
  /** Why the request was aborted. @type {AuroraError | null} */
  why = null;
  /** Aborts the request. Created on first use, since that takes longer than a whole short job.
   * @type {AbortController | null} */
  #controller = null;
  #end;
  /** Rejects when the deadline passes or the caller aborts, unless end() came first.
   * @type {Promise<never>} */
  over = new Promise((_, reject) => { this.#end = reject; });
  #forget;
  #timer = null;

  /**
   * @param {string} endpoint @param {number} timeoutMs @param {AbortSignal} [signal]
   * @param {number} [moreMs] extra time that is not mentioned in the error message
   */
  constructor(endpoint, timeoutMs, signal, moreMs = 0) {
    this.over.catch(() => {});
    this.endpoint = endpoint;
    this.timeoutMs = timeoutMs;
    this.until = Date.now() + timeoutMs;
    this.extend(timeoutMs + moreMs);
    this.#forget = onAbort(signal, () => this.abort());
  }

  get signal() {
    this.#controller ??= new AbortController();
    if (this.why) this.#controller.abort(this.why);
    return this.#controller.signal;
  }

  /** Restarts the timer. */
  extend(ms) {
    clearTimer(this.#timer);
    this.#timer = setDeadline(() => this.abort(
      'timeout', `${this.endpoint}: no response in ${this.timeoutMs} ms`), ms);
  }

  abort(code = 'aborted', what = code) {
    this.end();
    this.why ??= new AuroraError(code, what, { endpoint: this.endpoint });
    this.#controller?.abort(this.why);
    this.#end(this.why);
  }

  /** Stops the timer, and stops listening to the caller's signal. */
  end() {
    clearTimer(this.#timer);
    this.#forget?.();
  }

  /** Converts an error from fetch() or from reading the response to an AuroraError.
   * @returns {AuroraError} */
  failureOf(error) {
    const { endpoint } = this;
    if (error instanceof AuroraError) return error;
    if (this.why) return this.why;
    const why = error?.cause?.code ?? error?.cause?.message ?? error?.message ?? String(error);
    const advice = UNKNOWN_AUTHORITY.has(why)
      ? ': add its certificate authority to NODE_EXTRA_CA_CERTS' : '';
    return faultOf(endpoint, 'unreachable', `${why}${advice}`, { cause: error });
  }

  /**
   * Yields the chunks of a body until the deadline. fetch() accepts a signal for this, but Node.js
   * ignores it once the Response object has been garbage-collected.
   * @param {ReadableStream<Uint8Array> | null} body
   */
  async *read(body) {
    const reader = body?.getReader();
    /* Cancel the reader at the deadline or on abort. The loop below throws the reason. */
    this.over.catch(() => reader?.cancel()).catch(() => {});
    while (reader) {
      const { done, value } = await Promise.race([reader.read(), this.over]);
      if (done) return;
      yield value;
    }
  }
}

/**
 * Parses a node's response, which must be a JSON object.
 * @param {() => string} read @param {string} fault error message for anything else
 * @param {string} [endpoint]
 * @returns {Record<string, any>}
 */
export function objectOf(read, fault, endpoint) {
  try {
    const value = JSON.parse(read());
    if (value !== null && typeof value === 'object' && !Array.isArray(value)) return value;
  } catch { /* invalid JSON gets the same error as any other value that is not an object */ }
  throw new AuroraError('nonsense', fault, { endpoint });
}

async function objectIn(response, deadline, maxBytes = ANSWER_MAX_BYTES) {
  const { endpoint } = deadline;
  const decoder = new TextDecoder('utf-8', { fatal: true });
  const parts = [];
  let bytes = 0;
  for await (const part of deadline.read(response.body)) {
    parts.push(part);
    bytes += part.byteLength;
    if (bytes > maxBytes)
      throw faultOf(endpoint, 'too-large',
                    `the response exceeds ${maxBytes} bytes; raise the option answerMaxBytes`);
  }
  const read = () => parts.map((part) => decoder.decode(part, { stream: true })).join('')
    + decoder.decode();
  return objectOf(read, `${endpoint}: the response is not a JSON object`, endpoint);
}

const CODES = new Map([[401, 'forbidden'], [403, 'forbidden'], [409, 'conflict'],
                       [408, 'unavailable'], [429, 'unavailable']]);

/** Creates the error for an HTTP status of 300 or higher.
 * @param {any} response @param {any} said the JSON response, or null
 * @param {boolean} [hasCustomPath] whether the program has written the query */
export function refusalOf(response, said, endpoint, hasCustomPath = false) {
  const status = response.status;
  const isOurs = typeof said?.error === 'string';
  if (isOurs && !hasCustomPath && OLD_NODE_REFUSAL.test(said.error)) return oldNodeError(endpoint);
  const reason = isOurs ? said.error.slice(0, REASON_MAX_CHARS) : `status ${status}`;
  const seconds = Number(response.headers.get('Retry-After') ?? NaN);
  const retryAfterMs = seconds >= 0 ? seconds * 1000 : undefined;
  return faultOf(endpoint, codeOf(status, said), reason, { status, retryAfterMs });
}

/* Returns the error code for an HTTP status. A 404 without a node's error message comes from some
 * other server. That means that the endpoint is wrong, not that the peer is unknown. */
function codeOf(status, said) {
  if (status >= 500) return 'unavailable';
  if (status === 404 && typeof said?.error !== 'string') return 'nonsense';
  if (status === 404) return said.error.startsWith('unknown peer') ? 'unknown-peer' : 'refused';
  return CODES.get(status) ?? 'refused';
}

/**
 * Sends a request to one node. Throws if the node refuses it.
 * @param {string} endpoint as returned by endpointOf()
 * @param {Deadline} deadline
 * @param {{method?: string, path: string, body?: object|string, headers?: Record<string, string>,
 *   maxBytes?: number, apiKey?: string|null, hasCustomPath?: boolean, ownsConnection?: boolean,
 *   nodejs?: import('../nodejs/support.js').NodeSupport}} request
 */
export async function responseOf(endpoint, deadline, request) {
  const { apiKey, body, headers, maxBytes, method, nodejs, path } = request;
  const dispatcher = request.ownsConnection && nodejs?.dispatcherFor?.(deadline.signal);
  const response = await fetch(endpoint + path, {
    ...(dispatcher && { dispatcher }),
    method: method ?? 'GET', mode: 'cors', credentials: 'omit', cache: 'no-store',
    redirect: 'error', referrerPolicy: 'no-referrer', signal: deadline.signal,
    headers: { ...(body === undefined ? {} : { 'Content-Type': 'application/json' }),
               ...(apiKey ? { 'X-Api-Key': apiKey } : {}), ...headers },
    body: typeof body === 'object' ? JSON.stringify(body) : body,
  });
  if (response.ok) return response;
  const said = await objectIn(response, deadline, maxBytes).catch((error) => {
    /* If the body is too long or not JSON, report only the status. Rethrow timeouts. */
    if (error instanceof AuroraError && !deadline.why) return null;
    throw error;
  });
  throw refusalOf(response, said, endpoint, request.hasCustomPath);
}

/* Returns the confirmation of a write and its warning, which /register has only in its headers. */
function confirmationIn(headers) {
  const count = headers.get('X-Aurora-Confirmed');
  if (count === null) return null;
  /* Unlike decodeURIComponent(), URLSearchParams accepts a name that was cut off in mid-escape. */
  const unconfirmed = headers.get('X-Aurora-Unconfirmed')?.split(',')
    .map((name) => new URLSearchParams(`name=${name}`).get('name'));
  const warning = headers.get('X-Aurora-Warning');
  return { confirmed: Number(count), ...(unconfirmed && { unconfirmed }),
           ...(warning && { warning }) };
}

/**
 * Sends a request and returns the response, a JSON object.
 * @param {string} endpoint
 * @param {Parameters<typeof responseOf>[2] & {timeoutMs?: number, signal?: AbortSignal,
 *   mayBeEmpty?: boolean, isWrite?: boolean, onHeaders?: (headers: Headers, body: any) => void,
 *   isFromOldNode?: (body: any) => boolean}} what
 * @returns {Promise<Record<string, any>>}
 */
export async function request(endpoint, what) {
  const deadline = new Deadline(endpoint, what.timeoutMs ?? TIMEOUT_MS, what.signal);
  try {
    const response = await responseOf(endpoint, deadline, what);
    if (what.mayBeEmpty && response.status === 204) return {};
    const body = await objectIn(response, deadline, what.maxBytes);
    if (what.isFromOldNode?.(body)) throw oldNodeError(endpoint);
    what.onHeaders?.(response.headers, body);
    return what.isWrite ? { ...confirmationIn(response.headers), ...body } : body;
  } catch (error) {
    throw deadline.failureOf(error);
  } finally {
    deadline.abort();
  }
}
