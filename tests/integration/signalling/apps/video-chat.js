// SPDX-License-Identifier: Apache-2.0
/* video-chat.js - a video call between two people, with PeerJS */
import { Peer } from 'peerjs';
import { iceServers, settings } from './settings.js';

const { server, me, friend } = settings;
document.body.innerHTML = '<p id="state">offline</p><video autoplay playsinline></video>';
const state = document.querySelector('#state');

const { hostname: host, port, pathname: path } = new URL(server);
const peer = new Peer(me, { host, port, path, config: { iceServers } });

const camera = () => navigator.mediaDevices.getUserMedia({ video: true, audio: true });
const show = (call) => call.on('stream', (stream) => {
  document.querySelector('video').srcObject = stream;
});

peer.on('open', async () => {
  state.textContent = 'online';
  if (friend) show(peer.call(friend, await camera()));
});
peer.on('call', async (call) => {
  show(call);
  call.answer(await camera());
});
peer.on('error', (error) => { state.textContent = error.type; });
