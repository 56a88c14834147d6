// SPDX-License-Identifier: Apache-2.0
/* screenshots.mjs - takes the screenshots in docs/images from a running cluster
 *
 * `make run` starts the cluster, and `make screenshots` calls this script. It registers some
 * peers, which expire on their own.
 *
 * Usage: node screenshots.mjs FOLDER-WITH-NODE_MODULES CHROMIUM OUT-FOLDER NODE-URL... */
import { createRequire } from 'node:module';
import { join } from 'node:path';

const [folder, executablePath, out, ...nodes] = process.argv.slice(2);
const { chromium } = createRequire(join(folder, 'here.js'))('playwright-core');

const LEASE_S = 300;
const DAY_MS = 86400000;
const STEP_MS = 300000;
const PEERS = { agent: 34, browser: 28, sensor: 24, printer: 6 };
const PAGES_PER_NODE = 9;

async function register(archetype, i) {
  const response = await fetch(`${nodes[i % nodes.length]}/register`, {
    method: 'POST',
    body: JSON.stringify({ peer_id: `${archetype}-${i}`, address: `192.0.2.${20 + i}`, port: 9000,
                           archetypes: [archetype], ttl_seconds: LEASE_S }),
  });
  if (!response.ok) throw new Error(`${archetype}-${i}: ${await response.text()}`);
}

/* Waits until all animations have ended, except the countdown to the next heartbeat. */
async function calm(page) {
  await page.evaluate(() => document.activeElement.blur());
  await page.waitForFunction(() => document.getAnimations()
    .every(({ effect, playState }) =>
      playState === 'finished' || effect.target.id === 'beat-left'));
}

async function save(page, name) {
  await page.bringToFront(); /* browsers pause the animations of background pages */
  await calm(page);
  await page.screenshot({ path: join(out, name) });
  console.log(join(out, name));
}

/* --- The console ----------------------------------------------------------------------------- */

/* Invents an earlier sample, based on the last real one. Each archetype has its own busy hours. */
function sampleAt(ms, last) {
  const noise = Math.abs(Math.sin(ms / STEP_MS));
  const angle = (ms / DAY_MS) * 2 * Math.PI;
  const share = (phase) => Math.max(0.2, 1 + 0.6 * (Math.sin(angle + phase) - Math.sin(phase)));
  const archetypes = last.archetypes.map(({ name, peers }, i) => (
    { name, peers: Math.round(peers * share(2 * i) + noise) }));
  const time = new Date(Date.parse(`${last.time}Z`) + ms).toISOString().slice(0, 23);
  return {
    ...last, time, archetypes,
    peers: archetypes.reduce((sum, { peers }) => sum + peers, 0),
    came: Math.round(4 * share(1) * noise), went: Math.round(4 * share(1) * (1 - noise)),
    pages: Math.round(last.pages * share(2)),
    calls: { ...last.calls, direct: Math.round(21 * share(2) * (1 - noise / 5)),
             relayed: Math.round(share(2) * (2 + 2 * noise)) },
    requests: Math.round(9000 * share(1) + 2000 * noise),
    messages: Math.round(400 * share(3) * noise), jobs: Math.round(90 * share(1) * (1 - noise)),
  };
}

/* Opens WebSockets as pages do, and reports invented calls, for the card "Pages and calls". */
async function reportCalls(browser, node) {
  const page = await browser.newPage();
  await page.goto(`${node}/health`);
  await page.evaluate(async (socketCount) => {
    globalThis.sockets = [];
    for (let i = 0; i < socketCount; i++) {
      const socket = new WebSocket(`ws://${location.host}/v1/connect`);
      await new Promise((resolve) => { socket.onopen = resolve; });
      globalThis.sockets.push(socket);
      for (let call = 0; call < 30; call++)
        socket.send(JSON.stringify({ type: 'call', connect_ms: 200 + 40 * i,
                                     outcome: call < 4 ? 'relayed' : 'direct' }));
    }
  }, PAGES_PER_NODE);
}

/* The nodes have only just started. Replaces their start times and history with those of a sample
 * day. */
async function saveConsole(browser) {
  const page = await browser.newPage({ viewport: { width: 1280, height: 1350 } });
  const change = (path, changed) => page.route(path, async (route) => {
    const response = await route.fetch();
    await route.fulfill({ response, json: changed(await response.json()) });
  });
  const began = new Date(Date.now() - 11 * DAY_MS).toISOString().slice(0, 23);
  const older = { epoch: Date.parse(`${began}Z`) / 1000, since: began };
  const aged = ({ calls_last_day: calls, ...status }) => ({
    ...status, started_at: began, warnings: [],
    calls_last_day: { ...calls, direct: 13 * calls.direct, relayed: 12 * calls.relayed } });
  await change('**/v1/status', aged);
  await change('**/report', ({ responses }) => ({ responses: { status: aged(responses.status) } }));
  await change('**/v1/members', ({ members }) => (
    { members: members.map((member) => ({ ...member, ...older })) }));
  await change('**/v1/events', ({ peers }) => ({ nodes: [], peers }));
  await change('**/v1/history?*', ({ seconds, samples: [last] }) => ({ seconds, samples: Array.from(
    { length: DAY_MS / STEP_MS }, (_, i) => sampleAt((i + 1) * STEP_MS - DAY_MS, last)) }));
  await page.goto(`${nodes[0]}/`);
  await page.getByRole('heading', { level: 1 }).getByText('The cluster is healthy').waitFor();
  await page.getByRole('link', { name: 'browser', exact: true }).waitFor();
  await page.getByText(`on ${nodes.length} nodes`).waitFor();
  await save(page, 'console.png');
  await page.unrouteAll({ behavior: 'ignoreErrors' });
  await page.close();
}

/* --- The simulator --------------------------------------------------------------------------- */

async function saveSimulator(browser) {
  const page = await browser.newPage({ viewport: { width: 1280, height: 800 },
                                       colorScheme: 'dark' });
  await page.goto(`${nodes[0]}/sim`);
  /* Pauses the simulation while a registration is spreading. This code checks each frame inside the
   * page, because a check from Node.js would come too late. */
  await page.waitForFunction(() => {
    const isHalfway = / 2\d of 50 nodes/.test(document.getElementById('story').textContent);
    if (isHalfway) document.getElementById('pause').click();
    return isHalfway;
  });
  await save(page, 'sim.png');
  await page.close();
}

const browser = await chromium.launch({
  executablePath, args: ['--no-sandbox', '--allow-loopback-in-peer-connection'],
});
for (const [archetype, number] of Object.entries(PEERS))
  for (let i = 0; i < number; i++) await register(archetype, i);
for (const node of nodes) await reportCalls(browser, node);
await saveConsole(browser);
await saveSimulator(browser);
await browser.close();
