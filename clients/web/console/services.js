// SPDX-License-Identifier: Apache-2.0
/* services.js - describes the rows of GET /v1/services */
import { nameOf, peerName, phrase } from './phrase.js';
import { count, moment, timeOf } from '../pages/words.js';

/** @typedef {import('./phrase.js').Phrase} Phrase */
/** @typedef {{since: string, peer_id: string, cause?: string, machine?: string,
 *   lost?: boolean}} Loss */
/** @typedef {{name: string, status: string, healthy: number, unknown: number, failing: number,
 *   maintenance: number, lost?: number, last_loss?: Loss, outage?: Loss, losses?: Loss[],
 *   expected?: number, missing?: number, failure?: Loss, departures?: Loss[],
 *   losses_total?: number, loopback?: number,
 *   machines?: {peer_id: string, machine: string}[]}} Service */

const SEVERITIES = ['down', 'absent', 'degraded', 'maintenance', 'up'];

/** Returns the number of peers that count towards the expected number.
 * @param {Service} service @returns {number} */
export function activeOf({ healthy, unknown, loopback = 0 }) {
  return healthy + unknown - loopback;
}

/** @param {Service} service @returns {number} */
export function sizeOf(service) {
  return service.healthy + service.unknown + service.failing + service.maintenance;
}

/** Returns "2 of 3": the available instances, out of all listed and lost ones, or out of the
 * expected number if that is higher. @param {Service} service @returns {Phrase} */
export function instancesText(service) {
  const { expected = 0, lost = 0 } = service;
  return phrase`${activeOf(service)} of ${Math.max(expected, sizeOf(service) + lost)}`;
}

/** Returns the colour in which to show a service's status.
 * @param {Service} service @returns {'bad'|'warn'|'good'|'gone'} */
export function kindOf({ status, missing, loopback }) {
  if (status === 'absent') return !missing ? 'gone' : loopback ? 'warn' : 'bad';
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

/** @param {Service} service @returns {Phrase} */
export function loopbackText({ loopback = 0 }) {
  return phrase`${count(loopback, 'instance listens', 'instances listen')} only on loopback.`;
}

/** @param {Loss} loss @returns {Phrase} */
export function lossText({ peer_id: id, since, cause }) {
  return phrase`${peerName(id)} was lost at ${moment(timeOf(since))}.${
    cause ? phrase` Cause: ${nameOf(cause)}.` : ''}`;
}

/** @param {any} peer @returns {Phrase} */
export function unhealthyText({ peer_id: id, health_reason: reason }) {
  const cause = reason?.replace(/^reported as unhealthy(: |$)/, '');
  return phrase`${peerName(id)} is unhealthy${cause ? phrase`: ${nameOf(cause)}` : ''}.`;
}
