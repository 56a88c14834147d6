// SPDX-License-Identifier: Apache-2.0
/* warning_list.js - shows the nodes' recent warnings and errors
 *
 * A warning about a state is shown until that state ends. Any other says that something has
 * happened, so warnings never change the overview's verdict. Each message has its next step. */
import { make } from '../pages/dom.js';
import { card, muted } from './parts.js';
import { nameOf, nodeName, phrase, shown, someOf } from './phrase.js';
import { repeatsProblem } from './problems.js';
import { count, duration } from '../pages/words.js';

/** @typedef {import('./problems.js').Problem} Problem */
/** @typedef {import('./warnings.js').Member} Member */
/** @typedef {import('./warnings.js').Warnings} Warnings */
/** @typedef {import('./cluster.js').Cluster} Cluster */
/** @typedef {import('./warnings.js').Warning & {key: string, names: string[], minutes: number}}
 * Sighting a warning, the nodes that have logged it, and how long ago the last one did */

/* Warnings whose cause is in the list of problems for as long as it lasts. */
const LISTED_EVENTS = ['service.problem', 'conflict.name', 'token.expiring', 'token.expired',
                       'deletions.quota'];

/** Returns true if the cluster shows that the cause of a warning is over. warnings.js has already
 * dropped those that the reporting node's own status refutes.
 * @param {Cluster} cluster @param {import('./warnings.js').Warning} warning @returns {boolean} */
export function isOver({ members, problemList }, warning) {
  const { event, fields = {} } = warning;
  const [, state] = /^member\.(suspect|unreachable|dead)$/.exec(event) ?? [];
  if (state)
    return !members.some((one) => one.id.startsWith(`${fields.id}`) && one.state === state);
  const { problems, complete, truncated } = problemList;
  return LISTED_EVENTS.includes(event) && Boolean(complete) && !truncated
    && !repeatsProblem(problems, '', warning);
}

/** Returns the warnings of these nodes, newest first. Nodes with the very same warning share an
 * item. The ages do not depend on any node's clock.
 * @param {Cluster} cluster @param {Member[]} members
 * @param {Problem[]} problems those that the page shows already @returns {Sighting[]} */
function sightingsOf(cluster, members, problems) {
  /** @type {Map<string, Sighting>} */
  const found = new Map();
  for (const member of members) {
    const { at, list = [] } = cluster.warnings.of(member);
    for (const warning of list) {
      if (isOver(cluster, warning) || repeatsProblem(problems, member.name, warning)) continue;
      const key = JSON.stringify([warning.event, warning.message, warning.fields]);
      const minutes = Math.floor(warning.age_seconds / 60 + Math.max(0, Date.now() - at) / 60000);
      const same = found.get(key) ?? { ...warning, key, names: [], minutes };
      same.names.push(member.name);
      same.minutes = Math.min(same.minutes, minutes);
      found.set(key, same);
    }
  }
  return [...found.values()].sort((a, b) => a.minutes - b.minutes || a.age_seconds - b.age_seconds);
}

/** @param {Sighting} sighting @param {boolean} namesNodes @returns {Element} */
function warningItem({ key, names, minutes, event, level, message, fields = {} }, namesNodes) {
  const details = Object.entries(fields).filter(([name, value]) => name !== 'repeated' || value)
    .flatMap(([name, value]) => [' ', make('code', {}, ...shown([nameOf(`${name}=${value}`)]))]);
  const [label, kind] = level === 'error' ? ['Error', 'is-bad'] : ['Warning', 'is-warn'];
  const subject = /^(member\.|conflict\.name)/.test(event) ? fields.name : fields.member;
  const reporters = someOf(names.map(nodeName), '#nodes');
  const where = subject === undefined ? phrase` on ${reporters}`
    : phrase` about ${nodeName(subject)}, reported by ${reporters}`;
  const text = message.replace('why NAME', () => `why ${subject ?? 'NAME'}`);
  return make('li', { 'data-key': key },
              muted(minutes === 0 ? 'just now' : `${duration(minutes * 60)} ago`),
              make('div', {},
                   make('p', {}, make('b', { class: kind }, label),
                        ...shown(phrase`${namesNodes || subject ? where : ''}: ${nameOf(text)}`)),
                   make('p', {}, make('code', {}, event), ...details)));
}

/** Names the nodes whose warnings are unknown, so that they do not seem to have none.
 * @param {Warnings} warnings @param {Member[]} members @returns {Element[]} */
function unknownNotes(warnings, members) {
  /** @type {Map<string, import('./phrase.js').Name[]>} */
  const byProblem = new Map();
  for (const member of members) {
    const { problem } = warnings.of(member);
    if (problem) byProblem.set(problem, [...byProblem.get(problem) ?? [], nodeName(member.name)]);
  }
  return [...byProblem].map(([problem, names]) => make('p', { class: 'note' },
    ...shown(phrase`Unknown for ${someOf(names, '#nodes')}: ${nameOf(problem)}.`)));
}

/** Returns true if one of these nodes has logged a warning in the last hour.
 * @param {Cluster} cluster @param {Member[]} members @param {Problem[]} problems
 * @returns {boolean} */
export function hasNewWarnings(cluster, members, problems) {
  return sightingsOf(cluster, members, problems).some(({ minutes }) => minutes < 60);
}

/** Creates a card with the newest warnings of these nodes.
 * @param {Cluster} cluster @param {Member[]} members @param {number} most
 * @param {Problem[]} problems @returns {Element} */
export function warningsCard(cluster, members, most = Infinity, problems = []) {
  const { warnings } = cluster;
  const all = sightingsOf(cluster, members, problems);
  const items = all.slice(0, most).map((one) => warningItem(one, members.length > 1));
  const isKnown = members.some((member) => warnings.of(member).list);
  const more = all.length - items.length;
  const made = card(
    'Recent warnings and errors',
    [muted('the latest of each event in 24 hours; the cause may be over')],
    items.length ? make('ol', { class: 'events warnings' }, ...items)
      : make('p', { class: 'muted' }, isKnown ? 'None.' : ''),
    ...(more ? [make('p', { class: 'note' }, make('a', { href: '#nodes' },
                                                  `Show ${count(more, 'older one')}`))] : []),
    ...unknownNotes(warnings, members));
  made.dataset.key = 'warnings';
  return made;
}
