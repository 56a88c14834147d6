// SPDX-License-Identifier: Apache-2.0
/* peers.js - the view "Peers": a paginated list */
import { ask, askServices } from './cluster.js';
import { make } from '../pages/dom.js';
import { card, choiceField, filterForm, muted, pageLinks, table, textField } from './parts.js';
import { nameOf, nodeName, peerName, phrase, serviceName, shown } from './phrase.js';
import { count, sentence } from '../pages/words.js';

const PAGE_PEERS = 50;
const LIST_PEERS_MAX = 10000; /* the highest `limit` of GET /v1/peers */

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

/** @typedef {Record<string, import('./phrase.js').Phrase|string>} FilterErrors by field */

/** @param {URLSearchParams} query @param {FilterErrors} errors */
function peerFilter(query, errors) {
  return filterForm(
    'peers', query, textField('contains', 'Keywords or part of an ID', query, errors.contains),
    textField('archetype', 'Archetype', query, errors.archetype),
    textField('address', 'Address or port', query, errors.address, 'such as 10.0.0.5:80'),
    textField('home', 'Node', query, errors.home),
    choiceField('state', 'State', query, Object.keys(STATES)));
}

/** Returns the filter as parameters of GET /v1/peers. @param {URLSearchParams} query */
function peerParameters(query) {
  const asked = new URLSearchParams(query);
  for (const name of ['contains', 'state', 'address', 'cursor']) asked.delete(name);
  for (const [name, value] of Object.entries(addressFilter(query.get('address')?.trim() ?? '')))
    if (value) asked.set(name, value);
  if (Object.hasOwn(STATES, query.get('state')))
    for (const [name, value] of STATES[query.get('state')]) asked.append(name, value);
  for (const word of query.get('contains')?.split(/\s+/) ?? []) asked.append('contains', word);
  return new URLSearchParams([...asked].filter(([, value]) => value));
}

/** Assigns the node's refusal to the field that it names, or else to the longest one.
 * @param {string} message @param {URLSearchParams} query @returns {FilterErrors} */
function filterErrors(message, query) {
  const [, name, reason] = /^(\w+): (.*)/.exec(message) ?? [];
  if (name === 'port') return { address: `The port ${reason}.` };
  if (name === 'contains') return { contains: sentence(reason.replace('values', 'keywords')) };
  const fields = ['contains', 'archetype', 'address', 'home'];
  if (fields.includes(name)) return { [name]: sentence(reason) };
  const size = (field) => query.get(field)?.length ?? 0;
  return { [fields.sort((a, b) => size(b) - size(a))[0]]: sentence(message) };
}

/** Suggests the archetype or node whose name differs from the filter's only in case.
 * @param {URLSearchParams} query @param {import('./cluster.js').Cluster} cluster
 * @returns {Promise<FilterErrors>} */
async function caseHints(query, cluster) {
  const known = { home: cluster.members,
                  archetype: query.get('archetype') ? (await askServices()).services : [] };
  return Object.fromEntries(Object.entries(known).flatMap(([field, list]) => {
    const typed = query.get(field) ?? '';
    const alike = list.map(({ name }) => name)
      .filter((name) => name.toLowerCase() === typed.toLowerCase());
    if (alike.length === 0 || alike.includes(typed)) return [];
    const fixed = new URLSearchParams(query);
    fixed.set(field, alike[0]);
    return [[field, phrase`Names are case-sensitive. Did you mean ${
      nameOf(alike[0], `#peers?${fixed}`)}?`]];
  }));
}

/** Loads the page that the last cursor selects. The node reports no total for a filter, so a later
 * page counts the peers from the start of the list: to its end only if that is the last page.
 * @param {URLSearchParams} asked @param {string[]} trail the cursors of all pages up to this one */
async function askPeerPage(asked, trail) {
  const list = (limit, cursor = '') => ask(`v1/peers?${new URLSearchParams([
    ...asked, ['limit', String(limit)], ...(cursor ? [['cursor', cursor]] : [])])}`);
  const page = await list(PAGE_PEERS, trail.at(-1));
  if (String(asked) === '') return page;
  const reach = page.cursor ? (trail.length + 1) * PAGE_PEERS : Infinity;
  const { peers, cursor } = trail.length ? await list(Math.min(reach, LIST_PEERS_MAX)) : page;
  return { ...page, total: `${cursor ? 'more than ' : ''}${count(peers.length, 'peer')}` };
}

export const peersView = {
  async load(_, query, cluster) {
    try {
      const page = await askPeerPage(peerParameters(query), query.getAll('cursor'));
      return { ...page, errors: page.peers.length ? {} : await caseHints(query, cluster) };
    } catch (error) {
      const isOfField = [400, 414, 431].includes(error.status)
        && !/^cursor:|unknown query parameter/.test(error.message);
      if (!isOfField) throw error;
      return { errors: filterErrors(error.message, query) };
    }
  },

  draw(cluster, _, query, { peers, cursor, total, errors }) {
    const nodes = [make('h1', { class: 'plain' }, 'Peers'), peerFilter(query, errors)];
    if (!peers) return { title: 'Peers', nodes };
    const nobody = query.has('cursor') ? 'There are no further peers.'
      : total ? 'No peers match this filter.' : 'No peers are registered yet.';
    const rows = peers.length === 0 ? make('p', { class: 'empty' }, nobody)
      : table(['Peer', 'Archetypes', 'Node', 'State', 'Address', 'Reason'], peers.map(peerRow));
    return { title: 'Peers', nodes: [...nodes,
      card('Registered peers', [muted(total ?? count(cluster.status.peers, 'peer'))], rows,
           pageLinks('peers', query, cursor))] };
  },
};
