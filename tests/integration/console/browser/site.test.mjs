// SPDX-License-Identifier: Apache-2.0
/* site.test.mjs - tests how the console adds up and rounds the counts of calls */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { connectTime, percentText, siteCountsOf, suggestsBrokenRelay, sumCalls,
} from '../../../../clients/web/console/site_counts.js';

function calls(more) {
  return { direct: 0, relayed: 0, failed: 0, reasons: {}, connect_seconds: {}, ...more };
}

test('time_to_connect_is_the_bucket_of_the_sum_of_all_nodes', () => {
  const sum = sumCalls([calls({ connect_seconds: { 0.5: 10, 2: 1, 30: 0, '+Inf': 0 } }), undefined,
                        calls({ connect_seconds: { 0.5: 0, 2: 7, 30: 1, '+Inf': 1 } })]);
  assert.deepEqual([0.5, 0.51, 0.95, 1].map((share) => connectTime(sum, share)),
                   ['≤ 0.5 s', '≤ 2 s', '≤ 30 s', '> 30 s']);
  assert.equal(connectTime(calls({ connect_seconds: { 1: 0 } }), 0.5), '–');
});

test('rounding_hides_no_call', () => {
  assert.deepEqual([0, 1, 500, 999, 1000].map((part) => percentText(part, 1000)),
                   ['0%', '<1%', '50%', '>99%', '100%']);
  assert.equal(percentText(0, 0), '–');
});

test('a_relay_is_suspected_if_more_calls_find_no_path_than_use_it', () => {
  const suspects = (noPath, relayed) => (
    suggestsBrokenRelay(calls({ relayed, reasons: { 'no-path': noPath, timeout: 99 } })));
  assert.deepEqual([suspects(4, 0), suspects(5, 0), suspects(50, 49), suspects(50, 50)],
                   [false, true, true, false]);
});

test('an_older_release_does_not_count_as_a_node_without_pages', () => {
  assert.equal(siteCountsOf({ load: { waiting: 0 }, limits: { members: 1 } }), undefined);
});
