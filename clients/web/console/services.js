// SPDX-License-Identifier: Apache-2.0
/* services.js - turns the services that lack healthy peers into the overview's problems
 *
 * A service is an archetype, and the node computes its counts. Archetypes also serve as tags, so
 * one failing peer may affect many services. Those are reported together, as one problem. */
import { commandFor } from './commands.js';
import { listed, nameOf, peerName, phrase, serviceName, someOf } from './phrase.js';
import { count, moment, timeOf } from '../pages/words.js';

/** @typedef {import('./verdict.js').Finding} Finding */
/** @typedef {import('./phrase.js').Phrase} Phrase */
/** @typedef {{since: string, peer_id: string, cause?: string}} Loss */
/** @typedef {{name: string, status: string, healthy: number, unknown: number, failing: number,
 *   maintenance: number, lost?: number, last_loss?: Loss, outage?: Loss, losses?: Loss[],
 *   expected?: number, missing?: number, failure?: Loss}} Service of GET /v1/services */
/** @typedef {{peers: any[], services: Service[]}} Unhealthy `peers` are the unhealthy ones,
 * including those in maintenance. There may be more than the page has loaded. */
/** @typedef {{service: Service, peers: any[], related: Service[]}} Problem `peers` cause it, and
 * `related` are the other services that they affect. */

const PROBLEMS_MAX = 5;
const SEVERITIES = ['down', 'absent', 'degraded', 'maintenance', 'up'];

/** Returns true if the counters of GET /v1/status show that the services are worth loading.
 * @param {Record<string, number|undefined>} status @returns {boolean} */
export function hasServiceProblems(status) {
  return Boolean(status.peers_unhealthy || status.services_down || status.services_with_losses
    || status.services_missing);
}

/** Returns the number of peers that count towards the expected number.
 * @param {Service} service @returns {number} */
export function activeOf({ healthy, unknown }) {
  return healthy + unknown;
}

/** @param {Service} service @returns {number} */
export function sizeOf(service) {
  return activeOf(service) + service.failing + service.maintenance;
}

/** A service that is up or absent has a problem only if it lacks expected peers.
 * @param {Service} service @returns {'bad'|'warn'|'good'|'gone'} */
export function kindOf({ status, missing }) {
  if (status === 'absent') return missing ? 'bad' : 'gone';
  if (status === 'up') return missing ? 'warn' : 'good';
  return status === 'down' ? 'bad' : 'warn';
}

/** Returns a number by which to sort services, the worst first. It is the same for all that have no
 * problem. @param {Service} service @returns {number} */
export function severityOf(service) {
  return ['bad', 'warn'].includes(kindOf(service)) ? SEVERITIES.indexOf(service.status)
    : SEVERITIES.length;
}

/** @param {Service} service @returns {Phrase} */
export function missingText({ missing = 0, expected = 0 }) {
  return phrase`${missing} of ${count(expected, 'expected instance')} ${
    missing === 1 ? 'is' : 'are'} missing.`;
}

/** Returns true if missing peers are the service's only problem.
 * @param {Service} service @returns {boolean} */
function isOnlyShort({ status }) {
  return status === 'up' || status === 'absent';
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
  const causesOf = (service) => (isOnlyShort(service) ? [] : lossOf(service) ? [lossOf(service)]
    : peersByName.get(service.name)?.filter((peer) => !service.failing || !peer.maintenance) ?? []);
  /** @type {(problem: Problem) => number} A peer usually lists its service before its tags. */
  const position = ({ service, peers: [first] }) => first?.archetypes?.indexOf(service.name) ?? 0;
  /** @type {Problem[]} */
  const candidates = services.filter((service) => severityOf(service) < SEVERITIES.length)
    .map((service) => ({ service, peers: causesOf(service), related: [] }))
    .sort((a, b) => severityOf(a.service) - severityOf(b.service)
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
  return someOf(services.map(({ name }) => serviceName(name)), '#services');
}

/** @param {any} peer @returns {Phrase} */
export function unhealthyText({ peer_id: id, health_reason: reason }) {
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

/** @param {Problem} problem @param {string} url @returns {Finding['advice']} */
function adviceForProblem({ service, peers: [first] }, url) {
  const { name, status } = service;
  if (!first) return { title: 'Check the services', command: commandFor(url, ['services']) };
  if (status === 'maintenance' && first.maintenance_machine)
    return { title: 'End the maintenance', command: 'sudo aurora maintenance --machine off',
             text: phrase`When ${nameOf(first.maintenance_machine)} is ready again, run there:` };
  if (status === 'maintenance')
    return { title: 'End the maintenance', text: phrase`When the peer is ready again, run:`,
             command: commandFor(url, ['maintenance'], [first.peer_id, 'off']) };
  const note = lossOf(service)
    ? phrase`Start a new instance, or run ${
      nameOf(commandFor(url, ['services', '--clear', name]))}.`
    : status === 'down' ? undefined : phrase`In the meantime, traffic goes to the healthy peers.`;
  return { title: 'Check the service', text: phrase`Show the history of the peer:`,
           command: commandFor(url, ['why'], [first.peer_id]), note };
}

/** @param {Service} service @param {string} url the node's @returns {Finding} */
function shortageFinding(service, url) {
  const { name, status, maintenance } = service;
  const isAbsent = status === 'absent';
  const text = phrase`${missingText(service)}${
    maintenance ? ` ${count(maintenance, 'peer is', 'peers are')} in maintenance.` : ''}`;
  return {
    kind: isAbsent ? 'bad' : 'warn', text,
    title: phrase`${serviceName(name)} has ${isAbsent ? 'no' : 'too few'} instances.`,
    advice: { title: isAbsent ? 'Start the service' : 'Restore the missing instances',
              text: isAbsent ? phrase`Or, if it is no longer needed, retire it:`
                : phrase`Or, if fewer are enough, lower the expected number:`,
              command: commandFor(url, ['services', ...isAbsent ? ['--retire', name]
                : ['--expect', `${name}=${activeOf(service)}`]]) },
  };
}

/** @param {Problem} problem @param {string} url the node's @returns {Finding} */
function problemFinding(problem, url) {
  const { service, related } = problem;
  if (isOnlyShort(service)) return shortageFinding(service, url);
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
      service.missing ? phrase` ${missingText(service)}` : ''}${
      others.length ? phrase` This also affects ${serviceLinks(others)}.` : ''}`,
    advice: adviceForProblem(problem, url),
  };
}

/** Returns a finding for each problem, the worst first. Maintenance is planned, so it counts only
 * if it leaves a service without peers.
 * @param {import('./cluster.js').Cluster} cluster @returns {Finding[]} */
export function failingServices({ status, unhealthy }) {
  const advice = { title: 'Check the services',
                   text: phrase`${nameOf('List the services', '#services')}.` };
  if (!unhealthy)
    return !hasServiceProblems(status) ? [] : [{
      kind: 'warn', text: phrase`Loading the details.`, advice,
      title: phrase`Some peers or services are unhealthy, missing or in maintenance.` }];
  const url = status.http;
  const problems = problemsOf(unhealthy);
  const found = problems.slice(0, PROBLEMS_MAX).map((problem) => problemFinding(problem, url));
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
                           command: commandFor(url, ['why'], [untagged[0].peer_id]) } });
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
