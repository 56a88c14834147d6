// SPDX-License-Identifier: Apache-2.0
/* form_error.js - shows a form's error where the user acted, for as long as it applies */
import { isNodeFault } from '../src/base/error.js';
import { byId, say } from './dom.js';
import { duration, reasonOf } from './words.js';

/** Converts an error to a sentence. The client counts in milliseconds, and this page in seconds.
 * @param {any} error */
export function explain(error) {
  return reasonOf(error).replace(/\b(\d+) ms\b/g, (_, ms) => duration(Math.ceil(ms / 1000)));
}

/** Rewrites the client's "port: must be ..." for the field with this label.
 * @param {any} error @param {string} label */
export function explainField(error, label) {
  return explain(error).replace(/^[\w[\]]+: /, `${label} `).replace(/; ed25519:.*/, '.');
}

export class FormError {
  #box;
  #home = document.createComment('');
  /** @type {HTMLElement | null} */
  #input = null;
  #isOutage = false;

  /** @param {string} id the element for the text
   * @param {import('./session.js').Session} session */
  constructor(id, session) {
    this.#box = byId(id);
    this.#box.before(this.#home);
    this.#box.closest('form').addEventListener('input', (/** @type {Event} */ { target }) => {
      if (target === this.#input || (!this.#input && !this.#isOutage)) this.clear();
    });
    session.on('recovered', () => this.#isOutage && this.clear());
  }

  /** Shows a text until the user corrects the field, or the nodes respond again.
   * @param {string} text
   * @param {{field?: string, error?: any}} [cause] `field`: the id of the input to correct */
  show(text, cause = {}) {
    const { field, error } = cause;
    this.clear();
    this.#isOutage = Boolean(error && isNodeFault(error));
    say(this.#box, text);
    this.#box.hidden = false;
    if (!field) return;
    const input = this.#input = byId(field);
    (input.closest('.line') ?? input.closest('.field')).after(this.#box);
    input.setAttribute('aria-invalid', 'true');
    input.setAttribute('aria-describedby', this.#box.id);
    input.focus();
    this.#box.scrollIntoView({ block: 'nearest' });
  }

  clear() {
    this.#input?.removeAttribute('aria-invalid');
    this.#input?.removeAttribute('aria-describedby');
    this.#input = null;
    this.#isOutage = false;
    this.#box.hidden = true;
    say(this.#box, '');
    this.#home.after(this.#box);
  }
}
