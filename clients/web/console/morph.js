// SPDX-License-Identifier: Apache-2.0
/* morph.js - updates a part of the page to match new elements, and keeps those that are the same
 *
 * So a view can always draw everything again, without losing the user's focus, selection and scroll
 * position. An element with the same `data-same` as before is skipped, including its children. */

/* Attributes that the user sets, such as by opening a <details> element. A redraw keeps them. */
const CHANGED_BY_USERS = new Set(['open']);

function isAlike(one, other) {
  return one.nodeName === other.nodeName && one.dataset?.key === other.dataset?.key;
}

function morphAttributes(from, to) {
  for (const { name, value } of to.attributes)
    if (from.getAttribute(name) === value) continue;
    else if (name === 'style') from.style.cssText = value; /* setAttribute would break the CSP */
    else from.setAttribute(name, value);
  for (const { name } of [...from.attributes])
    if (!to.hasAttribute(name) && !CHANGED_BY_USERS.has(name)) from.removeAttribute(name);
}

function morphNode(from, to) {
  if (from.nodeType === Node.TEXT_NODE) {
    if (from.data !== to.data) from.data = to.data;
    return;
  }
  if (to.dataset.same !== undefined && from.dataset.same === to.dataset.same) return;
  morphAttributes(from, to);
  morph(from, [...to.childNodes]);
}

/** Makes the content of `parent` look like these nodes. Keeps the elements that are the same.
 * @param {Element} parent @param {(Node|string)[]} nodes */
export function morph(parent, nodes) {
  let at = parent.firstChild;
  for (const wanted of nodes) {
    const node = typeof wanted === 'string' ? document.createTextNode(wanted) : wanted;
    let known = at;
    while (known && !isAlike(known, node)) known = known.nextSibling;
    if (!known) {
      parent.insertBefore(node, at);
      continue;
    }
    if (known !== at) parent.insertBefore(known, at);
    else at = at.nextSibling;
    morphNode(known, node);
  }
  while (at) {
    const next = at.nextSibling;
    at.remove();
    at = next;
  }
}
