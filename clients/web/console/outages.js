// SPDX-License-Identifier: Apache-2.0
/* outages.js - derives when the node that serves this page was not running
 *
 * A node cannot record its own death. It was down from the last thing that it recorded until its
 * next start. */
import { clock, duration, timeOf } from '../pages/words.js';

/** @typedef {import('./plots.js').Period & {cause: 'crash'|'stop'|'pause'}} Outage The first one
 * usually has no beginning, and ends with the node's earliest known start. */

/** Returns the node's outages, oldest first.
 * @param {string} name @param {any[]} events in the order in which the node recorded them
 * @param {{time: string}[]} samples
 * @param {{until: string}[]} groups events about peers
 * @returns {Outage[]} */
export function outagesOf(name, events, samples, groups = []) {
  const signs = [...events.filter(({ node }) => node === name), ...samples]
    .sort((a, b) => timeOf(a.time) - timeOf(b.time));
  const outages = /** @type {Outage[]} */ ([]);
  let from = -Infinity;
  let run = null;
  let hasLeft = false;
  let pausedAt = null;
  for (const sign of signs) {
    const { time, event, epoch } = sign;
    if (event === 'member.alive' && epoch !== run) {
      /* Events about others also show that the node ran, but only those that it recorded before
       * this start: it backdates a death that it learns of afterwards. The epoch is the start. */
      const recorded = [...events.slice(0, events.indexOf(sign)).map((one) => timeOf(one.time)),
                        ...groups.map(({ until }) => timeOf(until))];
      const startedAt = Math.min(timeOf(time), epoch * 1000);
      if (run !== null) from = Math.max(from, ...recorded.filter((ms) => ms < startedAt));
      outages.push({ from, to: timeOf(time), cause: hasLeft ? 'stop' : 'crash' });
      run = epoch;
      hasLeft = false;
    }
    if (event === 'node.resumed' && pausedAt !== null)
      outages.push({ from: pausedAt, to: timeOf(time), cause: 'pause' });
    if (event === 'node.paused' || event === 'node.resumed')
      pausedAt = event === 'node.paused' ? timeOf(time) : null;
    hasLeft ||= event === 'member.left' || event === 'node.left';
    from = timeOf(time);
  }
  return outages;
}

/** Returns the events, oldest first, with one for each crash.
 * @param {string} node @param {any[]} events @param {Outage[]} outages */
export function withOutages(node, events, outages) {
  const added = outages.filter(({ from, cause }) => from > -Infinity && cause === 'crash')
    .map(({ from, to }) => ({
      time: new Date(from + 1).toISOString().slice(0, -1), event: 'member.down', node,
      text: `it was not running for up to ${duration(Math.ceil((to - from) / 1000))}, until ${
        clock(new Date(to))}`,
    }));
  return [...events.filter(({ event }) => event !== 'node.stopped'), ...added]
    .sort((a, b) => timeOf(a.time) - timeOf(b.time));
}
