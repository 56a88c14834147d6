// SPDX-License-Identifier: Apache-2.0
/* parts.test.mjs - tests the parts of the pages that need no browser: layout and wording */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { stateBegan } from '../../../../clients/web/console/lives.js';
import { stacked } from '../../../../clients/web/console/plots.js';
import { staysOf } from '../../../../clients/web/console/stays.js';
import { tally } from '../../../../clients/web/pages/legend.js';
import { layout } from '../../../../clients/web/pages/picture_layout.js';
import { count, duration, hueOf, listOf, reasonOf } from '../../../../clients/web/pages/words.js';

const WINDOWS = [[900, 440], [320, 340], [1400, 460]];

/** Returns a cluster of nodes n0, n1, ..., each with this many peers. */
function clusterOf(nodes, peersOfEach) {
  return Array.from({ length: nodes }, (_, i) => ({
    key: `n${i}`,
    peers: Array.from({ length: peersOfEach }, (__, j) => ({ key: `n${i}-p${j}` })),
  }));
}

function distance(a, b) {
  return Math.hypot(a.x - b.x, a.y - b.y);
}

test('everything_stands_inside_the_picture', () => {
  for (const [width, height] of WINDOWS)
    for (const nodes of [1, 2, 3, 5, 12, 13, 100]) {
      const placed = layout(width, height, clusterOf(nodes, 7));
      for (const { x, y } of [...placed.nodes.values(), ...placed.peers.values()])
        assert.ok(x >= 0 && x <= width && y >= 0 && y <= height, `${nodes} in ${width}: ${x} ${y}`);
    }
});

test('each_peer_stands_nearest_to_its_home', () => {
  for (const [width, height] of WINDOWS)
    for (const nodes of [2, 3, 7, 12, 40]) {
      const cluster = clusterOf(nodes, 9);
      const placed = layout(width, height, cluster);
      for (const { key, peers } of cluster)
        for (const peer of peers) {
          const at = placed.peers.get(peer.key);
          if (!at) continue; /* no space for this peer; another test checks that it is counted */
          const own = distance(at, placed.nodes.get(key));
          for (const other of placed.nodes.values()) assert.ok(own <= distance(at, other) + 0.01);
        }
    }
});

test('no_two_peers_of_a_node_cover_each_other', () => {
  const placed = [...layout(900, 440, clusterOf(3, 60)).peers.values()];
  for (let i = 0; i < placed.length; i++)
    for (let j = 0; j < i; j++)
      assert.ok(distance(placed[i], placed[j]) >= placed[i].dot + placed[j].dot);
});

test('who_finds_no_place_is_counted', () => {
  const placed = layout(900, 440, clusterOf(3, 5000));
  for (const { hidden } of placed.nodes.values()) assert.ok(hidden > 0);
  const shown = [...placed.nodes.values()].reduce((sum, { hidden }) => sum + 5000 - hidden, 0);
  assert.equal(placed.peers.size, shown);
});

test('the_same_cluster_has_the_same_picture', () => {
  assert.deepEqual(layout(900, 440, clusterOf(4, 6)), layout(900, 440, clusterOf(4, 6)));
});

test('an_empty_cluster_is_no_mistake', () => {
  assert.equal(layout(900, 440, []).nodes.size, 0);
});

test('durations_have_their_two_largest_units', () => {
  assert.equal(duration(0), '0 s');
  assert.equal(duration(75), '1 min 15 s');
  assert.equal(duration(3600), '1 h');
  assert.equal(duration(2 * 86400 + 3 * 3600 + 59), '2 d 3 h');
  assert.equal(duration(-5), '0 s');
});

test('lists_are_split_at_commas_and_lines_and_have_nothing_twice', () => {
  assert.deepEqual(listOf(' a, b c,\n,a '), ['a', 'b c']);
  assert.deepEqual(listOf(''), []);
});

test('numbers_have_their_word', () => {
  assert.equal(count(1, 'peer'), '1 peer');
  assert.equal(count(12000, 'peer'), '12,000 peers');
});

test('the_first_eight_archetypes_have_eight_colours', () => {
  const names = ['agent', 'browser', 'camera', 'demo', 'gpu', 'printer', 'relay', 'sensor'];
  assert.equal(new Set(names.map(hueOf)).size, 8);
  assert.equal(hueOf('agent'), hueOf('agent'));
});

test('archetypes_are_counted_most_first', () => {
  const peers = [{ archetypes: ['b', 'a'] }, { archetypes: ['b'] }, { archetypes: [] }];
  assert.deepEqual(tally(peers), [['b', 2], ['a', 1]]);
});

test('an_error_is_a_sentence', () => {
  const unreachable = { code: 'unreachable', endpoint: 'http://n0', message: 'fetch failed' };
  assert.equal(reasonOf(unreachable), 'http://n0 cannot be reached.');
  assert.equal(reasonOf({ code: 'invalid', message: 'port: no' }), 'port: no.');
});

test('a_peer_was_at_one_node_after_the_other_or_away', () => {
  const now = Date.parse('2026-12-21T12:00:00Z');
  const at = (hour, event, home, more = {}) => (
    { time: `2026-12-${hour < 0 ? 19 : 21}T${String(Math.abs(hour)).padStart(2, '0')}:00:00.000000`,
      event, home, ...more });
  const stays = staysOf([
    at(-1, 'peer.up', 'old'), at(-2, 'peer.down', 'old', { reason: 'left' }),
    at(8, 'peer.up', 'red'), at(9, 'peer.update', 'red'), at(9, 'peer.reputation', 'blue'),
    at(10, 'peer.update', 'blue'), at(11, 'peer.down', 'blue', { reason: 'expired' }),
  ], now);
  const hours = (ms) => (now - ms) / 3600000;
  assert.deepEqual(stays.map(({ from, to, home }) => [hours(from), hours(to), home]),
                   [[58, 4, null], [4, 2, 'red'], [2, 1, 'blue'], [1, 0, null]]);
  assert.deepEqual(stays.map(({ reason }) => reason), ['left', undefined, undefined, 'expired']);
});

test('a_crash_during_a_stop_ends_the_timeline_although_the_peer_had_deregistered', () => {
  const at = (second, event, more) => (
    { time: `2026-12-21T08:00:0${second}.000000`, event, home: 'red', ...more });
  const crash = { reason: 'left', failed: true };
  const stays = staysOf([
    at(0, 'peer.up'), at(1, 'peer.down', { reason: 'left' }), at(2, 'peer.down', crash),
    at(3, 'peer.down', crash), /* a failed start, which begins no further stay */
  ], Date.parse('2026-12-21T09:00:00Z'));
  assert.deepEqual(stays.map(({ home, failed }) => [home, failed]),
                   [['red', undefined], [null, undefined], [null, true]]);
});

test('a_living_node_is_alive_since_its_return_also_after_the_reporting_node_restarted', () => {
  const at = (hour) => `2026-11-22T0${hour}:00:00.000000`;
  const ms = (hour) => Date.parse(`${at(hour)}Z`);
  const blue = { name: 'blue', state: 'alive', epoch: ms(1) / 1000, since: at(5) };
  const events = [[2, 'dead'], [3, 'alive'], [5, 'alive']]
    .map(([hour, state]) => ({ node: 'blue', event: `member.${state}`, time: at(hour) }));
  assert.equal(stateBegan(blue, events), ms(3));
  assert.equal(stateBegan({ ...blue, name: 'green' }, events), ms(1));
});

test('each_band_of_a_stack_begins_where_the_one_below_ends', () => {
  assert.deepEqual(stacked([[60, 0], [60, 5]]),
                   [{ low: [0, 0], high: [60, 0] }, { low: [60, 0], high: [120, 5] }]);
});
