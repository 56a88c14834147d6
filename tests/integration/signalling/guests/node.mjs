// SPDX-License-Identifier: Apache-2.0
/* node.mjs - runs clients.mjs in Node.js. Reads the test's commands and writes events, both as
 * lines of JSON */
import { registerHooks } from 'node:module';
import { createInterface } from 'node:readline';
import wrtc from '@roamhq/wrtc';
import WebSocket from 'ws';

/* Globals that the libraries expect from a browser. */
Object.assign(globalThis, wrtc, { WebSocket });
Object.defineProperty(globalThis, 'navigator', { value: { userAgent: 'node' } });
/* The tracker's client would load node-datachannel, whose version needs an install script. It gets
 * the same WebRTC classes as the other libraries. */
const POLYFILL = 'data:text/javascript,export const ' +
  '{ RTCPeerConnection, RTCSessionDescription, RTCIceCandidate } = globalThis;';
registerHooks({
  resolve: (name, context, next) => next(name === 'webrtc-polyfill' ? POLYFILL : name, context),
});
const { obey } = await import('./clients.mjs');

/* Keep running, as a browser would. PeerJS causes unhandled rejections when a connection closes
 * early. */
process.on('unhandledRejection', (reason) => console.error('unhandled:', reason));

const tell = (event) => process.stdout.write(`${JSON.stringify(event)}\n`);
tell({ event: 'here' });
for await (const line of createInterface({ input: process.stdin })) obey(JSON.parse(line), tell);
process.exit(0);
