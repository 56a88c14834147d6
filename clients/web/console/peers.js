// SPDX-License-Identifier: Apache-2.0
/* peers.js - the view "Peers": a paginated list */
import { ask } from './cluster.js';
import { make } from '../pages/dom.js';
import { card, choiceField, filterForm, muted, table, textField } from './parts.js';
import { nameOf, nodeName, peerName, serviceName, shown } from './phrase.js';
import { count, sentence } from '../pages/words.js';

const PAGE_PEERS = 50;

/** Returns links to the page of each of these services. */
export function archetypeLinks(archetypes) {
  return archetypes.flatMap((name) => [
    make('a', { class: 'tag', href: serviceName(name).to }, make('bdi', { class: 'id' }, name)),
    ' ']);
}

/** @param {{address: string, port: number}} peer */
export function addressOf({ address, port }) {
  const host = address.includes(':') ? `[${address}]` : address;
  return port ? `${host}:${port}` : host;
}

/** The reverse of addressOf(): returns the parameters of GET /v1/peers for a text such as
 * "10.0.0.5", "db.example.net:5432", "[::1]:80", "::1", or the port "8080" or ":8080".
 * @param {string} text @returns {{address: string, port: string}} */
export function addressFilter(text) {
  const [, address, port = ''] = /^\[(.*)\](?::(\d+))?$/.exec(text) ?? /^()(\d+)$/.exec(text)
    ?? /^([^:]*):(\d+)$/.exec(text) ?? [text, text];
  return { address, port };
}

/** Returns a peer's state for the list, and its severity. */
export function peerState({ status, health, maintenance }) {
  if (maintenance) return ['maintenance', 'is-warn'];
  if (health === 'unhealthy') return [health, 'is-bad'];
  if (status === 'orphaned') return [status, 'is-warn'];
  return health === 'healthy' ? [health, 'is-good'] : ['live', null];
}

export function stateCell(peer) {
  const [state, kind] = peerState(peer);
  const lease = ['static', 'permanent', 'visitor'].find((mark) => peer[mark]);
  return make('td', { class: kind }, state, ...(lease ? [' ', muted(`(${lease})`)] : []));
}

/** Creates a cell that says why a peer is not simply healthy. It is empty for most peers. */
export function reasonCell(peer) {
  const reason = peer.health_reason ?? (peer.status === 'orphaned' ? 'its home node is down'
    : peer.check_paused ? 'its check is paused'
      : peer.check_pending && 'its check has no result yet');
  return make('td', {}, ...(reason ? shown([nameOf(reason)]) : []));
}

function peerRow(peer) {
  const { peer_id: id, archetypes, home, reputation_hint: hint } = peer;
  return make('tr', { 'data-key': id, title: hint && sentence(hint.note) },
              make('th', { scope: 'row' }, ...shown([peerName(id)])),
              make('td', {}, ...archetypeLinks(archetypes)),
              make('td', {}, ...shown([nodeName(home)])), stateCell(peer),
              make('td', {}, make('code', {}, addressOf(peer))), reasonCell(peer));
}

/** The states by which users can filter peers, with the query parameters for GET /v1/peers.
 * @type {Record<string, [string, string][]>} */
const STATES = {
  live: [['status', 'live'], ['health', 'healthy'], ['health', 'unknown']],
  unhealthy: [['health', 'unhealthy']],
  orphaned: [['status', 'orphaned']],
};

function peerFilter(query) {
  return filterForm('peers', query, textField('contains', 'Keywords or part of an ID', query),
                    textField('archetype', 'Archetype', query),
                    textField('address', 'Address or port', query, 'such as 10.0.0.5:80'),
                    textField('home', 'Node', query),
                    choiceField('state', 'State', query, Object.keys(STATES)));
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
    asked.delete('address');
    for (const [name, value] of Object.entries(addressFilter(query.get('address')?.trim() ?? '')))
      if (value) asked.set(name, value);
    for (const [name, value] of STATES[query.get('state')] ?? []) asked.append(name, value);
    for (const word of query.get('contains')?.split(/\s+/) ?? []) asked.append('contains', word);
    asked.set('limit', String(PAGE_PEERS));
    return ask(`v1/peers?${asked}`);
  },

  draw(cluster, _, query, { peers, cursor }) {
    const links = [...(query.get('cursor') ? [pageLink('First page', query, null)] : []),
                   ...(cursor ? [pageLink('Next page', query, cursor)] : [])];
    const isAll = !['archetype', 'address', 'port', 'contains', 'home', 'state']
      .some((name) => query.get(name));
    const total = isAll && cluster.status ? count(cluster.status.peers, 'peer')
      : `${cursor ? 'more than ' : ''}${count(peers.length, 'peer')}`;
    const nobody = isAll ? 'No peers are registered yet.' : 'No peers match this filter.';
    const rows = peers.length === 0 ? make('p', { class: 'empty' }, nobody)
      : table(['Peer', 'Archetypes', 'Node', 'State', 'Address', 'Reason'], peers.map(peerRow));
    return { title: 'Peers', nodes: [make('h1', { class: 'plain' }, 'Peers'), peerFilter(query),
      card('Registered peers', [muted(total)], rows, make('p', { class: 'pages' }, ...links))] };
  },
};
