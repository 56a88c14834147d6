// SPDX-License-Identifier: Apache-2.0
/* service_list.js - the view "Services": one row per archetype, with its peers by health */
import { ask } from './cluster.js';
import { make } from '../pages/dom.js';
import { card, muted, table } from './parts.js';
import { archetypeLinks } from './peers.js';
import { shown } from './phrase.js';
import { lossText } from './services.js';
import { count } from '../pages/words.js';

/** @typedef {import('./services.js').Service} Service */

/** @type {Record<string, string>} */
const STATUS_CLASSES = {
  down: 'is-bad', degraded: 'is-warn', maintenance: 'is-warn', up: 'is-good',
};

/** @param {Service} service @returns {Element} */
function serviceRow({ name, status, healthy, unknown, failing, maintenance, lost, last_loss }) {
  const note = last_loss ? lossText(last_loss) : [];
  return make('tr', { 'data-key': name },
              make('th', { scope: 'row' }, ...archetypeLinks([name])),
              make('td', { class: STATUS_CLASSES[status] }, status),
              ...[healthy, unknown, failing, maintenance, lost].map((peers) => (
                make('td', { class: 'number' }, peers ? peers.toLocaleString('en') : muted('0')))),
              make('td', {}, ...shown(note)));
}

export const servicesView = {
  load: () => ask('v1/services'),

  /** @param {unknown} _cluster @param {string} _id @param {URLSearchParams} _query
   * @param {{services: Service[], count: number}} list */
  draw(_cluster, _id, _query, { services, count: total }) {
    const part = services.length < total ? `${services.length.toLocaleString('en')} of ` : '';
    const rows = total === 0 ? make('p', { class: 'empty' }, 'No peer has an archetype yet.')
      : table(['Service', 'Status', '#Healthy', '#Unknown', '#Failing', '#Maintenance', '#Lost',
               'Last loss'],
              services.map(serviceRow));
    return { title: 'Services', nodes: [make('h1', { class: 'plain' }, 'Services'),
      card('Services by archetype', [muted(`${part}${count(total, 'service')}`)], rows,
           make('p', { class: 'muted' },
                'Unknown peers have no check result or health report.'))] };
  },
};
