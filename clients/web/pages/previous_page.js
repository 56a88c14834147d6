// SPDX-License-Identifier: Apache-2.0
/* previous_page.js - adapts the console of release 1.11.0 to this release's module
 *
 * During a rolling upgrade, a load balancer can take the page from a node of one release, and the
 * module of the view "Try it" from a node of the other. */
import { byId, make } from './dom.js';

const ALERT = { class: 'wrong', role: 'alert' };
/** Each box's ID and attributes, and a selector for the element that follows it in console.html.
 * @type {[string, Record<string, string>, string][]} */
const BOXES = [
  ['talk-failure', ALERT, '#talk-lines'],
  ['talk-missed', { class: 'note', role: 'status' }, '#talk-lines'],
  ['talk-wrong', ALERT, '#talk .row'],
  ['where-trouble', { class: 'wrong' }, '#where .row'],
  ['ask-wrong', ALERT, '#ask-answer'],
];

export function adaptPreviousPage() {
  for (const [id, attributes, next] of BOXES)
    if (!document.getElementById(id))
      byId('try-view').querySelector(next).before(make('p', { id, ...attributes, hidden: '' }));
  /* This module sets only `aria-disabled` on these buttons. */
  for (const id of ['leave', 'beat-toggle', 'beat-now']) byId(id).disabled = false;
}
