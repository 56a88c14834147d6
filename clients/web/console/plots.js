// SPDX-License-Identifier: Apache-2.0
/* plots.js - stacked areas and bars over time, as SVG */
import { draw } from '../pages/dom.js';

const PLOT_WIDTH = 1000; /* the SVG is stretched to the width of its container */
const BAR_GAP_MAX = 3;
const SAME_TIME_MS = 1000; /* a stopping node saves its sample and its last event a moment apart */

/** @typedef {{from: number, to: number}} Period milliseconds since 1970 */
/** @typedef {{left: number, right: number}} Slot the part of the axis that a sample covers, from 0
 * to 1 */

/** @param {Period[]} periods @param {number} from @param {number} to */
function overlapMs(periods, from, to) {
  return periods
    .reduce((sum, one) => sum + Math.max(0, Math.min(one.to, to) - Math.max(one.from, from)), 0);
}

/** Returns the period that each sample covers, and for how much of it the node was running. A
 * sample's time is its end. It begins where the one before it ends, unless the node was down then.
 * A node that restarts continues its sample, so an outage may also lie within one.
 * @param {number[]} ends @param {number} stepMs @param {(Period & {cause?: string})[]} outages
 * @returns {(Period & {runningMs: number})[]} */
export function periodsOf(ends, stepMs, outages) {
  const pauses = outages.filter(({ cause }) => cause === 'pause');
  const restarts = outages.filter(({ cause }) => cause !== 'pause');
  return ends.map((to, at) => {
    const before = ends[at - 1] ?? -Infinity;
    const longestMs = stepMs + overlapMs(pauses, before, to); /* a pause delays a sample's end */
    /* Samples end up to a few seconds late, which must not show as a gap. */
    let from = to - before < longestMs + stepMs / 10 ? before : to - longestMs;
    for (const outage of restarts)
      if (outage.from <= from + SAME_TIME_MS && outage.to <= to) from = Math.max(from, outage.to);
    return { from: Math.min(from, to - 1000), to,
             runningMs: Math.max(1000, to - from - overlapMs(outages, from, to)) };
  });
}

/** Stacks series on top of each other, and returns the lower and upper edge of each.
 * @param {number[][]} series @returns {{low: number[], high: number[]}[]} */
export function stacked(series) {
  let low = series[0]?.map(() => 0);
  return series.map((values) => {
    const band = { low, high: values.map((value, at) => low[at] + value) };
    low = band.high;
    return band;
  });
}

function mark(d, name, hue) {
  const path = draw('path', { d, class: name });
  path.style.setProperty('--hue', hue);
  return path;
}

const plotX = (share) => (share * PLOT_WIDTH).toFixed(1);

/** Draws one band of a stack.
 * @param {Slot[]} slots @param {{low: number[], high: number[]}} band */
export function area(slots, { low, high }, most, height, hue) {
  const y = (value) => (height - (value / most) * (height - 20)).toFixed(1);
  return mark(slots.map(({ left, right }, at) => (high[at] === low[at] ? ''
    : `M${plotX(left)} ${y(low[at])}V${y(high[at])}H${plotX(right)}V${y(low[at])}Z`)).join(''),
              'area', hue);
}

/** Draws bars that start at `base`. They share one <path>, because there may be hundreds.
 * @param {Slot[]} slots @param {number[]} values @param {number} most */
export function bars(slots, values, most, { base, height, hue }) {
  return mark(slots.map(({ left, right }, at) => {
    const width = (right - left) * PLOT_WIDTH;
    const rise = ((height * values[at]) / most).toFixed(1);
    return !values[at] ? '' : `M${plotX(left)} ${base}v${rise}h${
      Math.max(1, width - Math.min(BAR_GAP_MAX, width / 4)).toFixed(1)}V${base}Z`;
  }).join(''), 'bars', hue);
}

/** @param {number} height @param {string} label what a screen reader says */
export function plot(height, label, ...marks) {
  return draw('svg', { viewBox: `0 0 ${PLOT_WIDTH} ${height}`, height, preserveAspectRatio: 'none',
                       role: 'img', 'aria-label': label }, ...marks);
}
