// SPDX-License-Identifier: Apache-2.0
/* support.js - everything that the transport and the calls need in order to run in Node.js
 *
 * They are given this object instead of importing it, so that a bundle for browsers can omit the
 * whole folder. It is harmless in a browser. */
import { AuroraError } from '../base/error.js';
import { isNode } from '../base/host.js';
import { dispatcherFor, openWebSocket } from './connections.js';
import { identitySeedOf } from './key_files.js';
import { TokenFile } from './token_file.js';
import { openConnection } from './webrtc_adapter.js';

/* As in `engines` of package.json, of which npm only warns. */
const NODE_MIN = 26;

/* Deno and Bun also report a version of Node.js, but have their own fetch() and WebSocket. Old
 * versions of Node.js have no `navigator`. */
const isNodeItself = isNode && /^node/i.test(globalThis.navigator?.userAgent ?? 'node');

if (isNodeItself && parseInt(process.versions.node, 10) < NODE_MIN)
  throw new AuroraError('unsupported', `aurora-p2p needs Node.js ${NODE_MIN} or later, but this ` +
    `is ${process.versions.node}; upgrade Node.js`);

/** @typedef {typeof nodejs} NodeSupport */

export const nodejs = {
  openWebSocket: isNodeItself ? openWebSocket : null,
  dispatcherFor: isNodeItself ? dispatcherFor : null,
  openConnection,
  identitySeedOf,

  /** Returns what keeps `options.apiKey` up to date, or null if no file provides the token.
   * @param {{apiKey?: string}} options
   * @param {string} [given] the file. Deno would ask the user before it reads the default. */
  tokenFileFor(options, given) {
    const path = given ?? (isNode && !('Deno' in globalThis) && process.env.AURORA_API_KEY_FILE);
    return path && !options.apiKey ? new TokenFile(path, options) : null;
  },
};
