// SPDX-License-Identifier: Apache-2.0
/* morph.js - updates a part of the page to match new elements, and keeps those that are the same
 *
 * So a view can always draw everything again, without losing the user's focus, selection and scroll
 * position. An element with the same `data-same` as before is skipped, including its children. */

/* Attributes that the user sets, such as by opening a <details> element. A redraw keeps them. */
const CHANGED_BY_USERS = new Set(['open']);

/* Nodes with the same key stand for the same thing. A box is also known by its label and first
 * class, so that a new box above it does not take over its elements. */
function morphKey(node) {
  const isBox = node.nodeName === 'SECTION' || node.nodeName === 'DIV';
  const box = isBox ? `${node.classList[0]} ${node.getAttribute('aria-label')}` : '';
  return `${node.nodeName} ${node.dataset?.key ?? box}`;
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
  /** @type {Map<string, ChildNode[]>} */
  const unused = new Map();
  for (let child = parent.lastChild; child; child = child.previousSibling) {
    const key = morphKey(child);
    if (!unused.has(key)) unused.set(key, []);
    unused.get(key).push(child);
  }
  const pairs = nodes.map((wanted) => {
    const node = typeof wanted === 'string' ? document.createTextNode(wanted) : wanted;
    return [unused.get(morphKey(node))?.pop() ?? node, node];
  });
  for (const child of [...unused.values()].flat()) child.remove();
  /** @type {Node|null} */
  let at = parent.firstChild;
  for (const [child, node] of pairs) {
    /* Moving an element takes its focus away, so the others move around it. A form's field
     * named "contains" hides that method. */
    if (child === at || Node.prototype.contains.call(child, document.activeElement))
      at = child.nextSibling;
    else parent.insertBefore(child, at);
    if (child !== node) morphNode(child, node);
  }
}
