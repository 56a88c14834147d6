// SPDX-License-Identifier: Apache-2.0
/* peer.js - the view of a single peer, which may be gone: its node, registration and history */
import { actionsCard, peerActions } from './actions.js';
import { ask, orNull } from './cluster.js';
import { commandFor, quoted } from './commands.js';
import { make } from '../pages/dom.js';
import { printExact } from '../pages/exact_json.js';
import { told } from './happened.js';
import { card, command, eventList, facts, headline, muted } from './parts.js';
import { addressOf, archetypeLinks, peerState } from './peers.js';
import { listed, nameOf, nodeName, phrase } from './phrase.js';
import { staysCard, staysOf } from './stays.js';
import { duration, moment, sentence, timeOf, wentBecause } from '../pages/words.js';
import { queuedFor } from './work.js';

/** Examples of how to look up the peer, by language. `path` is the API path to request.
 * @type {Record<string, (id: string, url: string, path: string) => string>} */
const WAYS = {
  curl: (_, url, path) => `curl ${quoted(`${url}${path}`)}`,
  JavaScript: (_, url, path) => [
    `const client = new DiscoveryClient({ endpoints: ${JSON.stringify(url)} })`,
    `await client.get(${JSON.stringify(path)})`].join('\n'),
  'Command line': (id, url) => commandFor(url, ['why'], [id]),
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

/* Explains what keeps a peer registered. Only its home node knows when the lease expires. */
function leaseText({ static: isStatic, permanent, check, expires_in: left }) {
  if (isStatic) return 'It is a static service, declared in that node’s configuration.';
  if (permanent) return 'It is permanent, so it stays listed while its health check fails.';
  if (left === null) return '';
  return `Its lease expires in ${duration(left)} unless ${
    check ? 'a successful health check or ' : ''}a heartbeat renews it.`;
}

/** Returns the headline for a registered peer. */
export function hereSaid(record) {
  const { peer_id: id, home, status, health, health_reason: reason, maintenance } = record;
  const isOrphaned = status === 'orphaned';
  const where = isOrphaned
    ? phrase`Its home node, ${nodeName(home)}, is down. The peer will be removed soon unless another
      node ${record.check ? 'takes over its health check or ' : ''}receives its heartbeat.`
    : phrase`Its home node is ${nodeName(home)}. ${leaseText(record)}`;
  const why = reason && reason !== 'in maintenance'
    ? phrase`${nameOf(sentence(reason.replace(/^in maintenance:/, 'reason:')))} ` : '';
  if (maintenance)
    return { kind: 'warn', title: phrase`${nameOf(id)} is in maintenance.`,
             text: phrase`${why}It receives no traffic until maintenance ends. ${where}` };
  if (health === 'unhealthy')
    return { kind: 'bad', title: phrase`${nameOf(id)} is unhealthy.`,
             text: phrase`${why}${where}` };
  if (isOrphaned)
    return { kind: 'warn', title: phrase`${nameOf(id)} has lost its home node.`, text: where };
  return { kind: 'good', text: where,
           title: phrase`${nameOf(id)} is ${health === 'healthy' ? health : 'registered'}.` };
}

/* Several nodes may hold copies of one message, so their numbers cannot be added up. */
function queuedText(queued) {
  const counts = queued.map(({ name, waiting }) => phrase`${waiting} on ${nodeName(name)}`);
  return queued.length === 0 ? '' : phrase` Messages are queued for it: ${listed(counts).flat()}.`;
}

function goneSaid(id, end, queued) {
  if (!end)
    return { kind: 'gone', title: phrase`${nameOf(id)} is not registered.`,
             text: phrase`This node has no record of it.${queuedText(queued)}` };
  const when = moment(timeOf(end.time));
  if (end.failed)
    return { kind: 'bad', title: phrase`${nameOf(id)} ended unexpectedly at ${when}.`,
             text: phrase`Cause: ${nameOf(end.text)}. Its home node was ${nodeName(end.home)}.${
               queuedText(queued)}` };
  const hasLeft = end.reason === 'left';
  return { kind: 'gone',
           title: phrase`${nameOf(id)} ${hasLeft ? 'left' : 'was removed'} at ${when}.`,
           text: phrase`It was registered on ${nodeName(end.home)} until ${
             wentBecause(end.reason, end.check_failed)}.${queuedText(queued)}` };
}

function againBox(url) {
  return make('div', { class: 'todo' }, make('h2', {}, 'Check its client'),
              make('p', {}, 'Make sure that the client is running and can reach a node:'),
              command(`curl ${quoted(`${url}/health`)}`));
}

/* --- What it registered ---------------------------------------------------------------------- */

function recordCard(record, isHere) {
  const { archetypes, ttl_seconds: ttl, has_token: hasToken } = record;
  const note = record.reputation_hint?.note; /* missing if the peer has had no jobs */
  return card(isHere ? 'Registration' : 'Last registration', [], facts([
    ['Address', [make('code', {}, addressOf(record))]],
    ['Archetypes', archetypes.length ? archetypeLinks(archetypes) : [muted('none')]],
    .../** @type {[string, any[]][]} */ (note ? [['Reputation', [sentence(note)]]] : []),
    .../** @type {[string, any[]][]} */ (isHere ? [['Health check', [
      record.check ? make('code', {}, record.check) : muted('none')]]] : []),
    ['Registered', [moment(timeOf(record.registered_at))]],
    ['Lease', [record.static ? 'None (static service)'
      : `${record.permanent ? 'Permanent' : duration(ttl)}${
        hasToken ? ', protected by a token' : ''}`]],
  ]), make('details', {}, make('summary', {}, 'Full record as JSON'),
           make('pre', { tabindex: '0' }, printExact(record, 2))));
}

/** @param {{metadata: object}} record @returns {Element[]} none if there is no metadata */
function metadataCards({ metadata }) {
  /** @type {[string, Element[]][]} */
  const rows = Object.entries(metadata).map(([key, value]) => [
    key, [make('code', { class: 'id' }, printExact(value))]]);
  return rows.length ? [card('Metadata', [], facts(rows))] : [];
}

function historyCard(events) {
  const newest = events.map(told).reverse().sort((a, b) => b.time.localeCompare(a.time));
  return card('History', [muted('as seen by this node')],
              newest.length ? eventList(newest) : muted('No events.'));
}

export const peerView = {
  async load(id, _query, cluster) {
    /* Browsers remove these two IDs from a URL's path, even if they are percent-encoded. */
    if (id === '.' || id === '..')
      throw Object.assign(new Error(`a browser cannot request this ID; use aurora why ${id}`),
                          { status: 400 });
    const path = encodeURIComponent(id);
    /* A node that may lack peers returns 503 instead of 404, but still has a peer's history. */
    const listed = orNull(ask(`v1/peers/${path}`)).catch((error) => {
      if (error.status === 503 && !cluster.status?.converged) return null;
      throw error;
    });
    const [record, why] = await Promise.all([listed, orNull(ask(`v1/why/${path}`))]);
    const events = why?.events ?? []; /* may include events of a node with the same name */
    const queued = record ? [] : await queuedFor(id);
    /* The node puts a failed start first, although it may be the latest event. */
    const own = events.filter(({ peer_id: one }) => one === id)
      .sort((a, b) => timeOf(a.time) - timeOf(b.time));
    return { record, queued, last: why?.last, events: own };
  },

  draw(cluster, id, _, { record, queued, last, events }) {
    const url = cluster.status?.http ?? location.origin;
    const crumbs = make('p', { class: 'crumbs' }, make('a', { href: '#peers' }, 'Peers'), ' / ',
                        make('bdi', { class: 'id' }, id));
    const end = events.findLast(({ event }) => event === 'peer.down');
    /* The advice is about heartbeats, so it fits neither a deregistration nor a failed check. */
    const repair = end?.reason === 'left' || end?.check_failed ? [] : [againBox(url)];
    const said = record ? headline(hereSaid(record), findBox(id, url, true))
      : headline(goneSaid(id, end, queued),
                 make('div', { class: 'todos' }, ...repair, findBox(id, url, false)));
    const stays = staysOf(events);
    const registered = record ?? last;
    const cards = [...(registered ? [recordCard(registered, Boolean(record)),
                                     ...metadataCards(registered)] : []),
                   ...(record ? [actionsCard(peerActions(url, record))] : [])];
    return { title: id, nodes: [crumbs, said,
      ...(stays.length ? [staysCard(stays, record ? peerState(record) : [])] : []),
      make('div', { class: 'columns' }, ...(cards.length ? [make('div', {}, ...cards)] : []),
           historyCard(events))] };
  },
};
