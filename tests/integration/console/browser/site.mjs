// SPDX-License-Identifier: Apache-2.0
/* site.mjs - browser tests of what the console shows about pages, calls and refused credentials */
import assert from 'node:assert/strict';

/** Opens a WebSocket from the page, as a visitor would, and reports calls over it. */
function reportCalls(page, reports) {
  return page.evaluate((all) => new Promise((resolve) => {
    const socket = new WebSocket(`ws://${location.host}/v1/connect`);
    socket.onopen = () => {
      for (const report of all) socket.send(JSON.stringify({ type: 'call', ...report }));
      socket.send('{"type":"unwatch"}');
    };
    socket.onmessage = () => resolve(null);
    Object.assign(globalThis, { socket });
  }), reports);
}

export async function the_overview_adds_up_the_pages_and_calls_of_all_nodes(visit) {
  visit.mayFail = true;
  const page = await visit.console('n0', '', { isChecked: true });
  /* The other nodes' HTTP ports are usually closed to the operator's browser. */
  await page.route((url) => url.origin !== visit.nodes.n0, (route) => route.abort());
  await page.getByText('Denied (401, 403)').waitFor();
  await page.locator('[data-of="requests"]').getByText(/\d/).waitFor();
  assert.doesNotMatch(await page.locator('#view').innerText(), /calls|pages/i);

  const noPath = Array(6).fill({ outcome: 'failed', reason: 'no-path' });
  const direct = [{ outcome: 'direct', connect_ms: 400 }, { outcome: 'direct', connect_ms: 1500 }];
  await reportCalls(page, direct);
  await reportCalls(await visit.console('n1', '#nodes'), [...noPath, ...direct]);
  const site = page.getByRole('region', { name: 'Pages and calls' });
  await site.getByText('6 calls found no network path, and none used a relay').waitFor();
  await site.getByText('4 in the last hour').waitFor();
  await site.getByText('on 3 nodes').waitFor();
  const tiles = await site.locator('.tiles b').allInnerTexts();
  assert.deepEqual(tiles, ['2', '<1%', '40%', '0%', '60%', '≤ 0.5 s']);
  await page.locator('[data-of="direct"]').getByText('2').waitFor();
  await page.getByRole('heading', { name: 'The cluster is healthy' }).waitFor();
  await visit.checkAccess(page);

  await page.setViewportSize({ width: 360, height: 740 });
  assert.ok(await page.evaluate(() => document.documentElement.scrollWidth <= innerWidth));
  await visit.kill('n1');
  await site.getByText('Not included: n1').waitFor();
}

export async function the_overview_charts_refused_credentials(visit) {
  const wrong = { method: 'DELETE', headers: { Authorization: `Bearer ${'0'.repeat(32)}` } };
  await fetch(`${visit.nodes.n0}/v1/peers`, { method: 'POST', body: '{"peer_id":"p","port":0}' });
  for (let i = 0; i < 50; i++)
    assert.equal((await fetch(`${visit.nodes.n0}/v1/peers/p`, wrong)).status, 403);
  const page = await visit.console('n0');
  await page.locator('[data-of="unauthorized"]').getByText(/[1-9]/).waitFor();
  assert.equal(await page.locator('[data-of="refused"]').innerText(), '0.0');
}
