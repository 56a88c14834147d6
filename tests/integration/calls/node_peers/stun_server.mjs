// SPDX-License-Identifier: Apache-2.0
/* stun_server.mjs - prints the STUN server that werift would use for a call, and sends nothing
 *
 * Usage: node stun_server.mjs LIBRARY_FOLDER [ICE_SERVER_URL...] */
import { RTCPeerConnection } from 'werift';

const [folder, ...urls] = process.argv.slice(2);
const { openConnection } = await import(`${folder}/src/nodejs/webrtc_adapter.js`);
const connection =
  openConnection(RTCPeerConnection, { iceServers: urls.map((url) => ({ urls: url })) });
connection.createDataChannel('aurora');
const [{ connection: agent }] = connection.iceTransports;
agent.gatherCandidates = async () => console.log(JSON.stringify(agent.stunServer ?? null));
await connection.setLocalDescription();
await connection.close();
