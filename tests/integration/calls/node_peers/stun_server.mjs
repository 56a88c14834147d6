// SPDX-License-Identifier: Apache-2.0
/* stun_server.mjs - prints the STUN servers that werift would use for a call and for its ICE
 * restart, and sends nothing
 *
 * Usage: node stun_server.mjs LIBRARY_FOLDER PACKAGE [ICE_SERVER_URL...] */
const [folder, packageName, ...urls] = process.argv.slice(2);
const { RTCPeerConnection } = await import(packageName);
const { openConnection } = await import(`${folder}/src/nodejs/webrtc_adapter.js`);
const configuration = { iceServers: urls.map((url) => ({ urls: url })) };
const connection = openConnection(RTCPeerConnection, configuration);
connection.createDataChannel('aurora');
const [{ connection: agent }] = connection.iceTransports;
const servers = [];
agent.gatherCandidates = async () => { servers.push(agent.stunServer ?? null); };
await connection.setLocalDescription();
connection.setConfiguration(configuration);
connection.restartIce();
await connection.setLocalDescription();
console.log(JSON.stringify(servers));
await connection.close();
