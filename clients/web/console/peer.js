// SPDX-License-Identifier: Apache-2.0
/* peer.js - the view of a single peer, which may be gone: its node, registration and history */
import { ask } from './cluster.js';
import { make } from '../pages/dom.js';
import { told } from './happened.js';
import { card, command, eventList, facts, headline, muted } from './parts.js';
import { addressOf, archetypeLinks } from './peers.js';
import { nameOf, nodeName, phrase } from './phrase.js';
import { staysCard, staysOf } from './stays.js';
import { duration, moment, sentence, timeOf, wentBecause } from '../pages/words.js';

/** Quotes a text for a shell. */
function quoted(text) {
  return /^[\w.:@/-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;
}

/** Examples of how to look up the peer, by language. `path` is the API path to request.
 * @type {Record<string, (id: string, url: string, path: string) => string>} */
const WAYS = {
  curl: (_, url, path) => `curl ${quoted(`${url}${path}`)}`,
  JavaScript: (_, url, path) => [
    `const client = new DiscoveryClient({ endpoints: ${JSON.stringify(url)} })`,
    `await client.get(${JSON.stringify(path)})`].join('\n'),
  'Command line': (id, url) => `aurora --node ${url} why ${quoted(id)}`,
};
let way = 'curl';

/** Chooses the language of the example. @param {string} name a key of WAYS */
export function chooseWay(name) {
  way = name;
}

function findBox(id, url, isHere) {
  const path = `/v1/${isHere ? 'peers' : 'why'}/${encodeURIComponent(id)}`;
  const tabs = Object.keys(WAYS).map((name) => make('button', {
    type: 'button', role: 'tab', id: `way-${name.split(' ')[0]}`, 'aria-controls': 'way',
    'aria-selected': String(name === way), tabindex: name === way ? '0' : '-1', 'data-way': name,
  }, name));
  return make('div', { class: 'todo' }, make('h2', {}, 'Find it'),
              make('div', { class: 'tabs', role: 'tablist', 'aria-label': 'Language' }, ...tabs),
              make('pre', { id: 'way', role: 'tabpanel', tabindex: '0',
                            'aria-labelledby': `way-${way.split(' ')[0]}` },
                   WAYS[way](id, url, path)));
}

/* --- Headlines ------------------------------------------------------------------------------- */

function hereSaid({ peer_id: id, home, status, expires_in: left, last_seen: seen }) {
  if (status === 'orphaned')
    return { kind: 'warn', title: phrase`${nameOf(id)} has lost its node.`,
             text: phrase`${nodeName(home)} is gone. The peer is hidden soon, unless its client
               sends a heartbeat to another node.` };
  const lease = left === null ? '' : ` Its lease holds for another ${duration(left)}; the last ${
    ''}heartbeat came at ${moment(timeOf(seen))}.`;
  return { kind: 'good', title: phrase`${nameOf(id)} is registered.`,
           text: phrase`It is at ${nodeName(home)}.${lease}` };
}

function goneSaid(id, events) {
  const end = events.findLast(({ event }) => event === 'peer.down');
  if (!end)
    return { kind: 'gone', title: phrase`Nobody knows ${nameOf(id)}.`,
             text: phrase`It never registered, or it went longer ago than this node remembers.` };
  return { kind: 'gone', title: phrase`${nameOf(id)} went at ${moment(timeOf(end.time))}.`,
           text: phrase`It was at ${nodeName(end.home)}, and ${wentBecause(end.reason)}.` };
}

function againBox(url) {
  return make('div', { class: 'todo' }, make('h2', {}, 'Start its client again'),
              make('p', {}, 'Does it reach a node? Try from its machine:'),
              command(`curl ${url}/health`));
}

/* --- What it registered ---------------------------------------------------------------------- */

function recordCard(record, isHere) {
  const { archetypes, metadata, ttl_seconds: ttl, has_token: hasToken } = record;
  const note = record.reputation_hint?.note; /* missing if the peer has had no jobs */
  return card(isHere ? 'What it registered' : 'What it had registered', [], facts([
    ['Address', [make('code', {}, addressOf(record))]],
    ['Archetypes', archetypes.length ? archetypeLinks(archetypes) : [muted('none')]],
    .../** @type {[string, any[]][]} */ (Object.entries(metadata).map(([key, value]) => [
      key, [make('code', { class: 'id' }, JSON.stringify(value))]])),
    .../** @type {[string, any[]][]} */ (note ? [['Reputation', [sentence(note)]]] : []),
    ['Registered', [moment(timeOf(record.registered_at))]],
    ['Lease', [`${duration(ttl)} after each heartbeat${hasToken ? ', protected by a token' : ''}`]],
  ]), make('details', {}, make('summary', {}, 'The whole record as JSON'),
           make('pre', { tabindex: '0' }, JSON.stringify(record, null, 2))));
}

function historyCard(events) {
  const newest = events.map(told).reverse().sort((a, b) => b.time.localeCompare(a.time));
  return card('Its history', [muted('as this node has seen it')],
              newest.length ? eventList(newest) : muted('Nothing is known.'));
}

/* Returns the result of a request, or null if the node does not know the peer. */
function orNull(request) {
  return request.catch((error) => {
    if (error.status === 404) return null;
    throw error;
  });
}

export const peerView = {
  async load(id) {
    const path = encodeURIComponent(id);
    const [record, why] = await Promise.all([orNull(ask(`v1/peers/${path}`)),
                                             orNull(ask(`v1/why/${path}`))]);
    const events = why?.events ?? []; /* may include events of a node with the same name */
    return { record, last: why?.last, events: events.filter(({ peer_id: one }) => one === id) };
  },

  draw(cluster, id, _, { record, last, events }) {
    const url = cluster.status?.http ?? location.origin;
    const crumbs = make('p', { class: 'crumbs' }, make('a', { href: '#peers' }, 'Peers'), ' / ',
                        make('bdi', { class: 'id' }, id));
    const said = record ? headline(hereSaid(record), findBox(id, url, true))
      : headline(goneSaid(id, events),
                 make('div', { class: 'todos' }, againBox(url), findBox(id, url, false)));
    const stays = staysOf(events);
    const registered = record ?? last;
    return { title: id, nodes: [crumbs, said, ...(stays.length ? [staysCard(stays)] : []),
      make('div', { class: 'columns' },
           ...(registered ? [recordCard(registered, Boolean(record))] : []),
           historyCard(events))] };
  },
};
