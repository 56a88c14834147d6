// SPDX-License-Identifier: Apache-2.0
/* verdict.test.mjs - tests what the console says about a cluster, and that the most serious problem
 * comes first. console.mjs plays each problem on real nodes. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { toldLately } from '../../../../clients/web/console/happened.js';
import { plain } from '../../../../clients/web/console/phrase.js';
import { agreement, findings } from '../../../../clients/web/console/verdict.js';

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
    events: [], groups: [], differing: [], failure: null, launches: new Map(), unhealthy: null,
    lacksEvents: true, ...more,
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

test('the_gravest_comes_first', () => {
  const cluster = clusterWith({
    status: { storage: 'failing', compatible: false, converged: false, refused: 1207,
              trouble: { name: 'unheard', text: 'nobody hears it. Look at it' } },
    members: [member('red'), member('blue'), member('blue'), member('green', { state: 'dead' })],
    differing: [{ id: 'blue-id', since: Date.parse(TIME) }],
  });
  const kinds = [/^red has been unreachable from the/, /^2 nodes have shared the name blue/,
                 /^red and blue have listed different peers/, /^red cannot write to disk/,
                 /^green has been down/, /^The nodes have been running incompatible .* since /,
                 /^red has rejected 1,207 requests/, /^red has been catching up/];
  const said = titles(cluster);
  assert.equal(said.length, kinds.length);
  kinds.forEach((kind, at) => assert.match(said[at], kind));
});

test('expiring_token_is_a_warning', () => {
  assert.deepEqual(titles(clusterWith({ status: { token_expires_at: TIME } })),
                   ['An access token that is in use expires soon.']);
});

test('all_is_well_since_the_last_trouble_ended', () => {
  const at = (minute, event, node) => ({ time: `2026-12-21T04:${minute}:00.000000`, event, node });
  const events = [at('00', 'member.dead', 'blue'), at('10', 'member.alive', 'new'),
                  at('20', 'member.alive', 'blue'), at('30', 'node.joined', 'new')];
  assert.match(textOf(clusterWith({ events, lacksEvents: false })), / 0?4:20\.$/);
  assert.match(textOf(clusterWith({ lacksEvents: false })), / 0?3:07\.$/);
});

test('each_node_says_for_itself_that_its_disk_is_full', () => {
  const event = { time: TIME, event: 'store.write_failed', node: 'blue' };
  const full = member('blue', { storage: 'failing' });
  const cluster = clusterWith({ members: [full, member('red')], events: [event] });
  assert.match(titles(cluster)[0], /^blue has been unable to write to disk since /);
  const others = new Map([['blue-id', { storage: 'failing' }]]);
  assert.equal(titles(clusterWith({ others }))[0], 'blue cannot write to disk.', '1.2.0');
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
  const cause = 'its process has exited, but its host is still up; restart the node';
  const group = { node: 'blue', until: TIME, count: 371 };
  const cluster = clusterWith({
    members: [member('red'), member('blue', { state: 'dead', cause })],
    status: { homes: [home('blue', { peers: 41, standing: 'gone', grace_seconds: 17 })] },
    groups: [{ ...group, event: 'peer.moved' }, { ...group, event: 'peer.moved', node: 'green' },
             { ...group, event: 'peer.moved', until: '2026-12-20T00:00:00.000000' }],
  });
  assert.equal(textOf(cluster), 'Its process has exited, but its host is still up. 371 peers '
    + 'moved to other nodes automatically. 41 peers will stay listed for up to 17 s. A peer stays '
    + 'longer only if another node receives its heartbeat or takes over its health check.');
  assert.match(textOf(clusterWith({ members: cluster.members })), /No peers are registered on it/);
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

test('a_node_that_catches_up_says_how_far_it_is', () => {
  const homes = [home('red', { version: 1200, behind_by: 308 })];
  assert.match(textOf(clusterWith({ status: { converged: false, homes } })),
               /^It has received 1,200 of 1,508 changes\./);
});

test('while_cut_off_no_other_node_is_blamed', () => {
  const trouble = { name: 'cut-off', text: 'this node is cut off. Look at the network' };
  const members = [member('red'), member('blue', { state: 'unreachable' })];
  const cluster = clusterWith({ status: { cut_off: true, trouble }, members });
  assert.equal(titles(cluster).length, 1);
});

/* --- Services -------------------------------------------------------------------------------- */

/** Returns an entry of GET /v1/services. */
function service(name, status, counts = {}) {
  return { name, status, healthy: 0, unknown: 0, failing: 0, maintenance: 0, ...counts };
}

function clusterFailing(services, ...peers) {
  return clusterWith({ status: { peers_unhealthy: peers.length }, unhealthy: { peers, services } });
}

function unhealthy(archetype, number, more = {}) {
  return Array.from({ length: number }, (_, at) => ({
    peer_id: `${archetype}-${at}`, archetypes: archetype ? [archetype] : [],
    health_reason: 'its check timed out', ...more }));
}

test('a_service_without_healthy_peers_comes_before_a_degraded_one', () => {
  const cluster = clusterFailing(
    [service('web', 'degraded', { failing: 3, healthy: 1 }), service('db', 'down', { failing: 4 })],
    ...unhealthy('web', 3), ...unhealthy('db', 4), ...unhealthy('', 1));
  assert.deepEqual(titles(cluster), ['db has no healthy peers.',
                                     'web has 3 unhealthy peers out of 4.',
                                     '1 peer without an archetype is unhealthy.']);
  assert.deepEqual(findings(cluster).map(({ kind }) => kind), ['bad', 'warn', 'warn']);
  assert.match(textOf(cluster), /^db-0 is unhealthy: its check timed out\. 3 other peers are/);
});

test('maintenance_is_a_problem_only_if_no_peer_is_left', () => {
  const some = clusterFailing([service('web', 'up', { maintenance: 1, healthy: 3 })],
                              ...unhealthy('web', 1, { maintenance: true }));
  assert.equal(findings(some)[0].kind, 'good');
  assert.match(textOf(some), /web-0 is in maintenance\.$/);
  const all = clusterFailing([service('web', 'maintenance', { maintenance: 4 })],
                             ...unhealthy('web', 4, { maintenance: true }));
  assert.deepEqual(titles(all), ['web has no healthy peers.']);
  assert.match(findings(all)[0].advice.command, /maintenance web-0 off$/);
});

/** Returns the names in each finding's title. */
function namesInTitles(cluster) {
  return findings(cluster).map(({ title }) => title.flatMap((part) => part.name ?? []));
}

test('tags_of_failing_peers_are_not_problems_of_their_own', () => {
  const names = ['a', 'b', 'c', 'd', 'e'];
  const cluster = clusterFailing(
    [service('go', 'degraded', { failing: 1, healthy: 2 }),
     service('prod', 'degraded', { failing: 5, healthy: 100 }),
     ...names.map((name) => service(name, 'degraded', { failing: 1, healthy: 2 }))],
    ...names.flatMap((name) => unhealthy(name, 1, {
      archetypes: ['prod', name, ...(name === 'e' ? ['go'] : [])] })));
  assert.deepEqual(namesInTitles(cluster), names.map((name) => [name]));
});

test('outages_with_the_same_last_peer_are_one_problem', () => {
  const lost = (name, id) => service(name, 'down', { outage: { since: TIME, peer_id: id } });
  const cluster = clusterFailing([lost('db', 'db-0'), lost('go', 'web-0'), lost('web', 'web-0')]);
  assert.deepEqual(namesInTitles(cluster), [['db'], ['go', 'web']]);
  assert.deepEqual(findings(cluster).map(({ kind }) => kind), ['bad', 'bad']);
});

test('lost_peers_are_reported_with_their_count_and_cause', () => {
  const loss = { since: TIME, peer_id: 'web-0', cause: 'crashed' };
  const web = service('web', 'degraded', { healthy: 1, lost: 2, last_loss: loss });
  assert.deepEqual(titles(clusterFailing([web])), ['web has 2 lost peers out of 3.']);
  assert.match(textOf(clusterFailing([web])), /^web-0 .* crashed/);
});

test('a_service_is_reported_even_if_its_peers_were_not_loaded', () => {
  const cluster = clusterFailing([service('db', 'down', { failing: 2 })]);
  assert.deepEqual(namesInTitles(cluster), [['db']]);
});

test('the_cluster_is_not_called_healthy_while_unhealthy_peers_are_loading', () => {
  assert.equal(findings(clusterWith({ status: { peers_unhealthy: 2 } }))[0].kind, 'warn');
  assert.equal(findings(clusterWith({ status: { services_down: 1 } }))[0].kind, 'warn');
});

/* --- Commands -------------------------------------------------------------------------------- */

test('commands_match_how_the_node_was_started', () => {
  const commandFor = (launch, trouble) => findings(clusterWith({
    members: [member('red'), member('blue', trouble)], launches: new Map([['blue-id', launch]]),
  }))[0].advice.command;
  for (const [launch, restart, disk] of [
    [{ supervisor: 'systemd' }, 'sudo systemctl restart aurora', 'df -h'],
    [{ supervisor: 'systemd', unit: 'mine.service', user_unit: true, data: '/srv/my data' },
     'systemctl --user restart mine', "df -h '/srv/my data'"],
    [{ supervisor: 'podman' }, 'podman restart CONTAINER', 'podman system df -v'],
    [{ supervisor: 'kubernetes' }, 'kubectl get pods', 'kubectl get pvc'],
    [{ supervisor: 'manual', data: '/srv/a' }, undefined, 'df -h /srv/a'],
  ]) {
    assert.equal(commandFor(launch, { state: 'dead' }), restart);
    assert.equal(commandFor(launch, { storage: 'failing' }), disk);
  }
});

test('a_command_for_a_node_that_the_page_never_reached_is_marked_as_a_guess', () => {
  const [{ advice }] = findings(clusterWith({
    status: { supervisor: 'systemd' },
    members: [member('red'), member('blue', { state: 'dead' })] }));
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
