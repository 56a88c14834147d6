// SPDX-License-Identifier: Apache-2.0
/* service.js - the view of one service: its expected and actual instances, losses and commands */
import { actionsCard, serviceActions } from './actions.js';
import { ask, askServices, orNull } from './cluster.js';
import { commandFor } from './commands.js';
import { make } from '../pages/dom.js';
import { adviceBox, card, eventList, headline, muted, table } from './parts.js';
import { addressOf, reasonCell, stateCell } from './peers.js';
import { nameOf, nodeName, peerName, phrase, plain, shown } from './phrase.js';
import { activeOf, instancesText, kindOf, loopbackText, lossText, missingText, sizeOf,
         unhealthyText } from './services.js';
import { count } from '../pages/words.js';

/** @typedef {import('./services.js').Service} Service */
/** @typedef {import('./phrase.js').Phrase} Phrase */

const INSTANCES_MAX = 50;

/** Returns the service's row, or null if there is no such service. A browser cannot put "." or ".."
 * into a path, so those come from the list.
 * @param {string} name @returns {Promise<Service|null>} */
async function askService(name) {
  if (!/^\.\.?$/.test(name))
    return orNull(ask(`v1/services/${encodeURIComponent(name)}?details=true`));
  /** @type {{services: Service[]}} */
  const { services } = await askServices();
  return services.find((service) => service.name === name) ?? null;
}

/** Returns the first instances: failing ones, then those in maintenance, then the rest.
 * @param {string} name @returns {Promise<any[]>} */
async function askInstances(name) {
  const path = `v1/peers?archetype=${encodeURIComponent(name)}&limit=${INSTANCES_MAX}`;
  const lists = await Promise.all(['&health=unhealthy', '&status=orphaned', '']
    .map((filter) => ask(`${path}${filter}`)));
  const byId = new Map(lists.flatMap(({ peers }) => peers).map((peer) => [peer.peer_id, peer]));
  /** @type {(peer: any) => number} */
  const rank = ({ maintenance, health, status }) => (
    maintenance ? 2 : health === 'unhealthy' ? 0 : status === 'orphaned' ? 1 : 3);
  return [...byId.values()].sort((a, b) => rank(a) - rank(b)).slice(0, INSTANCES_MAX);
}

/** @param {Service} service @returns {Phrase} */
function serviceTitle(service) {
  const { name, status, expected = 0, missing } = service;
  const who = nameOf(name);
  if (status === 'absent')
    return phrase`${who} has no instances${service.loopback ? ' for this machine' : ''}.`;
  if (status === 'maintenance') return phrase`${who} is in maintenance.`;
  if (status === 'up' && missing)
    return phrase`${who} has ${activeOf(service)} of ${count(expected, 'expected instance')}.`;
  return phrase`${who} is ${status}.`;
}

/** @param {Service} service @returns {Phrase} */
function serviceText(service) {
  const active = activeOf(service);
  if (active > 0) return phrase`${count(active, 'instance is', 'instances are')} available.`;
  if (service.status !== 'absent' || service.loopback) return phrase`No instance is available.`;
  return service.missing ? phrase`It is expected to run until an operator retires it.`
    : phrase`None is expected, so this raises no alert.`;
}

/** @param {Service} service @param {any[]} peers @returns {{kind: string, text: Phrase}[]} */
function serviceProblems(service, [first]) {
  const { failing, maintenance, missing, last_loss: loss } = service;
  const failure = first?.health === 'unhealthy' && !first.maintenance ? unhealthyText(first)
    : phrase`${count(failing, 'instance has', 'instances have')} a check that no node runs.`;
  const paused = phrase`${count(maintenance, 'instance is', 'instances are')} in maintenance.`;
  return [...(missing ? [{ kind: kindOf(service), text: missingText(service) }] : []),
          ...(service.loopback ? [{ kind: missing ? 'warn' : 'gone', text: loopbackText(service) }]
            : []),
          ...(failing ? [{ kind: 'bad', text: failure }] : []),
          ...(loss ? [{ kind: 'bad', text: lossText(loss) }] : []),
          ...(maintenance ? [{ kind: 'warn', text: paused }] : [])];
}

/** @param {Service} service @returns {Element} */
function countsList(service) {
  /** @type {[string, number|undefined, string?][]} */
  const counts = [
    ['Expected', service.expected], ['Healthy', service.healthy, 'is-good'],
    ['Unknown', service.unknown], ['Failing', service.failing, 'is-bad'],
    ['Maintenance', service.maintenance, 'is-warn'], ['Missing', service.missing, 'is-bad'],
    ['Lost', service.lost, 'is-bad'],
  ];
  return make('dl', { class: 'counts' }, ...counts.map(([label, number, kind]) => (
    make('div', {}, make('dt', {}, label),
         make('dd', { class: number ? kind : 'muted' }, number?.toLocaleString('en') ?? '–')))));
}

/** @param {any} peer @param {Service} service @returns {Element} */
function instanceRow(peer, { machines }) {
  const machine = machines?.find(({ peer_id: id }) => id === peer.peer_id)?.machine;
  return make('tr', { 'data-key': peer.peer_id },
              make('th', { scope: 'row' }, ...shown([peerName(peer.peer_id)])),
              stateCell(peer), reasonCell(peer),
              make('td', {}, ...shown(machine ? [nodeName(machine)] : [])),
              make('td', {}, make('code', {}, addressOf(peer))),
              make('td', { class: 'number' }, String(peer.weight ?? 1)));
}

/** @param {Service} service @param {any[]} peers @returns {Element} */
function instancesCard(service, peers) {
  const rows = peers.length === 0 ? make('p', { class: 'empty' }, 'No instance is registered.')
    : table(['Instance', 'State', 'Reason', 'Machine', 'Address', '#Weight'],
            peers.map((peer) => instanceRow(peer, service)));
  const all = make('a', { href: `#peers?archetype=${encodeURIComponent(service.name)}` },
                   `List all ${count(sizeOf(service), 'instance')}`);
  return card('Instances', [muted(`${plain(instancesText(service))} available`)],
              countsList(service), rows,
              ...(peers.length === INSTANCES_MAX ? [make('p', { class: 'pages' }, all)] : []));
}

/** Lists the latest departures, and then any earlier ones that still count as lost.
 * @param {Service} service @returns {Element} */
function departuresCard({ departures = [], last_loss: last, losses = last ? [last] : [],
                          losses_total: total = 0 }) {
  const ids = new Set(departures.map(({ peer_id: id }) => id));
  const events = [...departures, ...losses.filter(({ peer_id: id }) => !ids.has(id))]
    .map(({ since, peer_id: id, cause, machine, lost = true }) => ({
      time: since, kind: lost ? 'bad' : undefined,
      title: phrase`${peerName(id)} ${lost ? 'was lost' : 'ended'}${
        machine ? phrase` on ${nodeName(machine)}` : ''}`,
      text: cause ? phrase`Cause: ${nameOf(cause)}.` : [] }));
  const crashes = total === 0 ? [] : [make('p', {}, 'Instances have crashed or been lost ',
                                           `${count(total, 'time')} since this node started.`)];
  return card('Recent departures', [], ...crashes,
              events.length ? eventList(events) : muted('None.'),
              make('p', { class: 'note' }, 'An instance that ends without a planned stop counts ',
                   'as lost for an hour, or until a new one takes its place.'));
}

/** @param {string} url the node's @param {Service} service @param {any[]} peers
 * @returns {import('./verdict.js').Advice} */
function serviceAdvice(url, { name, failing, last_loss: loss }, [first]) {
  const id = failing && first ? first.peer_id : loss?.peer_id;
  const words = id ? ['why'] : ['why', '--service'];
  return { title: 'Find out more', command: commandFor(url, words, [id ?? name]),
           text: id ? phrase`Show the history of ${peerName(id)}:`
             : phrase`Show this service in a terminal:` };
}

export const serviceView = {
  /** @param {string} name */
  async load(name) {
    const [service, peers] = await Promise.all([askService(name), askInstances(name)]);
    return { service, peers };
  },

  /** @param {import('./cluster.js').Cluster} cluster @param {string} name
   * @param {URLSearchParams} _query @param {{service: Service|null, peers: any[]}} data */
  draw({ status: { http: url } }, name, _query, { service, peers }) {
    const crumbs = make('p', { class: 'crumbs' }, make('a', { href: '#services' }, 'Services'),
                        ' / ', ...shown([nameOf(name)]));
    if (!service)
      return { title: name, nodes: [crumbs, headline({
        kind: 'gone', title: phrase`There is no service named ${nameOf(name)}.`,
        text: phrase`No peer has this archetype, and none is expected. It may have been retired.`,
      })] };
    const said = { kind: kindOf(service), title: serviceTitle(service),
                   text: serviceText(service), also: serviceProblems(service, peers) };
    return { title: name, nodes: [
      crumbs, headline(said, adviceBox(serviceAdvice(url, service, peers))),
      instancesCard(service, peers),
      make('div', { class: 'columns' }, actionsCard(serviceActions(url, service, peers[0])),
           departuresCard(service))] };
  },
};
