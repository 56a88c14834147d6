// SPDX-License-Identifier: Apache-2.0
/* lives.js - derives from a node's events when it was alive */
import { timeOf } from '../pages/words.js';

/** @typedef {{from: number, to: number, state: string}} Life times in milliseconds since 1970 */

/** @type {Record<string, string>} the states that follow a node's events about itself */
const OWN_STATES = { 'node.left': 'left', 'node.paused': 'down', 'node.resumed': 'alive' };

/** Returns the periods that a node spent in each state, oldest first. Leaves out the times about
 * which nothing is known, and those in which the node that serves this page says that it was down.
 * @param {{id: string, name: string, state: string, since: string}} member @param {any[]} events
 * @param {import('./outages.js').Outage[]} outages of the node that serves this page
 * @returns {Life[]} */
export function livesOf(member, events, now = Date.now(), outages = []) {
  const changes = events
    .filter(({ node }) => node === member.name)
    .filter(({ event }) => event.startsWith('member.') || event in OWN_STATES)
    .filter(({ event }) => !/accused|conflict|maintenance/.test(event))
    .map(({ time, event, epoch }) => (
      { from: timeOf(time), state: OWN_STATES[event] ?? event.slice('member.'.length), epoch }));
  if (changes.length === 0)
    changes.push({ from: timeOf(member.since), state: member.state, epoch: undefined });
  return changes.map(({ from, state, epoch }, at) => {
    const next = changes[at + 1];
    const to = next?.from ?? now;
    /* If this run of the node was never seen to end, it ended while nobody here was watching. */
    const isUnseen = state === 'alive' && next?.state === 'alive' && next.epoch !== epoch;
    const outage = isUnseen && outages.filter((one) => one.from >= from && one.from < to).at(-1);
    return { from, state, to: outage ? outage.from : to };
  }).filter(({ state }) => state !== 'down');
}

/** Returns since when a node has been in its state. For a living node that is its start, or its
 * return if it was gone since. `member.since` is only a fallback, because it begins anew when the
 * node that reports it restarts.
 * @param {{name: string, state: string, epoch: number, since: string}} member
 * @param {any[]} events in any order */
export function stateBegan({ name, state, epoch, since }, events) {
  if (state !== 'alive') return timeOf(since);
  const timesOf = (pattern, after) => events
    .filter(({ node, event }) => node === name && pattern.test(event))
    .map(({ time }) => timeOf(time)).filter((ms) => ms > after);
  const gone = timesOf(/^member\.(dead|unreachable)$/, epoch * 1000);
  if (gone.length === 0) return epoch * 1000;
  return Math.min(timeOf(since), ...timesOf(/^member\.alive$/, Math.max(...gone)));
}
