// SPDX-License-Identifier: Apache-2.0
/* game.js - a multiplayer game made with y-webrtc: each player moves a piece on a board that all
 * players see */
import { WebrtcProvider } from 'y-webrtc';
import * as Y from 'yjs';
import { iceServers, settings } from './settings.js';

const { server, room, me } = settings;
const { awareness } = new WebrtcProvider(room, new Y.Doc(), {
  signaling: [server], peerOpts: { config: { iceServers } },
});

let column = 0;
const moveTo = (place) => {
  column = place;
  awareness.setLocalState({ name: me, column });
};
document.onkeydown = ({ key }) => {
  if (key === 'ArrowRight') moveTo(column + 1);
  if (key === 'ArrowLeft') moveTo(column - 1);
};

const board = document.body.appendChild(document.createElement('pre'));
awareness.on('change', () => {
  const players = [...awareness.getStates().values()].sort((a, b) => (a.name < b.name ? -1 : 1));
  board.textContent = players.map((one) => `${' '.repeat(one.column)}${one.name}`).join('\n');
});
moveTo(0);
