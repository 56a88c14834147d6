// SPDX-License-Identifier: Apache-2.0
/* torrent.js - sends a file from one page to another with WebTorrent */
import WebTorrent from 'webtorrent/dist/webtorrent.min.js';
import { iceServers, settings } from './settings.js';

document.body.innerHTML = `
  <input type="file"> <p id="magnet"></p>
  <a id="download"></a>`;
const client = new WebTorrent({ tracker: { rtcConfig: { iceServers } } });

document.querySelector('input').onchange = ({ target }) => {
  client.seed(target.files, { announce: [settings.server] }, (torrent) => {
    document.querySelector('#magnet').textContent = torrent.magnetURI;
  });
};

if (settings.magnet) {
  client.add(settings.magnet, (torrent) => torrent.on('done', async () => {
    const [file] = torrent.files;
    const link = document.querySelector('#download');
    link.href = URL.createObjectURL(await file.blob());
    link.download = link.textContent = file.name;
  }));
}
