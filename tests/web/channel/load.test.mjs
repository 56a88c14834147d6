// SPDX-License-Identifier: Apache-2.0
/* load.test.mjs - what a worker says about its load, in simulated time */
import assert from 'node:assert/strict';
import { askLoad } from '../../../clients/web/src/channel/load.js';
import { frameOf, rawChannel, request, testScene } from '../rtc/request_scene.mjs';

async function loadOf(channel) {
  const asking = askLoad(channel);
  await channel.owner.world.clock.advance(2000);
  return asking;
}

const requests = (channel, count) => Array.from({ length: count }, () => request(channel, 1));

testScene('a load counts what starts first under fair turns', async (scene) => {
  const { anna, ben, advance, echoAfter } = scene;
  assert.equal((await loadOf(ben)).refusal, 'no-handler');
  echoAfter(60000, { concurrency: 2 });
  requests(anna, 10);
  await advance(3000);
  requests(ben, 1);
  assert.deepEqual(await loadOf(ben), { refusal: null, concurrency: 2, held: 11, own: 1, ahead: 5,
                                        durationMs: null, failures: 0 });
  assert.equal((await loadOf(anna)).ahead, 11);
});

testScene('a full queue is busy only for the caller that it would refuse', async (scene) => {
  const { anna, ben, echoAfter } = scene;
  echoAfter(60000, { queue: 3 });
  requests(anna, 4);
  assert.deepEqual([(await loadOf(anna)).refusal, (await loadOf(ben)).refusal], ['busy', null]);
});

testScene('only successes count as durations, and failures expire', async (scene) => {
  const { anna, advance, echoAfter, handle } = scene;
  echoAfter(2000);
  requests(anna, 2);
  await advance(5000);
  const cancelled = request(anna, 1);
  await advance(200);
  cancelled.cancel();
  await advance(3000);
  assert.equal((await loadOf(anna)).failures, 0);
  handle(() => { throw new Error('broken'); });
  requests(anna, 3);
  await advance(500);
  const { durationMs, failures } = await loadOf(anna);
  assert.deepEqual([durationMs, failures], [2000, 3]);
  await advance(15000);
  assert.equal((await loadOf(anna)).failures, 0);
});

testScene('a stalled handler looks ever slower', async ({ anna, advance, echoAfter }) => {
  echoAfter(100);
  request(anna, 1);
  await advance(1000);
  echoAfter(60000);
  request(anna, 1);
  await advance(10000);
  assert.ok((await loadOf(anna)).durationMs > 9000);
});

testScene('a flood of questions leaves one answer waiting', async (scene) => {
  const { anna, echoAfter, advance } = scene;
  echoAfter(1);
  const raw = rawChannel(anna, 'small');
  await advance(100);
  raw.isBlocked = true;
  for (let id = 1; id <= 80000; id++) raw.send(frameOf({ type: 'load', id }).buffer);
  await advance(1000);
  raw.sent.length = 0;
  raw.read();
  assert.deepEqual(raw.sent.map(({ type, id }) => [type, id]), [['load-reply', 80000]]);
});

testScene('a question ends with its signal or its channel', async (scene) => {
  const { world, anna, advance } = scene;
  await assert.rejects(askLoad(anna, AbortSignal.abort()), { code: 'aborted' });
  world.hosts.get('worker').sleep(5000);
  const asking = assert.rejects(askLoad(anna), { code: 'unavailable' });
  anna.finish();
  await advance(1000);
  await asking;
});

testScene("1.11.0's worker is recognised without a frame", async ({ world, advance }) => {
  world.add('old', 'released');
  const attempt = world.hosts.get('anna').page.connect('old');
  await advance(3000);
  await assert.rejects(askLoad(attempt.channel), { code: 'unsupported', message: /too old/ });
  assert.equal(attempt.channel.owner.channels.length, 1);
});
