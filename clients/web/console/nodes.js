// SPDX-License-Identifier: Apache-2.0
/* nodes.js - the view "Nodes", and the view of one node */
import { ask } from './cluster.js';
import { make } from '../pages/dom.js';
import { storageOf } from '../pages/members.js';
import { told } from './happened.js';
import { stateBegan } from './lives.js';
import { card, eventList, facts, headline, muted, table } from './parts.js';
import { listed, nameOf, nodeName, phrase, shown } from './phrase.js';
import { peersOf } from './verdict.js';
import { count, duration, moment, sentence } from '../pages/words.js';

const STATE_KINDS = {
  alive: 'good', suspect: 'warn', unreachable: 'warn', dead: 'bad', left: 'gone',
};

function roundTrip({ self, rtt_ms: ms }) {
  return self ? 'this node' : ms === null ? 'not measured' : `${ms.toFixed(1)} ms`;
}

/* Describes the state of this node's copy of another node's log. */
function copyOf(home) {
  if (!home) return 'none needed';
  if (home.equivocating) return 'it signed two contents';
  const behind = home.behind_by > 0 ? ` by ${count(home.behind_by, 'change')}` : '';
  return { proved: 'complete', behind: `behind${behind}`, diverged: 'being repaired' }[home.state];
}

/* Returns the state of the node's latest log. A node begins a new log each time it starts. */
function homeOf({ status }, { name }) {
  return status.homes.findLast((home) => home.name === name);
}

const DISKS = { ok: 'ok', failing: 'cannot be written', none: 'none' };

function diskCell(cluster, member) {
  const storage = storageOf(cluster, member);
  return make('td', { class: storage === 'failing' ? 'is-bad' : null },
              DISKS[storage] ?? 'not known');
}

function nodeRow(cluster, member) {
  const home = homeOf(cluster, member);
  const kind = STATE_KINDS[member.state];
  const numbers = [roundTrip(member), (home?.peers ?? 0).toLocaleString('en')];
  return make('tr', { 'data-key': member.id },
              make('th', { scope: 'row' }, ...shown([nodeName(member.name)])),
              make('td', { class: `is-${kind}` }, member.state),
              make('td', {}, member.release ?? '0.1.0'), make('td', {}, member.zone || '–'),
              ...numbers.map((text) => make('td', { class: 'number' }, text)),
              diskCell(cluster, member), make('td', {}, copyOf(home)));
}

export const nodesView = {
  draw(cluster) {
    const heads = ['Node', 'State', 'Release', 'Zone', '#Round trip', '#Peers', 'Disk',
                   'Copy of its log'];
    return { title: 'Nodes', nodes: [make('h1', { class: 'plain' }, 'Nodes'),
      card('The cluster', [muted(count(cluster.members.length, 'node'))],
           table(heads, cluster.members.map((member) => nodeRow(cluster, member))))] };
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
    : phrase`${listed(accusers.map((by) => nodeName(by)))} got no answer from it. `;
  const text = state !== 'alive' ? phrase`${silence}${peersOf(cluster, member, when)}`
    : phrase`${count(homeOf(cluster, member)?.peers ?? 0, 'peer')} registered there.`;
  const since = state === 'left' ? 'left at' : `has been ${state} since`;
  return { kind, title: phrase`${nameOf(name)} ${since} ${moment(when)}.`,
           text: phrase`${text}${cause ? ` ${sentence(cause)}` : ''}` };
}

function addressList(addresses) {
  return addresses.flatMap((address) => [make('code', {}, address), ' ']);
}

function nodeFacts(cluster, member) {
  const { http } = member;
  const isLink = /^https?:\/\//.test(http);
  return facts([
    ['Its console', [isLink ? make('a', { href: http }, http) : muted('none')]],
    ['Answers at', [member.gossip ? make('code', {}, member.gossip) : muted('not known')]],
    ['Advertises', addressList(member.gossip_all)],
    ['Release', [`${member.release ?? '0.1.0'}, protocol ${member.protocol}`]],
    ['Started', [`${moment(member.epoch * 1000)}, ${
      duration(Date.now() / 1000 - member.epoch)} ago`]],
    ['Round trip', [roundTrip(member)]],
    ['Disk', [DISKS[storageOf(cluster, member)] ?? 'not known']],
    ['Copy of its log', [copyOf(homeOf(cluster, member))]],
    ['Key', [make('code', { class: 'id' }, member.id)]],
  ]);
}

export const nodeView = {
  async load(name) {
    return ask(`v1/why/${encodeURIComponent(name)}`).catch((error) => {
      if (error.status === 404) return { events: [] };
      throw error;
    });
  },

  draw(cluster, name, _, { events }) {
    const crumbs = make('p', { class: 'crumbs' }, make('a', { href: '#nodes' }, 'Nodes'), ' / ',
                        make('bdi', { class: 'id' }, name));
    const found = cluster.members.filter((one) => one.name === name || one.id === name);
    const about = events.filter(({ node }) => node !== undefined);
    /* Add events from before the start of the node that serves this page. It keeps only the most
     * important events across a restart, and those are in cluster.events. */
    const earlier = cluster.events.filter(({ node, time }) => (
      node === name && time < cluster.status.started_at));
    const known = [...earlier, ...about].map(told).reverse();
    const history = card('Its history', [], known.length ? eventList(known) : muted('Nothing.'));
    const unknown = { kind: 'gone', title: phrase`There is no node ${nameOf(name)}.`,
                      text: phrase`It never was, or it is forgotten.` };
    const said = found.length ? found.map((one) => headline(nodeSaid(cluster, one, about)))
      : [headline(unknown)];
    return { title: name, nodes: [crumbs, ...said, make('div', { class: 'columns' },
      ...found.map((one) => card('What it is', [], nodeFacts(cluster, one))), history)] };
  },
};
