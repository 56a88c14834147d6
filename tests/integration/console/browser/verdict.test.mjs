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
    events: [], groups: [], differing: [], failure: null, ...more,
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
  assert.equal(plain(well.text), '2 nodes agree on all 10 peers.');
  const apart = clusterWith({ others: new Map() });
  assert.equal(textOf(apart), '2 nodes are alive, and red knows 10 peers.');
  assert.equal(textOf(clusterWith({ members: [member('red')] })),
               'red is the only node, and knows 10 peers.');
  const alone = clusterWith({ members: [member('red'), member('blue', { state: 'dead' })] });
  assert.equal(plain(agreement(alone)), 'red still answers for 10 peers.');
});

test('the_gravest_comes_first', () => {
  const cluster = clusterWith({
    status: { storage: 'failing', compatible: false, converged: false, refused: 1207,
              trouble: { name: 'unheard', text: 'nobody hears it. Look at it' } },
    members: [member('red'), member('blue'), member('blue'), member('green', { state: 'dead' })],
    differing: [{ id: 'blue-id', since: Date.parse(TIME) }],
  });
  const kinds = [/^red is called dead by the others/, /^2 nodes are called blue/,
                 /^red and blue list different peers/, /^red cannot write to the disk/,
                 /^green died/, /^The nodes run releases .* since /,
                 /^red has refused 1,207 requests/, /^red is catching up/];
  const said = titles(cluster);
  assert.equal(said.length, kinds.length);
  kinds.forEach((kind, at) => assert.match(said[at], kind));
});

test('all_is_well_since_the_last_trouble_ended', () => {
  const at = (minute, event, node) => ({ time: `2026-12-21T04:${minute}:00.000000`, event, node });
  const events = [at('00', 'member.dead', 'blue'), at('10', 'member.alive', 'new'),
                  at('20', 'member.alive', 'blue'), at('30', 'node.joined', 'new')];
  assert.match(titles(clusterWith({ events }))[0], / 0?4:20\.$/);
  assert.match(titles(clusterWith())[0], / 0?3:07\.$/);
});

test('each_node_says_for_itself_that_its_disk_is_full', () => {
  const event = { time: TIME, event: 'store.write_failed', node: 'blue' };
  const full = member('blue', { storage: 'failing' });
  const cluster = clusterWith({ members: [full, member('red')], events: [event] });
  assert.match(titles(cluster)[0], /^blue cannot write to the disk since /);
  const others = new Map([['blue-id', { storage: 'failing' }]]);
  assert.equal(titles(clusterWith({ others }))[0], 'blue cannot write to the disk.', '1.2.0');
});

test('a_silent_node_has_nothing_else_to_say', () => {
  const failure = { since: Date.parse(TIME), error: new Error('fetch failed') };
  const cluster = clusterWith({ failure, status: { storage: 'failing' } });
  assert.deepEqual(titles(cluster).length, 1);
  assert.match(titles(cluster)[0], /^red has not answered since/);
  assert.equal(plain(findings(cluster)[0].advice.note), 'Or ask another node: blue.');
  const locked = { since: 0, error: Object.assign(new Error('no'), { status: 401 }) };
  assert.match(titles(clusterWith({ status: null, failure: locked }))[0], /access token/);
});

test('the_peers_of_a_dead_node_are_accounted_for', () => {
  const group = { node: 'blue', until: TIME, count: 371 };
  const cluster = clusterWith({
    members: [member('red'), member('blue', { state: 'dead', cause: 'nobody is there: start it' })],
    status: { homes: [home('blue', { peers: 41, standing: 'gone', grace_seconds: 17 })] },
    groups: [{ ...group, event: 'peer.moved' }, { ...group, event: 'peer.moved', node: 'green' },
             { ...group, event: 'peer.moved', until: '2026-12-20T00:00:00.000000' }],
  });
  assert.equal(textOf(cluster), '371 peers went on at other nodes by themselves. 41 peers can '
    + 'follow for at most 17 s. After that, a heartbeat brings them back. Nobody is there.');
  assert.match(textOf(clusterWith({ members: cluster.members })), /^No peers are listed for it\./);
});

test('routine_events_do_not_push_out_the_death_of_a_node', () => {
  const routine = Array.from({ length: 30 }, (_, at) => `2026-12-22T04:${10 + at}:00.000000`);
  const said = toldLately({
    events: [{ time: TIME, event: 'member.dead', node: 'blue' },
             ...routine.map((time) => ({ time, event: 'member.alive', node: 'green' }))],
    groups: routine.map((until) => ({ until, event: 'peer.up', node: 'red', count: 2 })),
  });
  assert.deepEqual([said.length, said[0].time, plain(said.at(-1).title)],
                   [11, routine.at(-1), 'blue is dead']);
});

test('a_grave_event_that_repeats_does_not_push_out_the_death_of_a_node', () => {
  const cuts = Array.from({ length: 30 }, (_, at) => (
    { time: `2026-12-22T04:${10 + at}:00.000000`, event: 'cut_off', node: 'red' }));
  const said = toldLately({ events: [{ time: TIME, event: 'member.dead', node: 'blue' }, ...cuts],
                            groups: [] });
  assert.equal(plain(said.at(-1).title), 'blue is dead');
});

test('a_node_that_catches_up_says_how_far_it_is', () => {
  const homes = [home('red', { version: 1200, behind_by: 308 })];
  assert.match(textOf(clusterWith({ status: { converged: false, homes } })),
               /^It has 1,200 of 1,508 changes\./);
});

test('while_cut_off_no_other_node_is_blamed', () => {
  const trouble = { name: 'cut-off', text: 'this node is cut off. Look at the network' };
  const members = [member('red'), member('blue', { state: 'unreachable' })];
  const cluster = clusterWith({ status: { cut_off: true, trouble }, members });
  assert.equal(titles(cluster).length, 1);
});
