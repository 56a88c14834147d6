// SPDX-License-Identifier: Apache-2.0
/* services.mjs - browser tests of the console's pages about services, warnings and tokens */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { fits } from './scenarios.mjs';

/* Names that are special to a shell, to the command's option parser, to URLs and to HTML. */
const ODD_SERVICE = '-it\'s $(echo x) <b>a=b</b>?#/%41';
const ODD_PEER = '--help; echo "x" <i>y</i>';

const titled = (page, text) => page.getByRole('heading', { level: 1 }).getByText(text).waitFor();
const region = (page, name) => page.getByRole('region', { name, exact: true });
const rowKeys = (page) => page.locator('#view tbody tr')
  .evaluateAll((rows) => rows.map((row) => row.dataset.key));

async function register(visit, peerId, archetypes, more = {}) {
  const response = await fetch(`${visit.nodes.n0}/register`, { method: 'POST', body: JSON.stringify(
    { peer_id: peerId, archetypes, address: '192.0.2.7', port: 9000, ...more }) });
  assert.equal(response.status, 200, await response.text());
  await visit.isKnown(peerId);
}

/** Runs the command that the page offers to copy, as a user would. */
async function runShown(within, text, edit = (line) => line) {
  const line = await within.locator('.command', { hasText: text }).getByRole('button')
    .getAttribute('data-copy');
  await promisify(execFile)('sh', ['-c', edit(line)]);
}

async function search(page, text) {
  await page.getByRole('search').getByRole('textbox').fill(text);
  await page.keyboard.press('Enter');
}

/** Checks the layout on a phone, and the accessibility. */
async function suitsEverybody(visit, page) {
  const size = page.viewportSize();
  await page.setViewportSize({ width: 390, height: 800 });
  await fits(page);
  await page.setViewportSize(size);
  await visit.checkAccess(page);
}

export async function a_crash_is_never_a_deregistration(visit) {
  visit.mayFail = true; /* the page asks for a peer that is gone, and gets 404 */
  const demo = await visit.demo('n1');
  await demo.sees('ledger-1');
  await register(visit, 'planned', []);
  await fetch(`${visit.nodes.n0}/v1/peers/planned`, { method: 'DELETE' });
  await visit.mend('n0'); /* here, this kills the server of ledger-1 */
  await demo.logs('ledger-1 was removed: it ended unexpectedly');

  const page = await visit.console('n1', '', { isChecked: true });
  await region(page, 'Recent events').getByText('ledger-1 ended unexpectedly on n0').waitFor();
  await region(page, 'Recent events').getByText('planned deregistered from n0').waitFor();
  await region(page, 'Problems').getByRole('link', { name: 'ledger', exact: true }).click();
  await titled(page, 'ledger is down.');
  await region(page, 'Recent departures').getByText('ledger-1 was lost on n0').waitFor();
  await region(page, 'Recent departures').getByText('crashed or been lost 1 time ').waitFor();
  await region(page, 'Recent departures').getByText('was killed by SIGKILL').waitFor();
  await suitsEverybody(visit, page);
  await region(page, 'Recent departures').getByRole('link', { name: 'ledger-1' }).click();
  await titled(page, /^ledger-1 ended unexpectedly at /);
  await page.locator('.verdict').getByText('was killed by SIGKILL').waitFor();
  assert.doesNotMatch(await page.locator('#view').textContent(), /deregister|left at/);

  /* A failed start is the latest end, even if the same ID has stopped as planned before. */
  await fetch(`${visit.nodes.n0}/v1/losses`, { method: 'POST', body: JSON.stringify(
    { peer_id: 'planned', port: 1, archetypes: ['ledger'], exit: 'exited with status 3' }) });
  await search(page, 'planned');
  await titled(page, /^planned ended unexpectedly at /);
  await search(page, 'ledger');
  await runShown(region(page, 'Commands'), '--clear');
  await page.getByText('was lost').first().waitFor({ state: 'hidden' });
}

export async function a_service_page_shows_what_is_missing_and_its_commands_work(visit) {
  visit.mayFail = true; /* the page asks for a retired service, and gets 404 */
  await register(visit, ODD_PEER, [ODD_SERVICE]);
  const page = await visit.console('n0', '#services', { isChecked: true });
  const overview = await visit.console('n0');
  const commands = region(page, 'Commands');
  const counted = (label) => page.locator('.counts div', { hasText: label }).locator('dd');
  await page.getByRole('link', { name: ODD_SERVICE }).click();
  await titled(page, `${ODD_SERVICE} is up.`);
  await titled(overview, 'The cluster is healthy.');

  await runShown(commands, '--expect', (line) => line.replace(/=1'$/, '=3\''));
  await titled(page, `${ODD_SERVICE} has 1 of 3 expected instances.`);
  assert.deepEqual([await counted('Expected').innerText(), await counted('Missing').innerText()],
                   ['3', '2']);
  await titled(overview, 'The cluster has 1 warning.');
  await runShown(commands, '--expect', (line) => line.replace(/=3'$/, '=1\''));
  await titled(overview, 'The cluster is healthy.');

  await runShown(commands, 'maintenance');
  await titled(page, `${ODD_SERVICE} is in maintenance.`);
  await suitsEverybody(visit, page);
  await region(page, 'Instances').getByRole('link', { name: ODD_PEER }).click();
  await titled(page, `${ODD_PEER} is in maintenance.`);
  await runShown(commands, 'maintenance');
  await titled(page, `${ODD_PEER} is registered.`);
  await runShown(commands, 'weight', (line) => line.replace(/1$/, '7'));
  await commands.getByText('the weight is now 7').waitFor();
  await runShown(commands, 'deregister');

  await titled(overview, 'The cluster has 1 critical problem.');
  await region(overview, 'Problems').getByRole('link', { name: ODD_SERVICE }).waitFor();
  assert.equal(await overview.locator('.verdict .sign.is-bad').count(), 1);
  await page.getByRole('link', { name: 'Services', exact: true }).click();
  await page.getByRole('row', { name: /absent .* 0 of 1/ }).getByRole('link').click();
  await titled(page, `${ODD_SERVICE} has no instances.`);
  await region(page, 'Recent departures').getByText(`${ODD_PEER} ended on n0`).waitFor();
  await runShown(commands, '--retire');
  await titled(page, `There is no service named ${ODD_SERVICE}.`);
  await titled(overview, 'The cluster is healthy.');
}

export async function services_are_filtered_and_peers_found_by_address(visit) {
  visit.mayFail = true; /* a search asks for names that do not exist */
  const sick = { health_report: { health: 'unhealthy', reason: '<b>disk</b> full' } };
  await register(visit, 'a', ['shop-web'], { port: 80 });
  await register(visit, 'b', ['shop-db'], { port: 8080, ...sick });
  await register(visit, 'c', ['mail'], { address: '192.0.2.70', port: 80 });
  await register(visit, 'd', ['..'], { address: '2001:db8::7', port: 8080 });
  const page = await visit.console('n0', '#services', { isChecked: true });
  const lists = (keys) => visit.until(async () => String(await rowKeys(page)) === keys, keys);
  await page.getByLabel('Part of a name').fill('SHOP');
  await page.keyboard.press('Enter');
  await lists('shop-db,shop-web');
  await suitsEverybody(visit, page);
  await page.setViewportSize({ width: 390, height: 800 });
  const { height } = await page.locator('tr[data-key="shop-web"]').boundingBox();
  assert.ok(height < 80, `a service takes two lines on a phone, not ${height} px`);
  await page.getByLabel('Status').selectOption('any problem');
  await page.getByRole('button', { name: 'Filter' }).click();
  await lists('shop-db');
  await page.getByRole('link', { name: 'shop-db' }).click();
  await region(page, 'Instances').getByText('<b>disk</b> full').waitFor();

  for (const [text, keys] of [['192.0.2.7', 'a,b'], ['192.0.2.7:80', 'a'], ['8080', 'b,d'],
                              ['[2001:DB8::7]:8080', 'd'], [':80', 'a,c'], ['2001:db8::7', 'd'],
                              ['192.0.2.', 'a,b,c']]) {
    await search(page, text);
    await lists(keys);
  }
  await page.getByLabel('Address or port').fill('192.0.2.70:99999');
  await page.keyboard.press('Enter');
  await page.locator('.wrong', { hasText: 'The port must be a whole number' }).waitFor();
  await page.evaluate(() => { location.hash = 'services/..'; });
  await titled(page, '.. is up.');
}

export async function a_failing_permanent_peer_is_shown_as_such(visit) {
  const page = await visit.console('n0', '#services/db');
  await page.getByRole('row', { name: /^db-1 unhealthy \(permanent\) .*could not connect.* n0 / })
    .getByRole('link', { name: 'db-1' }).click();
  await page.locator('.verdict').getByText('It is permanent').waitFor();
  const colourOf = (selector, property) => page.locator(selector).first()
    .evaluate((element, name) => getComputedStyle(element)[name], property);
  await page.getByText(/^on n0 since .*, now unhealthy$/).waitFor();
  assert.equal(await colourOf('.stays .is-now', 'borderLeftColor'),
               await colourOf('.sign.is-bad .fill', 'fill'));
}

export async function each_nodes_warnings_are_shown(visit) {
  visit.mayFail = true;
  const page = await visit.open('about:blank', { isChecked: true });
  await page.route(`${visit.nodes.n1}/**`, (route) => route.abort());
  await page.goto(visit.nodes.n0);
  const card = region(page, 'Recent warnings and errors');
  const warning = card.getByRole('listitem').filter({ hasText: 'packet.unknown_key' });
  await warning.getByText('--key-file').waitFor();
  await titled(page, 'The cluster is healthy.');
  await suitsEverybody(visit, page);
  await warning.getByRole('link', { name: 'n1' }).click();
  await titled(page, /^n1 has been alive/);
  await warning.getByText(/^from=127\.0\.0\.1:\d+$/).waitFor();

  await page.getByRole('link', { name: 'Nodes', exact: true }).first().click();
  await page.getByRole('row', { name: /^n1 alive .* ms .* in sync$/ }).waitFor();
  await visit.kill('n1');
  await page.getByRole('row', { name: /^n1 dead .* no response \d+ unknown stopped$/ }).waitFor();
  await card.getByText('Unknown for n1: the node is not responding').waitFor();
}

export async function a_stopped_node_is_a_problem_until_it_is_forgotten(visit) {
  visit.mayFail = true;
  const page = await visit.console('n0', '', { isChecked: true });
  await region(page, 'Problems').getByRole('row', { name: /^node n2 warning left/ }).waitFor();
  await page.getByRole('list', { name: 'Node states' }).getByText(/^left/).waitFor();
  assert.doesNotMatch(await page.locator('#view').textContent(), /healthy|No action/);
  await suitsEverybody(visit, page);
  await visit.request('forget');
  await titled(page, 'The cluster is healthy.');
  await page.route('**/v1/problems?*', (route) => route.fulfill({ status: 404 }));
  await titled(page, 'The list of problems is incomplete.');
}

export async function a_token_can_be_entered(visit) {
  visit.mayFail = true;
  const tokens = await visit.request('tokens');
  const page = await visit.console('n0', '#services', { isChecked: true });
  const enter = async (token) => {
    await page.getByLabel('Access token').fill(token);
    await page.keyboard.press('Enter');
  };
  await titled(page, 'This node requires an access token.');
  await suitsEverybody(visit, page);
  await enter('“curly”');
  await page.getByText('This is not a token').waitFor();
  await enter(tokens.register);
  await page.getByText('needs the `read` permission').waitFor();
  await enter(` ${tokens.read} `);
  await titled(page, 'Services');
  assert.equal(page.url(), `${visit.nodes.n0}/#services`);
  await page.reload();
  await titled(page, 'Services');
}
