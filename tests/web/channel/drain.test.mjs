// SPDX-License-Identifier: Apache-2.0
/* drain.test.mjs - a worker drains, and exits the moment that returns, in simulated time */
import assert from 'node:assert/strict';
import { drainQueue } from '../../../clients/web/src/channel/drain.js';
import { askLoad } from '../../../clients/web/src/channel/load.js';
import { bytesOf, codesOf, request, testScene } from '../rtc/request_scene.mjs';

console.warn = () => {};

/** Returns an object that later gets `ms`. What the worker has not delivered by then is lost. */
function drainAndExit({ world, worker }, timeoutMs = 60000) {
  const { page } = worker, at = world.clock.now, result = {};
  drainQueue(page.calls.requestQueue, page.options.timers, timeoutMs).then(() => {
    result.ms = world.clock.now - at;
    for (const connection of worker.connections) connection.packets.length = 0;
    worker.reload();
  });
  return result;
}

async function callerOf({ world, advance }, kind) {
  const attempt = world.add('caller', kind).page.connect('worker');
  await advance(3000);
  return attempt.channel;
}

for (const kind of ['current', 'released']) {
  for (const size of [10, 300000])
    testScene(`replies of ${size} bytes reach a ${kind} caller before the exit`, async (scene) => {
      const { advance, worker, started, handle } = scene, channel = await callerOf(scene, kind);
      let release;
      const released = new Promise((resolve) => { release = resolve; });
      handle((received) => started.push(received) && released.then(() => bytesOf(size)),
             { concurrency: 2 });
      channel.owner.page.calls.requestQueue.setHandler(() => assert.fail('the caller has run'));
      const results = [1, 2, 3].map((data) => request(channel, data));
      await advance(3000);
      const drained = drainAndExit(scene);
      results.push(request(channel, 4));
      await advance(3000);
      assert.deepEqual([codesOf(results), drained], [[undefined, undefined, 'busy', 'busy'], {}]);
      worker.page.post(0, release);
      await advance(30000);
      assert.deepEqual(codesOf(results), ['replied', 'replied', 'busy', 'busy']);
      assert.ok(drained.ms < 30000 && started.length === 2);
    });

  testScene(`the timeout fails a ${kind} caller's running request`, async (scene) => {
    const { advance, echoAfter, started } = scene, channel = await callerOf(scene, kind);
    echoAfter(100000);
    const result = request(channel, 1);
    await advance(1000);
    const drained = drainAndExit(scene, 5000);
    await advance(7000);
    assert.equal(result.error.code, kind === 'current' ? 'drain-timeout' : 'failed');
    assert.match(result.error.message, /stopped before the request finished/);
    assert.ok(drained.ms >= 5000 && started[0].signal.aborted);
  });
}

testScene('a reply that waits for an outage to end is not lost', async (scene) => {
  const { world, advance, anna, echoAfter } = scene;
  echoAfter(2000);
  const result = request(anna, 1);
  await advance(1000);
  world.hosts.get('anna').changeNetwork(10000, true);
  const drained = drainAndExit(scene);
  await advance(30000);
  assert.ok(result.reply && drained.ms > 10000);
});

testScene('all parts of a stream arrive, and can be read after the exit', async (scene) => {
  const { advance, anna, handle, worker } = scene;
  handle(async function* () {
    yield 'first';
    await worker.page.respond(2000);
    for (let count = 0; count < 5; count++) yield bytesOf(100000);
  });
  const parts = anna.parts(null), first = parts.next();
  await advance(1000);
  const drained = drainAndExit(scene);
  await advance(100000);
  assert.ok(drained.ms < 30000 && anna.readyState === 'closed');
  const sizes = [(await first).value.data.length];
  for await (const { data } of parts) sizes.push(data.byteLength);
  assert.deepEqual(sizes, [5, ...Array(5).fill(100000)]);
});

testScene('uploads are refused, also those that wait behind another', async (scene) => {
  const { advance, anna, echoAfter, started } = scene;
  echoAfter(1);
  let drained;
  const onProgress = () => { drained ??= drainAndExit(scene); };
  const results = [1, 2, 3].map(() => request(anna, bytesOf(3 << 20), { onProgress }));
  await advance(60000);
  assert.deepEqual([codesOf(results), started], [['busy', 'busy', 'busy'], []]);
  assert.ok(drained.ms < 60000);
});

testScene('no request crosses with the exit, whenever it is sent', async (scene) => {
  const { advance, anna, echoAfter } = scene;
  echoAfter(1);
  const asking = askLoad(anna);
  await advance(1000);
  assert.equal((await asking).refusal, null);
  const drained = drainAndExit(scene), results = [];
  for (let count = 0; count < 40; count++) {
    results.push(request(anna, count));
    await advance(100);
  }
  assert.deepEqual([new Set(codesOf(results)), drained.ms < 3900], [new Set(['busy']), true]);
});

testScene('an idle worker drains at once, and takes no handler afterwards', async (scene) => {
  const { advance, ben, echoAfter, worker: { page } } = scene;
  echoAfter(1);
  await drainQueue(page.calls.requestQueue, page.options.timers, 1000);
  const asking = askLoad(ben);
  await advance(1000);
  assert.equal((await asking).refusal, 'draining');
  assert.throws(() => echoAfter(1), /after drain\(\)/);
});

testScene('a second drain with a shorter timeout ends both', async (scene) => {
  const { advance, anna, echoAfter, worker: { page } } = scene;
  echoAfter(100000);
  const result = request(anna, 1);
  await advance(1000);
  const first = drainAndExit(scene, Infinity);
  drainQueue(page.calls.requestQueue, page.options.timers, 1000);
  await advance(3000);
  assert.ok(result.error.code === 'drain-timeout' && first.ms < 3000);
});
