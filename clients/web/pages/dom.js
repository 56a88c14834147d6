// SPDX-License-Identifier: Apache-2.0
/* dom.js - helpers that create and update elements
 *
 * Data from peers and nodes is used only as text and attribute values, and never parsed as HTML, so
 * it cannot inject markup. */

const SVG = 'http://www.w3.org/2000/svg';

/**
 * Returns the element with this id, which must exist.
 * @returns {any}
 */
export function byId(id) {
  const element = document.getElementById(id);
  if (!element) throw new Error(`no element '${id}'`);
  return element;
}

function fill(element, attributes, children) {
  for (const [name, value] of Object.entries(attributes))
    if (value !== undefined && value !== null) element.setAttribute(name, value);
  for (const child of children) element.append(child);
  return element;
}

/** Creates an HTML element: make("span", { class: "tag" }, "text", otherElement) */
export function make(name, attributes = {}, ...children) {
  return fill(document.createElement(name), attributes, children);
}

export function draw(name, attributes = {}, ...children) {
  return fill(document.createElementNS(SVG, name), attributes, children);
}

/** Sets an element's text, unless it is unchanged. This avoids flicker and repeated announcements
 * by screen readers. */
export function say(element, text) {
  if (element.textContent !== text) element.textContent = text;
}

/** Sets an attribute, unless it is unchanged. In SVG, even setting the same value makes the browser
 * lay out and paint the element again. */
export function set(element, name, value) {
  if (element.getAttribute(name) !== String(value)) element.setAttribute(name, value);
}

/** Marks a button as unavailable. Unlike `disabled`, this keeps the focus on it, so its listener
 * must ignore clicks. @param {Element} button @param {boolean} isInactive */
export function setInactive(button, isInactive) {
  set(button, 'aria-disabled', isInactive);
}

/** Runs a button's action, and ignores further clicks until it ends.
 * @param {Element} button @param {() => Promise<void>} action */
export async function runExclusively(button, action) {
  if (button.getAttribute('aria-disabled') === 'true') return;
  setInactive(button, true);
  await action().finally(() => setInactive(button, false));
}

/** Creates a one-line text that is truncated if necessary. Its tooltip shows the whole text. */
export function clipped(text, ...classes) {
  return make('span', { class: ['clip', ...classes].join(' '), title: text }, text);
}

/** Changes the text of an element made by clipped(). */
export function put(element, text) {
  say(element, text);
  if (element.title !== text) element.title = text;
}

/** Shortens text in the middle, because ids may differ only at their end. */
export function shorten(text, length) {
  const letters = Array.from(text);
  const kept = Math.floor((length - 1) / 2);
  return letters.length <= length ? text
    : `${letters.slice(0, length - 1 - kept).join('')}…${letters.slice(-kept).join('')}`;
}

/** Updates the children of `parent` to match `items`. Reuses the elements of existing items, so
 * that they keep the focus and screen readers announce only new ones. */
export function reconcile(parent, items, keyOf, create, update) {
  const known = new Map(Array.from(parent.children, (child) => [child.dataset.key, child]));
  const wanted = new Set(items.map((item) => String(keyOf(item))));
  for (const [key, child] of known) if (!wanted.has(key)) child.remove();
  const focused = /** @type {HTMLElement} */ (document.activeElement);
  let at = parent.firstElementChild;
  for (const item of items) {
    const key = String(keyOf(item));
    const child = known.get(key) ?? create(item);
    child.dataset.key = key;
    update(child, item);
    if (child === at) at = at.nextElementSibling;
    else parent.insertBefore(child, at);
  }
  /* Moving an element takes its focus away. */
  if (focused !== document.activeElement) focused?.focus({ preventScroll: true });
}
