// SPDX-License-Identifier: Apache-2.0
/* parts.js - building blocks of the console's views, such as icons, headlines and tables */
import { draw, make } from '../pages/dom.js';
import { plain, shown } from './phrase.js';
import { clock, moment, timeOf } from '../pages/words.js';

/** @typedef {import('./phrase.js').Phrase} Phrase */

const SIGNS = {
  bad: [['M20 4 37 35H3Z', 'fill'], ['M20 15v10M20 29.5v.5', 'mark']],
  warn: [['M20 3 37 20 20 37 3 20Z', 'fill'], ['M20 12v10M20 27.500v.5', 'mark']],
  good: [['M20 3a17 17 0 1 0 .01 0Z', 'fill'], ['m12.500 20.500 5.200 5.200 10-11', 'mark']],
  gone: [['M20 4.500a15.500 15.500 0 1 0 .01 0Z', 'ring'], ['M13 20h14', 'ring']],
};

/** @param {string} kind `good`, `warn`, `bad`, or `gone` */
export function sign(kind) {
  return draw('svg', { viewBox: '0 0 40 40', class: `sign is-${kind}`, 'aria-hidden': 'true' },
              ...SIGNS[kind].map(([d, name]) => draw('path', { d, class: name })));
}

/** A command with a button that copies it. console.js handles the click. */
export function command(text) {
  /* An element of its own keeps an option such as --expect from being wrapped at a hyphen. */
  const parts = text.split(/(--[a-z-]+)/).map((part, at) => (
    at % 2 ? make('span', { class: 'option' }, part) : part));
  return make('div', { class: 'command' }, make('code', { tabindex: '0' }, ...parts),
              make('button', { type: 'button', 'data-copy': text }, 'Copy'));
}

/** Creates the box with advice beside a headline. @param {import('./verdict.js').Advice} advice */
export function adviceBox(advice) {
  const { title, text, command: line, note } = advice;
  return make('div', { class: 'todo' }, make('h2', {}, title),
              ...(text ? [make('p', {}, ...shown(text))] : []), ...(line ? [command(line)] : []),
              ...(note ? [make('p', { class: 'muted' }, ...shown(note))] : []));
}

/**
 * Creates the headline of a view, with a sentence below it, and the elements `beside` it.
 * @param {{kind: string, title: Phrase, text: Phrase, also?: {kind: string, text: Phrase}[],
 *   form?: Element}} said
 * @param {...Node} beside
 */
export function headline({ kind, title, text, also = [], form }, ...beside) {
  const items = also.map((one) => make('li', { class: `is-${one.kind}` }, ...shown(one.text)));
  return make('section', { class: 'verdict', role: 'status' }, sign(kind),
              make('div', {}, make('h1', {}, ...shown(title)), make('p', {}, ...shown(text)),
                   ...(form ? [form] : []),
                   ...(items.length ? [make('ul', { class: 'also' }, ...items)] : [])), ...beside);
}

/** A titled box. @param {string} title @param {(Node|string)[]} beside elements beside the title */
export function card(title, beside, ...content) {
  return make('section', { class: 'card', 'aria-label': title },
              make('div', { class: 'bar' }, make('h2', {}, title), ...beside), ...content);
}

export function muted(text) {
  return make('span', { class: 'muted' }, text);
}

/** @param {[string, (Node|string)[]][]} rows */
export function facts(rows) {
  return make('dl', { class: 'facts' }, ...rows.flatMap(([name, value]) => [
    make('dt', {}, name), make('dd', {}, ...value)]));
}

/** Creates a table. Phones show it as a list, with the column's heading beside each cell.
 * @param {string[]} heads a "#" at the beginning marks a column of numbers
 * @param {Element[]} rows @param {string} [name] a class for the table */
export function table(heads, rows, name) {
  for (const row of rows)
    [...row.children].forEach((cell, at) => cell.setAttribute(
      'data-title', heads[at].replace('#', '')));
  const cells = heads.map((head) => make('th', {
    scope: 'col', class: head[0] === '#' ? 'number' : null }, head.replace('#', '')));
  return make('div', { class: 'scrolls' }, make('table', { class: name }, make('thead', {},
    make('tr', {}, ...cells)), make('tbody', {}, ...rows)));
}

/** Creates a labelled input, followed by its error if it has one.
 * @param {string} label @param {Record<string, string>} attributes with an `id`
 * @param {Phrase|string} [error] @returns {Element[]} */
export function inputField(label, attributes, error) {
  const id = `${attributes.id}-error`;
  const input = make('input', {
    ...attributes, autocomplete: 'off', autocapitalize: 'none', spellcheck: 'false',
    ...(error ? { 'aria-invalid': 'true', 'aria-describedby': id } : {}) });
  return [make('label', { class: 'field' }, make('span', {}, label), input),
          ...(error ? [make('p', { class: 'wrong', id, role: 'alert' }, ...shown([error].flat()))]
            : [])];
}

/** Creates a field of filterForm(), with its value from the query.
 * @param {string} name @param {string} label @param {URLSearchParams} query
 * @param {Phrase|string} [error] */
export function textField(name, label, query, error, placeholder = 'any') {
  return inputField(label, { id: `filter-${name}`, name, value: query.get(name), placeholder },
                    error);
}

/** Like textField(), for one of several choices. @param {string[]} choices */
export function choiceField(name, label, query, choices) {
  const options = ['', ...choices].map((value) => make('option', {
    value, selected: value === (query.get(name) ?? '') ? '' : null }, value || 'any'));
  return make('label', { class: 'field' }, make('span', {}, label),
              make('select', { name }, ...options));
}

/** Creates a form that opens the view `to` with its fields as the query. console.js handles it. */
export function filterForm(to, query, ...fields) {
  /* morph() leaves the user's input in existing fields. Using the query as `data-key` makes it
   * replace the form when the query changes, so that the fields show the new values. */
  return make('form', { class: 'filter', 'data-to': to, 'data-key': `${to}?${query}` },
              ...fields.flat(), make('button', {}, 'Filter'));
}

/** Creates the links between the pages of a list. The node's cursors lead only forwards, so the
 * query keeps those of all earlier pages, and the last one selects the page.
 * @param {string} to the view @param {URLSearchParams} query
 * @param {string|null} next the cursor of the next page @returns {Element} */
export function pageLinks(to, query, next) {
  const trail = query.getAll('cursor');
  /** @type {(text: string, cursors: string[]) => Element} */
  const link = (text, cursors) => {
    const target = new URLSearchParams([...[...query].filter(([name]) => name !== 'cursor'),
                                        ...cursors.map((cursor) => ['cursor', cursor])]);
    return make('a', { href: `#${to}?${target}`.replace(/\?$/, ''), 'data-key': text }, text);
  };
  return make('p', { class: 'pages' },
              ...(trail.length ? [link('First page', []), link('Previous page', trail.slice(0, -1))]
                : []),
              ...(trail.length || next ? [muted(`Page ${trail.length + 1}`)] : []),
              ...(next ? [link('Next page', [...trail, next])] : []));
}

/** @param {{time: string, title: Phrase, text?: Phrase, kind?: string}[]} events newest first */
export function eventList(events) {
  return make('ol', { class: 'events' }, ...events.map(({ time, title, text = [], kind }) => {
    const ms = timeOf(time);
    const isToday = new Date(ms).toDateString() === new Date().toDateString();
    return make('li', { 'data-key': `${time} ${plain(title)}` },
                make('time', { datetime: `${time}Z` }, isToday ? clock(new Date(ms)) : moment(ms)),
                make('div', {}, make('p', { class: kind ? `is-${kind}` : null }, ...shown(title)),
                     ...(text.length ? [make('p', {}, ...shown(text))] : [])));
  }));
}
