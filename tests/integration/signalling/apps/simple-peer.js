// SPDX-License-Identifier: Apache-2.0
/* simple-peer.js - two pages connect with simple-peer, and use /v1/connect for signalling */
import SimplePeer from 'simple-peer/simplepeer.min.js';
import { iceServers, settings } from './settings.js';

const { server, me } = settings;
document.body.innerHTML = '<p id="state">offline</p><p id="heard"></p>';

const node = new WebSocket(server);
const say = (message) => node.send(JSON.stringify(message));
let { friend } = settings;
let peer;

function begin() {
  peer = new SimplePeer({ initiator: Boolean(friend), config: { iceServers } });
  peer.on('signal', (data) => say({ type: 'send', to: friend, data }));
  peer.on('connect', () => peer.send(`hello from ${me}`));
  peer.on('data', (data) => { document.querySelector('#heard').textContent = data; });
}

node.onopen = () => say({ type: 'register', peer_id: me, port: 0, ends_with_page: true });
node.onmessage = ({ data }) => {
  const message = JSON.parse(data);
  if (message.type === 'registered') {
    document.querySelector('#state').textContent = 'online';
    begin();
  } else if (message.type === 'message') {
    friend = message.from;
    peer.signal(message.data);
  }
};
