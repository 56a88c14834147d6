// SPDX-License-Identifier: Apache-2.0
/* work.js - the view "Work": statistics about jobs and messages between peers */
import { ask, askMore } from './cluster.js';
import { make } from '../pages/dom.js';
import { mayAsk } from '../pages/members.js';
import { card, muted, pageLinks, table } from './parts.js';
import { archetypeLinks } from './peers.js';
import { nameOf, nodeName, peerName, shown } from './phrase.js';
import { tokenForm } from './token_form.js';
import { moment, timeOf } from '../pages/words.js';

const NODES_MAX = 16;
const LINES_MAX = 20;

/** The heading and the metric of each column about jobs. @type {[string, string][]} */
const JOBS = [
  ['#Pending', 'jobs_open'],
  ['#Completed', 'jobs_total{outcome="answered"}'], ['#Rejected', 'jobs_total{outcome="refused"}'],
  ['#Failed', 'jobs_total{outcome="failed"}'], ['#Workers busy', 'jobs_total{outcome="busy"}'],
  ['#No worker', 'jobs_total{outcome="nobody"}'], ['#Lost', 'jobs_total{outcome="lost"}'],
];
/** @type {[string, string][]} */
const WORKERS = [['#Queued', 'jobs_waiting'], ['#Running', 'jobs_running']];
/** @type {[string, string][]} */
const MESSAGES = [
  ['#In transit', 'letters_waiting'], ['#Sent', 'letters_sent_total'],
  ['#Delivered', 'letters_delivered_total'], ['#Recipient offline', 'letters_absent_total'],
  ['#Recipient unknown', 'letters_unknown_total'], ['#Lost', 'letters_lost_total'],
];

/** Reads lines such as `aurora_jobs_waiting 3`. @returns {Map<string, number>} */
function metricsOf(text) {
  return new Map([...text.matchAll(/^aurora_(\S+) (\d+)$/gm)]
    .map(([, name, value]) => [name, Number(value)]));
}

/** Returns the cards, or none if all nodes have turned this add-on off. */
function ifOffered(cluster, name, ...cards) {
  return cluster.offers(name) ? cards : [];
}

function countedRow({ id, name, metrics }, columns) {
  return make('tr', { 'data-key': id }, make('th', { scope: 'row' }, ...shown([nodeName(name)])),
              ...columns.map(([, metric]) => make('td', { class: 'number' },
                (metrics.get(metric) ?? 0).toLocaleString('en'))));
}

/* --- What administrators see, and everybody on a machine without a key file ------------------- */

/* Returns each node's last job on the previous page, by the node's id. */
function cursorsOf(query) {
  return new Map(query.getAll('cursor').at(-1)?.split(' ').map((one) => one.split('.')));
}

/* Returns a node's usage data and its oldest waiting jobs, or null if it refuses. */
async function usageOf(from, hasJobs, after = '0') {
  const [usage, waiting] = await Promise.all([
    askMore('v1/usage', from),
    hasJobs ? askMore(`v1/jobs?limit=${LINES_MAX}&cursor=${after}`, from) : null]);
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
  
  for (const { id, job } of jobs) cursors.set(id, job);
  const next = count > jobs.length ? [...cursors].map((one) => one.join('.')).join(' ') : null;
  return card('Waiting jobs', [muted('not yet assigned to a worker, oldest first')],
              jobs.length ? table(['Caller', 'Target', 'Since', 'Node'], jobs.map(waitingRow))
                : muted('None.'), pageLinks('work', query, next));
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
  return card('Busiest clients', [muted('in the last hour')],
              clients.length ? table(['Client', 'Access token', '#Requests (approx.)', 'Node'],
                                     clients.map(clientRow)) : muted('None yet.'));
}

function usageCards(cluster, nodes, query) {
  if (!nodes.some(({ usage }) => usage))
    return [card('For administrators', [], make('p', { class: 'muted' },
      'With an admin token, this view also shows waiting jobs, recent jobs, queued messages and ',
      'the busiest clients. Create a token with ', make('code', {}, 'aurora token new --can admin'),
      ', and enter it here. If the cluster has no key file, open the console on a node’s own ',
      'machine instead.'), tokenForm('admin'))];
  const jobs = joined(nodes, 'jobs', (a, b) => (a.time < b.time ? 1 : -1));
  const messages = joined(nodes, 'messages', (a, b) => b.waiting - a.waiting);
  const tableOr = (nothing, heads, rows) => (rows.length ? table(heads, rows) : muted(nothing));
  return [
    ...ifOffered(cluster, 'jobs', waitingCard(nodes, query),
      card('Recent jobs', [], tableOr('None yet.', ['Worker', 'State', 'Started', 'Node'],
                                      jobs.map(jobRow)))),
    ...ifOffered(cluster, 'messages', card('Queued messages', [muted('waiting for offline peers')],
      tableOr('None.', ['Recipient', '#Messages', 'Oldest', 'Node'], messages.map(messagesRow)))),
    clientsCard(nodes),
  ];
}

/* --- The view -------------------------------------------------------------------------------- */

async function nodesToAsk() {
  const { members } = await ask('v1/members');
  return members.filter(({ self, state, http }) => self || (state === 'alive' && mayAsk(http)))
    .slice(0, NODES_MAX);
}

/** Returns how many messages each node has queued for a peer. Only administrators get a result.
 * @param {string} peerId @returns {Promise<{name: string, waiting: number}[]>} */
export async function queuedFor(peerId) {
  if (!await askMore('v1/usage')) return [];
  const nodes = await Promise.all((await nodesToAsk()).map(async ({ self, http, name }) => (
    { name, usage: await askMore('v1/usage', self ? undefined : `${http}/`) })));
  return nodes.flatMap(({ name, usage }) => (usage?.messages ?? [])
    .filter(({ to }) => to === peerId).map(({ waiting }) => ({ name, waiting })));
}

export const workView = {
  async load(_, query) {
    const after = cursorsOf(query);
    const alive = await nodesToAsk();
    const answers = await Promise.allSettled(alive.map(({ self, http, id, disabled }) => {
      const from = self ? undefined : `${http}/`;
      return Promise.all([ask('metrics', from),
                          usageOf(from, !disabled?.includes('jobs'), after.get(id))]);
    }));
    return answers.flatMap((answer, at) => {
      if (answer.status !== 'fulfilled') return [];
      const [metrics, usage] = answer.value;
      const { name, id, disabled = [] } = alive[at];
      return [{ name, id, disabled, metrics: metricsOf(metrics), usage }];
    });
  },

  draw(cluster, _id, query, nodes) {
    const counts = (name, columns) => table(['Node', ...columns.map(([head]) => head)],
      nodes.filter(({ disabled }) => !disabled.includes(name))
        .map((node) => countedRow(node, columns)));
    return { title: 'Work', nodes: [make('h1', { class: 'plain' }, 'Work'),
      ...ifOffered(cluster, 'jobs',
        card('Submitted jobs', [muted('by the node that received them, since it started')],
             counts('jobs', JOBS)),
        card('Workers', [muted('current jobs, by the worker’s node')], counts('jobs', WORKERS))),
      ...ifOffered(cluster, 'messages',
        card('Direct messages', [muted('since each node started, excluding queued messages')],
             counts('messages', MESSAGES))),
      ...usageCards(cluster, nodes, query)] };
  },
};
