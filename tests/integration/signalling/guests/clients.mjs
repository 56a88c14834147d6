// SPDX-License-Identifier: Apache-2.0
/* clients.mjs - runs clients of PeerJS, y-webrtc and WebTorrent trackers, each using its original
 * library from npm
 *
 * Two clients in the same room connect to each other and exchange their names. ../apps runs the
 * same libraries in browsers. */
import TrackerClient from 'bittorrent-tracker/client';
import peerjsLibrary from 'peerjs';
import { WebrtcProvider } from 'y-webrtc';
import * as Y from 'yjs';

/**
 * @typedef {object} Plan
 * @property {string[]} servers the URLs of signalling servers; PeerJS uses only the first
 * @property {string} room 40 hexadecimal digits that both clients know
 * @property {string} name the name to send to the other client
 * @property {boolean} [calls] for PeerJS: calls the other client, whose id is the room
 *
 * @typedef {(event: 'ready'|'heard'|'lost'|'error', text?: string) => void} Tell
 * @typedef {{close: () => void, reconnect?: () => void}} Client
 */

/* No STUN servers. The libraries use public servers by default, which tests cannot reach. */
const rtc = { iceServers: [] };

/** @type {(plan: Plan, tell: Tell) => Client} */
function peerjs({ servers: [server], room, name, calls = false }, tell) {
  const { hostname: host, port, pathname: path } = new URL(server);
  const options = { host, port, path, secure: false, config: rtc };
  const peer = calls ? new peerjsLibrary.Peer(options) : new peerjsLibrary.Peer(room, options);
  const talk = (connection) => {
    const say = () => connection.send(name);
    if (calls) connection.on('open', say);
    connection.on('data', (text) => {
      tell('heard', text);
      /* The called client sends its name only as a reply, because PeerJS sometimes loses messages
       * sent before the caller's first one. Even then, the connection may not be open yet. */
      if (!calls && connection.open) say();
      else if (!calls) connection.on('open', say);
    });
    connection.on('error', (error) => tell('error', error.type));
  };
  peer.on('connection', talk);
  peer.on('open', (id) => {
    tell('ready', id);
    if (calls) talk(peer.connect(room));
  });
  peer.on('disconnected', () => tell('lost'));
  peer.on('error', (error) => tell('error', error.type));
  return { close: () => peer.destroy(), reconnect: () => peer.reconnect() };
}

/** @type {(plan: Plan, tell: Tell) => Client} */
function yWebrtc({ servers, room, name }, tell) {
  const document = new Y.Doc();
  const names = document.getArray('names');
  names.push([name]);
  names.observe(() => names.forEach((text) => text !== name && tell('heard', text)));
  const provider = new WebrtcProvider(room, document, {
    signaling: servers, peerOpts: { config: rtc },
  });
  provider.signalingConns.forEach((signaling) => {
    /* Once the server has returned this client's own message, the client has joined the room. */
    signaling.on('message', ({ type }) => type === 'publish' && tell('ready'));
    signaling.on('disconnect', () => tell('lost'));
  });
  const close = () => {
    /* Clear the connections first. Otherwise the library says goodbye on each of them, which
     * crashes wrtc if the other side has already closed. */
    provider.room?.webrtcConns.clear();
    provider.disconnect();
    document.destroy();
  };
  return { close };
}

const someHex = () => Array.from({ length: 40 }, () => Math.floor(Math.random() * 16).toString(16));

/** @type {(plan: Plan, tell: Tell) => Client} */
function tracker({ servers, room, name }, tell) {
  const client = new TrackerClient({
    infoHash: room, peerId: someHex().join(''), announce: servers, port: 6881, rtcConfig: rtc,
  });
  const peers = new Set();
  client.on('peer', (peer) => {
    peers.add(peer);
    peer.on('error', () => {}); /* happens when the other client leaves */
    peer.on('connect', () => peer.send(name));
    peer.on('data', (data) => tell('heard', new TextDecoder().decode(data)));
  });
  client.on('update', () => tell('ready'));
  client.on('warning', (warning) => tell('error', warning.message));
  client.on('error', (error) => tell('error', error.message));
  client.start();
  const close = () => {
    client.destroy();
    peers.forEach((peer) => peer.destroy());
  };
  return { close };
}

const kinds = { peerjs, 'y-webrtc': yWebrtc, tracker };

/** @type {Client?} */
let current = null;

/** Carries out a command from the test, and reports events with the milliseconds since the client
 * started.
 * @param {{start?: string, plan?: Plan, reconnect?: true}} order
 * @param {(event: object) => void} tell */
export function obey({ start, plan, reconnect }, tell) {
  if (reconnect) return current.reconnect();
  current?.close();
  current = null;
  if (!start) return undefined;
  const began = performance.now();
  current = kinds[start](plan, (event, text) => {
    tell({ event, text, room: plan.room, ms: performance.now() - began });
  });
  return undefined;
}
