// SPDX-License-Identifier: Apache-2.0
/* visitors.mjs - browser tests of the console behind a proxy that adds a public token */
import assert from 'node:assert/strict';

async function chat(one, other) {
  for (const page of [one, other]) {
    await page.getByRole('heading', { name: 'Sample of peers' }).waitFor();
    await page.getByRole('button', { name: 'Register' }).click();
  }
  const id = await other.getByLabel('Peer ID').inputValue();
  await one.getByRole('button', { name: `Chat with ${id}` }).click();
  await one.getByLabel('Message').fill('hello');
  await one.keyboard.press('Enter');
  await other.getByText(/visitor-\w+: hello/).waitFor();
}

/* A busy machine can make a probe time out, so this tries again. */
async function testRelays(page, expected) {
  for (let attempt = 1; ; attempt++) {
    await page.getByRole('button', { name: 'Test STUN and relays' }).click();
    const summary = await page.getByText('tests passed').innerText();
    if (summary.startsWith(expected)) return;
    assert.ok(attempt < 5, summary);
  }
}

export async function visitors_use_the_demo_and_operators_log_in(visit) {
  const { url, token, closed_port: closedPort } = await visit.request('site');
  visit.mayFail = true;
  visit.allowHost(url);
  const page = await visit.open(url, { isChecked: true });
  await page.getByRole('link', { name: 'Try it in your browser' }).click();
  const phone = await visit.open(`${url}/demo`, { isPhone: true });
  await chat(page, phone);
  const { peers } = await (await fetch(`${url}/discover?archetype=browser`)).json();
  assert.deepEqual(peers.map(({ address }) => address), Array(2).fill('unreachable.invalid'));
  assert.doesNotMatch(await page.locator('body').innerText(), /job|Nodes|Network|token|on n0/);

  await testRelays(page, '2 of 4 tests passed.');
  await page.getByText(`Open TCP port ${closedPort} on 127.0.0.1`).waitFor();
  await visit.checkAccess(page);
  assert.ok(await phone.evaluate(() => document.documentElement.scrollWidth <= innerWidth));

  await page.getByRole('link', { name: 'Overview' }).click();
  await page.getByLabel('Access token').fill(token);
  await page.keyboard.press('Enter');
  await page.getByText('viewed from n0').waitFor();
  await page.getByRole('link', { name: 'Try it', exact: true }).click();
  await page.locator('#network-count').getByText('1 node').waitFor();
}

/** Loads /demo, and returns the page and the paths of its requests that get status 401 or 403. */
async function openDemo(visit, url, { fragment = '' } = {}) {
  const page = await visit.open('about:blank'), refused = [];
  page.on('response', (response) => {
    if ([401, 403].includes(response.status())) refused.push(new URL(response.url()).pathname);
  });
  await page.goto(`${url}/demo${fragment}`);
  return { page, refused };
}

export async function the_demo_makes_no_refused_request(visit) {
  const { url, token } = await visit.request('site');
  visit.allowHost(url);
  const one = await openDemo(visit, url), other = await openDemo(visit, url);
  await chat(one.page, other.page);
  await one.page.reload(); /* the address has become /#try */
  await one.page.getByRole('heading', { name: 'Sample of peers' }).waitFor();
  assert.deepEqual([...one.refused, ...other.refused], []);

  /* This token may only read, so the console's request for /v1/usage is refused. */
  visit.mayFail = true;
  const operator = await openDemo(visit, url, { fragment: `#access_token=${token}` });
  await operator.page.getByText('viewed from n0').waitFor();
  await operator.page.locator('#network-count').getByText('1 node').waitFor();
  await operator.page.getByRole('heading', { name: 'Live peer list' }).waitFor();
  await operator.page.goto(url);
  await operator.page.getByText('viewed from n0').waitFor();
  assert.equal(await operator.page.locator('link[rel=preload]').count(), 0);
  await one.page.goto(url);
  assert.equal(await one.page.locator('link[rel=preload]').count(), 2);
}
