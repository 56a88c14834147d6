// SPDX-License-Identifier: Apache-2.0
/* history.mjs - plays a random history of two pages, and judges what their applications see */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { Worker, isMainThread, parentPort } from 'node:worker_threads';
import { addTrack, checkDelivery, checkTrackChange, removeTrack, runApplication }
  from './application.mjs';
import { RELAYS, World, errorWith } from './world.mjs';

/* The signalling fails for this long at a time, which leaves a connect() time to succeed. */
const OUTAGE_MS = 8000;
/* Longer than every deadline, and than all repetitions of an ignored offer. */
const SETTLING_MS = 150000;
const LASTING_FAULTS = ['lost', errorWith('forbidden', 403), errorWith('unavailable', 429)];

const ACTIONS = {
  connect({ page }, other) {
    page.connect(other.id);
  },
  connectBoth(host, other) {
    host.page.connect(other.id);
    if (other.isUp) other.page.connect(host.id);
  },
  addTrack({ page, world }) {
    if (page.openChannels.length > 0) addTrack(world.pick(page.openChannels).connection);
  },
  removeTrack({ page, world }) {
    if (page.openChannels.length > 0) removeTrack(world.pick(page.openChannels).connection);
  },
  addTrackOnBoth(host, other) {
    for (const each of [host, other]) if (each.isUp) ACTIONS.addTrack(each);
  },
  closeChannel({ page, world }) {
    const channel = world.pick(page.openChannels);
    world.closedLabels.add(channel?.label);
    channel?.close();
  },
  reopenChannel(host, other) {
    ACTIONS.closeChannel(host);
    host.page.connect(other.id);
  },
  reportOnline({ page }) {
    page.calls.onNetworkChange();
  },
  closeClient(host) {
    const { page } = host;
    host.isListed = false;
    page.calls.close().then(() => {
      host.reload();
      host.isListed = true;
    });
  },
  reload: (host) => host.reload(),
  sleep: (host) => host.sleep(host.world.pick([2000, 20000, 45000])),
  changeNetwork: (host) => host.changeNetwork(host.world.pick([0, 1000, 8000, 40000])),
};
const HARMLESS = ['connect', 'connectBoth', 'addTrack', 'addTrackOnBoth', 'removeTrack',
                  'closeChannel', 'reopenChannel', 'reportOnline'];

function startOutage(world) {
  const all = ['lost', 'delayed', 'repeated', errorWith('unavailable', 429),
               ...world.reorders ? ['overtaken'] : []];
  const faults = world.pick([all, [world.pick(all)]]);
  const rate = world.pick([0.2, 0.5, 1]), endAt = world.clock.now + OUTAGE_MS;
  world.faultOf = () => world.clock.now < endAt && world.random() < rate && world.pick(faults);
}

async function act(world, hosts, names) {
  for (let step = 0; step < 5; step++) {
    const [host, other] = world.pick([hosts, [...hosts].reverse()]), action = world.pick(names);
    if (host.isUp && host.isListed) {
      world.log(host.id, action.toUpperCase());
      ACTIONS[action](host, other);
    }
    await world.clock.advance(world.pick([0, 50, 500, 6000]) * world.random());
  }
}

/* Checks that every channel works, or has been reported as closed on both sides. */
async function checkChannels(world, hosts, isStrict) {
  const unclosed = hosts.map(({ page }) => page.channels.filter(({ sawClose }) => !sawClose));
  const labels = unclosed.map((channels) => channels.map(({ label }) => label).sort());
  assert.deepEqual(labels[0], labels[1], 'a channel is open on one side only');
  const text = `probe ${world.nextId()}`;
  for (const channel of unclosed.flat()) channel.send(text);
  await world.clock.advance(5000);
  for (const { received, label } of unclosed.flat())
    assert(received.includes(text), `${label} is open, but delivers nothing`);
  for (const { kind, page } of hosts) if (kind !== 'aiortc') checkDelivery(page, isStrict);
  for (const [i, host] of hosts.entries())
    if (i === 0 || isStrict)
      assert.equal(host.connections.length, Math.min(1, labels[i].length), 'connections are left');
  if (!isStrict || labels[0].length === 0) return;
  const tracks = unclosed.map(([{ connection }]) => connection.getTransceivers());
  assert(tracks[0].length === tracks[1].length
    && tracks.flat().every(({ currentDirection }) => currentDirection), 'a track is missing');
}

/* With only the signalling at fault, no connect() fails, and only applications close channels. */
function checkNothingFailed(world, hosts) {
  for (const { page } of hosts) {
    for (const { label, channel, error } of page.attempts) assert(channel, `${label}: ${error}`);
    for (const { label, sawClose } of page.channels)
      assert(!sawClose || world.closedLabels.has(label), `${label} was closed`);
  }
}

async function checkConnect(world, [host, other]) {
  const attempt = host.page.connect(other.id);
  await world.clock.advance(SETTLING_MS);
  assert(attempt.channel, `${attempt.label} failed without a fault: ${attempt.error}`);
  return attempt.channel;
}

/* Changes a track while one side's messages keep failing, which no repetition can overcome. */
async function checkLastingFault(world, hosts) {
  const { id } = world.pick(hosts), fault = world.pick(LASTING_FAULTS);
  world.log('LASTING FAULT', id, `${fault}`);
  world.faultOf = (signal, from) => signal && from === id && fault;
  await checkTrackChange(world.pick(hosts).page.openChannels[0], () => world.clock.advance(40000));
  world.faultOf = () => undefined;
}

async function play(world, kinds) {
  const hosts = world.pick([['a', 'b'], ['b', 'a']]).map((id, i) => world.add(id, kinds[i]));
  /* aiortc loses calls, and changes of tracks, that need an ICE restart. */
  const isStrict = world.reorders = !kinds.includes('aiortc');
  const isHarmless = world.random() < 0.5;
  for (const host of hosts.filter(({ kind }) => kind !== 'aiortc'))
    Object.assign(host, { application: runApplication, opensLate: world.random() < 0.3 });
  world.closedLabels = new Set();
  world.gatheringMs = world.pick([50, 400]);
  world.needsRelay = world.random() < 0.3;
  world.deadRelays = world.pick([[], RELAYS.slice(1)]);
  if (!world.needsRelay) world.relays = world.pick([RELAYS, []]);
  world.log(hosts.map(({ id, kind }) => `${id}: ${kind}`), { needsRelay: world.needsRelay });

  for (let phase = 0; phase < 2; phase++) {
    await world.clock.advance(isHarmless ? 40000 : 10000 * world.random());
    if (world.random() < 0.8) startOutage(world);
    if (phase === 0) ACTIONS.connect(...world.pick([hosts, [...hosts].reverse()]));
    await act(world, hosts, isHarmless ? HARMLESS : Object.keys(ACTIONS));
  }
  world.faultOf = () => undefined;
  while (!hosts.every((host) => host.isUp && host.isListed)) await world.clock.advance(500);
  world.log('FAULTS STOP');
  if (world.random() < 0.5) await checkConnect(world, hosts);
  else await world.clock.advance(SETTLING_MS);

  if (isStrict && isHarmless) checkNothingFailed(world, hosts);
  for (const { ms, label } of hosts[0].page.attempts) assert(ms >= 0, `${label} is still pending`);
  await checkChannels(world, hosts, isStrict);
  assert.equal(hosts[0].page.timers.size, 0, 'a timer is still running');
  assert(!(await checkConnect(world, hosts)).sawClose, 'a new channel was closed');
  await checkChannels(world, hosts, isStrict);
  if (isStrict && world.random() < 0.2) await checkLastingFault(world, hosts);

  for (const channel of world.pick(hosts).page.openChannels) channel.close();
  await world.clock.advance(10000);
  await checkChannels(world, hosts, isStrict);
  for (const { page } of hosts) assert.equal(page.timers.size, 0, 'a timer is left');
}

async function violationOf(seed, kinds) {
  const world = new World(seed);
  try {
    await play(world, kinds);
    return null;
  } catch (error) {
    return { seed, message: error.message, trace: `${world.trace}\n${error.stack}` };
  }
}

/* Histories run in a worker, because node:test tracks every promise of the main thread, which would
 * take a quarter of their time. */
let worker;
if (!isMainThread)
  parentPort.on('message', async (given) => parentPort.postMessage(await violationOf(...given)));

/** Returns null, or the first violation with the trace that led to it. Await each call. */
export async function playHistory(seed, kinds) {
  worker ??= new Worker(new URL(import.meta.url));
  worker.ref();
  worker.postMessage([seed, kinds]);
  const [violation] = await once(worker, 'message');
  worker.unref();
  return violation;
}
