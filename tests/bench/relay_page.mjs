// SPDX-License-Identifier: Apache-2.0
/* relay_page.mjs - the file transfers and the video call of relay_bench.py */
import { DiscoveryClient } from '/clients/web/aurora.js';

const FILE_BYTES = 6e7; // more than the default limit admits during a measurement
const WIDTH = 1280, HEIGHT = 720, FRAMES_PER_S = 15;

const sleep = (seconds) => new Promise((resolve) => { setTimeout(resolve, seconds * 1000); });

let clients = [], channels = [], received = [], connection, painter;

/** Each file gets a client of its own, because calls between two clients share one connection. */
export async function join(peerIds, endpoints) {
  const counts = received = peerIds.map(() => 0);
  clients = await Promise.all(peerIds.map(async (peerId, index) => {
    const client = await DiscoveryClient.create({ peerId, endpoints, address: 'browser' });
    await client.startHeartbeat();
    await client.send(peerId, 'ready'); // waits until the WebSocket is open
    const onProgress = ({ bytes }) => { counts[index] = bytes; };
    client.on('connection', ({ channel }) => {
      channel.receiveBytes({ maxBytes: FILE_BYTES, onProgress }).catch(() => {});
    });
    return client;
  }));
}

export async function connect(peerIds) {
  channels = await Promise.all(
    clients.map((client, index) => client.connect(peerIds[index], { timeout: 60000 })));
}

export function sendFiles() {
  const file = new Uint8Array(FILE_BYTES);
  for (const channel of channels) channel.sendBytes(file).catch(() => {}); // leave() ends them
}

/** Returns the Mbit/s of all files together. */
export async function fileRate(seconds) {
  const total = () => received.reduce((sum, bytes) => sum + bytes, 0);
  const before = total(), started = performance.now();
  await sleep(seconds);
  return (total() - before) * 8e-3 / (performance.now() - started);
}

export async function leave() {
  await Promise.all(clients.map((client) => client.close()));
}

/** Returns a video of changing blocks, enough for the encoder to use that rate. */
function noisyVideo(kbitPerS) {
  const canvas = Object.assign(document.createElement('canvas'), { width: WIDTH, height: HEIGHT });
  const context = canvas.getContext('2d');
  painter = setInterval(() => {
    for (let count = 0; count < kbitPerS / 10; count++) {
      context.fillStyle = `hsl(${Math.random() * 360} 50% ${30 + Math.random() * 40}%)`;
      context.fillRect(Math.random() * WIDTH, Math.random() * HEIGHT, 14, 14);
    }
  }, 1000 / FRAMES_PER_S);
  return canvas.captureStream().getVideoTracks()[0];
}

/** Returns an offer to send video, or the answer to one, with all candidates. */
export async function describe(iceServers, kbitPerS, offer) {
  connection = new RTCPeerConnection({ iceServers, iceTransportPolicy: 'relay' });
  if (offer) {
    connection.ontrack = ({ track }) => {
      const fields = { srcObject: new MediaStream([track]), muted: true, autoplay: true };
      document.body.replaceChildren(Object.assign(document.createElement('video'), fields));
    };
    await connection.setRemoteDescription(offer);
  } else {
    connection.addTrack(noisyVideo(kbitPerS));
  }
  await connection.setLocalDescription();
  while (connection.iceGatheringState !== 'complete') await sleep(0.05);
  return connection.localDescription.toJSON();
}

export async function startVideo(answer, kbitPerS) {
  // Without a start rate, the video would take most of the measurement to reach its own.
  const start = `$&\r\na=fmtp:$1 x-google-start-bitrate=${kbitPerS}`;
  const sdp = answer.sdp.replace(/a=rtpmap:(\d+) VP8\/90000/, start);
  await connection.setRemoteDescription({ type: 'answer', sdp });
  const [sender] = connection.getSenders(), parameters = sender.getParameters();
  parameters.degradationPreference = 'maintain-resolution';
  parameters.encodings[0].maxBitrate = kbitPerS * 1000;
  await sender.setParameters(parameters);
}

/** Returns what the receiver saw in that time. A freeze that has not ended is not in Chromium's
 * figure yet, so the frames are counted too. */
export async function watchVideo(seconds) {
  const read = async () => [...(await connection.getStats()).values()]
    .find(({ type }) => type === 'inbound-rtp');
  const before = await read();
  await sleep(seconds);
  const after = await read(), growth = (field) => after[field] - before[field];
  return {
    frozen_s: growth('totalFreezesDuration'),
    frames_per_s: growth('framesDecoded') / seconds,
    mbit_per_s: growth('bytesReceived') * 8e-6 / seconds,
    nacks: growth('nackCount'),
    height: after.frameHeight,
  };
}

export function hangUp() {
  clearInterval(painter);
  connection.close();
}
