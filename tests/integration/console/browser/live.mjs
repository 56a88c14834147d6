// SPDX-License-Identifier: Apache-2.0
/* live.mjs - scenarios for the simulator's page, /sim */
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { fits } from './scenarios.mjs';

const WITHOUT_A_NODE = 'file:///';

/* Indices into SPEEDS in sim/web/page.js. */
const FIVE_TIMES = '6', TWENTY_TIMES = '8';
/* The page simulates 50 nodes, which takes long on a busy machine. */
const SIMULATED_WITHIN_MS = 90000;

async function hurry(page, speed) {
  await page.getByLabel('Slow down').uncheck();
  await page.getByLabel('Speed').fill(speed);
}

async function tells(page, text) {
  await page.locator('#story').getByText(text).waitFor({ timeout: SIMULATED_WITHIN_MS });
}

/** Returns the page's sentences about what has happened in the simulation, oldest first. */
async function storyOf(page) {
  return (await page.locator('#story li').allInnerTexts()).reverse();
}

export async function a_run_can_be_sent_to_others_and_needs_no_node(visit) {
  const page = await visit.open(`${visit.nodes.n0}/sim#seed=7&do=`);
  /* Keep this run short, because the page opened at the end must replay all of it. */
  await hurry(page, FIVE_TIMES);
  await page.getByRole('button', { name: 'Register' }).click();
  await tells(page,
    /^Peer 1 registers with node \d+\. It is visible on all 50 nodes after \d+ ms\.$/);
  await page.getByRole('button', { name: /^Node 7: alive/ }).click();
  await tells(page, /^Node 7 is killed\..* All 49 nodes declared it dead within .* m?s\.$/);
  await page.getByLabel('Packet loss').fill('5');
  await page.getByRole('button', { name: 'Partition' }).click();
  await tells(page, /^The network is partitioned/);
  await page.getByRole('button', { name: 'Heal' }).click();
  await tells(page, /^The partition is healed\. All nodes reconnect within .*\.$/);

  const folder = await mkdtemp(join(tmpdir(), 'aurora-live-'));
  const saved = join(folder, 'sim.html');
  await writeFile(saved, await (await fetch(`${visit.nodes.n0}/sim`)).text());
  visit.allowHost(WITHOUT_A_NODE);
  const other = await visit.open(`file://${saved}${new URL(page.url()).hash}`);
  await hurry(other, TWENTY_TIMES);
  await tells(other, /^The partition is healed\. All nodes reconnect within .*\.$/);
  /* Both simulations are still running, so one page can be a sentence ahead. */
  await visit.until(async () => isDeepStrictEqual(await storyOf(other), await storyOf(page)),
                    'both pages tell the same story', SIMULATED_WITHIN_MS);
  await rm(folder, { recursive: true });
}

export async function the_live_page_fits_a_phone_and_needs_no_mouse(visit) {
  const page = await visit.open(`${visit.nodes.n0}/sim#seed=7&do=`, { isPhone: true });
  await page.getByRole('button', { name: 'Node 0: alive' }).focus();
  await page.keyboard.press('ArrowRight');
  await page.keyboard.press('Enter');
  await tells(page, /^Node \d+ is killed\./);
  await page.keyboard.press('c');
  await tells(page, /^The network is partitioned/);
  await fits(page);
  await page.goto(`${visit.nodes.n0}/sim#seed=7&do=5x5`);
  await page.reload();
  await page.getByRole('alert').getByText('do: “5x5” is not a valid action').waitFor();
  await page.evaluate(() => { location.hash = '#seed=7&do=&release=0.9'; });
  await page.getByRole('alert').getByText('This run was recorded with release 0.9.').waitFor();
}
