// SPDX-License-Identifier: Apache-2.0
/* peers.js - the view "Peers": a paginated list */
import { ask } from './cluster.js';
import { make } from '../pages/dom.js';
import { card, muted, table } from './parts.js';
import { nodeName, peerName, shown } from './phrase.js';
import { count, hueOf, sentence } from '../pages/words.js';

const PAGE_PEERS = 50;

/** Returns links that show the peers with each of these archetypes. */
export function archetypeLinks(archetypes) {
  return archetypes.flatMap((name) => {
    const tag = make('a', { class: 'tag', href: `#peers?archetype=${encodeURIComponent(name)}` },
                     make('bdi', { class: 'id' }, name));
    tag.style.setProperty('--hue', hueOf(name));
    return [tag, ' '];
  });
}

/** @param {{address: string, port: number}} peer */
export function addressOf({ address, port }) {
  const host = address.includes(':') ? `[${address}]` : address;
  return port ? `${host}:${port}` : host;
}

/** Returns a peer's state for the list, and its severity. */
export function peerState({ status, health, maintenance }) {
  if (maintenance) return ['maintenance', 'is-warn'];
  if (health === 'unhealthy') return [health, 'is-bad'];
  if (status === 'orphaned') return [status, 'is-warn'];
  return health === 'healthy' ? [health, 'is-good'] : ['live', null];
}

function peerRow(peer) {
  const { peer_id: id, archetypes, home, reputation_hint: hint } = peer;
  const [state, kind] = peerState(peer);
  return make('tr', { 'data-key': id, title: hint && sentence(hint.note) },
              make('th', { scope: 'row' }, ...shown([peerName(id)])),
              make('td', {}, ...archetypeLinks(archetypes)),
              make('td', {}, ...shown([nodeName(home)])),
              make('td', { class: kind, title: peer.health_reason && sentence(peer.health_reason) },
                   state, ...(peer.static ? [' ', muted('(static)')] : [])),
              make('td', {}, make('code', {}, addressOf(peer))));
}

function field(name, label, value, placeholder) {
  return make('label', { class: 'field' }, make('span', {}, label),
              make('input', { name, value, placeholder, autocomplete: 'off',
                              spellcheck: 'false' }));
}

/** The states by which users can filter peers, with the query parameters for GET /v1/peers.
 * @type {Record<string, [string, string][]>} */
const STATES = {
  live: [['status', 'live'], ['health', 'healthy'], ['health', 'unknown']],
  unhealthy: [['health', 'unhealthy']],
  orphaned: [['status', 'orphaned']],
};

function stateField(chosen) {
  const options = ['', ...Object.keys(STATES)].map((state) => make('option', {
    value: state, selected: state === (chosen ?? '') ? '' : null }, state || 'any'));
  return make('label', { class: 'field' }, make('span', {}, 'State'),
              make('select', { name: 'state' }, ...options));
}

function filterForm(query) {
  /* morph() leaves the user's input in existing fields. Using the query as `data-key` makes it
   * replace the form when the query changes, so that the fields show the new values. */
  return make('form', { class: 'filter', 'data-to': 'peers', 'data-key': String(query) },
              field('contains', 'Keywords or part of an ID', query.get('contains'), 'any'),
              field('archetype', 'Archetype', query.get('archetype'), 'any'),
              field('home', 'Node', query.get('home'), 'any'),
              stateField(query.get('state')),
              make('button', {}, 'Filter'));
}

function pageLink(text, query, cursor) {
  const next = new URLSearchParams(query);
  if (cursor) next.set('cursor', cursor);
  else next.delete('cursor');
  return make('a', { href: `#peers?${next}` }, text);
}

export const peersView = {
  async load(_, query) {
    const asked = new URLSearchParams(query);
    asked.delete('contains');
    asked.delete('state');
    for (const [name, value] of STATES[query.get('state')] ?? []) asked.append(name, value);
    for (const word of query.get('contains')?.split(/\s+/) ?? []) asked.append('contains', word);
    asked.set('limit', String(PAGE_PEERS));
    return ask(`v1/peers?${asked}`);
  },

  draw(cluster, _, query, { peers, cursor }) {
    const links = [...(query.get('cursor') ? [pageLink('First page', query, null)] : []),
                   ...(cursor ? [pageLink('Next page', query, cursor)] : [])];
    const isAll = !['archetype', 'contains', 'home', 'state'].some((name) => query.get(name));
    const total = isAll && cluster.status ? count(cluster.status.peers, 'peer')
      : `${cursor ? 'more than ' : ''}${count(peers.length, 'peer')}`;
    const nobody = isAll ? 'No peers are registered yet.' : 'No peers match this filter.';
    const rows = peers.length === 0 ? make('p', { class: 'empty' }, nobody)
      : table(['Peer', 'Archetypes', 'Node', 'State', 'Address'], peers.map(peerRow));
    return { title: 'Peers', nodes: [make('h1', { class: 'plain' }, 'Peers'), filterForm(query),
      card('Registered peers', [muted(total)], rows, make('p', { class: 'pages' }, ...links))] };
  },
};
