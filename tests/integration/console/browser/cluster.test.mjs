// SPDX-License-Identifier: Apache-2.0
/* cluster.test.mjs - tests when the console asks its node, and when it warns. The tests control the
 * clock, so a busy machine cannot make them fail. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Differences } from '../../../../clients/web/console/differences.js';
import { plain } from '../../../../clients/web/console/phrase.js';

Object.assign(globalThis, {
  location: new URL('http://red/'), document: { addEventListener() {} },
  sessionStorage: { getItem: () => null },
});
const { Cluster } = await import('../../../../clients/web/console/cluster.js');
const { hereSaid } = await import('../../../../clients/web/console/peer.js');
const { peerState } = await import('../../../../clients/web/console/peers.js');

/** Opens a console whose node begins each answer after `headersMs`, and ends it `bodyMs` later. */
function consoleWith(t, network) {
  let now = 0;
  const timers = new Set();
  const polls = [];
  const warnings = [];
  const after = (ms) => new Promise((resolve) => setTimeout(resolve, ms));
  t.mock.method(Date, 'now', () => now);
  t.mock.method(globalThis, 'clearTimeout', (timer) => timers.delete(timer));
  t.mock.method(globalThis, 'setTimeout', (call, ms) => {
    const timer = { call, at: now + ms };
    timers.add(timer);
    return timer;
  });
  t.mock.method(globalThis, 'fetch', async ({ host, pathname }) => {
    if (host === 'red' && pathname === '/v1/status') polls.push(now);
    await after(network.headersMs);
    return { ok: true, headers: new Map([['Content-Type', 'application/json']]),
             text: () => after(network.bodyMs)
               .then(() => JSON.stringify({ homes: [], members: [], nodes: [], peers: [],
                                            ...network.says?.(host, now) })) };
  });
  const cluster = new Cluster(() => cluster.failure && warnings.push(now));
  cluster.look();
  async function runUntil(end) {
    while (now < end) {
      now += 100;
      for (const timer of timers) if (timer.at <= now && timers.delete(timer)) timer.call();
      await new Promise(setImmediate);
    }
  }
  return { cluster, polls, warnings, runUntil };
}

test('a_poll_begins_each_second_however_long_the_last_one_took', async (t) => {
  const { polls, runUntil } = consoleWith(t, { headersMs: 400, bodyMs: 300 });
  await runUntil(3500);
  assert.deepEqual(polls, [0, 1000, 2000, 3000]);
});

test('a_hung_node_is_reported_after_2_s_but_a_long_answer_is_not', async (t) => {
  const network = { headersMs: 400, bodyMs: 3000 }; /* 150 KB at 50 KB/s */
  const { cluster, polls, warnings, runUntil } = consoleWith(t, network);
  await runUntil(9000);
  assert.deepEqual(warnings, []);
  network.headersMs = 4000;
  await runUntil(13000);
  assert.equal(warnings[0], polls.at(-1) + 2000);
  assert.equal(cluster.failure.since, polls.at(-1));
  network.headersMs = 400;
  await runUntil(18000);
  assert.equal(cluster.failure, null);
});

test('views_that_differ_are_reported_2_s_after_the_10_s_that_rule_out_a_delay', async (t) => {
  const says = (host, now) => ({
    converged: true, view: now < 3000 ? 'same' : host,
    members: [{ id: 'blue', state: 'alive', http: 'http://blue' }],
  });
  const { cluster, runUntil } = consoleWith(t, { headersMs: 100, bodyMs: 100, says });
  await runUntil(13000);
  assert.deepEqual(cluster.differing, []);
  await runUntil(15000);
  assert.equal(cluster.differing[0]?.id, 'blue');
});

test('the_history_follows_the_number_of_peers_without_a_request_for_each_change', async (t) => {
  const peersAt = (now) => (now < 5000 ? 230 + Math.floor(now / 1000) : 0);
  const says = (_, now) => ({ peers: peersAt(now), samples: [{ peers: peersAt(now), at: now }] });
  const { cluster, runUntil } = consoleWith(t, { headersMs: 100, bodyMs: 100, says });
  await runUntil(4900);
  assert.ok(cluster.history.samples[0].at < 1000);
  await runUntil(5900);
  assert.equal(cluster.history.samples[0].peers, 0);
});

/** Returns the lasting differences that the console finds when it compares two nodes every 10 s.
 * The log of one home node keeps changing. For a second log, `homeAt(node, round)` gives the
 * version and number of peers that node 0 or 1 has. */
function lastingWith(homeAt) {
  const differences = new Differences();
  for (const round of [0, 1, 2, 3]) {
    const [ours, theirs] = [0, 1].map((node) => ({
      converged: true, view: `${round} ${node}`,
      homes: [{ id: 'busy', version: 100 * round + node, peers: 50 + node },
              { id: 'other', ...homeAt(node, round) }],
    }));
    differences.compare(ours, new Map([['blue', theirs]]), round * 10000);
  }
  return differences.lasting.map(({ id, since }) => `${id} ${since}`);
}

test('while_peers_keep_changing_only_a_difference_that_stays_is_reported', () => {
  assert.deepEqual(lastingWith(() => ({ version: 7, peers: 3 })), []);
  assert.deepEqual(lastingWith((node) => ({ version: 7, peers: node })), ['blue 0']);
  assert.deepEqual(lastingWith((node, round) => ({ version: node ? 7 : 8 + round, peers: 3 })),
                   ['blue 0']);
});

test('a_peer_is_shown_with_its_health_and_with_what_keeps_it_registered', () => {
  const shown = (more) => {
    const record = { peer_id: 'db', home: 'red', status: 'live', expires_in: 60, ...more };
    const { kind, title, text } = hereSaid(record);
    return `${peerState(record)[0]}, ${kind}: ${plain(title)} ${plain(text)}`;
  };
  assert.match(shown({ health: 'healthy', static: true }),
               /^healthy, good: db is healthy\. Its home node is red\. It is a static service/);
  assert.match(shown({ health: 'unhealthy', status: 'orphaned', health_reason: 'it timed out' }),
               /^unhealthy, bad: db is unhealthy\. It timed out\. Its home node, red, is down/);
  const paused = { health: 'unhealthy', maintenance: true, health_reason: 'in maintenance: disk' };
  assert.match(shown(paused), /^maintenance, warn: db is in maintenance\. Reason: disk\./);
});
