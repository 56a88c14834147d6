// SPDX-License-Identifier: Apache-2.0
/* outages.test.mjs - tests the lanes, rates and warnings that the console shows after restarts */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fitted } from '../../../../clients/web/console/figure.js';
import { toldLately } from '../../../../clients/web/console/happened.js';
import { livesOf } from '../../../../clients/web/console/lives.js';
import { outagesOf, withOutages } from '../../../../clients/web/console/outages.js';
import { isOver } from '../../../../clients/web/console/warning_list.js';
import { Warnings } from '../../../../clients/web/console/warnings.js';

const ms = (minute) => Date.UTC(2026, 11, 21, 0, minute);
const minuteOf = (time) => Math.round((time - ms(0)) / 60000);
const at = (minute) => ({ time: new Date(ms(minute)).toISOString().slice(0, -1) });
const start = (minute, node = 'a') => (
  { ...at(minute), event: 'member.alive', node, epoch: ms(minute) / 1000 });
const stop = (minute, event = 'node.stopped') => ({ ...at(minute), event, node: 'a' });

/** Returns the axis, and each sample's beginning, end and running time, all in minutes. */
function chart(seconds, ends, events, rangeMinutes = 10080) {
  const all = ends.map(at);
  const { samples, from, to } = fitted({ seconds, samples: all }, outagesOf('a', events, all),
                                       rangeMinutes * 60000);
  return { axis: [from, to].map(minuteOf), samples: samples.map((one) => (
    [minuteOf(one.from), minuteOf(one.to), one.runningMs / 60000])) };
}

test('a_sample_counts_the_time_of_each_run_in_it', () => {
  const events = [start(0), start(40), stop(30)];
  assert.deepEqual(chart(3600, [41], events).samples, [[0, 41, 31]]);
  assert.deepEqual(chart(300, [25, 30, 41], events).samples,
                   [[20, 25, 5], [25, 30, 5], [40, 41, 1]]);
  assert.deepEqual(chart(300, [5, 9], [start(0), stop(6), start(8)]).samples,
                   [[0, 5, 5], [5, 9, 2]]);
});

test('samples_limit_an_outage_whose_beginning_an_older_release_did_not_record', () => {
  assert.deepEqual(chart(300, [5, 10, 32], [start(0), start(30)]).samples,
                   [[0, 5, 5], [5, 10, 5], [30, 32, 2]]);
});

test('the_axis_fits_the_data_but_one_sample_never_fills_it', () => {
  assert.deepEqual(chart(300, [2], [start(0)]), { axis: [-13, 2], samples: [[0, 2, 2]] });
  assert.deepEqual(chart(300, [5, 50], [start(0)]).axis, [0, 50]);
  assert.deepEqual(chart(300, [5, 200], [start(0)], 60).samples, [[195, 200, 5]]);
});

test('an_outage_is_a_gap_in_the_lanes_of_the_nodes_that_restarted', () => {
  const recorded = [start(0), start(0, 'b'), start(0, 'c'), start(20), stop(10), start(21, 'b')];
  const outages = outagesOf('a', recorded, []);
  const events = withOutages('a', recorded, outages);
  const lane = (name) => livesOf(/** @type {any} */ ({ name }), events, ms(30), outages)
    .map(({ from, to }) => [from, to].map(minuteOf));
  assert.deepEqual(lane('a'), [[0, 10], [20, 30]]);
  assert.deepEqual(lane('b'), [[0, 10], [21, 30]]);
  assert.deepEqual(lane('c'), [[0, 30]]);
});

test('a_frozen_node_has_a_gap_and_keeps_the_counts_from_before_it', () => {
  const events = [start(0), stop(7, 'node.paused'), stop(30, 'node.resumed')];
  assert.deepEqual(chart(300, [5, 30, 32], events).samples, [[0, 5, 5], [5, 30, 2], [30, 32, 2]]);
  assert.deepEqual(livesOf(/** @type {any} */ ({ name: 'a' }), events, ms(32))
    .map(({ from, to }) => [from, to].map(minuteOf)), [[0, 7], [30, 32]]);
});

test('only_a_stop_that_was_not_announced_is_unexpected', () => {
  const events = [start(0), stop(5, 'member.left'), stop(5), start(6), stop(8), start(9)];
  const downs = withOutages('a', events, outagesOf('a', events, []))
    .filter(({ event }) => event === 'member.down');
  assert.deepEqual(downs.map(({ time }) => minuteOf(Date.parse(`${time}Z`))), [8]);
});

test('a_crash_follows_everything_that_the_node_recorded_in_that_run', () => {
  const crash = (events, groups) => {
    const { from, to } = outagesOf('a', [start(0), stop(1), ...events], [], groups).at(-1);
    return [from, to].map(minuteOf);
  };
  assert.deepEqual(crash([start(3, 'b'), start(9)], []), [3, 9]);
  assert.deepEqual(crash([start(9)], [{ until: at(4).time }, { until: at(12).time }]), [4, 9]);
  /* The next run can record something before its own `member.alive`. */
  assert.deepEqual(crash([start(8, 'b'), { ...start(8), ...at(9) }], []), [1, 9]);
});

test('a_past_event_gives_advice_only_until_its_cause_ends', () => {
  const dead = { ...stop(5, 'member.dead'),
                 text: 'was declared dead. Restart it; its peers are orphaned' };
  const cut = { ...stop(5, 'cut_off'), text: 'this node is cut off. Check the network' };
  const textOf = (event, ...others) => toldLately({ events: [event, ...others], groups: [] })
    .find(({ time }) => time === event.time).text.join('');
  assert.match(textOf(dead, start(1), start(6, 'b')), /Restart it/);
  assert.equal(textOf(dead, start(6)), 'The node was declared dead.');
  assert.equal(textOf({ ...dead, text: 'was declared dead; its peers are orphaned' }, start(6)),
               'The node was declared dead.');
  assert.match(textOf(cut), /Check the network/);
  assert.equal(textOf(cut, stop(6, 'node.well')), 'This node is cut off.');
});

test('a_warning_ends_with_its_cause', () => {
  const over = (event, state, problems = []) => isOver(/** @type {any} */ ({
    members: [{ id: 'ab12', state }], problemList: { problems, complete: true },
  }), /** @type {any} */ ({ event, fields: { id: 'ab', service: 'db' } }));
  assert.deepEqual([over('member.dead', 'dead'), over('member.dead', 'alive')], [false, true]);
  assert.equal(over('service.problem', 'alive', [{ kind: 'service', name: 'db' }]), false);
  assert.equal(over('service.problem', 'alive'), true);
  assert.equal(over('packet.unknown_key', 'alive'), false);

  const warnings = new Warnings(async () => {});
  const left = (status) => {
    warnings.note({ id: 'a', warnings: [{ event: 'store.write_failed' }, { event: 'cut_off' }],
                    ...status });
    return warnings.of(/** @type {any} */ ({ id: 'a', state: 'alive' })).list.length;
  };
  assert.equal(left({ storage: 'failing', trouble: { name: 'cut-off' } }), 2);
  assert.equal(left({ storage: 'ok', trouble: null }), 0);
});
