// SPDX-License-Identifier: Apache-2.0
/* host.js - functions for Node.js: built-in modules and WebRTC */
import { invalid } from './error.js';
import { isPage } from './timers.js';

export const isNode = !isPage && typeof process !== 'undefined' && Boolean(process.versions?.node);

/** Returns a built-in module of Node.js. Bundlers for browsers would try to include an imported
 * one.
 * @param {string} name @returns {any} */
export const builtin = (name) => process.getBuiltinModule(name);

/** Returns the option `RTCPeerConnection`. @param {{RTCPeerConnection?: any}} options */
export function connectionClassOf(options) {
  const given = options.RTCPeerConnection;
  if (given === undefined || typeof given === 'function') return given;
  throw invalid('RTCPeerConnection', 'must be a class');
}
