// SPDX-License-Identifier: Apache-2.0
/* observer.js - runs in a page before its recipe, and records what the page does */
const seen = { lines: [], errors: [], connections: [], usernames: [], sent: [], channelCount: 0 };
globalThis.seen = seen;

console.log = console.warn = (...words) => seen.lines.push(words.join(' '));
addEventListener('error', ({ message }) => seen.errors.push(message));
addEventListener('unhandledrejection', ({ reason }) => seen.errors.push(String(reason?.stack)));

const { send } = WebSocket.prototype;
WebSocket.prototype.send = function recordAndSend(message) {
  seen.sent.push(String(message));
  send.call(this, message);
};

const { createDataChannel } = RTCPeerConnection.prototype;
RTCPeerConnection.prototype.createDataChannel = function countAndCreate(...parameters) {
  seen.channelCount += 1;
  return createDataChannel.apply(this, parameters);
};

/* Records the TURN usernames of the connections that have worked. Each renewal changes them. */
globalThis.RTCPeerConnection = new Proxy(RTCPeerConnection, {
  construct(Original, parameters) {
    const connection = new Original(...parameters);
    const usernames = connection.getConfiguration().iceServers.map(({ username }) => username);
    connection.addEventListener('connectionstatechange', () => {
      if (connection.connectionState === 'connected') {
        seen.usernames.push(...usernames.filter(Boolean));
      }
    });
    seen.connections.push(connection);
    return connection;
  },
});

/* Moves the clock without running any timers, as after sleep. */
seen.skip = (ms) => {
  const { now } = Date;
  Date.now = () => now() + ms;
};
