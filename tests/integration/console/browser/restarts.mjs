// SPDX-License-Identifier: Apache-2.0
/* restarts.mjs - browser tests of what the console shows after nodes have restarted */
import assert from 'node:assert/strict';

const region = (page, name) => page.getByRole('region', { name });

export async function the_console_shows_what_happened_in_restarts(visit) {
  visit.mayFail = true;
  const other = await visit.console('n1', '#nodes');
  await visit.kill('n0');
  const warnings = region(other, 'Recent warnings and errors');
  await warnings.getByText(/Warning about n0, reported by .* declared dead .*why n0/).waitFor();
  await other.goto('about:blank'); /* the node returns on a port that is not allowed yet */
  visit.nodes.n0 = (await visit.request('restart')).url;
  visit.allowHost(visit.nodes.n0);
  await other.goto(`${visit.nodes.n1}/#nodes`);
  await other.getByRole('row', { name: /^n0 alive/ }).waitFor();
  assert.doesNotMatch(await warnings.textContent(), /member\.(dead|suspect)/);
  await other.close();

  const page = await visit.console('n0');
  await region(page, 'Recent events').getByText('n0 stopped unexpectedly').waitFor();
  const pieces = page.locator('.lane').first().locator('i');
  await pieces.nth(1).waitFor({ state: 'attached' });
  const [before, after] = await pieces.evaluateAll((all) => all.map(({ style }) => (
    { left: parseFloat(style.left), width: parseFloat(style.width) })));
  assert.ok(before.left + before.width + 0.01 < after.left, 'the lane has a gap');
  assert.ok(before.left > 50, 'a new cluster does not fill its charts');

  /* The node ran for 20 minutes, was down for 5, and has been back for 5. */
  const now = Date.now();
  const ago = (minutes) => new Date(now - minutes * 60000).toISOString().slice(0, -1);
  const nodes = [[30, 'member.alive', 1], [10, 'node.stopped'], [5, 'member.alive', 2]]
    .map(([minutes, event, epoch]) => ({ time: ago(minutes), event, epoch, node: 'n0' }));
  const samples = [{ time: ago(0), peers: 0, archetypes: [], requests: 3 * 25 * 60 }];
  await page.route('**/v1/events', (route) => route.fulfill({ json: { nodes, peers: [] } }));
  await page.route('**/v1/history?seconds=3600',
                   (route) => route.fulfill({ json: { seconds: 3600, samples } }));
  await page.reload();
  await page.getByRole('button', { name: '1 week' }).click();
  await page.locator('[data-of="requests"]').getByText(/^3\.0$/).waitFor();
  await page.unrouteAll({ behavior: 'ignoreErrors' });
}

export async function a_failing_peer_without_an_archetype_needs_action(visit) {
  const post = (path, body) => fetch(`${visit.nodes.n1}${path}`,
                                     { method: 'POST', body: JSON.stringify(body) });
  await post('/register', { peer_id: 'lone', address: '192.0.2.7', port: 9000,
                            health_report: { health: 'unhealthy' } });
  const page = await visit.console('n1');
  await page.getByRole('heading', { name: '1 peer is unhealthy.' }).waitFor();
  assert.equal(await page.getByText('No action needed').count(), 0);
  await post('/v1/peers/lone/health', { maintenance: true });
  await page.reload();
  await page.getByText('1 peer is in maintenance.').waitFor();
}

export async function the_activity_card_stays_and_agrees_with_the_headline(visit) {
  const { n0 } = visit.nodes;
  const ids = Array.from({ length: 30 }, (_, at) => `web-${at}`);
  for (const id of ids)
    await fetch(`${n0}/register`, { method: 'POST', body: JSON.stringify(
      { peer_id: id, address: '192.0.2.7', port: 9000, archetypes: ['web'], ttl_seconds: 600 }) });
  const page = await visit.console('n0');
  await page.locator('[data-of="peers"]').getByText('30').waitFor();
  await page.evaluate(() => {
    const view = document.getElementById('view');
    const seen = globalThis.seen = new Set();
    new MutationObserver(() => seen.add(`${/lists (\d+) peer/.exec(view.textContent)?.[1]} ${
      view.querySelector('[data-of="peers"]')?.textContent}`))
      .observe(view, { childList: true, characterData: true, subtree: true });
  });
  for (let polls = 0; polls < 3; polls++) await page.waitForResponse('**/v1/status');
  for (const [some, left] of [[ids.slice(0, 1), 29], [ids.slice(1), 0]]) {
    for (const id of some) await fetch(`${n0}/v1/peers/${id}`, { method: 'DELETE' });
    await page.getByText(`and lists ${left} peers`).waitFor();
  }
  const seen = await page.evaluate(() => [...globalThis.seen]);
  assert.deepEqual(seen.filter((pair) => !/^(\d+) \1$/.test(pair)), [], 'headline and total');
  await page.locator('[data-of="archetype web"]').getByText('30').waitFor({ state: 'detached' });
}
