// SPDX-License-Identifier: Apache-2.0
/* demo.mjs - browser tests of the state, chat and errors of /demo */
import assert from 'node:assert/strict';
import { fits } from './scenarios.mjs';

const click = (page, name) => page.getByRole('button', { name, exact: true }).click();
const shows = (page, id, text) => page.locator(`#${id}`).getByText(text).waitFor();
const focusOf = (page) => page.evaluate(() => document.activeElement.id);
const statusOf = async (visit, id) => (await fetch(`${visit.nodes.n0}/v1/peers/${id}`)).status;

function register(visit, id, fields = {}) {
  return fetch(`${visit.nodes.n0}/register`, {
    method: 'POST', body: JSON.stringify({ peer_id: id, port: 1, ...fields }) });
}

async function write(page, text) {
  await page.getByLabel('Message').fill(text);
  await page.keyboard.press('Enter');
}

/** Waits for a text, and checks that it is on the screen. */
async function showsInView(page, id, text) {
  await shows(page, id, text);
  const { y } = await page.locator(`#${id}`).boundingBox();
  assert.ok(y >= -1 && y < page.viewportSize().height, `${id} is at ${y}`);
}

async function pageOf(visit, id, options) {
  const demo = await visit.demo('n0', options);
  await demo.registerAs(id);
  return demo.page;
}

export async function each_conversation_belongs_to_one_peer(visit) {
  const { ice_servers: servers } = await (await fetch(`${visit.nodes.n0}/v1/ice`)).json();
  assert.doesNotMatch(JSON.stringify(servers), /turns?:/);
  const alice = await pageOf(visit, 'alice');
  const bob = await pageOf(visit, 'bob');
  const carol = await pageOf(visit, 'carol', { isPhone: true });
  await bob.getByLabel('Required archetypes').focus();
  await click(alice, 'Chat with bob');
  await write(alice, 'for bob');
  await shows(bob, 'talk-lines', 'alice: for bob');
  assert.equal(await focusOf(bob), 'find-archetypes');

  await alice.getByLabel('Message').fill('draft for bob');
  await click(carol, 'Chat with alice');
  await showsInView(carol, 'talk-failure', 'alice is busy');
  await shows(alice, 'talk-missed', 'carol called');
  await shows(alice, 'talk-state', /^connected to bob/);

  await click(alice, 'Chat with carol');
  await shows(bob, 'talk-state', 'not connected to alice');
  await shows(alice, 'talk-state', /^connected to carol/);
  assert.equal(await alice.getByLabel('Message').inputValue(), '');
  await write(alice, 'x'.repeat(300000));
  await shows(alice, 'talk-wrong', 'too long by 37,856 characters');
  assert.equal((await alice.getByLabel('Message').inputValue()).length, 300000);
  await alice.evaluate(() => {
    const input = document.getElementById('talk-text');
    for (let number = 0; number < 40; number++) {
      input.value = `line ${number}`;
      input.dispatchEvent(new Event('input', { bubbles: true }));
      input.form.requestSubmit();
    }
  });
  await shows(carol, 'talk-lines', 'alice: line 39');
  assert.equal(await carol.getByText(/alice: line/).count(), 40);
  /* Only the chat's alerts: a page that is short of CPU may report a late heartbeat elsewhere. */
  for (const page of [alice, carol])
    assert.deepEqual(await page.locator('#talk').getByRole('alert').allInnerTexts(), []);
  assert.doesNotMatch(await alice.locator('#talk-lines').innerText(), /bob/);
  assert.doesNotMatch(await bob.locator('#talk-lines').innerText(), /line|draft/);
  await fits(carol);

  await click(bob, 'Call again');
  await shows(bob, 'talk-failure', 'alice is busy');
  await click(carol, 'Leave');
  await shows(carol, 'talk-state', 'not connected');
  await shows(alice, 'talk-state', 'not connected to carol');
  await click(bob, 'Call again');
  await shows(alice, 'talk-lines', 'you: for bob');
  assert.equal(await alice.getByLabel('Message').inputValue(), 'draft for bob');
}

export async function the_previous_releases_page_works_with_todays_module(visit) {
  const path = '/clients/web/pages/try.js';
  const body = await (await fetch(`${visit.nodes.today}${path}`)).text();
  const mixed = await visit.demo('released'), { page } = mixed;
  await page.route(`**${path}`, (route) => route.fulfill({ body, contentType: 'text/javascript' }));
  await page.reload();
  await mixed.isLiveFrom('Connected to released');
  await mixed.registerAs('alice');
  const other = await visit.demo('today');
  await other.registerAs('bob');
  await click(page, 'Chat with bob');
  await shows(page, 'talk-state', /^connected to bob/);
  await write(page, 'hello');
  await shows(other.page, 'talk-lines', 'alice: hello');
  await write(page, '');
  await shows(page, 'talk-wrong', 'Type a message first');
  await mixed.leave();
}

export async function the_demo_shows_an_expired_lease(visit) {
  const demo = await visit.demo('n0'), { page } = demo;
  assert.equal(await page.getByLabel('Heartbeat (seconds)').count(), 0);
  await demo.registerAs('sleeper');
  await click(page, 'Send now');
  await shows(page, 'beat-note', /after [1-9]\d* renewal/);
  assert.doesNotMatch(await page.locator('#log').innerText(), /heartbeat/);
  await click(page, 'Stop');
  await shows(page, 'beat-text', 'the lease will expire in');
  await page.evaluate(() => {
    const { now } = Date;
    Date.now = () => now() + 61000;
  });
  await shows(page, 'you-state', 'expired');
  await click(page, 'Start');
  await shows(page, 'beat-text', 'while this tab is connected');
  await demo.leave();
}

export async function update_changes_the_registration(visit) {
  const page = await pageOf(visit, 'changer');
  const update = async (archetype, seconds, id = 'changer') => {
    await page.getByLabel('Archetypes, separated').fill(archetype);
    await page.getByLabel('Lease (seconds)').fill(`${seconds}`);
    await page.locator('#register[aria-disabled=true]').waitFor({ state: 'detached' });
    await click(page, 'Update');
    await visit.until(async () => {
      assert.deepEqual(await page.getByRole('alert').allInnerTexts(), []);
      const peer = await (await fetch(`${visit.nodes.n0}/v1/peers/${id}`)).json();
      return `${peer.archetypes}` === archetype && peer.ttl_seconds === seconds;
    }, `the node lists ${archetype}`);
  };
  await update('first', 90);
  /* The failover checkbox adds and removes a second node. */
  const { members: [member] } = await (await fetch(`${visit.nodes.n0}/v1/members`)).json();
  const members = [{ ...member, http: `${visit.nodes.n0}/other` }];
  await page.route('**/v1/members', (route) => route.fulfill({ json: { members } }));
  visit.mayFail = true;
  for (const [at, isOn] of [false, true, false].entries()) {
    await page.getByLabel('Discover the other nodes').setChecked(isOn);
    await visit.until(async () => (
      (await page.getByLabel('Endpoints').inputValue()).includes('/other') === isOn
    ), 'the endpoints follow the checkbox');
    await update(`changed-${at}`, 100 + at);
  }

  await page.getByLabel('Use this browser’s public key').check();
  await page.locator('#register[aria-disabled=true]').waitFor({ state: 'detached' });
  await click(page, 'Update');
  const idInput = page.locator('#peer-id');
  await visit.until(async () => /^ed25519:/.test(await idInput.inputValue()), 'a signed ID');
  await update('signed', 180, await idInput.inputValue());
}

export async function errors_appear_where_the_user_acted_on_a_phone(visit) {
  visit.mayFail = true;
  await pageOf(visit, 'taken');
  await register(visit, 'lamp');
  const { page } = await visit.demo('n0', { isPhone: true });
  await page.setViewportSize({ width: 320, height: 568 });
  for (const [id, wrong, text, right] of [
    ['peer-id', '', /^Enter a peer ID\.$/, 'phone'],
    ['peer-id', 'taken', /^Another client is using the ID taken\./, 'phone'],
    ['peer-id', 'x'.repeat(300), /^The peer ID must be [^:]*$/, 'phone'],
    ['ttl', 'soon', /^The lease, in seconds, must be/, '60'],
  ]) {
    await page.locator(`#${id}`).fill(wrong);
    await click(page, 'Register');
    await showsInView(page, 'you-wrong', text);
    assert.equal(await page.locator(`.field:has(#${id}) + #you-wrong`).count(), 1);
    await page.locator(`#${id}`).fill(right);
    assert.equal(await page.getByRole('alert').count(), 0);
  }
  await click(page, 'Chat with lamp');
  await showsInView(page, 'talk-failure', 'lamp does not answer. Choose a browser');
  await fits(page);

  const down = `${visit.nodes.n0}/down`;
  await page.route(`${down}/**`, (route) => route.abort());
  await page.getByLabel('Endpoints').fill(down);
  await click(page, 'Connect');
  await showsInView(page, 'where-trouble', `${down} cannot be reached.`);
  await page.getByLabel('Endpoints').fill(visit.nodes.n0);
  await click(page, 'Connect');
  await shows(page, 'where-now', 'connected to');
  assert.ok(await page.locator('#where-trouble').isHidden());
}

export async function updates_of_the_demo_keep_focus_scroll_and_text(visit) {
  const demo = await visit.demo('n0'), { page } = demo;
  await demo.registerAs('zed');
  assert.equal(await focusOf(page), 'register');
  await click(page, 'Discover');
  await shows(page, 'find-count', 'peer');
  assert.equal(await focusOf(page), 'discover');

  /* The page learns of a second node while the user is typing. */
  const other = `${visit.nodes.n0}/other`;
  visit.mayFail = true;
  await page.getByLabel('Endpoints').fill('http://half-typ');
  await page.route('**/v1/members', async (route) => {
    const { members } = await (await route.fetch()).json();
    await route.fulfill({ json: { members: [{ ...members[0], http: other }] } });
  });
  const reconnected = page.waitForEvent('websocket');
  await page.evaluate(() => document.dispatchEvent(new Event('visibilitychange')));
  await reconnected;
  assert.equal(await page.getByLabel('Endpoints').inputValue(), 'http://half-typ');

  
  await register(visit, 'middle');
  await demo.sees('middle');
  await demo.peer('middle').getByRole('button').focus();
  const top = await page.evaluate(() => scrollY);
  await register(visit, 'early');
  await demo.sees('early');
  assert.deepEqual(await page.evaluate(() => [document.activeElement.textContent, scrollY]),
                   ['middle', top]);

  /* A chip moves to the front when its archetype becomes the most common one. */
  await register(visit, 'rare-0', { archetypes: ['zzz'] });
  await page.getByRole('button', { name: /^zzz/ }).focus();
  for (let at = 1; at < 12; at++) await register(visit, `rare-${at}`, { archetypes: ['zzz'] });
  await shows(page, 'legend', /^12$/);
  assert.match(await page.evaluate(() => document.activeElement.closest('li')?.innerText), /zzz/);
}

export async function leaving_finishes_when_the_node_is_back(visit) {
  const page = await pageOf(visit, 'leaver');
  await visit.request('save');
  await visit.kill('n0');
  await shows(page, 'you-state', 'registering again');
  await click(page, 'Leave');
  await shows(page, 'you-state', 'leaving');
  await click(page, 'Discover');
  await shows(page, 'find-wrong', 'cannot be reached');
  await visit.request('restart');
  await shows(page, 'you-state', 'not registered');
  assert.equal(await statusOf(visit, 'leaver'), 404);
  await page.evaluate(() => document.dispatchEvent(new Event('visibilitychange')));
  await visit.until(async () => await page.getByRole('alert').count() === 0, 'old errors go');
}
