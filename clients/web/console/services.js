// SPDX-License-Identifier: Apache-2.0
/* services.js - turns the services that are down or degraded into the overview's problems
 *
 * A service is an archetype, and the node computes its counts. Archetypes also serve as tags, so
 * one failing peer may affect many services. Those are reported together, as one problem. */
import { quoted } from './commands.js';
import { listed, nameOf, peerName, phrase } from './phrase.js';
import { count, moment, timeOf } from '../pages/words.js';

/** @typedef {import('./verdict.js').Finding} Finding */
/** @typedef {import('./phrase.js').Phrase} Phrase */
/** @typedef {{since: string, peer_id: string, cause?: string}} Loss */
/** @typedef {{name: string, status: string, healthy: number, unknown: number, failing: number,
 *   maintenance: number, lost?: number, last_loss?: Loss, outage?: Loss}} Service of
 *   GET /v1/services */
/** @typedef {{peers: any[], services: Service[]}} Unhealthy `peers` are the unhealthy ones,
 * including those in maintenance. There may be more than the page has loaded. */
/** @typedef {{service: Service, peers: any[], related: Service[]}} Problem `peers` cause it, and
 * `related` are the other services that they affect. */

const PROBLEMS_MAX = 5;
const NAMES_MAX = 5;
const SEVERITIES = ['down', 'degraded', 'maintenance'];

/** @param {Service} service @returns {number} */
function sizeOf({ healthy, unknown, failing, maintenance }) {
  return healthy + unknown + failing + maintenance;
}

/** Returns the latest loss, unless failing peers are the more urgent problem.
 * @param {Service} service @returns {Loss|undefined} */
function lossOf({ failing, outage, last_loss }) {
  return failing ? undefined : outage ?? last_loss;
}

/** @param {Loss} loss @returns {Phrase} */
export function lossText({ peer_id: id, since, cause }) {
  return phrase`${peerName(id)} was lost at ${moment(timeOf(since))}.${
    cause ? phrase` Cause: ${nameOf(cause)}.` : ''}`;
}

/** Returns the problems, the worst first. A service gets its own only if it has a peer that no
 * worse or smaller service accounts for, so a tag such as `prod` does not displace a real service.
 * @param {Unhealthy} unhealthy @returns {Problem[]} */
function problemsOf({ peers, services }) {
  /** @type {Map<string, any[]>} */
  const peersByName = new Map(services.map(({ name }) => [name, []]));
  for (const peer of peers)
    for (const name of peer.archetypes) peersByName.get(name)?.push(peer);
  /** @type {(service: Service) => any[]} */
  const causesOf = (service) => (lossOf(service) ? [lossOf(service)]
    : peersByName.get(service.name)?.filter((peer) => !service.failing || !peer.maintenance) ?? []);
  /** @type {(problem: Problem) => number} A peer usually lists its service before its tags. */
  const position = ({ service, peers: [first] }) => first?.archetypes?.indexOf(service.name) ?? 0;
  /** @type {Problem[]} */
  const candidates = services.filter(({ status }) => SEVERITIES.includes(status))
    .map((service) => ({ service, peers: causesOf(service), related: [] }))
    .sort((a, b) => SEVERITIES.indexOf(a.service.status) - SEVERITIES.indexOf(b.service.status)
      || sizeOf(a.service) - sizeOf(b.service) || position(a) - position(b));
  /** @type {Map<string, Problem>} */
  const byPeer = new Map();
  return candidates.filter((problem) => {
    const ids = problem.peers.map(({ peer_id: id }) => id);
    const fresh = ids.filter((id) => !byPeer.has(id));
    for (const id of fresh) byPeer.set(id, problem);
    if (fresh.length > 0 || ids.length === 0) return true;
    byPeer.get(ids[0])?.related.push(problem.service);
    return false;
  });
}

/** @param {Service[]} services @returns {Phrase} */
function serviceLinks(services) {
  const links = services.slice(0, NAMES_MAX)
    .map(({ name }) => nameOf(name, `#peers?archetype=${encodeURIComponent(name)}`));
  const more = services.length - links.length;
  return listed(more > 0 ? [...links, nameOf(`${more} more`, '#services')] : links);
}

/** @param {any} peer @returns {Phrase} */
function unhealthyText({ peer_id: id, health_reason: reason }) {
  const cause = reason?.replace(/^reported as unhealthy(: |$)/, '');
  return phrase`${peerName(id)} is unhealthy${cause ? phrase`: ${nameOf(cause)}` : ''}.`;
}

/** @param {Problem} problem @returns {Phrase} */
function causeOfProblem({ service, peers: [first] }) {
  const { failing, maintenance } = service;
  if (lossOf(service)) return lossText(first);
  if (!failing) return phrase`All peers are in maintenance, and receive no traffic.`;
  if (!first)
    return phrase`${count(failing, 'peer is', 'peers are')} unhealthy or on a dead node.`;
  const more = failing < 2 ? ''
    : ` ${count(failing - 1, 'other peer is', 'other peers are')} also unhealthy.`;
  const paused = !maintenance ? ''
    : ` ${count(maintenance, 'peer is', 'peers are')} in maintenance.`;
  return phrase`${unhealthyText(first)}${more}${paused}`;
}

/** @param {Problem} problem @param {string} node @returns {Finding['advice']} */
function adviceForProblem({ service, peers: [first] }, node) {
  const { name, status } = service;
  if (!first) return { title: 'Check the services', command: `${node} services` };
  if (status === 'maintenance' && first.maintenance_machine)
    return { title: 'End the maintenance', command: 'sudo aurora maintenance --machine off',
             text: phrase`When ${nameOf(first.maintenance_machine)} is ready again, run there:` };
  if (status === 'maintenance')
    return { title: 'End the maintenance', text: phrase`When the peer is ready again, run:`,
             command: `${node} maintenance ${quoted(first.peer_id)} off` };
  const note = lossOf(service)
    ? phrase`Start a new instance, or run ${nameOf(`aurora services --clear ${quoted(name)}`)}.`
    : status === 'down' ? undefined : phrase`In the meantime, traffic goes to the healthy peers.`;
  return { title: 'Check the service', text: phrase`Show the history of the unhealthy peer:`,
           command: `${node} why ${quoted(first.peer_id)}`, note };
}

/** @param {Problem} problem @param {string} node the start of a command @returns {Finding} */
function problemFinding(problem, node) {
  const { service, related } = problem;
  const isDegraded = service.status === 'degraded';
  const named = [service, ...related.filter(({ status }) => !isDegraded && status !== 'degraded')];
  const others = related.filter((one) => !named.includes(one));
  const { failing, lost = 0 } = service;
  const harm = [failing && count(failing, 'unhealthy peer'), lost && count(lost, 'lost peer')];
  return {
    kind: service.status === 'down' ? 'bad' : 'warn',
    title: phrase`${serviceLinks(named)} ${named.length > 1 ? 'have' : 'has'} ${isDegraded
      ? phrase`${harm.filter(Boolean).join(' and ')} out of ${sizeOf(service) + lost}`
      : 'no healthy peers'}.`,
    text: phrase`${causeOfProblem(problem)}${
      others.length ? phrase` This also affects ${serviceLinks(others)}.` : ''}`,
    advice: adviceForProblem(problem, node),
  };
}

/** Returns a finding for each problem, the worst first. Maintenance is planned, so it counts only
 * if it leaves a service without peers.
 * @param {import('./cluster.js').Cluster} cluster @returns {Finding[]} */
export function failingServices({ status, unhealthy }) {
  const advice = { title: 'Check the services',
                   text: phrase`${nameOf('List the services', '#services')}.` };
  const hasProblems = status.peers_unhealthy || status.services_down || status.services_with_losses;
  if (!unhealthy)
    return !hasProblems ? [] : [{
      kind: 'warn', text: phrase`Loading the details.`, advice,
      title: phrase`Some peers or services are unhealthy or in maintenance.` }];
  const node = `aurora --node ${quoted(status.http)}`;
  const problems = problemsOf(unhealthy);
  const found = problems.slice(0, PROBLEMS_MAX).map((problem) => problemFinding(problem, node));
  const more = problems.length - found.length;
  if (more > 0)
    found.push({ kind: 'warn', advice, text: advice.text,
                 title: phrase`${count(more, 'more service is', 'more services are')} affected.` });
  const untagged = unhealthy.peers.filter((peer) => !peer.archetypes.length && !peer.maintenance);
  if (untagged.length > 0)
    found.push({ kind: 'warn', text: unhealthyText(untagged[0]),
                 title: phrase`${count(untagged.length, 'peer without an archetype is',
                                       'peers without an archetype are')} unhealthy.`,
                 advice: { title: 'Check the peer',
                           command: `${node} why ${quoted(untagged[0].peer_id)}` } });
  return found;
}

/** Returns a sentence about the peers in maintenance, or nothing if there are none.
 * @param {import('./cluster.js').Cluster} cluster @returns {import('./phrase.js').Phrase} */
export function maintenanceNote({ unhealthy }) {
  const resting = unhealthy?.peers.filter(({ maintenance }) => maintenance) ?? [];
  if (resting.length === 0) return [];
  const who = resting.length <= 3 ? listed(resting.map(({ peer_id: id }) => peerName(id)))
    : [nameOf(count(resting.length, 'peer'), '#peers?state=unhealthy')];
  return phrase` ${who} ${resting.length === 1 ? 'is' : 'are'} in maintenance.`;
}
