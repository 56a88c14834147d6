// SPDX-License-Identifier: Apache-2.0
/* plots.js - lines, areas and bars over time, as SVG */
import { draw } from '../pages/dom.js';

const PLOT_WIDTH = 1000; /* the SVG is stretched to the width of its container */

/** @typedef {(number|null)[]} Values one for each position on the axis; null if unknown */

/* Splits values at the gaps. In each part, `at` is the index of its first value. */
function runsOf(values) {
  const runs = [];
  values.forEach((value, at) => {
    if (value === null) return;
    if (at === 0 || values[at - 1] === null) runs.push({ at, values: [] });
    runs.at(-1).values.push(value);
  });
  return runs;
}

/** @param {Values} values @param {number} most @param {number} height */
export function line(values, most, height, hue, isFilled = false) {
  const step = PLOT_WIDTH / Math.max(1, values.length - 1);
  const y = (value) => (height - 1 - (value / (most || 1)) * (height - 8)).toFixed(1);
  const runs = runsOf(values).map((run) => {
    const point = (value, at) => `${(at * step).toFixed(1)} ${y(value)}`;
    const points = run.values.map((value, i) => point(value, run.at + i));
    /* Draw an isolated value as a short line, since a path with one point would be invisible. */
    return points.length > 1 ? points : [point(run.values[0], run.at - 0.7), ...points];
  });
  const path = runs.map((points) => `M${points.join('L')}`).join('');
  const ground = runs.map((points) => `M${points[0].split(' ')[0]} ${height}L${points.join('L')}L${
    points.at(-1).split(' ')[0]} ${height}Z`).join('');
  const marks = [draw('path', { d: path, class: 'line' })];
  if (isFilled) marks.unshift(draw('path', { d: ground, class: 'area' }));
  for (const mark of marks) mark.style.setProperty('--hue', hue);
  return marks;
}

/** Draws bars that start at `base`. They share one <path>, because there may be hundreds.
 * @param {Values} values @param {number} most */
export function bars(values, most, { base, height, hue }) {
  const step = PLOT_WIDTH / values.length;
  const d = values.map((value, at) => (value ? `M${(at * step).toFixed(1)} ${base}v${
    ((height * value) / most).toFixed(1)}h${(step * 0.74).toFixed(1)}V${base}Z` : '')).join('');
  const mark = draw('path', { d, class: 'bars' });
  mark.style.setProperty('--hue', hue);
  return mark;
}

/** @param {number} height @param {string} label what a screen reader says */
export function plot(height, label, ...marks) {
  return draw('svg', { viewBox: `0 0 ${PLOT_WIDTH} ${height}`, height, preserveAspectRatio: 'none',
                       role: 'img', 'aria-label': label }, ...marks);
}
