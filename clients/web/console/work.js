// SPDX-License-Identifier: Apache-2.0
/* work.js - the view "Work": statistics about jobs and messages between peers */
import { ask, askMore } from './cluster.js';
import { make } from '../pages/dom.js';
import { mayAsk } from '../pages/members.js';
import { card, muted, table } from './parts.js';
import { archetypeLinks } from './peers.js';
import { nameOf, nodeName, peerName, shown } from './phrase.js';
import { moment, timeOf } from '../pages/words.js';

const NODES_MAX = 16;
const LINES_MAX = 20;

/** The heading and the metric of each column about jobs. @type {[string, string][]} */
const JOBS = [
  ['#Waiting', 'jobs_waiting'], ['#Running', 'jobs_running'],
  ['#Answered', 'jobs_total{outcome="answered"}'], ['#Refused', 'jobs_total{outcome="refused"}'],
  ['#Failed', 'jobs_total{outcome="failed"}'], ['#Nobody free', 'jobs_total{outcome="busy"}'],
  ['#Nobody there', 'jobs_total{outcome="nobody"}'], ['#Lost', 'jobs_total{outcome="lost"}'],
];
/** @type {[string, string][]} */
const MESSAGES = [
  ['#On their way', 'letters_waiting'], ['#Sent', 'letters_sent_total'],
  ['#Delivered', 'letters_delivered_total'], ['#Receiver away', 'letters_absent_total'],
  ['#Receiver unknown', 'letters_unknown_total'], ['#Lost', 'letters_lost_total'],
];

/** Reads lines such as `aurora_jobs_waiting 3`. @returns {Map<string, number>} */
function metricsOf(text) {
  return new Map([...text.matchAll(/^aurora_(\S+) (\d+)$/gm)]
    .map(([, name, value]) => [name, Number(value)]));
}

function countedRow(name, metrics, columns) {
  return make('tr', { 'data-key': name }, make('th', { scope: 'row' }, ...shown([nodeName(name)])),
              ...columns.map(([, metric]) => make('td', { class: 'number' },
                (metrics.get(metric) ?? 0).toLocaleString('en'))));
}

/* --- What administrators see, and everybody on a machine without a key file ------------------- */

/* Returns each node's last job on the previous page, by the node's id. */
function cursorsOf(query) {
  return new Map(query.getAll('after').map((one) => one.split('.')));
}

/* Returns a node's usage data and its oldest waiting jobs, or null if it refuses. */
async function usageOf(from, after = '0') {
  const [usage, waiting] = await Promise.all([
    askMore('v1/usage', from), askMore(`v1/jobs?limit=${LINES_MAX}&cursor=${after}`, from)]);
  return usage && { ...usage, waiting: waiting?.jobs ?? [], count: waiting?.count ?? 0 };
}

/** Merges one of the lists in all nodes' usage data, and adds the node's name to each entry.
 * @returns {any[]} */
function joined(nodes, list, order) {
  return nodes.flatMap(({ name, id, usage }) => (
    (usage?.[list] ?? []).map((one) => ({ ...one, name, id }))))
    .sort(order).slice(0, LINES_MAX);
}

function cells(...contents) {
  return contents.map((content) => (typeof content === 'number'
    ? make('td', { class: 'number' }, content.toLocaleString('en'))
    : make('td', {}, ...shown([content]))));
}

function head(content) {
  return make('th', { scope: 'row' }, ...shown([content]));
}

function jobRow({ time, peer_id: id, state, name }) {
  const kind = /failed|lost/.test(state) ? 'is-bad' : null;
  return make('tr', { 'data-key': `${name} ${time} ${id}` }, head(peerName(id)),
              make('td', { class: kind }, state), ...cells(moment(timeOf(time)), nodeName(name)));
}

/* Creates a row for a job that waits. `query` selects the peers that may do it. */
function waitingRow({ job, since, from, address, to, query, name }) {
  const archetypes = new URLSearchParams(query).getAll('archetype');
  const whom = to !== undefined ? shown([peerName(to)])
    : archetypes.length ? archetypeLinks(archetypes) : [make('code', {}, query)];
  return make('tr', { 'data-key': `${name} ${job}` }, head(from ? peerName(from) : nameOf(address)),
              make('td', {}, ...whom), ...cells(moment(timeOf(since)), nodeName(name)));
}

function waitingCard(nodes, query) {
  const jobs = joined(nodes, 'waiting', (a, b) => (a.since < b.since ? -1 : 1));
  const count = nodes.reduce((sum, { usage }) => sum + (usage?.count ?? 0), 0);
  const cursors = cursorsOf(query);
  const isFirst = cursors.size === 0;
  for (const { id, job } of jobs) cursors.set(id, job);
  const next = new URLSearchParams([...cursors].map((one) => ['after', one.join('.')]));
  const hasMore = count > jobs.length;
  const links = [...(isFirst ? [] : [make('a', { href: '#work' }, 'First page')]),
                 ...(hasMore ? [make('a', { href: `#work?${next}` }, 'Next page')] : [])];
  return card('Jobs that wait', [muted('for a peer that is free, the oldest first')],
              jobs.length ? table(['Who waits', 'For', 'Since', 'Node'], jobs.map(waitingRow))
                : muted('None.'), make('p', { class: 'pages' }, ...links));
}

function messagesRow({ to, waiting, oldest, name }) {
  return make('tr', { 'data-key': `${name} ${to}` }, head(peerName(to)),
              ...cells(waiting, moment(timeOf(oldest)), nodeName(name)));
}

function clientRow({ address, token, requests, name }) {
  return make('tr', { 'data-key': `${name} ${address} ${token}` }, head(nameOf(address)),
              ...cells(token ? nameOf(token) : 'none', requests, nodeName(name)));
}

/** Lists the clients that send most requests. @param {{name: string, usage: any}[]} nodes */
export function clientsCard(nodes) {
  const clients = joined(nodes, 'clients', (a, b) => b.requests - a.requests);
  return card('Clients that ask most', [muted('within the last hour')],
              clients.length ? table(['Client', 'Access token', '#Requests, about', 'Node'],
                                     clients.map(clientRow)) : muted('None yet.'));
}

function usageCards(nodes, query) {
  if (!nodes.some(({ usage }) => usage))
    return [card('For administrators', [], make('p', { class: 'muted' },
      'With an administrator’s access token, this view also has which jobs wait, the last jobs, ',
      'for whom messages wait, and which clients send most requests. ',
      make('code', {}, 'aurora token new --can admin'), ' makes one. Open this page with ',
      make('code', {}, '#access_token=TOKEN'), '. If the nodes have no key file, open it on the ',
      'machine of a node.'))];
  const jobs = joined(nodes, 'jobs', (a, b) => (a.time < b.time ? 1 : -1));
  const messages = joined(nodes, 'messages', (a, b) => b.waiting - a.waiting);
  const tableOr = (nothing, heads, rows) => (rows.length ? table(heads, rows) : muted(nothing));
  return [
    waitingCard(nodes, query),
    card('The last jobs', [], tableOr('None yet.', ['Worker', 'State', 'Began', 'Node'],
                                      jobs.map(jobRow))),
    card('Messages that wait', [muted('for peers that are away')],
         tableOr('None.', ['For', '#Messages', 'Oldest', 'Node'], messages.map(messagesRow))),
    clientsCard(nodes),
  ];
}

/* --- The view -------------------------------------------------------------------------------- */

export const workView = {
  async load(_, query) {
    const after = cursorsOf(query);
    const { members } = await ask('v1/members');
    const alive = members.filter(({ self, state, http }) => (
      self || (state === 'alive' && mayAsk(http)))).slice(0, NODES_MAX);
    const answers = await Promise.allSettled(alive.map(({ self, http, id }) => {
      const from = self ? undefined : `${http}/`;
      return Promise.all([ask('metrics', from), usageOf(from, after.get(id))]);
    }));
    return answers.flatMap((answer, at) => {
      if (answer.status !== 'fulfilled') return [];
      const [metrics, usage] = answer.value;
      return [{ name: alive[at].name, id: alive[at].id, metrics: metricsOf(metrics), usage }];
    });
  },

  draw(_cluster, _id, query, nodes) {
    const counts = (columns) => table(['Node', ...columns.map(([head]) => head)],
      nodes.map(({ name, metrics }) => countedRow(name, metrics, columns)));
    return { title: 'Work', nodes: [make('h1', { class: 'plain' }, 'Work'),
      card('Jobs', [muted('waiting and running: for a node’s peers; the others: from its clients')],
           counts(JOBS)),
      card('Messages between peers', [muted('since each node started')], counts(MESSAGES)),
      ...usageCards(nodes, query)] };
  },
};
