// SPDX-License-Identifier: Apache-2.0
/* connections.js - ends the connections that Node.js would keep open to a node that hangs
 *
 * A connection that is still being opened outlasts its aborted request by up to 10 s, and a closed
 * WebSocket waits for the node's response forever. Either would keep the program from exiting. */
import { onAbort, setIdleTimer } from '../base/timers.js';

/* Key of the global object that opens connections for fetch() and WebSocket. Programs may replace
 * it. */
const DISPATCHER = Symbol.for('undici.globalDispatcher.2');
/* How long a node has to confirm that a WebSocket is closed. */
const CLOSING_MS = 1000;
const CLOSE_ABNORMAL = 1006;

/** Returns false for the program's own dispatcher, which may use a proxy or trust other
 * certificates. @param {any} dispatcher */
function isDefault(dispatcher) {
  if (dispatcher?.constructor.name !== 'Agent') return false;
  const { options, factory } = Object.fromEntries(Object.getOwnPropertySymbols(dispatcher)
    .map((key) => [key.description, dispatcher[key]]));
  return dispatcher.dispatch === dispatcher.constructor.prototype.dispatch /* no interceptors */
    && factory?.name === 'defaultFactory'
    && Object.values(options).every((value) => value === undefined || value === Infinity);
}

/** Returns the option `dispatcher` of fetch() and WebSocket, or undefined if the program has
 * installed its own.
 * @param {AbortSignal} signal ends the dispatcher's connections */
export function dispatcherFor(signal) {
  void globalThis.Response; /* makes Node.js load fetch, which sets DISPATCHER */
  const usual = /** @type {any} */ (globalThis)[DISPATCHER];
  if (!isDefault(usual)) return undefined;
  /* Node.js prints a warning if a proxy accepts a WebSocket over HTTP/2. */
  const agent = new usual.constructor({ allowH2: false, connect: { signal } });
  onAbort(signal, () => agent.destroy().catch(() => {})); /* or else it would connect again */
  return agent;
}

/** Returns a WebSocket whose close() takes at most CLOSING_MS. @param {string} url */
export function openWebSocket(url) {
  const ending = new AbortController(), dispatcher = dispatcherFor(ending.signal);
  const web = new WebSocket(url, /** @type {any} */ (dispatcher && { dispatcher }));
  const close = web.close.bind(web);
  const end = () => {
    ending.abort();
    if (dispatcher) return;
    /* A connection of the program's dispatcher is out of reach, so only stop waiting for it. */
    process.unref(web);
    web.onclose?.(new CloseEvent('close', { code: CLOSE_ABNORMAL }));
  };
  web.close = (code) => {
    const { readyState } = web;
    close(code);
    if (readyState === WebSocket.OPEN || readyState === WebSocket.CLOSING)
      setIdleTimer(end, CLOSING_MS);
    else end();
  };
  return web;
}
