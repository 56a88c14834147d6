// SPDX-License-Identifier: Apache-2.0
/* windows.mjs - opens a page in COUNT windows, and types "hello" if an input field has the focus.
 * Prints the text and console output of each window until the end of standard input.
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
for (let i = 0; i < Number(count); i++) {
  const page = await (await browser.newContext()).newPage();
  page.on('console', (message) => console.log(`window ${i}: ${message.text()}`));
  page.on('pageerror', (error) => console.log(`window ${i}: ${error.stack}`));
  await page.addInitScript(() => new MutationObserver(() => {
    if (document.body?.innerText) console.log(document.body.innerText);
  }).observe(document, { childList: true, subtree: true, characterData: true }));
  await page.goto(url);
  if (await page.locator('input:focus').count() > 0) {
    await page.keyboard.type('hello');
    await page.keyboard.press('Enter');
  }
}
process.stdin.resume().on('end', () => browser.close());
