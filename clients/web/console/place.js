// SPDX-License-Identifier: Apache-2.0
/* place.js - remembers the user's place in each entry of the history, for Back and Forward
 *
 * The browser cannot restore it, because a view is drawn only after its data has loaded. */

/** @typedef {{top: number, focus?: string, typed: [string, string][], open: boolean[]}} Place */

/** @type {Map<number, Place>} by the ID in the history entry's state */
const places = new Map();
/** The entry whose view is shown, or null while the next one loads.
 * @type {{id: number, url: string}|null} */
let shownEntry = null;

/** @param {string} selector @returns {any[]} */
function allInView(selector) {
  return [...document.querySelectorAll(`#view ${selector}`)];
}

/** Returns a selector that finds an element again in a later drawing of its view.
 * @param {Element} element @returns {string} */
function selectorOf(element) {
  const own = ['id', 'href', 'name', 'data-key', 'data-copy', 'data-range']
    .find((name) => element.hasAttribute(name));
  const row = element.parentElement?.closest('[data-key]');
  /** @type {(one: Element, name: string) => string} */
  const match = (one, name) => `[${name}="${CSS.escape(one.getAttribute(name) ?? '')}"]`;
  return `${row ? match(row, 'data-key') : ''} ${element.localName}${
    own ? match(element, own) : ''}`;
}

/* Runs after each action, because a navigation may move the focus and scroll before `hashchange`
 * fires. */
function notePlace() {
  if (shownEntry?.url !== location.href) return;
  if (!history.state) history.replaceState(shownEntry.id, ''); /* a link to this view clears it */
  const [focused] = allInView(':focus');
  places.set(shownEntry.id, {
    top: scrollY, focus: focused && selectorOf(focused),
    typed: allInView('.filter [name]').map(({ name, value }) => [name, value]),
    open: allInView('details').map(({ open }) => open) });
}

/** Call this when a filter is submitted, so that Back shows the fields that fit the old list. */
export function forgetTyped() {
  if (shownEntry) places.get(shownEntry.id)?.typed.splice(0);
}

/** Call this when the URL has changed. Returns a function to call once the new view is drawn.
 * @returns {() => void} */
export function enterPlace() {
  const entry = { id: history.state ?? Math.random(), url: location.href };
  const place = places.get(entry.id);
  history.replaceState(entry.id, '');
  shownEntry = null;
  return () => {
    if (place) restorePlace(place);
    else allInView('[aria-invalid]')[0]?.focus();
    shownEntry = entry;
  };
}

/** @param {Place} place */
function restorePlace({ top, focus, typed, open }) {
  for (const [name, value] of typed)
    for (const field of allInView(`.filter [name="${name}"]`)) field.value = value;
  allInView('details').forEach((details, at) => { details.open = open[at]; });
  if (focus) allInView(focus)[0]?.focus({ preventScroll: true });
  scrollTo(0, top);
}

for (const type of ['scroll', 'focusin', 'input', 'click', 'toggle'])
  addEventListener(type, notePlace, { capture: true, passive: true });
