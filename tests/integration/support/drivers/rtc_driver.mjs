// SPDX-License-Identifier: Apache-2.0
/* rtc_driver.mjs - runs the commands of rtc_peers.py in a page; rtc_driver.py has the same ones */

const RETRY_MS = 50;
const CLIENT_URL = '/clients/web/aurora.js';
/** @type {any} */
const AsyncFunction = (async () => {}).constructor;

/** By peer ID: its `client`, its `channels`, and what the application has `seen` of each. */
const peers = {};
const uncaught = [];
addEventListener('error', ({ message }) => uncaught.push(message));
addEventListener('unhandledrejection', ({ reason }) => uncaught.push(describe(reason).error));

const pause = () => new Promise((resolve) => setTimeout(resolve, RETRY_MS));
const describe = (error) => ({ error: `${error}\n${error?.stack}`, code: error?.code });

/* For the report of a failed test: events, and signalling messages without most of their SDP. */
const trace = [];
const log = (text) => trace.push(`${new Date().toISOString()} ${text}`);
function record(direction, text) {
  if (typeof text !== 'string' || !/"rtc"|"error"/.test(text)) return;
  const brief = text.replace(/v=0[^"]*?(ice-ufrag:[^\\]*)[^"]*/, '$1');
  log(`${direction} ${brief}`);
}
globalThis.WebSocket = class extends WebSocket {
  constructor(url) {
    super(url);
    this.addEventListener('message', ({ data }) => record('received', data));
    this.addEventListener('close', ({ code }) => log(`WebSocket closed with ${code}`));
  }

  send(data) {
    record('sent', data);
    super.send(data);
  }
};

/** Records a channel's events, and returns its index.
 * @param {any} peer @param {string} otherId @param {any} channel */
function observe(peer, otherId, channel) {
  const { connection } = channel;
  const seen = { peer_id: otherId, label: channel.label, texts: [], bytes: 0, tracks: [],
                 is_closed: false, close_reason: null };
  channel.addEventListener('message', ({ data }) => {
    if (typeof data !== 'string') seen.bytes += data.byteLength;
    else if (data.startsWith('ping ')) channel.send(data.replace('ping', 'pong'));
    else seen.texts.push(data);
  });
  channel.addEventListener('close', () => {
    seen.is_closed = true;
    seen.close_reason = channel.closeReason ? describe(channel.closeReason) : null;
  });
  const logEvent = ({ type }) =>
    log(`${type} with ${otherId}: ${connection.connectionState}, ${connection.signalingState}`);
  for (const type of ['error', 'close']) channel.addEventListener(type, logEvent);
  for (const type of ['connectionstatechange', 'signalingstatechange'])
    connection.addEventListener(type, logEvent);
  connection.addEventListener('track', ({ track }) => seen.tracks.push(track.kind));
  for (const track of peer.camera?.getTracks() ?? []) connection.addTrack(track, peer.camera);
  peer.seen.push(seen);
  return peer.channels.push(channel) - 1;
}

/** @param {BufferSource} data */
async function digestOf(data) {
  const bytes = new Uint8Array(await crypto.subtle.digest('SHA-256', data));
  return Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0')).join('');
}

/** Returns the option `admit`, which waits for the command `decide`. @param {any} peer */
const admitOption = (peer) => ({
  admit: ({ peerId, isVerified, metadata }) => new Promise((resolve) => {
    peer.applicants.push({ peer_id: peerId, is_verified: isVerified, metadata, resolve });
  }),
});

const commands = {
  /* A peer without an ID gets a new identity. */
  async create(peerId, endpoints, apiKey, hasAdmit) {
    const { DiscoveryClient, Identity } = await import(CLIENT_URL);
    const peer = { channels: [], seen: [], incoming: [], applicants: [] };
    const client = peer.client = await DiscoveryClient.create({
      endpoints, address: 'browser', apiKey: apiKey ?? undefined,
      ...(peerId ? { peerId } : { identity: await Identity.create() }),
      ...(hasAdmit && admitOption(peer)),
    });
    peers[client.peerId] = peer;
    client.on('connection',
              (event) => peer.incoming.push(observe(peer, event.peerId, event.channel)));
    await client.startHeartbeat();
    return client.peerId;
  },

  async create_member(id, endpoints, apiKey, name) {
    const { DiscoveryClient } = await import(CLIENT_URL);
    const client = new DiscoveryClient({ endpoints, apiKey: apiKey ?? undefined });
    const peer = peers[id] = { client, channels: [], seen: [] };
    const room = await client.joinRoom(name);
    room.on('join', ({ memberId, channel }) => observe(peer, memberId, channel));
    return room.memberId;
  },

  /* `options` go to the module for rooms as they are. */
  async create_member_with(id, endpoints, name, options, hasAdmit) {
    const moduleUrl = '/clients/web/aurora_room.js', { joinRoom } = await import(moduleUrl);
    const peer = peers[id] = { client: null, channels: [], seen: [],
                               applicants: [], unreachable: [] };
    const room = await joinRoom(endpoints, name,
                                { ...options, ...(hasAdmit && admitOption(peer)) });
    peer.client = { close: () => room.leave() };
    room.on('join', ({ memberId, channel }) => observe(peer, memberId, channel));
    room.on('unreachable', ({ memberId, error }) => peer.unreachable.push([memberId, error.code]));
    return room.memberId;
  },

  unreachable: (id) => peers[id].unreachable,
  applicants: (id) => peers[id].applicants,
  decide: (id, index, admits) => peers[id].applicants[index].resolve(admits),
  is_verified: (id, index) => peers[id].channels[index].isVerified,

  async connect(id, otherId, timeoutS, options) {
    const peer = peers[id];
    const channel = await peer.client.connect(otherId, { timeout: timeoutS * 1000, ...options });
    return observe(peer, otherId, channel);
  },

  async accept(id) {
    while (peers[id].incoming.length === 0) await pause();
    return peers[id].incoming.shift();
  },

  send_message: (id, otherId, data) => peers[id].client.send(otherId, data),
  channels: (id) => peers[id].seen.map((seen, index) => (
    { ...seen, connection: peers[id].channels[index].connection.connectionState })),
  send: (id, index, text) => peers[id].channels[index].send(text),
  close_channel: (id, index) => peers[id].channels[index].close(),

  async close(id) {
    clearInterval(peers[id].painter);
    for (const track of peers[id].camera?.getTracks() ?? []) track.stop();
    await peers[id].audio?.close();
    await peers[id].client.close();
  },

  /* Sends random bytes with their SHA-256 as the description. `cancels` stops halfway. */
  async send_bytes(id, index, size, cancels) {
    const data = new Uint8Array(size), controller = new AbortController();
    for (let at = 0; at < size; at += 65536) crypto.getRandomValues(data.subarray(at, at + 65536));
    await peers[id].channels[index].sendBytes(data, {
      description: await digestOf(data), signal: controller.signal,
      onProgress: () => cancels && controller.abort(),
    });
  },

  received_bytes: (id) => peers[id].receivedBytes ?? 0,

  /* The next three are single commands, because a pause between their steps would hide faults. */

  async receive_bytes(id, index, maxBytes, closes) {
    const { data, description } = await peers[id].channels[index].receiveBytes(
      { maxBytes, onProgress: ({ bytes }) => { peers[id].receivedBytes = bytes; } });
    if (closes) await peers[id].client.close();
    return { size: data.byteLength, is_intact: description === await digestOf(data) };
  },

  async send_and_close(id, index, count, bytes) {
    const channel = peers[id].channels[index];
    for (let i = 0; i < count; i++) channel.send(new Uint8Array(bytes));
    channel.close();
    await peers[id].client.close();
  },

  async request_on_new_channels(id, otherId, timeoutS, texts) {
    const replies = [];
    for (const text of texts) {
      const channel = await peers[id].client.connect(otherId, { timeout: timeoutS * 1000 });
      replies.push(await new Promise((resolve, reject) => {
        channel.onmessage = ({ data }) => resolve(data);
        channel.onclose = () => reject(new Error(`no reply to ${text}: ${channel.closeReason}`));
        channel.send(text);
      }));
      channel.close();
    }
    return replies;
  },

  /* --- Only in browsers ---------------------------------------------------------------------- */

  evaluate: (body) => new AsyncFunction('peers', body)(peers),
  take_report: () => ({ uncaught: uncaught.splice(0), trace: trace.splice(0) }),

  /* The peer will add these kinds of tracks as soon as a channel opens. Avoids getUserMedia(),
   * whose permission would change the ICE candidates of all peers in the page. */
  enable_camera(id, kinds) {
    const peer = peers[id];
    const canvas = Object.assign(document.createElement('canvas'), { width: 160, height: 120 });
    const context = canvas.getContext('2d');
    peer.painter = setInterval(() => context.fillRect(0, 0, 10, 10), 200);
    peer.audio = new AudioContext();
    const streams = { audio: peer.audio.createMediaStreamDestination().stream,
                      video: canvas.captureStream() };
    peer.camera = new MediaStream(kinds.flatMap((kind) => streams[kind].getTracks()));
  },

  async stats(id, index) {
    const { connection } = peers[id].channels[index];
    if (connection.signalingState === 'closed') return [];
    return [...(await connection.getStats()).values()];
  },
};

/** @param {string} path @param {RequestInit} [options] */
async function request(path, options) {
  for (;; await pause()) {
    try {
      return await (await fetch(path, options)).json();
    } catch { /* a change of network has aborted the request */ }
  }
}

/** @param {number} number @param {{name: string, args: any[]}} command */
async function execute(number, { name, args }) {
  const attempt = async () => ({ value: await commands[name](...args) ?? null });
  const body = JSON.stringify(await attempt().catch(describe));
  await request(`/results/${number}`, { method: 'POST', body });
}

for (let number = 0; ;) {
  const command = await request(`/commands/${number}`);
  if (command) execute(number++, command);
}
