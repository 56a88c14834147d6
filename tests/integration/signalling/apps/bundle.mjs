// SPDX-License-Identifier: Apache-2.0
/* bundle.mjs - bundles the scripts of all applications into the folder `pages` */
import { build } from 'esbuild';

await build({
  entryPoints: ['video-chat.js', 'react-chat.jsx', 'editor.js', 'torrent.js', 'simple-peer.js',
    'game.js'],
  bundle: true, outdir: 'pages', format: 'esm', jsx: 'automatic', define: { global: 'globalThis' },
});
