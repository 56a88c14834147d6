// SPDX-License-Identifier: Apache-2.0
/* nodes.js - the view "Nodes", and the view of one node */
import { ask, orNull } from './cluster.js';
import { make } from '../pages/dom.js';
import { storageOf } from '../pages/members.js';
import { told, withoutOldAdvice } from './happened.js';
import { stateBegan } from './lives.js';
import { adviceBox, card, eventList, facts, headline, muted, table } from './parts.js';
import { listed, nameOf, nodeName, phrase, shown } from './phrase.js';
import { causeText, goneAdvice, peersOf } from './verdict.js';
import { warningsCard } from './warning_list.js';
import { count, duration, moment } from '../pages/words.js';

const STATE_KINDS = {
  alive: 'good', suspect: 'warn', unreachable: 'warn', dead: 'bad', left: 'warn',
};

/* The last round trip, disk state and sync of a node that is gone say nothing about it now. */
function isResponding({ state }) {
  return state === 'alive' || state === 'suspect';
}

function roundTrip(member) {
  const { self, rtt_ms: ms } = member;
  if (!isResponding(member)) return 'no response';
  return self ? 'this node' : ms === null ? 'not measured' : `${ms.toFixed(1)} ms`;
}

/* Describes the state of this node's copy of another node's log. */
function copyOf(member, home) {
  if (!home) return 'not needed';
  if (home.equivocating) return 'conflicting data';
  if (!isResponding(member)) return 'stopped';
  const behind = home.behind_by > 0 ? ` by ${count(home.behind_by, 'change')}` : '';
  return { proved: 'in sync', behind: `behind${behind}`, diverged: 'being repaired' }[home.state];
}

/* Returns the state of the node's latest log. A node begins a new log each time it starts. */
function homeOf({ status }, { id }) {
  /* Names need not be unique. A log has the first 16 digits of its node's id. */
  return status.homes.findLast((home) => id.startsWith(home.id));
}

const DISKS = { ok: 'ok', failing: 'not writable', none: 'none' };

function diskOf(cluster, member) {
  return (isResponding(member) && DISKS[storageOf(cluster, member)]) || 'unknown';
}

function diskCell(cluster, member) {
  const disk = diskOf(cluster, member);
  return make('td', { class: disk === DISKS.failing ? 'is-bad' : null }, disk);
}

function nodeRow(cluster, member) {
  const home = homeOf(cluster, member);
  const kind = STATE_KINDS[member.state];
  const numbers = [roundTrip(member), (home?.peers ?? 0).toLocaleString('en')];
  const isShared = cluster.members.some(({ id, name, state }) => (
    id !== member.id && name === member.name && state === 'alive' && member.state === 'alive'));
  const name = isShared
    ? [...shown([nameOf(member.name, `#nodes/${member.id}`)]), ' ', muted('(duplicate name)')]
    : shown([nodeName(member.name)]);
  return make('tr', { 'data-key': member.id }, make('th', { scope: 'row' }, ...name),
              make('td', { class: `is-${kind}` }, member.state),
              make('td', {}, make('code', {}, member.gossip ?? '–')),
              make('td', {}, member.release ?? '0.1.0'), make('td', {}, member.zone || '–'),
              ...numbers.map((text) => make('td', { class: 'number' }, text)),
              diskCell(cluster, member), make('td', {}, copyOf(member, home)));
}

export const nodesView = {
  draw(cluster) {
    const heads = ['Node', 'State', 'Address', 'Release', 'Zone', '#Round trip', '#Peers', 'Disk',
                   'Replication'];
    const rows = (members) => table(heads, members.map((member) => nodeRow(cluster, member)));
    const left = cluster.members.filter(({ state }) => state === 'left');
    const present = cluster.members.filter(({ state }) => state !== 'left');
    return { title: 'Nodes', nodes: [make('h1', { class: 'plain' }, 'Nodes'),
      card('Cluster members', [muted(count(present.length, 'node'))], rows(present)),
      warningsCard(cluster, present),
      ...(left.length ? [make('details', {}, make('summary', {},
        `${count(left.length, 'node has', 'nodes have')} left the cluster`), rows(left))] : [])] };
  },
};

/* --- One node -------------------------------------------------------------------------------- */

function nodeSaid(cluster, member, events) {
  const { name, state, cause } = member;
  const kind = STATE_KINDS[state];
  const when = stateBegan(member, [...cluster.events, ...events]);
  const accusers = [...new Set(events.filter(({ event, time }) => event === 'member.accused'
    && Date.parse(`${time}Z`) > Date.now() - 3600000).map(({ by }) => by))];
  const silence = accusers.length === 0 ? []
    : phrase`${listed(accusers.map((by) => nodeName(by)))} received no response from it. `;
  const text = state !== 'alive' ? phrase`${silence}${peersOf(cluster, member, when)}`
    : phrase`It is the home node of ${count(homeOf(cluster, member)?.peers ?? 0, 'peer')}.`;
  const since = state === 'left' ? 'left at' : `has been ${state} since`;
  return { kind, title: phrase`${nameOf(name)} ${since} ${moment(when)}.`,
           text: phrase`${text}${cause ? ` ${causeText(cause)}` : ''}` };
}

function addressList(addresses) {
  return addresses.flatMap((address) => [make('code', {}, address), ' ']);
}

function nodeFacts(cluster, member) {
  const { http } = member;
  const isLink = /^https?:\/\//.test(http);
  return facts([
    ['Console', [isLink ? make('a', { href: http }, http) : muted('none')]],
    ['Gossip address', [member.gossip ? make('code', {}, member.gossip) : muted('unknown')]],
    ['Advertised as', addressList(member.gossip_all)],
    ['Release', [`${member.release ?? '0.1.0'}, protocol ${member.protocol}`]],
    ['Started', [`${moment(member.epoch * 1000)}, ${
      duration(Date.now() / 1000 - member.epoch)} ago`]],
    ['Round trip', [roundTrip(member)]],
    ['Disk', [diskOf(cluster, member)]],
    ['Replication', [copyOf(member, homeOf(cluster, member))]],
    ['Disabled add-ons', [member.disabled?.join(', ') || muted('none')]],
    ['Node ID', [make('code', { class: 'id' }, member.id)]],
  ]);
}

export const nodeView = {
  async load(name, _, cluster) {
    cluster.askWarningsOf(name);
    const why = await orNull(ask(`v1/why/${encodeURIComponent(name)}`));
    return { events: why?.events ?? [] };
  },

  draw(cluster, name, _, { events }) {
    const found = cluster.members.filter((one) => one.name === name || one.id === name);
    const crumbs = make('p', { class: 'crumbs' }, make('a', { href: '#nodes' }, 'Nodes'), ' / ',
                        make('bdi', { class: 'id' }, found[0]?.name ?? name));
    const about = events.filter(({ node }) => node !== undefined);
    /* Add events from before the start of the node that serves this page. It keeps only the most
     * important events across a restart, and those are in cluster.events. */
    const earlier = cluster.events.filter(({ node, time }) => (
      node === name && time < cluster.status.started_at));
    const known = withoutOldAdvice([...earlier, ...about]).map(told).reverse();
    const history = card('History', [], known.length ? eventList(known) : muted('No events.'));
    const unknown = { kind: 'gone', title: phrase`There is no node named ${nameOf(name)}.`,
                      text: phrase`It never joined this cluster, or it has been removed.` };
    const advice = (one) => (one.state === 'alive' ? [] : [adviceBox(goneAdvice(cluster, one))]);
    const said = found.length
      ? found.map((one) => headline(nodeSaid(cluster, one, about), ...advice(one)))
      : [headline(unknown)];
    const warnings = found.some(isResponding) ? [warningsCard(cluster, found)] : [];
    const title = found[0]?.name ?? name;
    return { title, nodes: [crumbs, ...said, ...warnings, make('div', { class: 'columns' },
      ...found.map((one) => card('Details', [], nodeFacts(cluster, one))), history)] };
  },
};
