// SPDX-License-Identifier: Apache-2.0
/* classroom.mjs - many pages with the real client and a mock RTCPeerConnection; see classroom.py */
import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { DiscoveryClient } from '../../../clients/web/aurora.js';
import { joinRoom } from '../../../clients/web/aurora_room.js';
import { TICK_MS } from '../../web/rtc/clock.mjs';
import { MockConnection } from '../../web/rtc/mock_connection.mjs';
import { network } from '../../web/rtc/networks.mjs';

const { scenario, endpoints, apiKey, pageCount, hostPids, metrics } = JSON.parse(process.argv[2]);
const ARRIVAL_MS = 5000;
const CALLS_PER_PAGE = 5;
const DEADLINE_MS = 60000;
/* Nodes count a visitor's messages by size, so descriptions are about as long as a browser's, with
 * its first candidate. */
const DESCRIPTION_BYTES = 620;

let lastId = 0;
const byFingerprint = new Map();
const world = {
  connections: new Set(), deadRelays: [], needsRelay: scenario === 'relayed',
  nextId: () => String(++lastId), random: Math.random,
};
const kind = { relayed: 'symmetric', 'room-symmetric': 'symmetric', 'room-no-udp': 'no-udp' };
const gather = network(kind[scenario] ?? 'home',
                       { interfaceCount: scenario === 'room-cameras' ? 2 : 1 });
const browser = { host: { world, isUp: true, network: 'school', gather },
                  post: (ms, run) => setTimeout(run, ms) };
globalThis.RTCPeerConnection = class extends MockConnection {
  constructor(configuration) {
    super(browser, configuration);
    byFingerprint.set(String(lastId), this);
    /* The mock would compare all pairs of connections, which takes more CPU than the clients do. */
    const connections = { delete: () => world.connections.delete(this),
                          [Symbol.iterator]: () => this.#partners.values() };
    this.world = { ...world, connections };
  }

  get #partners() {
    const other = byFingerprint.get(/fingerprint:(\d+)/.exec(this.remoteDescription.sdp)[1]);
    return world.connections.has(other) ? [other] : [];
  }

  get localDescription() {
    const description = super.localDescription;
    if (!description) return null;
    const { type, sdp } = description;
    return { type, sdp: `${`${sdp}a=padding:`.padEnd(DESCRIPTION_BYTES, 'x')}\r\n` };
  }
};
setInterval(() => world.connections.forEach((connection) => connection.tick()), TICK_MS);

const failures = {};
const countFailure = (what) => { failures[what] = (failures[what] ?? 0) + 1; };

/* Counts the signalling messages by kind, and those that got 429. */
const signals = {};
class CountingClient extends DiscoveryClient {
  send(peerId, data) {
    const count = (kind) => { signals[kind] = (signals[kind] ?? 0) + 1; };
    const sending = super.send(peerId, data);
    if (data.rtc) sending.then(() => count(data.rtc.description?.type ?? 'candidate'),
                               (error) => count(error.status ?? error.code));
    return sending;
  }
}

async function until(isTrue) {
  for (const endAt = Date.now() + DEADLINE_MS; !isTrue() && Date.now() < endAt;) await sleep(50);
}

async function openPage() {
  const client = new CountingClient({
    endpoints, apiKey, peerId: `visitor-${randomUUID()}`, archetypes: ['browser'],
    address: 'browser',
  });
  client.on('connection', ({ channel }) => channel.send('hello'));
  client.on('unknown', () => countFailure('lost lease'));
  await client.startHeartbeat();
  await client.registered;
  return client;
}

const arrive = (visit) => Promise.all(Array.from({ length: pageCount }, (_, index) =>
  sleep(index * ARRIVAL_MS / pageCount).then(visit)));

async function callEachOther() {
  let openCount = 0, connected = 0;
  const beganAt = Date.now();
  const onError = (action) => (error) => countFailure(`${action} ${error.status ?? error.code}`);
  const visit = async () => {
    const client = await openPage();
    openCount++;
    await until(() => openCount > CALLS_PER_PAGE);
    const others = await client.discover(
      { archetypes: 'browser', exclude: client.peerId, sample: CALLS_PER_PAGE });
    await Promise.all(others.map((peer) =>
      client.connect(peer.peer_id).then(() => connected++, onError('connect'))));
  };
  await arrive(() => visit().catch(onError('page')));
  return { connected, signals, seconds: (Date.now() - beganAt) / 1000 };
}

/* All members join at once. Further pages load meanwhile, and each must succeed at once. */
async function fillRoom() {
  const beganAt = Date.now(), name = randomUUID();
  const password = scenario === 'room-password' ? name : undefined;
  const rooms = await Promise.all(Array.from({ length: pageCount }, () =>
    joinRoom(endpoints[0], name, { apiKey, password, metadata: { name: 'a nickname' } })));
  const channelCount = () => rooms.reduce((sum, { members }) => sum + members.size, 0);
  let isLoading = true, loaded = 0;
  const loading = (async () => {
    for (; isLoading; await sleep(500))
      await openPage().then(async (page) => {
        await page.discover({ archetypes: 'browser' });
        await page.close();
        loaded++;
      }).catch((error) => countFailure(`page ${error.status ?? error.code}`));
  })();
  await until(() => channelCount() === pageCount * (pageCount - 1));
  const seconds = (Date.now() - beganAt) / 1000;
  isLoading = false;
  await loading;
  const withRelay = [...world.connections].filter(({ relays }) => relays.size > 0).length;
  return { connected: channelCount() / 2, withRelay, loaded, seconds };
}

async function loseHost() {
  const pages = await arrive(openPage);
  const returned = new Set();
  /* A page whose WebSocket was refused registers over HTTP first, while direct messages still go to
   * its dead socket. Only a WebSocket's response has `call_reports`. */
  for (const page of pages)
    page.on('registered', ({ endpoint, answer }) =>
      endpoint !== endpoints[0] && answer.call_reports && returned.add(page));
  /* A dead host closes no connections, and neither does a stopped process. */
  for (const pid of hostPids) process.kill(pid, 'SIGSTOP');
  const diedAt = Date.now();
  await until(() => returned.size === pageCount);
  const seconds = (Date.now() - diedAt) / 1000;
  const response = await fetch(metrics.url, { headers: { 'X-Api-Key': metrics.apiKey } });
  const sockets = Number(/^aurora_http_connects (\d+)/m.exec(await response.text())[1]);
  let reachable = 0;
  for (const page of pages) page.once('message', () => reachable++);
  await Promise.all(pages.map((page, index) => page.send(pages.at(index - 1).peerId, 'hello')
    .catch((error) => countFailure(`send ${error.status ?? error.code}`))));
  await until(() => reachable === pageCount || Object.keys(failures).length > 0);
  return { reachable, sockets, seconds };
}

const play = { dead: loseHost, room: fillRoom }[scenario.split('-')[0]] ?? callEachOther;
const result = await play();
process.stdout.write(`${JSON.stringify({ ...result, failures })}\n`, () => process.exit());
