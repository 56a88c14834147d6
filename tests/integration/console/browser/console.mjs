// SPDX-License-Identifier: Apache-2.0
/* console.mjs - browser tests of the console, which must report the faults of real nodes */
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { fits, tabTo } from './scenarios.mjs';

/* The page compares nodes every 2 s, and reports a difference that has lasted 10 s. */
const DIFFERS_WITHIN_MS = 70000;

/** Waits until the page's headline says this. */
async function says(page, text) {
  await page.getByRole('heading', { level: 1 }).getByText(text).waitFor();
}

const problemsOf = (page) => page.getByRole('region', { name: 'Problems' });

/** Waits until the table of problems has this row. */
const lists = (page, name) => problemsOf(page).getByRole('row', { name }).waitFor();

/** Waits until `knows` is true for the node's status and members. Then checks that the very next
 * poll makes the page say `pattern`. Counting polls works on a busy machine, where measuring time
 * does not. cluster.test.mjs checks that the page polls once a second. */
async function saysAtNextPoll(visit, page, knows, pattern) {
  const get = async (path) => (await fetch(new URL(path, page.url()))).json();
  await visit.until(async () => knows(await get('v1/status'), (await get('v1/members')).members),
                    `the node knows ${pattern}`);
  /* Polls do not overlap. So when the second one begins, the page has drawn the first. */
  const said = await page.evaluate(() => new Promise((resolve) => {
    const original = window.fetch;
    let polls = 0;
    window.fetch = (url, options) => {
      if (String(url) === `${location.origin}/v1/status` && ++polls === 2) {
        window.fetch = original;
        resolve(document.querySelector('#view .verdict').textContent);
      }
      return original(url, options);
    };
  }));
  assert.match(said, pattern);
}

/** Returns a test for saysAtNextPoll(), which is true if the first member, n0, has this state. */
const firstIs = (state) => (_, members) => members[0].state === state;

/** Sends a registration as any program can, without a client. */
function post(visit, node, peerId, more = {}) {
  return fetch(`${visit.nodes[node]}/register`, {
    method: 'POST',
    body: JSON.stringify({ peer_id: peerId, address: '192.0.2.7', port: 9000, ...more }),
  });
}

/** Registers a peer, and waits until all nodes know it. */
async function register(visit, node, peerId, more = {}) {
  const response = await post(visit, node, peerId, more);
  assert.equal(response.status, 200, await response.text());
  await visit.isKnown(peerId);
}

/* --- What is wrong --------------------------------------------------------------------------- */

export async function the_console_names_a_dead_node_and_what_follows(visit) {
  await register(visit, 'n0', 'lamp', { archetypes: ['light'] });
  const page = await visit.console('n1');
  /* The page can name n0's data directory only if it has asked n0 before its death. */
  await page.goto('about:blank');
  const [usage] = await Promise.all([page.waitForResponse(`${visit.nodes.n0}/v1/usage`),
                                     page.goto(visit.nodes.n1)]);
  await usage.finished();
  await says(page, 'The cluster is healthy.');
  await page.getByText('3 nodes are in sync, with 1 peer registered.').waitFor();
  await visit.kill('n0');
  await saysAtNextPoll(visit, page, firstIs('dead'), /The cluster has 1 warning\./);
  await problemsOf(page).getByRole('link', { name: 'n0' }).first().click();
  await page.getByText(/1 peer will stay listed for up to 4 min \d+ s\./).waitFor();
  await page.getByText(/Restart aurora-node on 127\.0\.0\.1, with the same data .*n0/).waitFor();
  assert.doesNotMatch(await page.locator('.verdict').textContent(), /systemctl/);
  await page.getByRole('link', { name: 'Overview' }).click();
  /* n2 has hidden the dead node's peer `lamp`, but n1 still lists it. The page must notice that
   * even while both lists keep changing, so register a new peer each time it polls n2. */
  let number = 0;
  await page.route(`${visit.nodes.n2}/v1/status`, async (route) => {
    await post(visit, 'n1', `busy-${number++}`);
    await route.continue();
  });
  await page.getByRole('heading', { level: 1 })
    .getByText(/^n1 and n2 have listed different peers since /)
    .waitFor({ timeout: DIFFERS_WITHIN_MS });
  await page.unrouteAll({ behavior: 'wait' });
  await problemsOf(page).getByRole('link', { name: 'n0' }).first().click();
  await says(page, /^n0 has been dead since \d\d:\d\d\.$/);
  await page.getByText(/received no response from it/).waitFor();
  await visit.kill('n1');
  await page.getByRole('alert').getByText('This page shows the last data').waitFor();
  await page.getByRole('link', { name: 'Overview' }).click();
  await says(page, /^n1 has not responded since \d\d:\d\d\.$/);
  assert.equal(await page.getByRole('link', { name: 'n2' }).first().getAttribute('href'),
               visit.nodes.n2);
}

export async function the_console_names_two_nodes_with_one_name(visit) {
  const { members } = await (await fetch(`${visit.nodes.same}/v1/members`)).json();
  for (const { http } of members) visit.allowHost(http);
  const page = await visit.console('same');
  await lists(page, /^node same warning duplicate name .* unique --name/);
  await post(visit, 'same', 'lamp');
  await page.getByRole('link', { name: 'Nodes' }).click();
  await page.getByText('(duplicate name)').nth(1).waitFor();
  const counts = () => page.locator('td[data-title="Peers"]').allTextContents();
  await visit.until(async () => (await counts()).sort().join() === '0,1', 'each has its own peers');
}

export async function the_console_names_a_full_disk_until_there_is_room(visit) {
  visit.mayFail = true;
  const page = await visit.console('n1');
  /* Block n0, so that the page can learn of the full disk only from n1. */
  await page.route(`${visit.nodes.n0}/**`, (route) => route.abort());
  await page.reload();
  await lists(page, /^node n0 warning cannot write to disk/);
  await page.getByRole('link', { name: 'Nodes', exact: true }).click();
  await page.getByText('store.write_failed').waitFor();
  await page.getByRole('link', { name: 'Overview' }).click();
  await says(page, 'The cluster has 1 warning.');
  assert.equal(await page.getByText('store.write_failed').count(), 0);
  await visit.mend('n0');
  await says(page, 'The cluster is healthy.');
}

export async function failing_services_are_in_the_headline(visit) {
  const page = await visit.console('n0');
  await says(page, 'The cluster is healthy.');
  await visit.mend('n0'); /* here, this starts the failing service and worker */
  await says(page, 'The cluster has 2 critical problems.');
  await problemsOf(page).getByRole('row', { name: /^flaky critical .*jobs/ }).waitFor();
  await problemsOf(page).getByRole('link', { name: 'payments' }).click();
  await page.locator('.also').getByRole('link', { name: 'payments-1' }).click();
  await says(page, 'payments-1 is unhealthy.');
  await page.locator('.verdict').getByText(/could not connect/).waitFor();
  await fetch(`${visit.nodes.n0}/v1/peers/payments-1/health`,
              { method: 'POST', body: '{"maintenance":true}' });
  await says(page, 'payments-1 is in maintenance.');
}

export async function a_service_that_lost_all_peers_stays_an_outage(visit) {
  const page = await visit.console('n1');
  const verdict = page.locator('.verdict');
  const isCritical = async () => {
    await problemsOf(page).getByRole('link', { name: 'payments', exact: true }).waitFor();
    assert.equal(await verdict.locator('.sign.is-bad').count(), 1);
  };
  await isCritical();
  await visit.mend('n0'); /* here, this waits until payments-1 has expired */
  await page.reload(); /* the node must know of the outage, not only an open page */
  await isCritical();
  await page.locator('.events li', { hasText: 'expired' }).getByText('health check').waitFor();

  await page.getByRole('link', { name: 'Services', exact: true }).click();
  const shows = (name, expected) => visit.until(async () => {
    const cells = await page.locator(`tr[data-key="${name}"] td`).allTextContents();
    return cells.slice(0, 5).join(' ') === expected;
  }, `${name} is ${expected}`);
  await shows('payments', 'down 0 0 0 0');
  await shows('prod', 'up 0 1 0 0');
  assert.equal(await page.locator('#view tbody tr').count(), 6);
  await register(visit, 'n0', 'payments-2', { archetypes: ['payments', 'go', 'eu', 'v2'],
                                              health_report: { health: 'healthy' } });
  await page.getByRole('link', { name: 'Overview' }).click();
  await verdict.locator('.sign.is-good').waitFor();
}

/** Checks the history's time ranges and its CSV export. Nodes take a sample only every five
 * minutes, so this fakes one from two hours ago, with an archetype that no longer has peers. */
async function showsThePast(page) {
  await page.route('**/v1/history?seconds=300', async (route) => {
    const response = await route.fetch();
    const { seconds, samples } = await response.json();
    const time = new Date(Date.now() - 2 * 3600000).toISOString().slice(0, -1);
    const old = { ...samples[0], time, peers: 7, archetypes: [{ name: 'dodo', peers: 7 }] };
    await route.fulfill({ response, json: { seconds, samples: [old, ...samples] } });
  });
  await page.getByRole('button', { name: '1 day' }).click();
  await page.getByRole('link', { name: 'dodo' }).waitFor();
  const [download] = await Promise.all([page.waitForEvent('download'),
                                        page.getByRole('button', { name: 'Save as CSV' }).click()]);
  assert.match(await readFile(await download.path(), 'utf8'),
               /^time,peers,.*,"dodo"\n[^,]+,7,.*,7\n/);
  await page.getByRole('button', { name: '1 hour' }).click();
  await page.getByRole('link', { name: 'dodo' }).waitFor({ state: 'hidden' });
}

export async function the_console_names_each_trouble_at_its_next_poll(visit) {
  visit.mayFail = true; /* a node answers some requests with 503 until it has caught up */
  const page = await visit.console('n2');
  const saysNext = (knows, pattern) => saysAtNextPoll(visit, page, knows, pattern);
  await page.locator('.verdict').getByText('The list of problems is incomplete.').waitFor();
  const demo = await visit.console('n2', '#try');
  await demo.getByText('n2 is still catching up, so some peers may be missing.').waitFor();
  await demo.close();
  await visit.thaw('n0');
  await visit.thaw('n1');
  await page.getByText('3 nodes are in sync. No peers are registered.').waitFor();

  await visit.freeze('n0');
  await visit.freeze('n1');
  await saysNext((status) => status.cut_off, /The cluster has 1 warning\./);
  await lists(page, /^node n2 warning disconnected .* is cut off/);
  await page.getByRole('link', { name: 'Nodes' }).click();
  await page.getByRole('row', { name: /^n1 (unreachable|suspect)/ }).waitFor();
  await page.getByRole('link', { name: 'Overview' }).click();
  await visit.thaw('n0');
  await visit.thaw('n1');
  await says(page, 'The cluster is healthy.');

  await visit.until(async () => (await post(visit, 'n2', 'eager')).status === 429, 'a refusal');
  await saysNext(() => true, /The cluster is healthy\./); /* that was one client's own limit */
  await page.getByRole('button', { name: '1 week' }).click();
  await page.getByText('per 1 h', { exact: true }).waitFor();
  await showsThePast(page);

  await visit.freeze('n2');
  await says(page, /^n2 has not responded since \d\d:\d\d\.$/);
  await visit.thaw('n2');
  await says(page, 'The cluster is healthy.');

  await visit.addLaterRelease();
  await saysNext((status) => status.too_old, /The cluster has \d warning/);
  await lists(page, /^node n2 warning incompatible releases/);
}

/* --- Looking things up ----------------------------------------------------------------------- */

export async function a_peer_can_be_looked_up_there_or_gone(visit) {
  visit.mayFail = true; /* the page asks for a peer that is gone, and gets 404 */
  await register(visit, 'n0', 'agent/7', {
    archetypes: ['agent', 'gpu'], metadata: { room: 'B2', description: 'reads legal contracts' } });
  const page = await visit.console('n1', '#peers');
  const words = page.getByLabel('Keywords or part of an ID');
  const search = async (text) => {
    await words.fill(text);
    await words.press('Enter');
  };
  await search('contracts medical');
  await page.locator('#view .empty').getByText('No peers match this filter.').waitFor();
  await page.getByRole('link', { name: 'Peers', exact: true }).click();
  await page.getByRole('link', { name: 'agent/7' }).waitFor();
  assert.equal(await words.inputValue(), '');
  await search('contracts legal');
  /* The input gets this attribute when the search results are drawn, so this waits for them. */
  await page.locator('input[value="contracts legal"]').waitFor();
  const note = 'answered 8 of its last 10 jobs, usually in 1.2 s';
  const withNote = (peer) => ({ ...peer, reputation_hint: { note } });
  await page.route('**/v1/peers?*', async (route) => {
    const response = await route.fetch();
    const body = await response.json();
    await route.fulfill({ response, json: { ...body, peers: body.peers.map(withNote) } });
  });
  await page.getByTitle('Answered 8 of its last 10 jobs, usually in 1.2 s.').waitFor();
  await page.getByRole('link', { name: 'agent/7' }).click();
  await says(page, 'agent/7 is registered.');
  await page.getByText('Its home node is n0.').waitFor();
  await page.getByText('"B2"', { exact: true }).waitFor();
  await page.getByText(/^on n0 since \d\d:\d\d$/).waitFor();
  await page.route('**/v1/peers/agent%2F7', async (route) => {
    const response = await route.fetch();
    await route.fulfill({ response, json: withNote(await response.json()) });
  });
  await page.getByText('Answered 8 of its last 10 jobs, usually in 1.2 s.').waitFor();
  await page.getByRole('tab', { name: 'curl' }).focus();
  await page.keyboard.press('ArrowLeft');
  await page.getByRole('tabpanel', { name: 'Command line' }).getByText('why agent/7').waitFor();
  await fetch(`${visit.nodes.n0}/v1/peers/agent%2F7`, { method: 'DELETE' });
  await says(page, /^agent\/7 left at /);
  await page.getByText('It was registered on n0 until it deregistered.').waitFor();
  assert.equal(await page.getByText('Check its client').count(), 0);
  await page.getByRole('tab', { name: 'curl' }).click();
  await page.getByRole('tabpanel').getByText('/v1/why/agent%2F7').waitFor();
  await page.keyboard.press('/');
  await page.keyboard.type('n2');
  await page.keyboard.press('Enter');
  await says(page, /^n2 has been alive since /);
  await page.goBack();
  await says(page, /^agent\/7 left at /);
}

export async function the_work_view_names_who_waits_for_whom(visit) {
  visit.mayFail = true; /* the page asks for a peer that is gone, and gets 404 */
  /* The nodes get 21 jobs in total, one more than fits on a page. Aborting withdraws them. */
  const patience = new AbortController();
  const ask = (node, number) => fetch(
    `${visit.nodes[node]}/v1/ask?archetype=paint&wait=1&from=asker-${number}`,
    { method: 'POST', body: 'secret', signal: patience.signal },
  ).catch(() => {});
  const jobs = Array.from({ length: 21 }, (_, number) => ask(`n${number % 2}`, number));
  await register(visit, 'n0', 'kai');
  await fetch(`${visit.nodes.n0}/v1/peers/kai`, { method: 'DELETE' });
  await fetch(`${visit.nodes.n0}/v1/peers/kai/messages`, { method: 'POST', body: '"secret"' });
  const page = await visit.console('n1', '#work');
  await page.getByRole('region', { name: 'Queued messages' }).getByText('kai').waitFor();
  const waiting = page.getByRole('region', { name: 'Waiting jobs' });
  await waiting.getByRole('link', { name: 'Next page' }).click();
  await waiting.getByRole('link', { name: 'First page' }).waitFor();
  await waiting.getByRole('link', { name: 'paint' }).waitFor(); /* the last of 21 jobs */
  patience.abort();
  await Promise.all(jobs);
  await waiting.getByRole('link', { name: 'First page' }).click();
  await waiting.getByText('None.').waitFor();
  await page.getByRole('region', { name: 'Queued messages' }).getByText('kai').first().click();
  await page.getByText(/Messages are queued for it: 1 on n\d/).waitFor();
}

export async function disabled_add_ons_are_hidden(visit) {
  const page = await visit.console('n0', '#try');
  const work = page.getByRole('link', { name: 'Work', exact: true });
  await page.getByText('viewed from n0').waitFor();
  await page.getByRole('button', { name: 'Discover', exact: true }).waitFor();
  for (const part of [work, page.locator('#talk'), page.locator('#ask-send')])
    assert.equal(await part.isVisible(), false);
}

/** n0 runs without add-ons, and n1 with only jobs. */
export async function work_shows_only_nodes_with_the_add_on(visit) {
  const page = await visit.console('n0', '');
  await page.getByRole('link', { name: 'Work', exact: true }).click();
  const workers = page.getByRole('region', { name: 'Workers', exact: true });
  await workers.getByText('n1').waitFor();
  assert.equal(await workers.getByText('n0').count(), 0);
  assert.equal(await page.getByRole('region', { name: /messages/ }).count(), 0);
}

/* --- Other windows, other people ------------------------------------------------------------- */

/* A large screen, a usual one at 200 % zoom, and a phone. */
const WINDOWS = [[2560, 1300], [640, 450], [360, 740]];

/** Shows one view after the other. */
async function* viewsOf(page, peerId) {
  for (const view of ['', 'services', 'peers', `peers/${peerId}`, 'nodes', 'nodes/n0', 'work']) {
    await page.evaluate((hash) => { location.hash = hash; }, view);
    await page.locator('#view h1').waitFor();
    yield view;
  }
}

export async function odd_fragments_show_a_page(visit) {
  await register(visit, 'n0', '..');
  const page = await visit.console('n1', '#peers/..');
  await page.getByText('aurora why ..').waitFor();
  await page.evaluate(() => { location.hash = 'constructor'; });
  await page.locator('#view', { hasNotText: 'aurora why ..' }).locator('h1').waitFor();
}

export async function each_view_fits_a_phone_and_everybody(visit) {
  const long = `v${'o'.repeat(120)}v`; /* an id that no other scenario registers */
  await register(visit, 'n0', long, { archetypes: ['x'.repeat(64)] });
  const page = await visit.console('n1', '', { isPhone: true, isChecked: true });
  for await (const _ of viewsOf(page, long)) {
    for (const [width, height] of WINDOWS) {
      await page.setViewportSize({ width, height });
      await fits(page);
    }
    await visit.checkAccess(page);
  }
  await page.getByRole('link', { name: 'Overview' }).click();
  await page.getByRole('link', { name: 'x'.repeat(64) }).waitFor();
  await fits(page);
}

export async function a_printed_view_has_all_of_its_text(visit) {
  await register(visit, 'n0', 'paper');
  const page = await visit.console('n1');
  await page.emulateMedia({ media: 'print', colorScheme: 'dark' });
  for await (const view of viewsOf(page, 'paper')) {
    const { cut, hasDarkText } = await page.evaluate(() => ({
      cut: [...document.querySelectorAll('#view *')]
        .filter((element) => getComputedStyle(element).overflowX !== 'visible')
        .filter((element) => element.scrollWidth > element.clientWidth)
        .map((element) => element.textContent),
      hasDarkText: matchMedia('print').matches
        && getComputedStyle(document.body).color === 'rgb(23, 33, 46)',
    }));
    assert.deepEqual(cut, [], view);
    assert.ok(hasDarkText, 'the text is dark, since paper is white');
  }
}

export async function forced_colours_show_the_focus_and_the_current_view(visit) {
  const page = await visit.console('n1');
  await page.emulateMedia({ forcedColors: 'active' });
  await page.locator('#scrub').waitFor();
  await tabTo(page, 'scrub');
  const colours = await page.evaluate(() => [...document.querySelectorAll('.top nav a')]
    .map((link) => getComputedStyle(link).borderBottomColor));
  assert.equal(colours.lastIndexOf(colours[0]), 0, 'only the current view is underlined');
}
