// SPDX-License-Identifier: Apache-2.0
/* ice.d.ts - types of ice.js, which is plain JavaScript */

/** An RTCConfiguration. Its array changes in place, so pass it on without copying it. */
export interface IceConfig {
  iceServers: { urls: string; username?: string; credential?: string }[];
}

/** Returns a site's STUN and TURN servers for PeerJS, y-webrtc, Trystero or WebTorrent, and keeps
 * them up to date. Call it once in a page. If the first request fails, the list is empty until a
 * later one succeeds.
 * @param site the site's URL, such as 'https://discovery.example.net'
 * @param options `apiKey` is an access token, for a site that requires one */
export function loadIceConfig(site: string, options?: { apiKey?: string }): Promise<IceConfig>;
