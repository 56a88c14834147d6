// SPDX-License-Identifier: Apache-2.0
/* service_list.js - the view "Services": one row per archetype, with its peers by health */
import { askServices } from './cluster.js';
import { make } from '../pages/dom.js';
import { card, choiceField, filterForm, muted, table, textField } from './parts.js';
import { archetypeLinks } from './peers.js';
import { phrase, serviceName, shown } from './phrase.js';
import { activeOf, kindOf, lossText, missingText, severityOf, unhealthyText } from './services.js';
import { count } from '../pages/words.js';

/** @typedef {import('./services.js').Service} Service */

/** The choices of the filter "Status". @type {Record<string, (service: Service) => boolean>} */
const SERVICE_FILTERS = {
  'any problem': (service) => ['bad', 'warn'].includes(kindOf(service)),
  'missing instances': ({ missing = 0 }) => missing > 0,
  ...Object.fromEntries(['down', 'absent', 'degraded', 'maintenance', 'up'].map((wanted) => (
    [wanted, (/** @type {Service} */ { status }) => status === wanted]))),
};

/** Returns the services that match the filter, those with problems first. The name must contain
 * each of the filter's words, in any case.
 * @param {Service[]} services @param {URLSearchParams} query @returns {Service[]} */
export function filteredServices(services, query) {
  const words = (query.get('name') ?? '').toLowerCase().split(/\s+/);
  const status = query.get('status') ?? '';
  const hasStatus = Object.hasOwn(SERVICE_FILTERS, status) ? SERVICE_FILTERS[status] : () => true;
  return services.filter(({ name }) => words.every((word) => name.toLowerCase().includes(word)))
    .filter(hasStatus).sort((a, b) => severityOf(a) - severityOf(b));
}

/** @param {Service} service @returns {import('./phrase.js').Phrase} */
function problemText(service) {
  const { failure, last_loss: loss, missing } = service;
  const failing = failure
    && unhealthyText({ peer_id: failure.peer_id, health_reason: failure.cause });
  if (failing && loss) return phrase`${failing} ${lossText(loss)}`;
  return failing ?? (loss ? lossText(loss) : missing ? missingText(service) : []);
}

/** @param {Service} service @returns {Element} */
function serviceRow(service) {
  const { name, status, healthy, unknown, failing, maintenance, lost, expected, missing } = service;
  const kind = `is-${kindOf(service)}`;
  return make('tr', { 'data-key': name },
              make('th', { scope: 'row' }, ...archetypeLinks([name])),
              make('td', { class: `status ${kind}` }, status),
              ...[healthy, unknown, failing, maintenance, lost].map((peers) => (
                make('td', { class: peers ? 'number' : 'number zero' },
                     (peers ?? 0).toLocaleString('en')))),
              make('td', { class: `number ${missing ? kind : ''}` },
                   ...(expected ? shown(phrase`${activeOf(service)} of ${expected}`) : [])),
              make('td', { class: 'details' }, ...shown(problemText(service))));
}

/** The node limits its list, and the page filters only that. So say what may be left out.
 * @param {number} loaded @param {string|null} name @returns {Element} */
function cutNote(loaded, name) {
  return make('p', { class: 'note' }, ...shown(phrase`The node lists only the first ${loaded}
    services, and omits the healthiest. To see another one, ${name
    ? phrase`open it by its full name: ${serviceName(name)}` : 'search for its full name'}.`));
}

export const servicesView = {
  load: askServices,

  /** @param {unknown} _cluster @param {string} _id @param {URLSearchParams} query
   * @param {{services: Service[], count: number}} list */
  draw(_cluster, _id, query, { services, count: total }) {
    const found = filteredServices(services, query);
    const part = found.length < total ? `${found.length.toLocaleString('en')} of ` : '';
    const nothing = total === 0 ? 'No peer has an archetype yet.'
      : 'No services match this filter.';
    const rows = found.length === 0 ? make('p', { class: 'empty' }, nothing)
      : table(['Service', 'Status', '#Healthy', '#Unknown', '#Failing', '#Maintenance', '#Lost',
               '#Instances', 'Details'], found.map(serviceRow), 'services');
    const cut = services.length < total ? [cutNote(services.length, query.get('name'))] : [];
    return { title: 'Services', nodes: [make('h1', { class: 'plain' }, 'Services'),
      filterForm('services', query, textField('name', 'Part of a name', query),
                 choiceField('status', 'Status', query, Object.keys(SERVICE_FILTERS))),
      card('Services by archetype', [muted(`${part}${count(total, 'service')}`)], rows,
           ...cut,
           make('p', { class: 'note' }, 'Unknown peers have no check result or health report. ',
                'Instances compares the healthy and unknown peers with the expected number.'))] };
  },
};
