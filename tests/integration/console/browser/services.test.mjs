// SPDX-License-Identifier: Apache-2.0
/* services.test.mjs - tests the console's rules about services that need no browser */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { test } from 'node:test';
import { commandFor } from '../../../../clients/web/console/commands.js';
import { toldLately } from '../../../../clients/web/console/happened.js';
import { livesOf } from '../../../../clients/web/console/lives.js';
import { plain } from '../../../../clients/web/console/phrase.js';
import { instancesText } from '../../../../clients/web/console/services.js';
import { Warnings } from '../../../../clients/web/console/warnings.js';

test('a_shell_reads_each_word_of_a_command_as_it_was_given', () => {
  const letters = [...' !"#$%&\'()*+,-./:;<=>?@[\\]^_`{|}~\n\taé'];
  const words = letters.flatMap((first) => letters.map((second) => `${first}${second}`));
  const line = commandFor('http://[::1]:4780', ['why'], words);
  const read = execFileSync('sh', ['-c', `aurora() { printf '%s\\0' "$@"; }; ${line}`]);
  assert.deepEqual(String(read).split('\0').slice(0, -1),
                   ['--node', 'http://[::1]:4780', 'why', '--', ...words]);
});

test('instances_are_counted_out_of_all_that_should_run', () => {
  const counted = (more) => plain(instancesText(
    { healthy: 1, unknown: 0, failing: 0, maintenance: 0, expected: 1, ...more }));
  assert.deepEqual([{ healthy: 3 }, { lost: 1 }, { failing: 1 }, { expected: 3 }].map(counted),
                   ['3 of 3', '1 of 2', '1 of 2', '1 of 3']);
  assert.equal(counted({ healthy: 3, loopback: 1 }), '2 of 3');
});

test('maintenance_of_a_machine_is_described_and_is_no_state_of_its_node', () => {
  const time = '2026-12-22T04:00:00.000000';
  const events = [{ time, event: 'member.maintenance', node: 'red' }];
  assert.doesNotMatch(plain(toldLately({ events, groups: [] })[0].title), /member\./);
  assert.equal(livesOf({ name: 'red', state: 'alive', since: time }, events)[0].state, 'alive');
});

test('routine_events_do_not_push_out_a_crash', () => {
  const group = (minute, more) => ({ until: `2026-12-22T04:${minute}:00.000000`, event: 'peer.down',
                                     reason: 'left', node: 'red', count: 2, ...more });
  const routine = Array.from({ length: 30 }, (_, at) => group(20 + at));
  const told = toldLately({ events: [], groups: [group(10, { failed: true }), ...routine] });
  assert.equal(plain(told.at(-1).title), '2 peers ended unexpectedly on red');
});

test('each_node_of_a_large_cluster_gets_its_turn_to_report_warnings', async () => {
  const members = Array.from({ length: 100 }, (_, at) => (
    { id: `id${at}`, state: 'alive', protocol: 9 }));
  const asked = [];
  const warnings = new Warnings(async (path) => {
    const id = path.split('/')[2];
    asked.push(id);
    if (id === 'id0') throw new Error('timed out');
    return { responses: { status: { id, warnings: [] } } };
  });
  for (let round = 0; round < 25; round++) await warnings.loadOldest(members);
  assert.deepEqual(asked, members.map(({ id }) => id));
  assert.equal(warnings.of(members[0]).problem, 'timed out');
});

test('a_member_that_reports_no_warnings_does_not_count_as_one_without_any', () => {
  const warnings = new Warnings(async () => ({}));
  warnings.note({ id: 'old' });
  assert.match(warnings.of({ id: 'old', state: 'alive' }).problem, /releases before 1\.7\.0/);
});
