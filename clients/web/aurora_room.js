// SPDX-License-Identifier: Apache-2.0
/* aurora_room.js - the entry point for programs that need only rooms */
import { reportCall } from './call_reports.js';
import { KEEPALIVE_MAX_MS } from './crowd.js';
import { AuroraError, noWebRtcError } from './error.js';
import { connectionClassOf } from './host.js';
import { DEADLINE_MS, Nodes } from './nodes.js';
import { whenPageIsCached } from './page.js';
import { TIMEOUT_MS, request } from './request.js';
import { Rooms, parseRoomOptions } from './rooms.js';
import { openConnection } from './rtc_adapter.js';
import { Subscriptions } from './subscriptions.js';
import { stopIdleWorker, systemTimers, whenOnline } from './timers.js';

export { AuroraError };

/** See aurora_room.d.ts.
 * @param {string | string[]} site @param {string} name
 * @param {import('./aurora_room.js').JoinRoomOptions} [given] */
export async function joinRoom(site, name, given) {
  const options = parseRoomOptions(name, given, ['apiKey', 'RTCPeerConnection']);
  const Connection = connectionClassOf(given ?? {});
  if (!Connection && !globalThis.RTCPeerConnection) throw noWebRtcError();
  const closing = new AbortController();
  const nodes = new Nodes(site, /** @type {any} */ ({
    timeoutMs: TIMEOUT_MS, deadlineMs: DEADLINE_MS, apiKey: given?.apiKey, signal: closing.signal,
    maxKeepaliveMs: KEEPALIVE_MAX_MS,
  }));
  const subscriptions = new Subscriptions(nodes);
  const rooms = new Rooms(subscriptions, {
    timers: systemTimers,
    createConnection: (configuration) => openConnection(Connection, configuration),
    fetchServers: () => subscriptions.request('ice', {}),
    onResult: (result) => reportCall(nodes.ofGroups, result),
  });
  /* The page's hook is older than that of the WebSocket, so the others can still be notified. */
  const hooks = [whenPageIsCached(() => rooms.onPageCached()),
                 whenOnline(() => rooms.onNetworkChange())];
  return rooms.join(name, options, () => {
    for (const remove of hooks) remove();
    closing.abort();
    nodes.close();
    systemTimers.defer(stopIdleWorker);
  }).catch(async (error) => {
    /* Browsers hide why a WebSocket was refused, but a request shows a wrong token or origin. */
    const { apiKey } = nodes.options;
    if (error.code === 'no-websocket') await request(nodes.current, { path: '/v1/ice', apiKey });
    throw error;
  });
}
