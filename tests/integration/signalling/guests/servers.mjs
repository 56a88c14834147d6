// SPDX-License-Identifier: Apache-2.0
/* servers.mjs - runs the original signalling servers from npm, on free loopback ports
 *
 * Prints a line of JSON with the URL of the server for each type of client. Exits at the end of
 * standard input. */
import { once } from 'node:events';
import { createServer } from 'node:net';
import TrackerServer from 'bittorrent-tracker/server';
import { PeerServer } from 'peer';

const host = '127.0.0.1';

/* y-webrtc's server is a program that reads its port from the environment and does not support port
 * 0. So find a free port first. */
const probe = createServer().listen(0, host);
await once(probe, 'listening');
const { port: yWebrtc } = probe.address();
await new Promise((resolve) => { probe.close(resolve); });
process.env.PORT = String(yWebrtc);
console.log = () => {}; /* suppresses the server's greeting */
await import('../node_modules/y-webrtc/bin/server.js');

const peerjs = await new Promise((resolve) => {
  PeerServer({ host, port: 0 }, (server) => resolve(server.address().port));
});

const tracker = new TrackerServer({ udp: false, http: false, ws: true });
tracker.listen(0, host);
await once(tracker, 'listening');

process.stdout.write(`${JSON.stringify({
  peerjs: `http://${host}:${peerjs}/`,
  'y-webrtc': `ws://${host}:${yWebrtc}`,
  tracker: `ws://${host}:${tracker.http.address().port}`,
})}\n`);
process.stdin.resume().on('end', () => process.exit(0));
