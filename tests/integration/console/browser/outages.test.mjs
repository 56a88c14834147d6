// SPDX-License-Identifier: Apache-2.0
/* outages.test.mjs - tests the lanes, rates and warnings that the console shows after restarts */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { fitted } from '../../../../clients/web/console/figure.js';
import { toldLately, withoutOldAdvice } from '../../../../clients/web/console/happened.js';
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

test('a_death_that_the_node_learns_of_later_does_not_shorten_its_outage', () => {
  const events = [start(0), stop(1), start(9), { ...stop(6, 'member.dead'), node: 'b' }];
  assert.equal(minuteOf(outagesOf('a', events, []).at(-1).from), 1);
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

test('a_node_that_refutes_its_death_is_still_unheard', () => {
  const own = (minute, event) => ({ ...start(0), ...at(minute), event });
  const unheard = { ...own(5, 'node.unheard'), text: 'is not heard. Compare its keys' };
  const hasAdvice = (later) => /Compare/.test(withoutOldAdvice([unheard, later])[0].text);
  assert.deepEqual([own(6, 'member.alive'), own(6, 'node.unheard')].map(hasAdvice), [true, true]);
  assert.deepEqual([start(6), own(6, 'node.well'), own(6, 'node.no_route')].map(hasAdvice),
                   [false, false, false]);
});

test('the_nodes_own_texts_lose_their_advice_and_no_fact', () => {
  const source = ['observability/trouble.c', 'cluster/view/member_event.c']
    .map((file) => readFileSync(new URL(`../../../../node/${file}`, import.meta.url), 'utf8'))
    .join('').replace(/"\s+"/g, '');
  const found = [...source.matchAll(/LOG_LEVEL_WARNING, "([^"]+)",(?: "[^" ]+",)?\s+"([^"]+)"/g)];
  assert.ok(found.length >= 11);
  const advice = 'Restart|Restore|Check|Allow|Compare|its peers are orphaned';
  for (const [, event, text] of found) {
    const events = [{ ...start(0), ...at(5), event, text }, start(6)];
    const [{ text: kept }] = withoutOldAdvice(events);
    assert.doesNotMatch(kept, new RegExp(advice));
    assert.match(text.slice(kept.length), new RegExp(`^($|[.;] (${advice}))`));
    assert.doesNotMatch(toldLately({ events, groups: [] })[1].text.join(''), /^(Is|Was|Stopped) /);
  }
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

test('a_warning_does_not_outlast_what_the_node_reports_about_its_cause', () => {
  const isShown = (event, status, problems = []) => {
    const warnings = new Warnings(async () => {});
    warnings.note({ id: 'a', warnings: [{ event }], ...status });
    return warnings.of({ id: 'a', state: 'alive' }).list
      .some((one) => !isOver({ members: [], problemList: { problems, complete: true } }, one));
  };
  for (const [event, during, after, problem] of [
    ['store.slow', { slow_disk: true }, { slow_disk: false }],
    ['join.failed', { synced: true, trouble: { name: 'alone' } }, { synced: true, trouble: null }],
    ['join.failed', { synced: false, trouble: null }, { synced: true, trouble: null }],
    ['token.expiring', {}, {}, 'token-ends'], ['token.expired', {}, {}, 'token-ends'],
    ['deletions.quota', {}, {}, 'deletions-near-limit'],
  ]) {
    assert.ok(isShown(event, during, problem && [{ kind: 'node', status: problem }]), event);
    assert.ok(!isShown(event, after), event);
  }
});
