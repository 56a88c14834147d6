// SPDX-License-Identifier: Apache-2.0
/* pool.test.mjs - pools in simulated time: members, shares, moves, failures and closing */
import assert from 'node:assert/strict';
import { batch, callsOf, countOf, keyOf, range, testPool } from '../rtc/pool_scene.mjs';
import { errorWith } from '../rtc/world.mjs';

const fail = () => { throw new Error('broken'); };

/** Returns a pool with open calls, whose workers have a history. */
async function warmPool(scene, wanted) {
  const pool = scene.addPool(wanted);
  assert.ifError((await scene.settle(batch(pool, 8))).error);
  scene.runs.length = 0;
  return pool;
}

/** Advances the time until a handler has started, and returns its worker. */
async function nextRunner(scene) {
  const count = scene.runs.length;
  for (let i = 0; i < 300 && scene.runs.length === count; i++) await scene.advance(100);
  return scene.world.hosts.get(scene.runs[count].peerId);
}

/* --- Members ---------------------------------------------------------------------------------- */

testPool('a reply names its worker, and the data is copied at the call', async (scene) => {
  const { id } = scene.addWorker(10, { handler: (one) => one.reply(one.data, one.description) });
  for (const wanted of ['work', ['work'], { archetypes: 'work' }, { ids: [id] }, [id], id]) {
    const data = [1], description = [2];
    const reply = scene.addPool(wanted).request(data, { description });
    data[0] = description[0] = 0;
    assert.deepEqual((await scene.settle(reply)).value,
                     { data: [1], description: [2], peerId: id });
  }
});

testPool('a filter cannot weaken the guarantee, and bad options fail', async (scene) => {
  const ids = [keyOf(1)];
  for (const [wanted, field] of [
    [{ archetypes: 'work', health: 'any' }, 'health'], [{ archetypes: 'work', limit: 1 }, 'limit'],
    [{}, 'archetypes'], [[], 'archetypes'], [{ exclude: ids }, 'archetypes'], [{ ids: [] }, 'ids'],
    [{ ids: ['plain'] }, 'ids'], [[...ids, 'work'], 'ids'], [{ ids, archetypes: 'work' }, 'ids']])
    assert.throws(() => scene.addPool(wanted), { code: 'invalid', field });
  for (const options of [{ repeat: 1 }, { wait: -1 }, { verify: false }, { maxBytes: 'a' }]) {
    await assert.rejects(scene.addPool().request(1, options), { code: 'invalid' });
    await assert.rejects(scene.addPool().parts(1, options).next(), { code: 'invalid' });
  }
});

for (const [worker, hasAdvice] of [[{ id: 'plain' }, true],
  [{ record: { health: 'unknown' } }, true], [{ record: { health: 'unhealthy' } }, false],
  [{ record: { maintenance: true } }, false]]) {
  testPool(`advice on setting up fits the worker ${JSON.stringify(worker)}`, async (scene) => {
    scene.addWorker(1, worker);
    const { error } = await scene.settle(scene.addPool().request(1, { timeout: 1000 }));
    assert.match(error.message, /found 1/);
    assert.equal(error.message.includes('setHealth'), hasAdvice);
  });
}

testPool('an empty pool says what it has found, and takes a worker that joins', async (scene) => {
  const ask = (options) => scene.settle(scene.addPool().request(1, options));
  assert.match((await ask({ timeout: 1000 })).error.message, /no peer matches archetype=work/);
  scene.addWorker(1, { id: 'plain' });
  for (const record of [{ health: 'unknown' }, { visitor: true }, { health: 'unhealthy' },
                        { maintenance: true }]) scene.addWorker(1, { record });
  const { error, ms } = await ask();
  assert.deepEqual([error.code, ms, scene.runs], ['nobody', 30000, []]);
  for (const text of ['1 without an identity', '2 without a health report', '1 unhealthy',
                      '1 in maintenance']) assert.ok(error.message.includes(text), error.message);
  scene.world.clock.after(5000, () => scene.addWorker(1));
  assert.ok((await ask()).ms < 9000);
  assert.equal(scene.runs.length, 1);
});

testPool('a refused token fails at once, and a site that is down after the wait', async (scene) => {
  scene.siteFault = (page) => page.respond(40, errorWith('forbidden', 403));
  const refused = await scene.settle(scene.addPool().request(1));
  assert.deepEqual([refused.error.status, refused.ms], [403, 40]);
  scene.stopSite();
  const { error, ms } = await scene.settle(scene.addPool().request(1, { wait: 2000 }));
  assert.deepEqual([error.code, ms], ['nobody', 2000]);
  assert.match(error.message, /unreachable/);
});

testPool('somebody who answers for a member gets no request', async (scene) => {
  const { id } = scene.addWorker(1);
  scene.impostors.add(id);
  for (const wanted of ['work', [id]])
    assert.match((await scene.settle(scene.addPool(wanted).request(1))).error.message,
                 /cannot verify/);
  assert.deepEqual(scene.runs, []);
});

testPool('a worker whose library is too old is skipped, and the error says so', async (scene) => {
  const old = scene.addWorker(1), { transport } = old.page.options, { send } = transport;
  transport.send = (to, signal) => send(to, { ...signal, features: ['messages', 'requests'] });
  const { error } = await scene.settle(scene.addPool().request(1));
  assert.equal(error.code, 'nobody');
  assert.match(error.message, /too old.*2\.0\.0/);
  scene.addWorker(1);
  assert.ifError((await scene.settle(batch(scene.addPool(), 10))).error);
  assert.equal(countOf(scene, old), 0);
});

for (const [change, byIds] of [
  [{ maintenance: true }, true], [{ health: 'unhealthy' }, true], [{ maintenance: true }, false],
  [{ health: 'unknown' }, false], [{ archetypes: ['other'] }, false]])
  testPool(`${JSON.stringify(change)} bars an open call, ids ${byIds}`, async (scene) => {
    const fast = scene.addWorker(10), slow = scene.addWorker(1000);
    const pool = await warmPool(scene, byIds ? [fast.id, slow.id] : 'work');
    const record = scene.records.get(fast.id);
    scene.records.set(fast.id, { ...record, ...change });
    await scene.advance(1000);
    assert.ifError((await scene.settle(batch(pool, 5))).error);
    assert.equal(countOf(scene, fast), 0);
    scene.records.set(fast.id, record);
    await scene.advance(1000);
    assert.equal((await scene.settle(pool.request(1))).value.peerId, fast.id);
  });

/* --- Shares ----------------------------------------------------------------------------------- */

for (const atOnce of [1, 2, 3, 40])
  testPool(`three pages with ${atOnce} at once need at most 1.2 times the ideal`, async (scene) => {
    /* A simulated round trip takes up to 200 ms. */
    for (const ms of [10000, 20000, 40000]) scene.addWorker(ms);
    let left = 120;
    const loop = async (pool) => { while (left-- > 0) await pool.request(0, { timeout: 1e6 }); };
    const pools = range(3).map(() => scene.addPool());
    const { error, ms } = await scene.settle(
      Promise.all(pools.flatMap((pool) => range(atOnce).map(() => loop(pool)))), 2e6);
    assert.ifError(error);
    const ratio = ms / (120 / (1 / 10000 + 1 / 20000 + 1 / 40000));
    assert.ok(ratio <= 1.2, `${ratio}`);
  });

for (const [title, before, slowCount, pauseMs] of [
  ['a cold first run', 0, 1, 0], ['one slow run', 6, 1, 0], ['several slow runs', 6, 4, 10000]])
  testPool(`a worker gets its share again after ${title}`, async (scene) => {
    const handler = ({ data }, page) => (data === 'slow' ? page.respond(20000) : data);
    const [worker] = range(2).map(() => scene.addWorker(1000, { handler }));
    const own = scene.addPool([worker.id]), pool = scene.addPool();
    for (const data of [...range(before), ...range(slowCount).map(() => 'slow')])
      assert.ifError((await scene.settle(own.request(data))).error);
    await scene.advance(pauseMs);
    for (let i = 0; i < (pauseMs ? 20 : 2); i++) await scene.settle(batch(pool, 3));
    scene.runs.length = 0;
    for (let i = 0; i < 4; i++) await scene.settle(batch(pool, 3));
    assert.ok(countOf(scene, worker) >= 4, `${countOf(scene, worker)}`);
  });

for (const [pauseMs, atOnce, most] of [[20000, 1, 5], [0, 4, 8]])
  testPool(`a slow worker's share is small with pauses of ${pauseMs} ms`, async (scene) => {
    const slow = scene.addWorker(5000), pool = scene.addPool();
    scene.addWorker(50);
    for (let i = 0; i < 60; i++) {
      await scene.settle(batch(pool, atOnce));
      await scene.advance(pauseMs);
    }
    assert.ok(countOf(scene, slow) <= most, `${countOf(scene, slow)}`);
  });

testPool('a worker that always fails attracts neither a batch nor new pages', async (scene) => {
  const broken = scene.addWorker(0, { handler: fail });
  scene.addWorker(200);
  const pool = scene.addPool();
  await scene.settle(Promise.allSettled(range(20).map((i) => pool.request(i))));
  for (let i = 0; i < 4; i++)
    assert.ifError((await scene.settle(scene.addPool().request(i))).error);
  assert.ok(countOf(scene, broken) <= 3, `${countOf(scene, broken)}`);
  assert.equal(scene.runs.length, 24);
});

testPool("others' bad requests do not take a good worker from a pool", async (scene) => {
  const fast = scene.addWorker(10, { handler: ({ data }) => (data === 'bad' ? fail() : data) });
  scene.addWorker(1000);
  const pool = await warmPool(scene), other = scene.addPool([fast.id]);
  for (let i = 0; i < 3; i++) await scene.settle(other.request('bad'));
  assert.equal((await scene.settle(pool.request(1))).value.peerId, fast.id);
  for (let i = 0; i < 2; i++) await scene.settle(pool.request('bad'));
  assert.notEqual((await scene.settle(pool.request(1))).value.peerId, fast.id);
  await scene.advance(16000);
  assert.equal((await scene.settle(pool.request(1))).value.peerId, fast.id);
});

testPool('a pool in use finds a faster worker, and a batch uses six', async (scene) => {
  range(3).forEach(() => scene.addWorker(1000));
  const pool = await warmPool(scene), fast = scene.addWorker(10);
  for (let i = 0; i < 40; i++) await scene.settle(pool.request(i));
  assert.equal(scene.runs.at(-1).peerId, fast.id);
  range(10).forEach(() => scene.addWorker(1000));
  const other = scene.addPool();
  await scene.settle(batch(other, 100));
  assert.equal(callsOf(other), 6);
});

testPool('the only worker keeps serving after failures, which are not repeated', async (scene) => {
  scene.addWorker(0, { handler: fail });
  const pool = scene.addPool();
  for (let i = 1; i <= 5; i++) {
    const { error } = await scene.settle(pool.request(i, { repeat: true }), 3000);
    assert.deepEqual([error.code, scene.runs.length], ['failed', i]);
  }
});

testPool('a small request takes two round trips, and calls are reused', async (scene) => {
  range(10).forEach(() => scene.addWorker(0));
  const pool = scene.addPool();
  await scene.settle(pool.request(0));
  await scene.advance(5000);
  const { size } = scene.world.connections;
  const [{ peerId }] = scene.runs, { calls } = pool.host.page;
  const channel = await scene.settle(calls.connect(peerId, { label: 'a', timeout: 9000 }));
  await scene.settle(channel.value.request(0));
  const direct = await scene.settle(channel.value.request(0));
  for (let i = 0; i < 20; i++) assert.ok((await scene.settle(pool.request(i))).ms <= 2 * direct.ms);
  assert.deepEqual([callsOf(pool), scene.world.connections.size], [3, size]);
});

/* --- Moves and failures ----------------------------------------------------------------------- */

testPool('refused requests move, and each runs once', async (scene) => {
  range(2).forEach(() => scene.addWorker(500, { queue: 0 }));
  const pools = range(3).map(() => scene.addPool());
  assert.ifError((await scene.settle(Promise.all(pools.map((pool) => batch(pool, 10))))).error);
  assert.equal(scene.runs.length, 30);
});

testPool('a batch outlasts wait and timeout while replies arrive', async (scene) => {
  scene.addWorker(1000);
  assert.ifError((await scene.settle(batch(scene.addPool(), 30, { timeout: 5000 }))).error);
});

testPool('a request that finds all workers full fails with busy, without a run', async (scene) => {
  scene.addWorker(60000, { queue: 0 });
  scene.track(scene.addPool().request('long'));
  await nextRunner(scene);
  const { error, ms } = await scene.settle(scene.addPool().request(1));
  assert.deepEqual([error.code, scene.runs.length], ['busy', 1]);
  assert.ok(ms >= 30000 && ms <= 31500, `${ms}`);
});

testPool('restarting three workers in turn fails no request', async (scene) => {
  const workers = range(3).map(() => scene.addWorker(1000));
  const result = scene.track(batch(scene.addPool(), 100));
  for (const worker of workers) {
    await scene.advance(5000);
    await scene.settle(worker.drain().then(() => worker.page.calls.close()));
    scene.addWorker(1000, { id: worker.id });
  }
  await scene.advance(60000);
  assert.deepEqual([result.value?.length, scene.runs.length], [100, 100]);
});

for (const repeat of [false, true]) {
  testPool(`a killed worker is noticed within 10 s, repeat ${repeat}`, async (scene) => {
    range(2).forEach(() => scene.addWorker(2000));
    const pool = await warmPool(scene), result = scene.track(pool.request(1, { repeat }));
    const worker = await nextRunner(scene);
    worker.kill();
    await scene.advance(10000);
    assert.equal(scene.runs.length, repeat ? 2 : 1);
    await scene.advance(repeat ? 3000 : 0);
    if (repeat) assert.notEqual(result.value.peerId, worker.id);
    else assert.deepEqual([result.error.code, result.error.peerId], ['lost', worker.id]);
  });

  testPool(`a drain's timeout ends a run, repeat ${repeat}`, async (scene) => {
    range(2).forEach(() => scene.addWorker(5000));
    const result = scene.track(scene.addPool().request(1, { repeat }));
    (await nextRunner(scene)).drain(500);
    await scene.advance(10000);
    assert.deepEqual([result.error?.code, scene.runs.length],
                     repeat ? [undefined, 2] : ['drain-timeout', 1]);
  });
}

testPool('repeat allows three runs', async (scene) => {
  range(5).forEach(() => scene.addWorker(0, { handler: (_, page) => page.host.kill() }));
  const { error } = await scene.settle(scene.addPool().request(1, { repeat: true }));
  assert.deepEqual([error.code, scene.runs.length], ['lost', 3]);
});

testPool('a worker that has died while idle costs no request', async (scene) => {
  const [fast, slow] = [10, 500].map((ms) => scene.addWorker(ms));
  const pool = await warmPool(scene);
  fast.kill();
  const { value, ms } = await scene.settle(pool.request(1));
  assert.equal(value.peerId, slow.id);
  assert.ok(ms < 1500, `${ms}`);
});

testPool('an upload moves if it was cut, but not once it was complete', async (scene) => {
  range(3).forEach(() => scene.addWorker(2000, { handler: () => 'done' }));
  const pool = await warmPool(scene), data = new Uint8Array(20 << 20);
  let isCut = false;
  const onProgress = () => {
    const uploading = pool.host.connections.find((one) => one.peakBufferedBytes > 1e5);
    if (!isCut) uploading.channels[0].twin.owner.page.host.kill();
    isCut = true;
  };
  scene.world.packetsPerTick = 10;
  assert.equal((await scene.settle(pool.request(data, { onProgress }))).value?.data, 'done');
  assert.deepEqual([isCut, scene.runs.length], [true, 1]);
  const result = scene.track(pool.request(data));
  (await nextRunner(scene)).kill();
  await scene.advance(20000);
  assert.deepEqual([result.error.code, scene.runs.length], ['lost', 2]);
});

for (const [what, begin] of Object.entries({
  'computes until its lease expires': (worker) => { worker.block(25000); worker.unlist(); },
  'computes without acknowledging': (worker) => { worker.block(25000); worker.needsLoop = true; },
  'has lost the site': (worker) => { worker.unlist(); worker.needsLoop = true; },
  'has lost the site, and stalls for 3 s': (worker) => {
    worker.block(3000);
    worker.unlist();
    worker.needsLoop = true;
  },
  'is cut off along with the site': (worker, scene) => { worker.sleep(12000); scene.stopSite(); },
}))
  testPool(`a worker that ${what} is not dead`, async (scene) => {
    scene.addWorker(30000);
    const result = scene.track(scene.addPool().request(1));
    begin(await nextRunner(scene), scene);
    await scene.advance(60000);
    assert.deepEqual([result.error, result.value?.data], [undefined, 1]);
  });

for (const hangs of [false, true])
  testPool(`a pool outlasts a site that ${hangs ? 'hangs' : 'is down'}`, async (scene) => {
    range(2).forEach(() => scene.addWorker(10));
    const pool = await warmPool(scene);
    scene.stopSite();
    if (hangs) scene.siteFault = (page) => page.respond(10000, errorWith('timeout'));
    for (const pauseMs of [2000, 0, 200000]) {
      await scene.advance(pauseMs);
      const { error, ms } = await scene.settle(pool.request(1));
      assert.ifError(error);
      assert.ok(ms <= 1000, `${ms}`);
    }
  });

/* --- Streams, and closing --------------------------------------------------------------------- */

/** Adds workers that stream for ever, and returns the list of the generators that have closed. */
function addStreamers(scene) {
  const closed = [];
  range(2).forEach(() => scene.addWorker(0, { async* handler(_, page) {
    try {
      for (let i = 0; ; i++) yield await page.respond(2000, i);
    } finally {
      closed.push(page.host.id);
    }
  } }));
  return closed;
}

testPool('a stream is repeated only before its first part', async (scene) => {
  addStreamers(scene);
  const parts = scene.addPool().parts(1, { repeat: true }), first = scene.track(parts.next());
  (await nextRunner(scene)).kill();
  const second = await nextRunner(scene);
  await scene.advance(2500);
  assert.deepEqual(first.value.value, { data: 0, description: null, peerId: second.id });
  addStreamers(scene);
  second.kill();
  const { error, ms } = await scene.settle(parts.next());
  assert.deepEqual([error.code, scene.runs.length, ms <= 10000], ['lost', 2, true]);
});

testPool('leaving a stream cancels it, even during a read', async (scene) => {
  const closed = addStreamers(scene), parts = scene.addPool().parts(1);
  await scene.settle(parts.next());
  const read = scene.track(parts.next());
  assert.equal((await scene.settle(parts.return())).ms, 0);
  await scene.advance(2500);
  assert.deepEqual([read.value.done, closed.length], [true, 1]);
});

testPool('a signal cancels running and waiting requests', async (scene) => {
  scene.addWorker(5000);
  const pool = scene.addPool(), controller = new AbortController();
  const results = range(5).map((i) => scene.track(pool.request(i, { signal: controller.signal })));
  await nextRunner(scene);
  controller.abort();
  await scene.advance(30000);
  assert.deepEqual(results.map(({ error }) => error.code), Array(5).fill('aborted'));
  assert.equal(scene.runs.length, 1);
});

testPool('idle calls close, and the pool then neither runs nor asks anything', async (scene) => {
  scene.addWorker(10);
  const pool = await warmPool(scene);
  await scene.advance(55000);
  assert.equal(callsOf(pool), 1);
  await scene.advance(10000);
  const { length } = scene.paths;
  await scene.advance(100000);
  assert.deepEqual([callsOf(pool), pool.host.page.timers.size, scene.paths.length], [0, 0, length]);
  assert.ifError((await scene.settle(pool.request(1))).error);
});

for (const afterMs of [0, 100, 3000])
  testPool(`close() after ${afterMs} ms ends all requests, calls and timers`, async (scene) => {
    range(2).forEach(() => scene.addWorker(20000));
    const pool = scene.addPool(), results = range(9).map((i) => scene.track(pool.request(i)));
    await scene.advance(afterMs);
    pool.close();
    results.push(scene.track(pool.request(9)));
    await scene.advance(5000);
    assert.deepEqual(results.map(({ error }) => error.code), Array(10).fill('aborted'));
    assert.deepEqual([callsOf(pool), pool.host.page.timers.size], [0, 0]);
  });
