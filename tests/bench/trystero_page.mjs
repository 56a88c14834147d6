// SPDX-License-Identifier: Apache-2.0
/* trystero_page.mjs - lets frames join one Trystero room, for trystero_bench.py
 *
 * Each frame runs its own copy of the library, with its own ID and WebSocket. It thus behaves like
 * a separate page, but needs no process of its own. */

const POLL_MS = 20;
const CONFIG = { appId: 'bench', rtcConfig: { iceServers: [] } };
const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));

let library = '';

/** Takes a script that defines the global `trystero`. */
export function load(script) {
  library = script;
}

function openFrame() {
  const frame = document.body.appendChild(document.createElement('iframe'));
  frame.contentWindow.eval(library);
  return frame;
}

/** One frame joins through each of the trackers' URLs, `gapMs` after the previous one. Returns the
 * milliseconds from the last join until every frame has all others as peers, or null. */
export async function meet(urls, gapMs, withinMs) {
  const frames = urls.map(openFrame), name = crypto.randomUUID(), rooms = [];
  try {
    for (const [index, url] of urls.entries()) {
      if (index > 0) await sleep(gapMs);
      const config = { ...CONFIG, relayConfig: { urls: [url] } };
      rooms.push(frames[index].contentWindow.trystero.joinRoom(config, name));
    }
    const beganMs = performance.now();
    const hasAll = (room) => Object.keys(room.getPeers()).length === rooms.length - 1;
    while (performance.now() - beganMs < withinMs) {
      if (rooms.every(hasAll)) return performance.now() - beganMs;
      await sleep(POLL_MS);
    }
    return null;
  } finally {
    for (const frame of frames) frame.remove();
  }
}
