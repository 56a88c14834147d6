// SPDX-License-Identifier: Apache-2.0
/* crowd.test.mjs - many pages and many workers, in simulated time */
import assert from 'node:assert/strict';
import { batch, callsOf, countOf, range, testPool } from '../rtc/pool_scene.mjs';

testPool('200 pages hold a few calls each, and all 200 workers get work', async (scene) => {
  const workers = range(200).map(() => scene.addWorker(1000));
  const pools = range(200).map(() => scene.addPool());
  const results = [];
  for (let round = 0; round < 3; round++) {
    results.push(scene.track(Promise.all(pools.map((pool) => batch(pool, 8)))));
    await scene.advance(35000);
    assert.ok(Math.max(...pools.map(callsOf)) <= 6);
  }
  assert.ok(results.every(({ value }) => value));
  assert.equal(workers.filter((worker) => countOf(scene, worker) === 0).length, 0);
});
