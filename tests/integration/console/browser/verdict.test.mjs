// SPDX-License-Identifier: Apache-2.0
/* verdict.test.mjs - tests what the console says about a cluster, and that the most serious problem
 * comes first. console.mjs plays each problem on real nodes. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { toldLately } from '../../../../clients/web/console/happened.js';
import { plain } from '../../../../clients/web/console/phrase.js';
import { repeatsProblem } from '../../../../clients/web/console/problems.js';
import { agreement, findings, goneAdvice, pageWarning,
         peersOf } from '../../../../clients/web/console/verdict.js';

const TIME = '2026-12-21T03:07:29.000000';

function member(name, more = {}) {
  return { name, id: `${name}-id`, state: 'alive', since: TIME, epoch: 1, http: `http://${name}`,
           release: '1.3.0', self: name === 'red', cause: null, gossip: '192.0.2.1:4747', ...more };
}

function home(name, more = {}) {
  return { name, version: 10, behind_by: 0, count: 5, peers: 5, standing: 'vouches', ...more };
}

/** A healthy cluster, as the node `red` sees it. */
function clusterWith({ status = {}, ...more } = {}) {
  return /** @type {any} */ ({
    status: { name: 'red', http: 'http://red', peers: 10, view: 'a', converged: true,
              cut_off: false, trouble: null, compatible: true, too_old: false, storage: 'ok',
              started_at: TIME, homes: [home('red'), home('blue')], ...status },
    members: [member('blue'), member('red')], others: new Map([['blue-id', { view: 'a' }]]),
    events: [], groups: [], differing: [], failure: null, launches: new Map(),
    problemList: { problems: [], complete: true }, lacksEvents: true, ...more,
  });
}

function titles(cluster) {
  return findings(cluster).map(({ title }) => plain(title));
}

function textOf(cluster) {
  return plain(findings(cluster)[0].text);
}

test('a_healthy_cluster_has_nothing_to_do', () => {
  const [well] = findings(clusterWith());
  assert.equal(well.kind, 'good');
  assert.equal(plain(well.text), '2 nodes are in sync, with 10 peers registered.');
  const apart = clusterWith({ others: new Map() });
  assert.equal(textOf(apart), '2 nodes are up, and red lists 10 peers.');
  assert.equal(textOf(clusterWith({ members: [member('red')] })),
               'red is the only node, and lists 10 peers.');
  const alone = clusterWith({ members: [member('red'), member('blue', { state: 'dead' })] });
  assert.equal(plain(agreement(alone)), 'red is still serving 10 peers.');
});

test('an_incomplete_list_is_never_in_sync', () => {
  assert.equal(pageWarning(clusterWith()), null);
  for (const members of [[member('red')], [member('red'), member('blue')]]) {
    const cluster = clusterWith({ members, status: { converged: false } });
    assert.match(plain(agreement(cluster)), /may be missing/);
    assert.match(plain(pageWarning(cluster) ?? []), /may be incomplete/);
  }
});

test('the_gravest_comes_first', () => {
  const cluster = clusterWith({
    problemList: { problems: [], warnings: 1, complete: false },
    differing: [{ id: 'blue-id', since: Date.parse(TIME) }],
  });
  const kinds = [/^red and blue have listed different peers/, /1 warning/, /is incomplete/];
  const said = titles(cluster);
  assert.equal(said.length, kinds.length);
  kinds.forEach((kind, at) => assert.match(said[at], kind));
});

test('a_log_line_repeats_only_a_problem_with_the_same_subject', () => {
  const problems = /** @type {any} */ ([{ kind: 'node', name: 'red', status: 'disk-failing' },
                                        { kind: 'node', name: 'green', status: 'dead' },
                                        { kind: 'node', name: 'red', status: 'token-ends' },
                                        { kind: 'service', name: 'web', status: 'down' }]);
  const repeats = (node, event, fields = {}) => (
    repeatsProblem(problems, node, /** @type {any} */ ({ event, fields })));
  assert.ok(repeats('red', 'store.write_failed') && !repeats('blue', 'store.write_failed'));
  assert.ok(repeats('blue', 'token.expiring') && !repeats('red', 'packet.forged'));
  assert.ok(repeats('red', 'member.dead', { name: 'green' }));
  assert.ok(!repeats('red', 'member.dead', { name: 'blue' }));
  assert.ok(repeats('red', 'service.problem', { service: 'web' }));
  assert.ok(!repeats('red', 'service.problem', { service: 'db' }));
});

test('all_is_well_since_the_last_trouble_ended', () => {
  const at = (minute, event, node) => ({ time: `2026-12-21T04:${minute}:00.000000`, event, node });
  const events = [at('00', 'member.dead', 'blue'), at('10', 'member.alive', 'new'),
                  at('20', 'member.alive', 'blue'), at('30', 'node.joined', 'new')];
  assert.match(textOf(clusterWith({ events, lacksEvents: false })), / 0?4:20\.$/);
  assert.match(textOf(clusterWith({ lacksEvents: false })), / 0?3:07\.$/);
});

test('a_silent_node_has_nothing_else_to_say', () => {
  const failure = { since: Date.parse(TIME), error: new Error('fetch failed') };
  const cluster = clusterWith({ failure, status: { storage: 'failing' } });
  assert.deepEqual(titles(cluster).length, 1);
  assert.match(titles(cluster)[0], /^red has not responded since/);
  assert.equal(plain(findings(cluster)[0].advice.note),
               'Or open the console of another node: blue.');
  const locked = { since: 0, error: Object.assign(new Error('no'), { status: 401 }) };
  assert.match(titles(clusterWith({ status: null, failure: locked }))[0], /access token/);
});

test('the_peers_of_a_dead_node_are_accounted_for', () => {
  const fate = (cluster) => plain(peersOf(cluster, cluster.members[1], Date.parse(`${TIME}Z`)));
  const group = { node: 'blue', until: TIME, count: 371 };
  const cluster = clusterWith({
    members: [member('red'), member('blue', { state: 'dead' })],
    status: { homes: [home('blue', { peers: 41, standing: 'gone', grace_seconds: 17 })] },
    groups: [{ ...group, event: 'peer.moved' }, { ...group, event: 'peer.moved', node: 'green' },
             { ...group, event: 'peer.moved', until: '2026-12-20T00:00:00.000000' }],
  });
  assert.equal(fate(cluster), '371 peers '
    + 'moved to other nodes automatically. 41 peers will stay listed for up to 17 s. A peer stays '
    + 'longer only if another node receives its heartbeat or takes over its health check.');
  assert.match(fate(clusterWith({ members: cluster.members })), /No peers are registered on it/);
});

test('routine_events_do_not_push_out_the_death_of_a_node', () => {
  const routine = Array.from({ length: 30 }, (_, at) => `2026-12-22T04:${10 + at}:00.000000`);
  const said = toldLately({
    events: [{ time: TIME, event: 'member.dead', node: 'blue' },
             ...routine.map((time) => ({ time, event: 'member.alive', node: 'green' }))],
    groups: routine.map((until) => ({ until, event: 'peer.up', node: 'red', count: 2 })),
  });
  assert.deepEqual([said.length, said[0].time, plain(said.at(-1).title)],
                   [11, routine.at(-1), 'blue was declared dead']);
});

test('a_grave_event_that_repeats_does_not_push_out_the_death_of_a_node', () => {
  const cuts = Array.from({ length: 30 }, (_, at) => (
    { time: `2026-12-22T04:${10 + at}:00.000000`, event: 'cut_off', node: 'red' }));
  const said = toldLately({ events: [{ time: TIME, event: 'member.dead', node: 'blue' }, ...cuts],
                            groups: [] });
  assert.equal(plain(said.at(-1).title), 'blue was declared dead');
});

/* --- Services -------------------------------------------------------------------------------- */

test('the_cluster_is_healthy_only_if_its_list_of_problems_is_complete_and_empty', () => {
  const said = (list) => findings(clusterWith({ problemList: { complete: true, ...list } }))
    .map(({ kind, title }) => `${kind}: ${plain(title)}`).join();
  assert.equal(said({ critical: 4, warnings: 1 }),
               'bad: The cluster has 4 critical problems and 1 warning.');
  assert.equal(said({ warnings: 2 }), 'warn: The cluster has 2 warnings.');
  assert.equal(said({ complete: false }), 'warn: The list of problems is incomplete.');
});

test('a_failing_peer_needs_action_even_if_it_harms_no_service', () => {
  const cluster = clusterWith({ status: { peers_unhealthy: 1 }, hasFailingPeer: true });
  assert.deepEqual(titles(cluster), ['1 peer is unhealthy.']);
  assert.equal(findings(cluster)[0].kind, 'warn');
});

test('peers_in_maintenance_are_mentioned', () => {
  const cluster = clusterWith({ status: { peers_unhealthy: 2 } });
  assert.deepEqual(titles(cluster), ['No service or node has a problem.']);
  assert.match(textOf(cluster), /2 peers are in maintenance\.$/);
});

/* --- Commands -------------------------------------------------------------------------------- */

test('commands_match_how_the_node_was_started', () => {
  for (const [launch, restart] of [
    [{ supervisor: 'systemd' }, 'sudo systemctl restart aurora'],
    [{ supervisor: 'systemd', unit: 'mine.service', user_unit: true, data: '/srv/my data' },
     'systemctl --user restart mine'],
    [{ supervisor: 'podman' }, 'podman restart CONTAINER'],
    [{ supervisor: 'kubernetes' }, 'kubectl get pods'],
    [{ supervisor: 'manual', data: '/srv/a' }, undefined],
  ]) {
    const cluster = clusterWith({ launches: new Map([['blue-id', launch]]) });
    assert.equal(goneAdvice(cluster, member('blue', { state: 'dead' })).command, restart);
  }
});

test('a_command_for_a_node_that_the_page_never_reached_is_marked_as_a_guess', () => {
  const advice = goneAdvice(clusterWith({ status: { supervisor: 'systemd' } }),
                            member('blue', { state: 'dead' }));
  assert.equal(plain(advice.text), 'If the node is a systemd service, run this on 192.0.2.1:');
});

test('replaced_pods_do_not_fill_the_recent_events', () => {
  const events = ['alive', 'left', 'forgotten']
    .map((state) => ({ time: TIME, event: `member.${state}`, node: 'web-r1' }));
  assert.deepEqual(toldLately({ events, groups: [] }), []);
});

test('a_group_of_events_names_the_time_that_it_covers', () => {
  const until = '2026-12-21T03:08:25.000000';
  const [{ text }] = toldLately({
    events: [], groups: [{ time: TIME, until, event: 'peer.up', node: 'red', count: 161 }] });
  assert.match(plain(text), /^Between \d\d:\d\d:29 and \d\d:\d\d:25\.$/);
});
