// SPDX-License-Identifier: Apache-2.0
/* phrase.js - sentences that contain names, such as those of peers
 *
 * Anybody can choose a peer's name. So each name gets its own element, and can neither inject
 * markup nor reverse the text direction of the words around it. */
import { make } from '../pages/dom.js';

/** @typedef {{name: string, to: string|null, isTimer?: boolean}} Name `to`: link to the page about
 * it, or null */
/** @typedef {(string|Name)[]} Phrase */

/** @param {any} name @param {string|null} [to] @returns {Name} */
export function nameOf(name, to = null) {
  return { name: String(name), to };
}

/** @returns {Name} */
export function nodeName(name) {
  return nameOf(name, `#nodes/${encodeURIComponent(name)}`);
}

/** @returns {Name} */
export function peerName(id) {
  return nameOf(id, `#peers/${encodeURIComponent(id)}`);
}

/** @returns {Name} */
export function serviceName(name) {
  return nameOf(name, `#services/${encodeURIComponent(name)}`);
}

/** Marks a text that changes every second, so that screen readers do not announce each change.
 * @returns {Name} */
export function countdown(text) {
  return { name: text, to: null, isTimer: true };
}

/** Template tag: phrase`${nodeName(node)} died at ${time}.` Values may be phrases, too. A line
 * break in the template becomes a space.
 * @returns {Phrase} */
export function phrase(words, ...values) {
  const texts = words.map((word) => word.replace(/\n\s*/g, ' '));
  return texts.flatMap((word, at) => [word, ...(at < values.length ? [values[at]].flat() : [])])
    .map((part) => (typeof part === 'number' ? part.toLocaleString('en') : part))
    .filter((part) => part !== '');
}

/** Joins names as in "a, b and c". @param {Phrase} names @returns {Phrase} */
export function listed(names) {
  return names.flatMap((name, at) => (
    at === 0 ? [name] : [at === names.length - 1 ? ' and ' : ', ', name]));
}

const NAMES_MAX = 5;

/** Joins the first few names, and counts the rest in a link to `all`.
 * @param {Phrase} names @param {string} all @returns {Phrase} */
export function someOf(names, all) {
  const more = names.length - NAMES_MAX;
  return listed(more > 0 ? [...names.slice(0, NAMES_MAX), nameOf(`${more} more`, all)] : names);
}

/** Returns a phrase as plain text. @param {Phrase} parts */
export function plain(parts) {
  return parts.map((part) => (typeof part === 'string' ? part : part.name)).join('');
}

/** Returns a phrase as texts and elements. @param {Phrase} parts */
export function shown(parts) {
  return parts.map((part) => {
    if (typeof part === 'string') return part;
    if (part.isTimer) return make('span', { role: 'timer', 'aria-live': 'off' }, part.name);
    const name = make('bdi', { class: 'id' }, part.name);
    return part.to === null ? name : make('a', { href: part.to }, name);
  });
}
