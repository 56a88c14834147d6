// SPDX-License-Identifier: Apache-2.0
/* scenarios.mjs - browser tests of the console's view "Try it", and of pages that use the
 * JavaScript client
 *
 * n0, n1, ... are the nodes of one cluster. visit.mjs limits how long each step may take. */
import assert from 'node:assert/strict';
import { proxyOf, until } from '../../../web/servers.mjs';

/* Timeout for sending 16 MiB. The browsers encrypt every packet, which takes time on a busy
 * machine. */
const TENSOR_WITHIN_MS = 150000;

/* --- Two pages on two nodes ------------------------------------------------------------------ */

export async function pages_on_two_nodes_see_each_other_come_and_go(visit) {
  const alice = await visit.demo('n0');
  const bob = await visit.demo('n1');
  await alice.registerAs('alice');
  await bob.sees('alice', 'n0');
  await bob.drawsBeside('alice', 'n0');
  await bob.registerAs('bob');
  await alice.sees('bob', 'n1');
  await alice.drawsBeside('bob', 'n1');
  await alice.leave();
  await bob.seesNoMore('alice');
  await bob.logs('alice was removed: it deregistered');
  await bob.leave();
  await alice.seesNoMore('bob');
}

export async function a_page_survives_the_death_of_its_node(visit) {
  const alice = await visit.demo('n0');
  const bob = await visit.demo('n1');
  await alice.registerAs('alice');
  await bob.registerAs('bob');
  await alice.sees('bob', 'n1');
  await bob.sees('alice', 'n0');
  await visit.kill('n0');
  await alice.logs('cannot be reached');
  await alice.isLiveFrom(/Connected to n[12]/);
  await alice.sees('bob', 'n1');
  await bob.page.locator('#picture .node.is-dead title').getByText('n0: dead')
    .waitFor({ state: 'attached' });
  await bob.peer('alice').filter({ hasText: /on n[12]/ }).waitFor();
  await bob.logs(/alice moved from n0 to n[12]/);
  await alice.peer('alice').filter({ hasText: /on n[12]/ }).waitFor();
  assert.equal(await alice.page.getByRole('alert').filter({ visible: true }).count(), 0);
  await alice.leave();
  await bob.seesNoMore('alice');
}

export async function a_peer_that_stops_its_heartbeats_says_so(visit) {
  const alice = await visit.demo('n0');
  await alice.registerAs('quiet');
  const toggle = alice.page.getByRole('button', { name: 'Stop' });
  assert.equal(await toggle.getAttribute('aria-pressed'), 'true');
  await alice.page.getByText('while this tab is connected').waitFor();
  await toggle.click();
  await alice.page.getByText('Heartbeats are stopped, so the lease will expire in').waitFor();
  await alice.page.getByRole('button', { name: 'Send now' }).click();
  await alice.page.getByText(/after [1-9]\d* renewal/).waitFor();
  await alice.page.getByRole('button', { name: 'Start' }).click();
  await alice.page.getByText('while this tab is connected').waitFor();
  await alice.leave();
}

export async function a_browser_may_sign_for_itself(visit) {
  const alice = await visit.demo('n0');
  const bob = await visit.demo('n1');
  await alice.page.getByLabel('public key as the ID').check();
  await alice.page.getByRole('button', { name: 'Register' }).click();
  await alice.page.getByText('registered', { exact: true }).waitFor();
  const id = await alice.page.getByLabel('Peer id').inputValue();
  assert.match(id, /^ed25519:[0-9a-f]{64}$/);
  await bob.sees(id, 'n0');
  const record = await bob.page.evaluate(
    async (peerId) => (await fetch(`/v1/peers/${encodeURIComponent(peerId)}`)).json(), id);
  assert.equal(record.issued_by, 'self');
  await alice.leave();
  await bob.seesNoMore(id);
}

/* --- Filters --------------------------------------------------------------------------------- */

export async function filters_show_some_and_leave_out_the_others(visit) {
  const alice = await visit.demo('n0');
  const bob = await visit.demo('n1');
  await alice.registerAs('printer-1', { archetypes: 'printer, colour' });
  await bob.registerAs('scanner-1', { archetypes: 'scanner' });
  await alice.sees('scanner-1');
  const chip = alice.page.getByRole('button', { name: /^printer/ });
  await chip.click();
  await alice.page.getByRole('button', { name: /^printer/, pressed: true }).waitFor();
  await alice.sees('printer-1');
  await alice.seesNoMore('scanner-1');
  await alice.page.locator('#picture .peer.is-dimmed title').getByText('scanner-1')
    .waitFor({ state: 'attached' });
  await chip.click();
  await alice.sees('scanner-1');
  await finds(alice, 'scanner', ['scanner-1']);
  await finds(alice, 'printer, scanner', []);
  await alice.page.getByText('No peers found with printer and scanner.').waitFor();
  await finds(alice, 'printer', []); /* a search leaves out the page's own peer by default */
  await alice.page.getByLabel('Exclude this browser').uncheck();
  await finds(alice, 'printer', ['printer-1']);
  await alice.page.getByLabel('Job for an available worker').fill('hello');
  await alice.page.getByRole('button', { name: 'Send job' }).click();
  await alice.page.getByText('No printer worker is running.').waitFor();
}

async function finds({ page }, archetypes, ids) {
  await page.getByLabel('Required archetypes').fill(archetypes);
  await page.getByRole('button', { name: 'Discover' }).click();
  await page.locator('#find-count').getByText(`${ids.length} peer`).waitFor();
  assert.deepEqual(await page.locator('#found:visible .who').allTextContents(), ids);
}

/* --- Errors ---------------------------------------------------------------------------------- */

export async function a_wrong_endpoint_is_named_and_can_be_corrected(visit) {
  const { page } = await visit.demo('n0');
  const connectTo = async (text) => {
    await page.getByLabel('Endpoints').fill(text);
    await page.getByRole('button', { name: 'Connect' }).click();
  };
  await connectTo('gopher://n0');
  await page.getByText('An endpoint must begin with http: or https:, not gopher:.').waitFor();
  assert.equal(await page.getByLabel('Endpoints').getAttribute('aria-invalid'), 'true');
  /* The page must reject the invalid endpoint and keep its old connection. */
  await page.locator('#connection').getByText('Connected to n0').waitFor();
  await connectTo('');
  await page.getByText('Enter the URL of a node.').waitFor();
  visit.mayFail = true;
  const nobody = 'http://127.0.0.1:9'; /* nothing listens on port 9 (discard) */
  visit.allowHost(nobody);
  await connectTo(nobody);
  await page.getByRole('alert').getByText(`${nobody} cannot be reached.`).waitFor();
  await connectTo(visit.nodes.n1);
  await page.locator('#connection').getByText(/Connected to n1/).waitFor();
  assert.equal(await page.getByRole('alert').filter({ visible: true }).count(), 0);
}

export async function a_wrong_field_is_named_and_nothing_is_sent(visit) {
  const { page } = await visit.demo('n0');
  await page.getByLabel('Port').fill('70000');
  await page.getByRole('button', { name: 'Register' }).click();
  await page.getByRole('alert').getByText('The port must be an integer from 0 to 65535').waitFor();
  assert.equal(await page.getByLabel('Port').getAttribute('aria-invalid'), 'true');
  await page.getByLabel('Port').fill('9000');
  await page.getByRole('button', { name: 'Register' }).click();
  await page.getByText('registered', { exact: true }).waitFor();
  assert.equal(await page.getByLabel('Port').getAttribute('aria-invalid'), null);
}

export async function what_peers_say_is_text_and_nothing_else(visit) {
  const evil = '<img src=x onerror=alert(1)>';
  const script = '<script>alert(2)</script>';
  const alice = await visit.demo('n0');
  const bob = await visit.demo('n1');
  const overview = await visit.console('n1');
  const list = await visit.console('n1', '#peers');
  await alice.registerAs(evil, { archetypes: script });
  await bob.sees(evil, 'n0');
  await bob.drawsBeside(evil, 'n0');
  await bob.page.getByRole('button', { name: script }).waitFor();
  await bob.logs(`${evil} registered on`);
  await overview.getByRole('link', { name: script }).waitFor();
  await list.getByRole('link', { name: evil }).click();
  await list.getByRole('heading', { name: evil }).waitFor();
  for (const page of [bob.page, overview, list])
    assert.equal(await page.locator('img[src="x"], main script').count(), 0);
}

/* --- Keyboard and phone ---------------------------------------------------------------------- */

async function focused(page) {
  return page.evaluate(() => {
    const element = document.activeElement;
    const style = getComputedStyle(element);
    const name = element.labels?.[0]?.textContent ?? element.getAttribute('aria-label')
      ?? element.textContent;
    return { id: element.id, name: name.trim(), isBody: element === document.body,
             isOutlined: style.outlineStyle !== 'none' && parseFloat(style.outlineWidth) >= 2 };
  });
}

/* Presses Tab until this element has the focus. Every element along the way must have a name and a
 * visible focus. */
export async function tabTo(page, id) {
  const seen = [];
  for (let presses = 0; presses < 40; presses++) {
    await page.keyboard.press('Tab');
    const at = await focused(page);
    if (at.isBody) continue;
    seen.push(at.id || at.name);
    assert.ok(at.name || at.id, `a stop without a name, after ${seen}`);
    assert.ok(at.isOutlined, `${at.id || at.name} does not show its focus`);
    if (at.id === id) return;
  }
  assert.fail(`no way by Tab to ${id}, only to ${seen}`);
}

export async function everything_can_be_done_from_the_keyboard(visit) {
  const { page } = await visit.demo('n0');
  await page.keyboard.press('Tab');
  assert.equal((await focused(page)).name, 'Skip to content');
  await page.keyboard.press('Enter');
  await tabTo(page, 'peer-id');
  await page.keyboard.press('Control+A');
  await page.keyboard.type('keys');
  await page.keyboard.press('Enter');
  await page.getByText('registered', { exact: true }).waitFor();
  await tabTo(page, 'beat-toggle');
  await page.keyboard.press('Space');
  await page.getByText('Heartbeats are stopped, so the lease will expire in').waitFor();
  await tabTo(page, 'find-archetypes');
  await page.keyboard.type('demo');
  await page.keyboard.press('Enter');
  await page.locator('#find-count').getByText(/\d+ peers?/).waitFor();
  await page.keyboard.press('Shift+Tab');
  await tabTo(page, 'leave');
  await page.keyboard.press('Enter');
  await page.getByText('not registered', { exact: true }).waitFor();
}

/* Checks that nothing is wider than the window, and buttons and inputs are large enough to tap. */
export async function fits(page) {
  const found = await page.evaluate(() => {
    const wide = [...document.querySelectorAll('body *')]
      .filter((element) => element.getBoundingClientRect().right > innerWidth + 0.5)
      .filter((element) => !element.closest('.clip, .skip, svg'))
      .map((element) => element.id || element.className || element.tagName);
    const small = [...document.querySelectorAll('button, input:not([type=checkbox])')]
      .filter((element) => element.checkVisibility())
      .filter((element) => element.getBoundingClientRect().height < 28).map(({ id }) => id);
    return { wide, small, scrolls: document.documentElement.scrollWidth > innerWidth };
  });
  assert.deepEqual(found, { wide: [], small: [], scrolls: false });
}

export async function trying_fits_a_phone(visit) {
  const long = `w${'o'.repeat(120)}w`;
  const demo = await visit.demo('n0', { isPhone: true, isChecked: true });
  await demo.registerAs(long, { archetypes: `${'x'.repeat(64)}, demo` });
  await demo.sees(long);
  await demo.drawsBeside(long, 'n0');
  await fits(demo.page);
  await visit.checkAccess(demo.page);
}

/* Returns how long the animation of a moving peer takes. */
async function movementOf({ page }) {
  await page.locator('#picture .peer').first().waitFor();
  return page.evaluate(() => getComputedStyle(document.querySelector('#picture .peer'))
    .transitionDuration.split(',')[0]);
}

/* Checks that the countdown of a registered tab is not animated, and that drawing an unchanged
 * picture touches none of its circles. Either would keep the browser painting. */
async function repaintsOnlyWhatChanges(demo) {
  await demo.registerAs('idler');
  await demo.sees('idler');
  const found = await demo.page.evaluate(() => {
    let rewritten = 0;
    const count = ({ target, attributeName, oldValue }) => {
      rewritten += Number(target.getAttribute(attributeName) === oldValue);
    };
    new MutationObserver((changes) => changes.forEach(count)).observe(
      document.getElementById('picture'),
      { subtree: true, attributeFilter: ['r'], attributeOldValue: true });
    const ring = getComputedStyle(document.getElementById('beat-left')).transitionDuration;
    const chip = document.querySelector('#legend button');
    return new Promise((resolve) => {
      new MutationObserver(() => resolve({ rewritten, ring })).observe(chip, { attributes: true });
      chip.click();
    });
  });
  assert.deepEqual(found, { rewritten: 0, ring: '0s' });
}

export async function who_wants_no_movement_gets_none(visit) {
  const calm = await visit.demo('n0');
  const lively = await visit.demo('n1', { moves: true });
  await calm.registerAs('mover');
  await lively.drawsBeside('mover', 'n0');
  assert.equal(await movementOf(calm), '0s');
  assert.equal(await movementOf(lively), '0.9s');
  await repaintsOnlyWhatChanges(lively);
}

/* --- What the view says of its nodes --------------------------------------------------------- */

export async function of_very_many_peers_the_first_are_shown(visit) {
  const demo = await visit.demo('n1');
  await demo.registerAs('lamp', { archetypes: 'lamp' });
  await demo.sees('lamp');
  await visit.nodeSays(demo.page, { peers: 20011 });
  await demo.page.getByText('and 20,010 more peers').waitFor();
  await demo.sees('lamp');
}

export async function when_all_nodes_are_gone_the_page_says_so(visit) {
  const { page } = await visit.demo('n0');
  await page.getByText('3 nodes').waitFor();
  for (const node of ['n0', 'n1', 'n2']) await visit.kill(node);
  await page.getByRole('alert').getByText('None of the 3 nodes is responding. Retrying.').waitFor();
  await page.locator('#connection').getByText('Connecting').waitFor();
  await page.getByRole('button', { name: 'Register' }).click();
  await page.locator('#you-wrong').getByText('cannot be reached').waitFor();
}

/* --- Pages that need a relay ----------------------------------------------------------------- */

/** Performs one step of a WebRTC handshake: takes the other page's description, and returns this
 * page's. */
function handshake(page, heard = null) {
  return page.evaluate(async (description) => {
    if (!window.call) {
      const { ice_servers: iceServers } = await (await fetch('/v1/ice')).json();
      window.call = new RTCPeerConnection({ iceServers, iceTransportPolicy: 'relay' });
    }
    const { call: connection } = window;
    if (description) await connection.setRemoteDescription(description);
    if (description?.type === 'answer') return null;
    const channel = connection.createDataChannel('talk', { negotiated: true, id: 1 });
    channel.onopen = () => channel.send(`from ${description ? 'bob' : 'alice'}`);
    channel.onmessage = ({ data }) => { window.told = data; };
    await connection.setLocalDescription();
    while (connection.iceGatheringState !== 'complete')
      await new Promise((resolve) => { connection.onicegatheringstatechange = resolve; });
    return connection.localDescription.toJSON();
  }, heard);
}

export async function pages_that_may_only_use_a_relay_reach_each_other(visit) {
  const { page: alice } = await visit.demo('n0');
  const { page: bob } = await visit.demo('n1');
  await handshake(alice, await handshake(bob, await handshake(alice)));
  await alice.waitForFunction(() => window.told === 'from bob');
  await bob.waitForFunction(() => window.told === 'from alice');
}

/* --- Pages that use the client --------------------------------------------------------------- */

/** Opens a page that registers a peer with the client module, without the demo. The page keeps the
 * client in `window.client` and its events in `heard`. Returns once every node knows the peer. */
async function peerOf(visit, node, peerId, { beside, ...options } = {}) {
  const page = await visit.open(`${visit.nodes[node]}/clients/web/pages/mark.svg`, { beside });
  await page.evaluate(async ([url, made]) => {
    const { DiscoveryClient } = await import(`${url}/clients/web/aurora.js`);
    window.heard = [];
    window.client = await DiscoveryClient.create(made);
    client.on('*', (event, name) => heard.push({ name, ...event }));
    client.on('connection', ({ peerId, channel }) => {
      channel.onmessage = ({ data }) => channel.send(`${peerId} said ${data}`);
    });
    await client.startHeartbeat();
  }, [visit.nodes[node], { peerId, ...options,
                           endpoints: options.endpoints ?? fromOn(visit.nodes, node) }]);
  await page.waitForFunction(() => heard.some(({ name }) => name === 'registered'));
  await visit.isKnown(await page.evaluate(() => client.peerId));
  return page;
}

/** Returns the URLs of all nodes, starting with this node's. */
const fromOn = (nodes, node) => [nodes[node], ...Object.values(nodes)];

/** Returns how many events with this name a page has received. */
const count = (page, name) => page.evaluate(
  (wanted) => heard.filter((event) => event.name === wanted).length, name);
const hears = (page, name, times = 1) => page.waitForFunction(([wanted, least]) => heard
  .filter((event) => event.name === wanted).length >= least, [name, times]);

/** Opens a page that watches these peers, and collects their `down` events in `window.gone`. */
async function watcherAt(visit, node, ids) {
  const page = await peerOf(visit, node, 'watcher');
  await page.evaluate((awaited) => {
    window.watch = client.watch();
    window.gone = [];
    watch.on('down', (event) => awaited.includes(event.peer_id) && gone.push(event));
  }, ids);
  return page;
}

/** Connects to another page, sends it a message, and returns the reply. */
const ask = (page, to, text) => page.evaluate(async ([peerId, said]) => {
  const channel = await client.connect(peerId);
  return new Promise((resolve) => {
    channel.onmessage = ({ data }) => resolve(data);
    channel.send(said);
  });
}, [to, text]);

export async function pages_that_call_each_other_at_once_get_one_connection(visit) {
  const pages = await Promise.all([peerOf(visit, 'n0', 'anna'), peerOf(visit, 'n1', 'ben')]);
  const [anna, ben] = pages;
  const everyPage = (what) => Promise.all(pages.map(what));
  await everyPage((page) => page.evaluate(() => {
    window.made = new Set();
    client.on('connection', ({ connection, channel }) => made.add(connection).add(channel));
  }));
  for (let round = 1; round <= 5; round++) {
    const answers = await Promise.all([ask(anna, 'ben', `hi ${round}`), ask(ben, 'anna', 'ho')]);
    assert.deepEqual(answers, [`anna said hi ${round}`, 'ben said ho']);
    await everyPage(async (page) => {
      assert.equal(await page.evaluate(() => made.size), 2 * round, 'a connection, a channel');
    });
    await anna.evaluate(() => { for (const one of made) one.close(); });
    await everyPage((page) => page.waitForFunction(() => [...made]
      .every((one) => (one.connectionState ?? one.readyState) === 'closed')));
  }
}

export async function the_caller_and_the_called_page_can_add_video(visit) {
  const caller = await peerOf(visit, 'n0', 'caller');
  const called = await peerOf(visit, 'n1', 'called');
  await called.evaluate(() => {
    client.on('connection', ({ channel }) => { window.channel = channel; });
  });
  await caller.evaluate(async () => { window.channel = await client.connect('called'); });
  await called.waitForFunction(() => window.channel);
  for (const [sender, recipient] of [[caller, called], [called, caller]]) {
    await sender.evaluate(() => {
      const canvas = document.createElementNS('http://www.w3.org/1999/xhtml', 'canvas');
      const context = canvas.getContext('2d');
      setInterval(() => context.fillRect(0, 0, 10, 10), 100);
      channel.connection.addTrack(canvas.captureStream().getVideoTracks()[0]);
    });
    const hasFrames = async () => [...(await channel.connection.getStats()).values()]
      .some(({ framesDecoded }) => framesDecoded > 0);
    await visit.until(() => recipient.evaluate(hasFrames), 'a video frame is decoded');
  }
}

export async function a_page_lets_people_talk_and_send_a_tensor(visit) {
  const alice = await visit.demo('n0');
  const bob = await visit.demo('n1', { isPhone: true });
  const says = async ({ page }, text) => {
    await page.getByLabel('Message').fill(text);
    await page.keyboard.press('Enter');
  };
  await bob.registerAs('bob');
  await alice.sees('bob');
  /* The button also registers alice's page, because only registered peers can connect. */
  await alice.page.getByRole('button', { name: 'Chat with bob' }).click();
  await alice.page.locator('#talk-state').getByText('connected to bob').waitFor();
  await says(alice, 'hello');
  await bob.page.locator('#talk-lines').getByText('hello').waitFor();
  await says(bob, 'good evening');
  await alice.page.locator('#talk-lines').getByText('bob: good evening').waitFor();
  await fits(bob.page);
  await alice.page.getByRole('button', { name: 'Test a 16 MiB round trip' }).click();
  await alice.page.getByText('and the data matches').waitFor({ timeout: TENSOR_WITHIN_MS });
  await bob.page.close();
  await alice.page.getByText('disconnected from bob').waitFor();
}

export async function who_cannot_be_talked_to_is_told_why(visit) {
  const { page } = await visit.demo('n0');
  await page.evaluate(() => fetch('/register', {
    method: 'POST', body: '{"peer_id":"lamp-1","port":1,"ttl_seconds":60}' }));
  await page.getByRole('button', { name: 'Chat with lamp-1' }).click();
  await page.locator('#talk-failure').getByText('lamp-1 does not answer').waitFor();
}

export async function pages_that_change_their_network_find_another_way(visit) {
  const pages = await Promise.all([peerOf(visit, 'n0', 'carl'), peerOf(visit, 'n1', 'dora')]);
  const [carl, dora] = pages;
  await dora.evaluate(() => {
    client.on('connection', ({ connection }) => { window.connection = connection; });
    window.way = () => /ice-ufrag:(\S+)/.exec(connection.localDescription.sdp)[1];
  });
  await carl.evaluate(async () => { window.channel = await client.connect('dora'); });
  for (let times = 1; times <= 3; times++) {
    const before = await dora.evaluate(() => way());
    await Promise.all(pages.map((page) => page.evaluate(() => dispatchEvent(new Event('online')))));
    await dora.waitForFunction((old) => way() !== old && connection.signalingState === 'stable'
      && connection.connectionState === 'connected', before);
    await carl.evaluate(() => new Promise((resolve) => {
      channel.onmessage = resolve;
      channel.send('still there?');
    }));
  }
}

export async function connected_pages_go_on_when_their_node_dies(visit) {
  const alice = await peerOf(visit, 'n0', 'alice');
  const bob = await peerOf(visit, 'n1', 'bob');
  const watcher = await watcherAt(visit, 'n2', ['alice', 'bob']);
  await watcher.waitForFunction(() => watch.peers.has('alice') && watch.peers.has('bob'));
  await alice.evaluate(async () => {
    window.channel = await client.connect('bob');
    window.answers = [];
    channel.onmessage = ({ data }) => answers.push(data);
  });
  await visit.kill('n0');
  await alice.evaluate(() => channel.send('still here'));
  await alice.waitForFunction(() => answers.includes('alice said still here'));
  await hears(alice, 'registered', 2);
  assert.equal(await ask(watcher, 'alice', 'and you?'), 'watcher said and you?');
  assert.equal(await ask(bob, 'alice', 'hello'), 'bob said hello');
  assert.deepEqual(await watcher.evaluate(() => gone), []);
  assert.equal(await count(alice, 'unknown'), 0);
}

export async function eight_tabs_of_one_browser_stay_registered(visit) {
  const ids = Array.from({ length: 8 }, (_, i) => `tab-${i}`);
  const watcher = await watcherAt(visit, 'n1', ids);
  const tabs = [];
  const lease = { ttlSeconds: 10, heartbeatMs: 3000, endpoints: visit.nodes.n0 };
  for (const id of ids) tabs.push(await peerOf(visit, 'n0', id, { ...lease, beside: tabs[0] }));
  for (const tab of tabs) await tab.evaluate(() => { window.watch = client.watch(); });
  /* Five heartbeats take longer than a lease lasts, so each tab must have renewed its lease. */
  for (const tab of tabs) await hears(tab, 'heartbeat', 5);
  for (const tab of tabs) {
    assert.equal(await tab.evaluate(() => watch.state), 'live');
    assert.deepEqual([await count(tab, 'registered'), await count(tab, 'error')], [1, 0]);
  }
  assert.deepEqual(await watcher.evaluate(() => gone), []);
}

export async function tabs_with_one_identity_are_one_peer(visit) {
  const tabs = [];
  for (let i = 0; i < 3; i++)
    tabs.push(await peerOf(visit, 'n0', undefined, { identity: true, beside: tabs[0] }));
  for (const tab of tabs) await hears(tab, 'registered');
  const ids = await Promise.all(tabs.map((tab) => tab.evaluate(() => client.peerId)));
  assert.equal(new Set(ids).size, 1);
  const watcher = await watcherAt(visit, 'n1', ids);
  await watcher.waitForFunction((id) => watch.peers.has(id), ids[0]);
  const connections = async () => Number(/^aurora_http_connects (\d+)/m.exec(
    await (await fetch(`${visit.nodes.n0}/metrics`)).text())?.[1]);
  while (tabs.length > 1) {
    const before = await connections();
    await tabs.pop().close(); /* messages go to the tab that registered last, so close this one */
    await until(async () => await connections() < before, 'its browser has closed its connection');
    const text = `${tabs.length} are left`;
    await watcher.evaluate(([id, data]) => client.send(id, data), [ids[0], text]);
    await Promise.any(tabs.map((tab) => tab.waitForFunction(
      (data) => heard.some((event) => event.data === data), text)));
    assert.deepEqual(await watcher.evaluate(() => gone), []);
    assert.equal(await count(tabs[0], 'error'), 0);
  }
  await tabs[0].close();
  await watcher.waitForFunction(() => gone.length === 1);
}

export async function a_page_that_is_online_again_is_registered_at_once(visit) {
  visit.mayFail = true;
  const page = await peerOf(visit, 'n0', 'walker');
  await page.evaluate(() => client.close());
  await page.context().setOffline(true);
  await page.evaluate(async (endpoints) => {
    window.client = new client.constructor({ peerId: 'walker', endpoints });
    client.on('error', ({ retryMs }) => { window.retryMs = retryMs; });
    await client.startHeartbeat();
  }, visit.nodes.n0);
  await page.waitForFunction(() => window.retryMs > 2000);
  await page.context().setOffline(false);
  await page.waitForFunction(() => client.isRegistered, null, { timeout: 1500 });
}

export async function behind_a_proxy_without_websockets_a_page_stays_registered(visit) {
  const proxy = await proxyOf(visit.nodes.n0);
  proxy.letsUpgrade = false;
  visit.allowHost(proxy.url);
  visit.mayFail = true;
  try {
    const watcher = await watcherAt(visit, 'n1', ['behind']);
    const page = await peerOf(visit, 'n0', 'behind', {
      endpoints: proxy.url, ttlSeconds: 10, heartbeatMs: 3000 });
    await page.evaluate(() => { window.watch = client.watch(); });
    await page.waitForFunction(() => watch.peers.has('watcher'));
    await hears(page, 'heartbeat', 5);
    assert.deepEqual(await watcher.evaluate(() => gone), []);
    const code = await page.evaluate(() => client.connect('watcher').catch((error) => error.code));
    assert.equal(code, 'no-websocket');
  } finally {
    proxy.close();
  }
}
