// SPDX-License-Identifier: Apache-2.0
/* figure.js - draws the cluster's history on one time axis: peers, nodes, arrivals and departures,
 * requests
 *
 * The column on the right shows the values at the pointer, or the latest ones. */
import { byId, make, say } from '../pages/dom.js';
import { livesOf } from './lives.js';
import { card } from './parts.js';
import { nodeName, shown } from './phrase.js';
import { bars, line, plot } from './plots.js';
import { count, duration, hueOf, moment, timeOf } from '../pages/words.js';

const MINUTE_MS = 60000;
const HOUR_MS = 60 * MINUTE_MS;
/** @type {Record<string, {name: string, ms: number, tickMs: number}>} */
const RANGES = {
  hour: { name: '1 hour', ms: HOUR_MS, tickMs: 10 * MINUTE_MS },
  day: { name: '1 day', ms: 24 * HOUR_MS, tickMs: 3 * HOUR_MS },
  week: { name: '1 week', ms: 7 * 24 * HOUR_MS, tickMs: 24 * HOUR_MS },
};
const PEERS_PX = 168;
const BARS_PX = 54;
const LANES_MAX = 12;
const CURVES_MAX = 10;

/** State of the figure. `range` is a key of RANGES: until the user chooses one, the shortest that
 * contains all samples. `at` is the index of the sample whose values are shown, or -1 for the
 * latest. `began` is when the node started. */
const figure = { range: 'hour', isChosen: false, at: -1, version: '', seconds: 300, began: 0,
                 samples: /** @type {any[]} */ ([]) };

/* Returns the sample for each position on the axis, or null if the node was not running then. */
function samplesIn({ history: { seconds, samples } }, to) {
  const stepMs = seconds * 1000;
  const places = new Array(RANGES[figure.range].ms / stepMs).fill(null);
  for (const sample of samples) {
    const at = places.length - 1 - Math.round((to - timeOf(sample.time)) / stepMs);
    if (at >= 0) places[at] = sample;
  }
  return places;
}

function valuesOf(samples, valueOf) {
  return samples.map((sample) => sample && (valueOf(sample) ?? null));
}

function mostOf(...lists) {
  return Math.max(1, ...lists.flat().map((value) => value ?? 0));
}

function peersIn(name) {
  return (sample) => sample.archetypes.find((one) => one.name === name)?.peers;
}

/* Returns the archetypes to draw: first those of the latest sample, then those that had the most
 * peers in earlier samples. */
function archetypesIn(samples) {
  const earlier = samples.flatMap((sample) => sample?.archetypes ?? [])
    .sort((a, b) => b.peers - a.peers);
  const names = [...samples.at(-1)?.archetypes ?? [], ...earlier].map(({ name }) => name);
  return [...new Set(names)].slice(0, CURVES_MAX);
}

/* --- Rows ------------------------------------------------------------------------------------ */

function labelled(label, note) {
  return make('div', { class: 'label' }, label, make('span', {}, note));
}

function readout(...rows) {
  return make('ul', { class: 'now' }, ...rows.map(([label, key, hue]) => {
    const swatch = make('i');
    if (hue) swatch.style.setProperty('--hue', hue);
    return make('li', {}, ...(hue ? [swatch] : []), label, make('b', { 'data-of': key }));
  }));
}

function peersRow(samples) {
  const all = valuesOf(samples, ({ peers }) => peers);
  const names = archetypesIn(samples);
  const most = mostOf(all);
  const link = (name) => make('a', { href: `#peers?archetype=${encodeURIComponent(name)}` },
                              make('bdi', { class: 'id' }, name));
  const marks = names.flatMap((name) => line(valuesOf(samples, peersIn(name)), most, PEERS_PX,
                                             hueOf(name), true));
  return [
    labelled('Peers', 'by archetype'),
    make('div', { class: 'plot' }, plot(PEERS_PX, `${count(all.at(-1) ?? 0, 'peer')} now, at most ${
      most.toLocaleString('en')}`, ...line(all, most, PEERS_PX, 'var(--line-strong)'), ...marks),
         make('span', { class: 'most' }, most.toLocaleString('en'))),
    readout(['All', 'peers'],
            ...names.map((name) => [link(name), `archetype ${name}`, hueOf(name)])),
  ];
}

function lane(lives, from, to) {
  const place = (ms) => Math.min(1, Math.max(0, (ms - from) / (to - from))) * 100;
  return make('div', { class: 'lane' }, ...lives.filter((life) => life.to > from).map((life) => {
    const piece = make('i', { class: `state-${life.state}`,
                              title: `${life.state} since ${moment(life.from)}` });
    piece.style.left = `${place(life.from)}%`;
    piece.style.width = `${place(life.to) - place(life.from)}%`;
    return piece;
  }));
}

function stateOf({ state, epoch, since }) {
  const ms = state === 'alive' ? epoch * 1000 : timeOf(since);
  const kind = { alive: '', left: '', dead: 'is-bad' }[state] ?? 'is-warn';
  const [longest] = duration((Date.now() - ms) / 1000).match(/^\d+ \S+/);
  return make('li', { class: kind }, `${state === 'alive' ? 'up' : state} ${longest}`);
}

function nodesRow({ members, events }, from, to) {
  const some = members.slice(0, LANES_MAX);
  const lives = some.map((member) => livesOf(member, events, to));
  return [
    make('ul', { class: 'label names', 'aria-label': 'Nodes' },
         ...some.map(({ name }) => make('li', {}, ...shown([nodeName(name)])))),
    make('div', { class: 'plot lanes', 'aria-hidden': 'true' },
         ...lives.map((one) => lane(one, from, to))),
    make('ul', { class: 'now states', 'aria-label': 'Their states' },
         ...some.map(stateOf)),
  ];
}

function movesRow(samples, seconds) {
  const came = valuesOf(samples, (sample) => sample.came);
  const went = valuesOf(samples, (sample) => sample.went);
  const most = mostOf(came, went);
  const half = BARS_PX / 2;
  return [
    labelled('Came, went', `in ${duration(seconds)}`),
    make('div', { class: 'plot' }, plot(BARS_PX, 'Peers that came, and that went',
      bars(came, most, { base: half, height: 2 - half, hue: 'var(--accent)' }),
      bars(went, most, { base: half, height: half - 2, hue: 'var(--line-strong)' }))),
    readout(['came', 'came'], ['went', 'went']),
  ];
}

function requestsRow(samples) {
  const values = valuesOf(samples, ({ requests }) => requests);
  const refused = valuesOf(samples, (sample) => sample.refused);
  const place = { base: BARS_PX, height: 4 - BARS_PX };
  return [
    labelled('Requests', 'a second, here'),
    make('div', { class: 'plot' }, plot(BARS_PX, 'Requests a second, and those refused',
      bars(values, mostOf(values), { ...place, hue: 'var(--line-strong)' }),
      bars(refused, mostOf(values), { ...place, hue: 'var(--bad)' }))),
    readout(['answered', 'requests'], ['refused', 'refused']),
  ];
}

function workRow(samples) {
  const messages = valuesOf(samples, (sample) => sample.messages);
  const jobs = valuesOf(samples, (sample) => sample.jobs);
  const half = BARS_PX / 2;
  return [
    labelled('Messages, jobs', 'between peers'),
    make('div', { class: 'plot' }, plot(BARS_PX, 'Messages that arrived, and jobs that were done',
      bars(messages, mostOf(messages), { base: half, height: 2 - half, hue: 'var(--hue-3)' }),
      bars(jobs, mostOf(jobs), { base: half, height: half - 2, hue: 'var(--hue-1)' }))),
    readout(['messages', 'messages'], ['jobs', 'jobs']),
  ];
}

function axis(from, to) {
  const { tickMs } = RANGES[figure.range];
  const shift = new Date(to).getTimezoneOffset() * MINUTE_MS;
  const ticks = [];
  const end = to - (to - from) / 20; /* no ticks at the right end, where the label "now" is */
  for (let ms = Math.ceil((from - shift) / tickMs) * tickMs + shift; ms < end; ms += tickMs) {
    const date = new Date(ms);
    const tick = make('span', {}, tickMs < 24 * HOUR_MS ? date.toTimeString().slice(0, 5)
      : date.toLocaleDateString('en', { weekday: 'short' }));
    tick.style.left = `${(100 * (ms - from)) / (to - from)}%`;
    ticks.push(tick);
  }
  return make('div', { class: 'axis', 'aria-hidden': 'true' }, ...ticks,
              make('span', { id: 'axis-at' }, 'now'));
}

/* --- The whole ------------------------------------------------------------------------------- */

function rangeButtons() {
  return make('span', { class: 'ranges', role: 'group', 'aria-label': 'Time shown' },
              ...Object.entries(RANGES).map(([key, { name }]) => make('button', {
                type: 'button', 'data-range': key, 'aria-pressed': String(key === figure.range),
              }, name)));
}

/** Draws the figure. If nothing has changed, returns an empty element that morph() ignores.
 * @param {import('./cluster.js').Cluster} cluster */
export function drawFigure(cluster) {
  const { seconds, samples: known } = cluster.history;
  const last = known.at(-1)?.time ?? '';
  if (!figure.isChosen) figure.range = known.length * seconds * 1000 > HOUR_MS ? 'day' : 'hour';
  const states = cluster.members.map(({ name, state }) => `${name} ${state}`).join();
  const version = `${figure.range} ${last} ${cluster.events.length} ${states}`;
  if (version === figure.version && document.getElementById('scrub'))
    return make('section', { 'data-same': version });
  const to = last ? timeOf(last) : Date.now();
  const samples = samplesIn(cluster, to);
  const from = to - RANGES[figure.range].ms;
  const began = timeOf(cluster.status.started_at);
  Object.assign(figure, { version, samples, seconds, began });
  const whole = card('What the cluster did', [
    rangeButtons(),
    make('button', { type: 'button', class: 'quiet', id: 'save-csv' }, 'Save as CSV'),
  ], make('div', { class: 'time' }, ...peersRow(samples), ...nodesRow(cluster, from, to),
          ...movesRow(samples, figure.seconds), ...requestsRow(samples), ...workRow(samples),
          axis(from, to),
          make('input', { id: 'scrub', class: 'scrub', type: 'range', min: '0',
                          max: String(samples.length - 1), value: String(samples.length - 1),
                          'aria-label': 'Read the figures at another time' }),
          make('div', { class: 'cross', id: 'cross', hidden: '' })));
  whole.dataset.same = version;
  return whole;
}

/* --- Reading values off ---------------------------------------------------------------------- */

/* Returns how many seconds the sample covers. The latest one is incomplete, so it covers fewer. */
function secondsOf(sample) {
  const before = figure.samples[figure.samples.indexOf(sample) - 1];
  const ms = timeOf(sample.time) - (before ? timeOf(before.time) : figure.began);
  return Math.min(figure.seconds, Math.max(1, ms / 1000));
}

function valueOf(sample, key) {
  const name = key.replace(/^archetype /, '');
  if (name !== key) return peersIn(name)(sample)?.toLocaleString('en') ?? '–';
  if (key === 'requests' || key === 'refused')
    return (sample[key] / secondsOf(sample)).toFixed(1);
  return sample[key]?.toLocaleString('en') ?? '–';
}

/** Shows the values of one sample. @param {number} at its index, or -1 for the latest */
export function readFigure(at = figure.at) {
  const end = figure.samples.length - 1;
  const place = at < 0 || at >= end ? end : at;
  const sample = figure.samples[place];
  figure.at = place === end ? -1 : place;
  for (const element of document.querySelectorAll('[data-of]'))
    say(element, sample ? valueOf(sample, /** @type {any} */ (element).dataset.of) : '–');
  const share = place / end;
  const time = place === end ? 'now' : sample ? moment(timeOf(sample.time)) : 'no data';
  const input = byId('scrub');
  input.value = String(place);
  input.setAttribute('aria-valuetext', sample ? `${time}: ${count(sample.peers, 'peer')}` : time);
  say(byId('axis-at'), time);
  byId('axis-at').style.left = `${100 * share}%`;
  byId('cross').hidden = place === end;
  const axisBox = byId('axis-at').parentElement;
  byId('cross').style.left = `${axisBox.offsetLeft + share * axisBox.offsetWidth}px`;
  byId('cross').style.height = `${axisBox.offsetTop}px`;
}

/** Selects the range to show, and returns the length of its samples in seconds.
 * @param {string} range a key of RANGES */
export function chooseRange(range) {
  Object.assign(figure, { range, isChosen: true, at: -1 });
  return range === 'week' ? 3600 : 300;
}

/** Shows the values of the sample under the pointer. @param {PointerEvent} event */
export function pointFigure({ target, clientX, pointerType }) {
  const place = /** @type {Element} */ (target).closest?.('.time > .plot');
  if (!place || pointerType === 'touch') return;
  const box = place.getBoundingClientRect();
  readFigure(Math.round(((clientX - box.left) / box.width) * (figure.samples.length - 1)));
}

/** Returns the samples in view as lines of comma-separated values. */
export function csvOf() {
  const samples = figure.samples.filter((sample) => sample !== null);
  const archetypes = samples.flatMap((sample) => sample.archetypes);
  const names = [...new Set(archetypes.map(({ name }) => name))];
  const keys = ['time', 'peers', 'came', 'went', 'deaths', 'requests', 'refused', 'messages',
                'jobs', 'mean_ms'];
  /* Spreadsheets run cells that begin with one of these as a formula. */
  const cell = (name) => `"${name.replace(/^[=+\-@]/, "'$&").replaceAll('"', '""')}"`;
  return [[...keys, ...names.map(cell)].join(), ...samples.map((sample) => [
    ...keys.map((key) => sample[key] ?? ''), ...names.map((name) => peersIn(name)(sample) ?? ''),
  ].join())].join('\n');
}
