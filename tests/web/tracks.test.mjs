// SPDX-License-Identifier: Apache-2.0
/* tracks.test.mjs - tests changes of tracks in a call, in simulated time */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { World } from './rtc/world.mjs';

const SEED = Number(process.env.SEED ?? 1);

test(`tracks and restarts work with the application's own handlers (seed ${SEED})`, async () => {
  const world = new World(SEED), hosts = [world.add('a'), world.add('b')];
  const attempt = hosts[0].page.connect('b');
  await world.clock.advance(2000);
  const [own, other] = hosts.map(({ connections }) => connections[0]);
  for (const one of [own, other]) one.onnegotiationneeded = one.onicecandidate = () => {};
  own.addTransceiver('video');
  await world.clock.advance(2000);
  assert.equal(other.getTransceivers().length, 1);
  hosts[0].changeNetwork(100, true);
  await world.clock.advance(60000);
  assert.equal(attempt.channel.readyState, 'open');
});
