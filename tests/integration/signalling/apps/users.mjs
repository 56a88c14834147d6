// SPDX-License-Identifier: Apache-2.0
/* users.mjs - what the users of each application do, and what they expect to see
 *
 * Each function returns once all its pages show the expected result. Time is measured from
 * stage.begin(), which is called just before the last pages open. */
import { createHash, randomBytes } from 'node:crypto';

/** @typedef {import('./driver.mjs').Stage} Stage */

const name = (who) => `${who}-${randomBytes(8).toString('hex')}`;
/* Waits until the page is online. Throws immediately if it shows an error instead. */
async function isOnline(page) {
  const state = await page.locator('#state', { hasNotText: 'offline' }).innerText();
  if (state !== 'online') throw new Error(`it is ${state}`);
}
const plays = (page) => page.waitForFunction(() => {
  const video = document.querySelector('video');
  return video?.videoWidth > 0 && video.currentTime > 0;
});

/** @param {Stage} stage @param {string} app */
async function call(stage, app) {
  const friend = name('ann');
  const ann = await stage.open(app, { me: friend });
  await isOnline(ann);
  stage.begin();
  const bob = await stage.open(app, { me: name('bob'), friend });
  await isOnline(bob);
  await Promise.all([ann, bob].map(plays));
}

/** @type {Record<string, (stage: Stage) => Promise<void>>} */
export const users = {
  'video-chat': (stage) => call(stage, 'video-chat'),

  'react-chat': (stage) => call(stage, 'react-chat'),

  async editor(stage) {
    const shared = { room: name('minutes'), password: name('secret') };
    const ann = await stage.open('editor', { ...shared, me: 'Ann' });
    await ann.getByRole('textbox').pressSequentially('Hello, Bob! ');
    stage.begin();
    const bob = await stage.open('editor', { ...shared, me: 'Bob' });
    await bob.getByText('Hello, Bob!').waitFor();
    await bob.getByRole('textbox').press('End');
    await bob.getByRole('textbox').pressSequentially('Hello, Ann!');
    await ann.getByText('Hello, Bob! Hello, Ann!').waitFor();
  },

  async torrent(stage) {
    const file = randomBytes(300000);
    const seeder = await stage.open('torrent');
    await seeder.locator('input').setInputFiles({
      name: 'holiday.jpg', mimeType: 'image/jpeg', buffer: file,
    });
    const link = await seeder.getByText('magnet:').innerText();
    const server = `tr=${encodeURIComponent(stage.next())}`;
    stage.begin();
    const reader = await stage.open('torrent', { magnet: link.replace(/tr=[^&]*/, server) });
    const hash = await reader.getByText('holiday.jpg').evaluate(async ({ href }) => {
      const bytes = await (await fetch(href)).arrayBuffer();
      const digest = await crypto.subtle.digest('SHA-256', bytes);
      return [...new Uint8Array(digest)].map((one) => one.toString(16).padStart(2, '0')).join('');
    });
    if (hash !== createHash('sha256').update(file).digest('hex')) throw new Error('another file');
  },

  async 'simple-peer'(stage) {
    const friend = name('ann');
    const ann = await stage.open('simple-peer', { me: friend });
    await isOnline(ann);
    stage.begin();
    const bob = await stage.open('simple-peer', { me: name('bob'), friend });
    await Promise.all([
      ann.getByText('hello from bob').waitFor(), bob.getByText('hello from ann').waitFor(),
    ]);
  },

  /* All players join at the same time. Each moves its piece by a different distance, so that the
   * test can tell the pieces apart. */
  async game(stage) {
    const players = [...'abcdefgh'];
    const room = name('room');
    stage.begin();
    const boards = await Promise.all(players.map((me) => stage.open('game', { me, room })));
    const move = async (page, index) => {
      for (let i = 0; i < index; i++) await page.keyboard.press('ArrowRight');
    };
    await Promise.all(boards.map(move));
    const wanted = players.map((me, index) => `${' '.repeat(index)}${me}`).join('\n');
    await Promise.all(boards.map((page) => page.waitForFunction(
      (text) => document.querySelector('pre')?.textContent === text, wanted,
    )));
  },
};
