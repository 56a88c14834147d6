// SPDX-License-Identifier: Apache-2.0
/* settings.js - an application's settings, which the test passes in the page's URL */

/** `server` is the URL of the signalling server. The other settings depend on the application.
 * @type {Record<string, string>} */
export const settings = Object.fromEntries(new URLSearchParams(location.search));

/** STUN and TURN servers. None are needed to connect pages on the same machine. Real applications
 * get them from a node: see `GET /v1/ice` in docs/develop/webrtc.md.
 * @type {RTCIceServer[]} */
export const iceServers = [];
