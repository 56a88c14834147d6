// SPDX-License-Identifier: Apache-2.0
/* application.mjs - the application of the histories, and the check that it loses nothing
 *
 * It sends at once, listens late, sets its own handlers, and adds and removes tracks. */
import assert from 'node:assert/strict';

/* How long it awaits something before it listens. With null, it listens at once. */
const DELAYS_MS = [null, 0, 400, 3000];
const CONNECTION_HANDLERS = ['connectionstatechange', 'datachannel', 'icecandidate',
                             'iceconnectionstatechange', 'negotiationneeded'];
const CHANNEL_HANDLERS = ['bufferedamountlow', 'closing', 'error', 'open'];

const LISTENERS = [
  (target, type, run) => { target[`on${type}`] = run; },
  (target, type, run) => target.addEventListener(type, run),
];

/** What the application has done and seen, by connection. */
const records = new WeakMap();
function recordOf(connection) {
  if (!records.has(connection)) records.set(connection, { added: [], seen: [], errors: [] });
  return records.get(connection);
}

export function addTrack(connection) {
  recordOf(connection).added.push(connection.addTransceiver('video'));
}

export function removeTrack(connection) {
  const transceiver = connection.world.pick(recordOf(connection).added);
  if (!transceiver) return;
  transceiver.isRemoved = true;
  connection.removeTrack(transceiver.sender);
}

function listen(page, target, type, run) {
  const { world } = page.host, delayMs = world.pick(DELAYS_MS), add = world.pick(LISTENERS);
  const start = () => {
    world.log(page.host.id, 'listens for', type, target.label);
    add(target, type, run);
    target.isHeard = true;
  };
  if (delayMs === null) start();
  else page.post(delayMs, start);
}

/** Sets up a channel from connect() or the `connection` event. */
export function runApplication(channel, page) {
  const { world } = page.host, { connection } = channel, record = recordOf(connection);
  const setHandlers = (target, types) => {
    for (const type of types) if (world.random() < 0.3) target[`on${type}`] = () => {};
  };
  channel.greetings = channel.readyState === 'open' ? [world.nextId(), world.nextId()] : [];
  for (const text of channel.greetings) channel.send(text);
  listen(page, channel, 'message', ({ data }) => channel.received.push(data));
  setHandlers(channel, CHANNEL_HANDLERS);
  if (record.isSetUp) return;
  record.isSetUp = true;
  setHandlers(connection, CONNECTION_HANDLERS);
  connection.addEventListener('error', ({ error }) => record.errors.push(error));
  listen(page, connection, 'track', ({ track }) => record.seen.push(track.id));
  if (world.random() < 0.1) addTrack(connection);
}

/** Checks a page once nothing is under way. aiortc can lose a change of tracks, so `checksTracks`
 * is false if it is the other side. */
export function checkDelivery(page, checksTracks) {
  for (const { label, received, arrived, isHeard } of page.channels)
    if (isHeard) assert(`${received}` === `${arrived}`, `${label} has lost or repeated a message`);
  for (const { label, received, twin, connection } of page.openChannels) {
    assert((twin.greetings ?? []).every((text, i) => received[i] === text),
           `${label} has lost a greeting`);
    const { seen } = recordOf(connection);
    assert(new Set(seen).size === seen.length, 'a track has arrived twice');
    if (checksTracks) assert(hasAllTracks(connection, twin.owner), 'a change of tracks was lost');
  }
}

function hasAllTracks(recipient, sender) {
  return recordOf(sender).added.every(({ mid, isRemoved }) => (isRemoved
    ? !recipient.remoteDescription.sdp.includes(`mid:${mid}\r\na=sendonly`)
    : recordOf(recipient).seen.includes(mid)));
}

/** Adds or removes a track, and checks after `wait()` that this has worked or caused an error. */
export async function checkTrackChange({ connection, twin }, wait) {
  const errors = [connection, twin.owner].map((end) => recordOf(end).errors = []);
  connection.world.pick([addTrack, removeTrack])(connection);
  await wait();
  assert(hasAllTracks(twin.owner, connection) || errors.flat().some((error) => error.code),
         'a change of tracks has failed without an error');
}
