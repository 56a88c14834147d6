// SPDX-License-Identifier: Apache-2.0
/* figure.js - draws the cluster's history on one time axis: peers, nodes, arrivals and departures,
 * requests, pages and calls
 *
 * The column on the right shows the values at the pointer, or the latest ones. */
import { byId, make, say } from '../pages/dom.js';
import { livesOf } from './lives.js';
import { card } from './parts.js';
import { nodeName, serviceName, shown } from './phrase.js';
import { area, bars, periodsOf, plot, stacked } from './plots.js';
import { connectTime } from './site_counts.js';
import { clock, count, duration, hueOf, moment, timeOf } from '../pages/words.js';

const MINUTE_MS = 60000;
const HOUR_MS = 60 * MINUTE_MS;
/** The longest time that each button shows. The axis begins later if there is less data.
 * @type {Record<string, {name: string, ms: number}>} */
const RANGES = {
  hour: { name: '1 hour', ms: HOUR_MS },
  day: { name: '1 day', ms: 24 * HOUR_MS },
  week: { name: '1 week', ms: 7 * 24 * HOUR_MS },
};
const TICK_STEPS_MS = [5, 10, 30, 60, 180, 360, 720, 1440].map((minutes) => minutes * MINUTE_MS);
const TICKS_MAX = 8;
/* The axis has room for this many samples, or a new cluster's only one would fill the chart. */
const AXIS_SAMPLES_MIN = 3;
const OTHER_HUE = 'var(--line-strong)';
const PEERS_PX = 168;
const BARS_PX = 54;
const REQUESTS_PX = 78;
const LANES_MAX = 12;
const CURVES_MAX = 10;
/** The label, key and colour of each outcome of calls, from the bottom of the stack. */
const CALL_OUTCOMES = [['Failed', 'failed', 'var(--bad)'], ['Relayed', 'relayed', 'var(--hue-1)'],
                       ['Direct', 'direct', OTHER_HUE]];
const CALLS_PX = 104;

/** State of the figure. `range` is a key of RANGES: until the user chooses one, the shortest that
 * contains all samples. `at` is the index of the sample whose values are shown, or -1 for the
 * latest. `slots` has the place of each sample on the axis. */
const figure = { range: 'hour', isChosen: false, at: -1, version: '',
                 samples: /** @type {any[]} */ ([]),
                 slots: /** @type {import('./plots.js').Slot[]} */ ([]) };

/** Returns the samples of the last `rangeMs`, each with the period that it covers, and a time axis
 * that fits them.
 * @param {{seconds: number, samples: any[]}} history
 * @param {import('./plots.js').Period[]} outages @param {number} rangeMs */
export function fitted({ seconds, samples: all }, outages, rangeMs) {
  const periods = periodsOf(all.map(({ time }) => timeOf(time)), seconds * 1000, outages);
  const to = periods.at(-1)?.to ?? Date.now();
  const samples = all.map((sample, at) => ({ ...sample, ...periods[at] }))
    .filter((sample) => sample.to > to - rangeMs);
  const first = Math.min(samples[0]?.from ?? to, to - AXIS_SAMPLES_MIN * seconds * 1000);
  return { samples, to, from: Math.max(to - rangeMs, first) };
}

function valuesOf(samples, valueOf) {
  return samples.map((sample) => valueOf(sample) ?? 0);
}

/* The latest sample is shorter than the others, so only rates can be compared. */
function rateOf(sample, key) {
  return (1000 * (sample[key] ?? 0)) / sample.runningMs;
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
  const earlier = samples.flatMap((sample) => sample.archetypes)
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
  const series = names.map((name) => valuesOf(samples, peersIn(name)));
  /* A peer counts for each of its archetypes, so shrink the bands if they exceed the total. */
  const sums = all.map((_, at) => series.reduce((sum, values) => sum + values[at], 0));
  const fit = (value, at) => (sums[at] > all[at] ? (value * all[at]) / sums[at] : value);
  const rest = all.map((total, at) => Math.max(0, total - sums[at]));
  const bands = stacked([...series.map((values) => values.map(fit)), rest]);
  const most = mostOf(all);
  const link = (name) => make('a', { href: serviceName(name).to },
                              make('bdi', { class: 'id' }, name));
  const marks = bands.map((band, at) => area(figure.slots, band, most, PEERS_PX,
                                             at < names.length ? hueOf(names[at]) : OTHER_HUE));
  return [
    labelled('Peers', 'by archetype'),
    make('div', { class: 'plot' }, plot(PEERS_PX, `${count(all.at(-1) ?? 0, 'peer')} now, peak ${
      Math.max(0, ...all).toLocaleString('en')}`, ...marks),
         make('span', { class: 'most' }, most.toLocaleString('en'))),
    readout(['Total', 'peers'],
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
  const kind = { alive: '', dead: 'is-bad' }[state] ?? 'is-warn';
  const [longest] = duration((Date.now() - ms) / 1000).match(/^\d+ \S+/);
  return make('li', { class: kind }, `${state === 'alive' ? 'up' : state} ${longest}`);
}

function nodesRow({ members, events, outages }, from, to) {
  /* Failing nodes always get a lane. Those that have left may be many, such as replaced pods. */
  const present = members.filter(({ state }) => state !== 'left');
  const chosen = new Set([...present.filter(({ state }) => state !== 'alive'), ...present,
                          ...members]);
  const some = [...chosen].slice(0, LANES_MAX).sort((a, b) => a.name.localeCompare(b.name));
  const lives = some.map((member) => livesOf(member, events, to, outages));
  return [
    make('ul', { class: 'label names', 'aria-label': 'Nodes' },
         ...some.map(({ name }) => make('li', {}, ...shown([nodeName(name)])))),
    make('div', { class: 'plot lanes', 'aria-hidden': 'true' },
         ...lives.map((one) => lane(one, from, to))),
    make('ul', { class: 'now states', 'aria-label': 'Node states' },
         ...some.map(stateOf)),
  ];
}

function movesRow(samples, seconds) {
  const came = valuesOf(samples, (sample) => sample.came);
  const went = valuesOf(samples, (sample) => sample.went);
  const most = mostOf(came, went);
  const half = BARS_PX / 2;
  return [
    labelled('Peer changes', `per ${duration(seconds)}`),
    make('div', { class: 'plot' }, plot(BARS_PX, 'Peers added and removed',
      bars(figure.slots, came, most, { base: half, height: 2 - half, hue: 'var(--accent)' }),
      bars(figure.slots, went, most, { base: half, height: half - 2, hue: 'var(--line-strong)' }))),
    readout(['Added', 'came', 'var(--accent)'], ['Removed', 'went', OTHER_HUE]),
  ];
}

function requestsRow(samples) {
  const values = valuesOf(samples, (sample) => rateOf(sample, 'requests'));
  const refused = valuesOf(samples, (sample) => rateOf(sample, 'refused'));
  const unauthorized = valuesOf(samples, (sample) => rateOf(sample, 'unauthorized'));
  const both = refused.map((rate, at) => rate + unauthorized[at]);
  const most = mostOf(values, both);
  const place = { base: REQUESTS_PX, height: 4 - REQUESTS_PX };
  return [
    labelled('Requests', 'per second, this node'),
    make('div', { class: 'plot' }, plot(REQUESTS_PX,
      'Requests per second: total, over a limit, and with refused credentials',
      bars(figure.slots, values, most, { ...place, hue: 'var(--line-strong)' }),
      bars(figure.slots, both, most, { ...place, hue: 'var(--hue-4)' }),
      bars(figure.slots, refused, most, { ...place, hue: 'var(--bad)' }))),
    readout(['Total', 'requests', OTHER_HUE], ['Over a limit', 'refused', 'var(--bad)'],
            ['Denied (401, 403)', 'unauthorized', 'var(--hue-4)']),
  ];
}

function pagesRow(samples) {
  const pages = valuesOf(samples, (sample) => sample.pages);
  const peak = Math.max(0, ...pages).toLocaleString('en');
  return [
    labelled('Open pages', 'this node'),
    make('div', { class: 'plot' }, plot(BARS_PX, `Open pages, peak ${peak}`,
      area(figure.slots, stacked([pages])[0], mostOf(pages), BARS_PX, 'var(--accent)')),
         make('span', { class: 'most' }, peak)),
    readout(['Pages', 'pages', 'var(--accent)']),
  ];
}

function callsRow(samples, seconds) {
  const bands = stacked(CALL_OUTCOMES.map(([, key]) => (
    valuesOf(samples, ({ calls }) => calls?.[key]))));
  const most = mostOf(bands.at(-1).high);
  return [
    labelled('Calls', `per ${duration(seconds)}, this node`),
    make('div', { class: 'plot' }, plot(CALLS_PX, 'Direct, relayed and failed calls',
      ...bands.map((band, at) => area(figure.slots, band, most, CALLS_PX, CALL_OUTCOMES[at][2]))),
         make('span', { class: 'most' }, most.toLocaleString('en'))),
    readout(...[...CALL_OUTCOMES].reverse(), ['Median to connect', 'connect']),
  ];
}

function workRow(samples) {
  const messages = valuesOf(samples, (sample) => sample.messages);
  const jobs = valuesOf(samples, (sample) => sample.jobs);
  const half = BARS_PX / 2;
  return [
    labelled('Messages, jobs', 'sent via this node'),
    make('div', { class: 'plot' }, plot(BARS_PX, 'Messages delivered and jobs completed',
      bars(figure.slots, messages, mostOf(messages),
           { base: half, height: 2 - half, hue: 'var(--hue-3)' }),
      bars(figure.slots, jobs, mostOf(jobs),
           { base: half, height: half - 2, hue: 'var(--hue-1)' }))),
    readout(['Messages', 'messages', 'var(--hue-3)'], ['Jobs done', 'jobs', 'var(--hue-1)']),
  ];
}

function axis(from, to) {
  const tickMs = TICK_STEPS_MS.find((ms) => (to - from) / ms <= TICKS_MAX) ?? 24 * HOUR_MS;
  const shift = new Date(to).getTimezoneOffset() * MINUTE_MS;
  const ticks = [];
  const end = to - (to - from) / 10; /* no ticks at the right end, where the label "now" is */
  for (let ms = Math.ceil((from - shift) / tickMs) * tickMs + shift; ms < end; ms += tickMs) {
    const date = new Date(ms);
    const isTime = tickMs < 24 * HOUR_MS && (to - from <= 24 * HOUR_MS || date.getHours() > 0);
    const tick = make('span', {}, isTime ? clock(date).slice(0, 5)
      : date.toLocaleDateString('en', { weekday: 'short' }));
    tick.style.left = `${(100 * (ms - from)) / (to - from)}%`;
    ticks.push(tick);
  }
  return make('div', { class: 'axis', 'aria-hidden': 'true' }, ...ticks,
              make('span', { id: 'axis-at' }, 'now'));
}

/* --- The whole ------------------------------------------------------------------------------- */

function rangeButtons() {
  return make('span', { class: 'ranges', role: 'group', 'aria-label': 'Time range' },
              ...Object.entries(RANGES).map(([key, { name }]) => make('button', {
                type: 'button', 'data-range': key, 'aria-pressed': String(key === figure.range),
              }, name)));
}

/* If the events do not tell when this node began, its history begins with its latest start. */
function outagesFor({ outages, status }) {
  return outages.length > 0 ? outages : [{ from: -Infinity, to: timeOf(status.started_at) }];
}

/* morph() finds a card by its class and label, so the empty one must have both, too. */
function activityCard(version, beside, ...content) {
  const made = card('Activity', beside, ...content);
  made.dataset.same = version;
  return made;
}

/** Draws the figure. If nothing has changed, returns an empty card that morph() ignores.
 * @param {import('./cluster.js').Cluster} cluster */
export function drawFigure(cluster) {
  const { seconds } = cluster.history;
  /* Only the events tell how much time each sample covers. */
  const known = cluster.lacksEvents ? [] : cluster.history.samples;
  const last = known.at(-1)?.time ?? '';
  const { peers } = cluster.status;
  if (!figure.isChosen) figure.range = known.length * seconds * 1000 > HOUR_MS ? 'day' : 'hour';
  const states = cluster.members.map(({ name, state }) => `${name} ${state}`).join();
  const version = `${figure.range} ${last} ${peers} ${cluster.events.length} ${states}`;
  if (version === figure.version && document.getElementById('scrub'))
    return activityCard(version, []);
  const { samples, from, to } = fitted({ seconds, samples: known }, outagesFor(cluster),
                                       RANGES[figure.range].ms);
  /* The history is loaded less often than the status, which gives the headline its number. */
  if (samples.length > 0) samples.at(-1).peers = peers;
  const place = (ms) => Math.max(0, (ms - from) / (to - from));
  const slots = samples.map((sample) => ({ left: place(sample.from), right: place(sample.to) }));
  Object.assign(figure, { version, samples, slots });
  return activityCard(version, [
    rangeButtons(),
    make('button', { type: 'button', class: 'quiet', id: 'save-csv' }, 'Save as CSV'),
  ], make('div', { class: 'time' }, ...peersRow(samples), ...nodesRow(cluster, from, to),
          ...(known.some(({ calls }) => calls)
            ? [...pagesRow(samples), ...callsRow(samples, seconds)] : []),
          ...movesRow(samples, seconds), ...requestsRow(samples),
          ...(['jobs', 'messages'].every((name) => cluster.status.disabled.includes(name)) ? []
            : workRow(samples)),
          axis(from, to),
          make('input', { id: 'scrub', class: 'scrub', type: 'range',
                          /* With a single sample, this keeps the handle at "now". */
                          min: samples.length > 1 ? '0' : '-1',
                          max: String(Math.max(0, samples.length - 1)),
                          value: String(samples.length - 1),
                          'aria-label': 'Show the values at an earlier time' }),
          make('div', { class: 'cross', id: 'cross', hidden: '' })));
}

/* --- Reading values off ---------------------------------------------------------------------- */

function valueOf(sample, key) {
  const name = key.replace(/^archetype /, '');
  if (name !== key) return peersIn(name)(sample)?.toLocaleString('en') ?? '–';
  if (key === 'connect') return connectTime(sample.calls, 0.5);
  if (CALL_OUTCOMES.some(([, outcome]) => outcome === key))
    return (sample.calls?.[key] ?? 0).toLocaleString('en');
  if (['requests', 'refused', 'unauthorized'].includes(key) && key in sample)
    return rateOf(sample, key).toFixed(1);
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
  const share = place === end ? 1 : (figure.slots[place].left + figure.slots[place].right) / 2;
  const time = place === end ? 'now' : moment(sample.to);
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
  readFigure(figure.slots.findIndex(({ right }) => right >= (clientX - box.left) / box.width));
}

/** Returns the samples in view as lines of comma-separated values. */
export function csvOf() {
  const { samples } = figure;
  const archetypes = samples.flatMap((sample) => sample.archetypes);
  const names = [...new Set(archetypes.map(({ name }) => name))];
  const keys = ['time', 'peers', 'came', 'went', 'deaths', 'requests', 'refused', 'messages',
                'jobs', 'mean_ms', 'unauthorized'];
  if (samples.some(({ calls }) => calls)) keys.push('pages', 'direct', 'relayed', 'failed');
  /* Spreadsheets run cells that begin with one of these as a formula. */
  const cell = (name) => `"${name.replace(/^[=+\-@]/, "'$&").replaceAll('"', '""')}"`;
  return [[...keys, ...names.map(cell)].join(), ...samples.map((sample) => [
    ...keys.map((key) => sample[key] ?? sample.calls?.[key] ?? ''),
    ...names.map((name) => peersIn(name)(sample) ?? ''),
  ].join())].join('\n');
}
