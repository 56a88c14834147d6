// SPDX-License-Identifier: Apache-2.0
/* glue.js - calls the JavaScript library for the crate. wasm-bindgen ships it with the module.
 *
 * js.rs declares these functions. Options and JSON arrive as text. Bytes arrive as a view of the
 * module's memory, which is valid only until the function returns. Passing text is slow, so absent
 * options and descriptions are `undefined`. */

/**
 * @typedef {import('../../../web/aurora.js').DiscoveryClient} Client
 * @typedef {Pick<import('../../../web/aurora.js').PeerChannel, 'request' | 'parts'>} Target
 * @typedef {import('../../../web/aurora.js').PeerRequest
 *   & {resolve: (reply: unknown) => void, reject: (error: Error) => void}} Served
 */

const STRING_OR_NUMBER = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g;

let failedLoads = 0;

/** @param {string} code @param {string} message */
const errorOf = (code, message) => Object.assign(new Error(message), { code });

/** Refuses an integer that would arrive rounded. @param {string | undefined} text */
function parse(text) {
  if (text && /\d{16}/.test(text))
    for (const [token] of text.matchAll(STRING_OR_NUMBER))
      if (/^-?\d+$/.test(token) && !Number.isSafeInteger(Number(token)))
        throw errorOf('invalid', `JavaScript cannot represent the integer ${token}; send it as a ` +
          'string or as bytes');
  return text && JSON.parse(text);
}

/** @param {Uint8Array} bytes @param {string | undefined} json */
const dataOf = (bytes, json) => (json === undefined ? bytes : parse(json));

/** @param {string | undefined} text @param {AbortSignal} signal */
const optionsOf = (text, signal) => ({ ...parse(text), signal });

/** Resolves with the library's client class. The errors omit the URL, as all of the crate's do.
 * @param {string} url */
export async function load(url) {
  const target = new URL(url, globalThis.location?.href);
  /* A browser remembers that a URL has failed to load. */
  if (failedLoads > 0) target.searchParams.set('attempt', String(failedLoads));
  const { DiscoveryClient } = await import(/* webpackIgnore: true */ /* @vite-ignore */ target.href)
    .catch(() => {
      failedLoads++;
      throw errorOf('unreachable', 'cannot load aurora.js; check that the node is running, and ' +
        "that the page's Content-Security-Policy allows its scripts, or use with_library_url");
    });
  if (DiscoveryClient?.prototype.pool) return DiscoveryClient;
  throw errorOf('unsupported',
                'aurora.js is older than 2.0.0; upgrade the node, or use with_library_url');
}

/** @param {any} Client @param {string} options */
export function createClient(Client, options) {
  const client = new Client(parse(options)), { leaseToken } = client;
  /* The library discards its token with a lost lease, but the crate's token never changes. */
  client.on('unknown', () => { client.leaseToken = leaseToken; });
  client.startHeartbeat().catch(() => {}); /* each later call throws the same error */
  return client;
}

/** The library keeps a change that no node has answered, but the crate keeps none that has failed.
 * @param {Client & Record<string, unknown>} client @param {string} text */
export async function register(client, text) {
  const changes = parse(text);
  const before = Object.fromEntries(Object.keys(changes).map((name) => [name, client[name]]));
  try {
    await client.register(changes);
  } catch (error) {
    Object.assign(client, before);
    throw error;
  }
}

/** @param {Client} client */
export const heartbeat = async (client) => client.heartbeat();

/** @param {Client} client */
export const closeClient = (client) => void client.close().catch(() => {});

/** @param {Client} client */
export async function deregister(client) {
  try {
    await client.deregister();
  } finally {
    await client.close();
  }
}

/** The channel stays open until the signal aborts.
 * @param {Client} client @param {string} peerId @param {AbortController} controller */
export async function connect(client, peerId, { signal }) {
  const channel = await client.connect(peerId, { signal });
  if (signal.aborted) channel.close();
  signal.addEventListener('abort', () => channel.close());
  return channel;
}

/** The pool stays open until the signal aborts.
 * @param {Client} client @param {string} wanted @param {AbortController} controller */
export function openPool(client, wanted, { signal }) {
  const pool = client.pool(JSON.parse(wanted));
  signal.addEventListener('abort', () => pool.close());
  return pool;
}

/** The library copies the bytes before request() and parts() return.
 * @param {Target} target @param {Uint8Array} bytes @param {string | undefined} json
 * @param {string | undefined} options @param {AbortController} controller */
export const request = async (target, bytes, json, options, { signal }) =>
  target.request(dataOf(bytes, json), optionsOf(options, signal));

/** @param {Target} target @param {Uint8Array} bytes @param {string | undefined} json
 * @param {string | undefined} options @param {AbortController} controller */
export function openParts(target, bytes, json, options, { signal }) {
  const parts = target.parts(dataOf(bytes, json), optionsOf(options, signal));
  /* Frees the parts that have arrived, and were not read. */
  signal.addEventListener('abort', () => parts.return?.());
  return parts;
}

/** @param {AsyncIterator<unknown>} parts */
export const nextPart = async (parts) => (await parts.next()).value;

/** `start` gets each request with its promise's `resolve` and `reject`, and with that promise,
 * which also settles if the request is cancelled.
 * @param {Client} client @param {(served: Served, ended: Promise<unknown>) => void} start
 * @param {string} options */
export function setHandler(client, start, options) {
  client.handleRequests((given) => {
    const served = /** @type {Served} */ ({ ...given });
    const ended = new Promise((resolve, reject) => Object.assign(served, { resolve, reject }));
    given.signal.addEventListener('abort', () => served.resolve(null));
    start(served, ended);
    return ended;
  }, JSON.parse(options));
}

/** Resolves when others can call.
 * @param {Client} client */
export async function becomeReachable(client) {
  await client.startHeartbeat();
  await client.registered;
}

/** The library reads the bytes later, so they need a copy.
 * @param {Served} served @param {Uint8Array} bytes @param {string | undefined} json
 * @param {string} [description] */
export function resolveRequest({ resolve, reply }, bytes, json, description) {
  resolve(reply(dataOf(bytes.slice(), json), parse(description)));
}

/** @param {Served} served @param {string} message */
export const rejectRequest = ({ reject }, message) => reject(new Error(message));

/** @param {Promise<unknown>} promise
 * @param {(isFulfilled: boolean, value: unknown) => void} callback */
export function whenSettled(promise, callback) {
  promise.then((value) => callback(true, value), (error) => callback(false, error));
}

/** @param {{data: unknown}} received */
export const bytesOf = ({ data }) =>
  (data instanceof ArrayBuffer ? new Uint8Array(data) : undefined);

/** @param {any} object @param {string} name */
export const jsonOf = (object, name) => JSON.stringify(object[name] ?? undefined);

/** @param {any} object @param {string} name */
export const textOf = (object, name) =>
  (typeof object?.[name] === 'string' ? object[name] : undefined);

/** @param {Served} served */
export const isVerified = (served) => served.isVerified;

/** @param {any} error */
export const statusOf = (error) => error?.status ?? undefined;

export const createController = () => new AbortController();

/** @param {AbortController} controller */
export const abort = (controller) => controller.abort();

/** A panic in Rust arrives here as an exception.
 * @param {() => void} callback */
export function runGuarded(callback) {
  try {
    callback();
  } catch (error) {
    console.error('aurora: the request handler has panicked:', error);
  }
}

/** @param {() => void} callback */
export const defer = (callback) => queueMicrotask(callback);
