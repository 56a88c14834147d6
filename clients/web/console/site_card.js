// SPDX-License-Identifier: Apache-2.0
/* site_card.js - the card "Pages and calls": what visitors experience on all nodes together
 *
 * Visitors can forge the counts of calls, so they never change the page's headline. */
import { make } from '../pages/dom.js';
import { card, muted, table } from './parts.js';
import { nodeName, shown } from './phrase.js';
import { callTotal, connectTime, percentText, suggestsBrokenRelay,
         sumCalls } from './site_counts.js';
import { count } from '../pages/words.js';

/** @typedef {import('./site_counts.js').CallCounts} CallCounts */
/** @typedef {import('./site_counts.js').SiteCounts & {id: string, name: string}} SiteNode */

const SITE_ROWS_MAX = 8;
const NEARLY_FULL = 0.8;
/** @type {Record<string, string>} */
const FAILURE_MEANINGS = {
  'no-path': '(no network path, direct or relayed)',
  timeout: '(not connected in time)',
  unavailable: '(the other peer was not available)',
  refused: '(the call was not allowed or accepted)',
  other: '(any other error)',
};

/** @param {number} value */
function numberCell(value) {
  return make('td', { class: 'number' }, value.toLocaleString('en'));
}

/** @param {SiteNode} node */
function fullness({ streams, limit }) {
  return streams / limit;
}

/** @param {string} label @param {string} value @param {string} note @param {boolean} [isWarning] */
function siteTile(label, value, note, isWarning = false) {
  return make('div', { class: isWarning ? 'is-warn' : null }, make('dt', {}, label),
              make('dd', {}, make('b', {}, value), make('span', {}, note)));
}

/** @param {SiteNode[]} nodes the fullest first @param {CallCounts} calls */
function siteTiles(nodes, calls) {
  const [fullest] = nodes;
  const total = callTotal(calls);
  const pages = nodes.reduce((sum, node) => sum + node.pages, 0);
  /** @param {string} label @param {number} number @param {boolean} [isWarning] */
  const share = (label, number, isWarning) => (
    siteTile(label, percentText(number, total), `${number.toLocaleString('en')} in the last hour`,
             isWarning));
  return make('dl', { class: 'tiles' },
    siteTile('Open pages', pages.toLocaleString('en'), `on ${count(nodes.length, 'node')}`),
    siteTile('Stream limit used', percentText(fullest.streams, fullest.limit),
             nodes.length > 1 ? `on ${fullest.name}, the fullest` : `on ${fullest.name}`,
             fullness(fullest) >= NEARLY_FULL),
    share('Direct calls', calls.direct), share('Relayed calls', calls.relayed),
    share('Failed calls', calls.failed, suggestsBrokenRelay(calls)),
    siteTile('Median time to connect', connectTime(calls, 0.5),
             `95% of calls: ${connectTime(calls, 0.95)}`));
}

/** @param {SiteNode} fullest @param {CallCounts} calls */
function siteHints(fullest, calls) {
  const hints = [];
  if (fullness(fullest) >= NEARLY_FULL)
    hints.push(make('p', { class: 'hint' }, ...shown([nodeName(fullest.name)]),
      ` is nearly full. It refuses further pages at ${count(fullest.limit, 'stream')}, `,
      'which is three quarters of ',
      make('code', {}, '--http-connections'), '. Raise that option, or add a node.'));
  if (suggestsBrokenRelay(calls))
    hints.push(make('p', { class: 'hint' },
      `${count(calls.reasons['no-path'], 'call')} found no network path, and ${
        calls.relayed === 0 ? 'none' : `only ${calls.relayed.toLocaleString('en')}`
      } used a relay. The TURN relay may be missing, down or blocked. Run the firewall test in `,
      make('a', { href: '#try' }, 'Try it'), ' from outside your network.'));
  return hints;
}

/** @param {SiteNode[]} nodes the fullest first */
function siteNodeTable(nodes) {
  const listed = nodes.slice(0, SITE_ROWS_MAX).sort((a, b) => a.name.localeCompare(b.name));
  const rows = listed.map(({ id, name, pages, streams, limit, hour }) => make('tr',
    { 'data-key': id }, make('th', { scope: 'row' }, ...shown([nodeName(name)])), numberCell(pages),
    make('td', { class: 'number' },
         `${streams.toLocaleString('en')} of ${limit.toLocaleString('en')}`),
    numberCell(hour?.direct ?? 0), numberCell(hour?.relayed ?? 0), numberCell(hour?.failed ?? 0)));
  const head = listed.length < nodes.length ? 'Fullest nodes' : 'Node';
  return table([head, '#Pages', '#Streams', '#Direct', '#Relayed', '#Failed'], rows);
}

/** Compares the last hour with the last day. @param {CallCounts} hour @param {CallCounts} day */
function siteCallTable(hour, day) {
  /** @param {(Node|string)[]} label @param {(calls: CallCounts) => number} valueIn */
  const row = (label, valueIn) => make('tr', {}, make('th', { scope: 'row' }, ...label),
                                       numberCell(valueIn(hour)), numberCell(valueIn(day)));
  const reasons = Object.keys(day.reasons).filter((reason) => day.reasons[reason] > 0);
  return table(['Outcome', '#Last hour', '#Last day'], [
    row(['Direct'], ({ direct }) => direct), row(['Relayed'], ({ relayed }) => relayed),
    ...reasons.map((reason) => row([`Failed: ${reason} `, muted(FAILURE_MEANINGS[reason] ?? '')],
                                   (calls) => calls.reasons[reason] ?? 0))]);
}

/** Returns the card, or none if no node has had a call in the last day.
 * @param {import('./cluster.js').Cluster} cluster */
export function siteCards({ members, warnings }) {
  const reports = members.filter(({ state }) => state !== 'left')
    .map((member) => ({ id: member.id, name: member.name, ...warnings.of(member) }));
  const nodes = reports.flatMap(({ id, name, site }) => (site ? [{ id, name, ...site }] : []))
    .sort((a, b) => fullness(b) - fullness(a));
  const day = sumCalls(nodes.map((node) => node.day));
  if (callTotal(day) === 0) return [];
  const hour = sumCalls(nodes.map((node) => node.hour));
  const missing = reports.filter(({ site }) => !site).map(({ name }) => name);
  const named = missing.length > SITE_ROWS_MAX ? count(missing.length, 'node') : missing.join(', ');
  return [card('Pages and calls', [muted('all nodes: pages now, and calls in the last hour')],
    siteTiles(nodes, hour), ...siteHints(nodes[0], hour),
    make('div', { class: 'halves' }, siteNodeTable(nodes), siteCallTable(hour, day)),
    make('p', { class: 'note' },
         ...(named ? [make('b', {}, `Not included: ${named} (no response, or an older release). `)]
           : []),
         'Each page uses a stream, as does any other WebSocket or event stream. Callers report ',
         'their own calls, so visitors can forge those counts. A node that crashes loses the ',
         'counts of its last minute.'))];
}
