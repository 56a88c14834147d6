// SPDX-License-Identifier: Apache-2.0
/* windows.mjs - opens a page in COUNT windows, and types "hello" if an input field has the focus.
 * Prints the text and console output of each window until the end of standard input. With
 * AURORA_TEST_TRACE set, also prints its requests, WebSocket messages and WebRTC events.
 *
 * Usage: node windows.mjs FOLDER-WITH-NODE_MODULES CHROMIUM URL COUNT */
import { createRequire } from 'node:module';
import { join } from 'node:path';

const [folder, executablePath, url, count] = process.argv.slice(2);
const { chromium } = createRequire(join(folder, 'here.js'))('playwright-core');
const browser = await chromium.launch({
  executablePath, args: ['--no-sandbox', '--disable-gpu', '--allow-loopback-in-peer-connection',
                         '--disable-features=WebRtcHideLocalIpsWithMdns'],
});

/* Runs in the page. Its listeners come before those of the client, and so see every event. */
function traceWebRtc() {
  const trace = (target, types, state) => types.forEach((type) =>
    target.addEventListener(type, () => console.debug(`trace ${type}: ${target[state]}`)));
  const traceChannel = (channel) => {
    trace(channel, ['open', 'message', 'error', 'close'], 'readyState');
    return channel;
  };
  globalThis.RTCPeerConnection = class extends RTCPeerConnection {
    constructor(configuration) {
      super(configuration);
      trace(this, ['connectionstatechange', 'datachannel'], 'connectionState');
      this.addEventListener('datachannel', ({ channel }) => traceChannel(channel));
    }

    createDataChannel(...given) {
      return traceChannel(super.createDataChannel(...given));
    }
  };
}

async function tracePage(page, i) {
  const trace = (text) => console.log(`window ${i}: trace ${Math.round(performance.now())} ms ` +
    text.replace(/v=0[^"]*/, 'SDP').slice(0, 300));
  page.on('response', (response) => trace(`${response.status()} ${response.url()}`));
  page.on('requestfailed', (request) => trace(`${request.failure().errorText} ${request.url()}`));
  page.on('websocket', (socket) => {
    socket.on('close', () => trace('WebSocket closed'));
    for (const type of ['framesent', 'framereceived'])
      socket.on(type, ({ payload }) => /heartbeat|renewed/.test(payload) || trace(`${payload}`));
  });
  await page.addInitScript(traceWebRtc);
}

for (let i = 0; i < Number(count); i++) {
  const page = await (await browser.newContext()).newPage();
  page.on('console', (message) => console.log(`window ${i}: ${message.text()}`));
  page.on('pageerror', (error) => console.log(`window ${i}: ${error.stack}`));
  await page.addInitScript(() => new MutationObserver(() => {
    if (document.body?.innerText) console.log(document.body.innerText);
  }).observe(document, { childList: true, subtree: true, characterData: true }));
  if (process.env.AURORA_TEST_TRACE) await tracePage(page, i);
  await page.goto(url);
  if (await page.locator('input:focus').count() > 0) {
    await page.keyboard.type('hello');
    await page.keyboard.press('Enter');
  }
}
process.stdin.resume().on('end', () => browser.close());
