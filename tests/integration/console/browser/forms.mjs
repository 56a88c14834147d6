// SPDX-License-Identifier: Apache-2.0
/* forms.mjs - browser tests of the console's token forms, filters, pages and history */
import assert from 'node:assert/strict';
import { fits } from './scenarios.mjs';

const link = (page, name) => page.getByRole('link', { name, exact: true });
const region = (page, name) => page.getByRole('region', { name, exact: true });
const listSays = (page, text) => region(page, 'Registered peers').getByText(text, { exact: true })
  .waitFor();
const stored = (page) => page.evaluate(() => sessionStorage.getItem('aurora.access-token'));
const focused = (page) => page.evaluate(() => document.activeElement.textContent);
const go = (page, hash) => page.evaluate((to) => { location.hash = to; }, hash);

/** Returns the tokens, and functions that use the API and open the console with them. */
async function signIn(visit) {
  visit.mayFail = true;
  const tokens = await visit.request('tokens');
  const api = async (method, path, body) => {
    const response = await fetch(`${visit.nodes.n0}${path}`,
                                 { method, body, headers: { 'X-Api-Key': tokens.admin } });
    assert.ok(response.ok, await response.text());
  };
  const register = (id, archetype, metadata = '{}') => api('POST', '/register', `{"peer_id":"${
    id}","port":0,"ttl_seconds":3600,"archetypes":["${archetype}"],"metadata":${metadata}}`);
  const open = (view, query = '') => visit.console(
    'n0', `#${view}?access_token=${tokens.read}${query}`, { isChecked: true });
  return { tokens, api, register, open };
}

/** Enters a text, and waits for the error that describes its field. */
async function isRefused(page, label, text, error) {
  const field = page.getByLabel(label, { exact: true });
  await field.fill(text);
  await field.press('Enter');
  const shown = page.locator('#view form .wrong', { hasText: error });
  await shown.waitFor();
  assert.equal(await field.getAttribute('aria-describedby'), await shown.getAttribute('id'));
  assert.equal(await field.inputValue(), text);
}

export async function a_wrong_token_is_explained_and_replaces_nothing(visit) {
  const { tokens, open } = await signIn(visit);
  const forged = tokens.admin.replace(/[^.]+$/, tokens.read.split('.')[2]);
  const page = await open('work');
  await region(page, 'For administrators').waitFor();
  for (const [text, error] of [
    ['word', 'This is not a token'], [forged, 'not signed'], [`"${tokens.admin}"`, 'not a token'],
    [tokens.register, 'needs the `admin` permission'], ['', 'This is not a token'],
  ]) await isRefused(page, 'Access token', text, error);
  for (const [text, error] of [['%zz', 'not a token'], [forged, 'not signed'],
                               [tokens.register, 'needs the `read` permission']]) {
    await go(page, `work?access_token=${text}`);
    await page.locator('#url-token-error', { hasText: error }).waitFor();
  }
  assert.equal(await stored(page), tokens.read);
  await page.getByLabel('Access token').fill(tokens.admin);
  await page.keyboard.press('Enter');
  /* The node samples requests, so send more until it has counted one of this unnamed token. */
  const { jti } = JSON.parse(Buffer.from(tokens.admin.split('.')[1], 'base64url').toString());
  await visit.until(async () => (await (await fetch(
    `${visit.nodes.n0}/v1/usage`, { headers: { 'X-Api-Key': tokens.admin } })).text())
    .includes(jti), 'the token is counted');
  await region(page, 'Busiest clients').getByText(jti).waitFor();
  await go(page, `demo?access_token=${tokens.read}`);
  await visit.until(async () => await stored(page) === tokens.read, 'a valid token is taken');
}

export async function a_list_counts_all_pages_and_keeps_the_place(visit) {
  const { api, register, open } = await signIn(visit);
  await Promise.all(Array.from({ length: 130 }, (_, at) => register(`db-${100 + at}`, 'db')));
  await register('other', 'mail');
  const page = await open('peers', '&archetype=db');
  await listSays(page, 'more than 50 peers');
  assert.ok(await page.locator('#url-token-error').isHidden());
  await link(page, 'Next page').click();
  await listSays(page, 'more than 100 peers');
  await link(page, 'Next page').click();
  await listSays(page, '130 peers');
  await listSays(page, 'Page 3');
  await link(page, 'Previous page').click();
  await listSays(page, 'Page 2');

  await page.getByLabel('Node', { exact: true }).fill('half typed');
  await link(page, 'db-190').focus();
  await api('DELETE', '/v1/peers/db-160');
  await link(page, 'db-160').waitFor({ state: 'detached' });
  assert.equal(await focused(page), 'db-190');
  const top = await page.evaluate(() => scrollY);
  assert.ok(top > 0);
  await page.keyboard.press('Enter');
  await region(page, 'Registration').waitFor();
  await page.goBack();
  await listSays(page, 'Page 2');
  assert.equal(await page.evaluate(() => scrollY), top);
  assert.equal(await focused(page), 'db-190');
  assert.equal(await page.getByLabel('Node', { exact: true }).inputValue(), 'half typed');

  await page.route('**/v1/peers?*', (route) => route.fulfill({ status: 503 }));
  await page.locator('.trouble', { hasText: 'This page could not be updated' }).waitFor();
  assert.equal(await focused(page), 'db-190');
}

export async function bad_filters_get_an_error_beside_the_field(visit) {
  const { register, open } = await signIn(visit);
  await register('web-1', 'web');
  const page = await open('peers');
  await page.setViewportSize({ width: 320, height: 700 });
  for (const [label, text, error] of [
    ['Address or port', '99999', 'The port must be a whole number from 1 to 65535.'],
    ['Keywords or part of an ID', 'a b c d e f g h i', 'At most 8 keywords'],
    ['Node', 'N0', 'Did you mean n0?'], ['Archetype', 'Web', 'Did you mean web?'],
  ]) {
    await isRefused(page, label, text, error);
    await fits(page);
    await page.goBack();
    await region(page, 'Registered peers').getByRole('table').waitFor();
    assert.equal(await page.getByLabel(label, { exact: true }).inputValue(), '');
  }
  await page.goForward();
  await page.locator('.wrong').getByRole('link', { name: 'web' }).click();
  await listSays(page, '1 peer');

  for (const [text, hash] of [['web-1', '#peers/web-1'], ['n0', '#nodes/n0']]) {
    await page.keyboard.press('/');
    await page.keyboard.type(`${text}\n`);
    await page.waitForURL((url) => url.hash === hash);
    await page.locator('main:focus').waitFor();
  }
}

export async function metadata_keeps_its_digits_and_its_own_card(visit) {
  const { register, open } = await signIn(visit);
  await register('build', 'ci', '{"id":1799121219123456789,"Address":"\\"12345678901234567890",' +
                 '"deep":[{"n":-0.12345678901234567890123}]}');
  const page = await open('peers/build');
  await region(page, 'Metadata').waitFor();
  assert.deepEqual(await region(page, 'Metadata').locator('dd').allTextContents(), [
    '1799121219123456789', '"\\"12345678901234567890"', '[{"n":-0.12345678901234567890123}]']);
  const registration = region(page, 'Registration');
  assert.equal(await registration.locator('dt', { hasText: 'Address' }).count(), 1);
  assert.match(await registration.locator('pre').textContent(), /"id": 1799121219123456789,/);

  await link(page, 'Overview').click();
  const range = page.locator('.ranges [aria-pressed="true"]');
  const colour = () => range.evaluate((button) => getComputedStyle(button).backgroundColor);
  const before = await colour();
  await range.hover();
  assert.equal(await colour(), before);
}
