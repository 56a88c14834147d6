// SPDX-License-Identifier: Apache-2.0
/* token_form.js - the form in which users enter an access token. console.js handles its submit. */
import { make } from '../pages/dom.js';

/** The input has no name, so the token can never become part of a URL. Its pattern keeps out
 * characters that a request's header cannot contain.
 * @returns {Element} */
export function tokenForm() {
  return make('form', { class: 'token', id: 'token-form', 'data-key': 'token' },
              make('label', { class: 'field' }, make('span', {}, 'Access token'),
                   make('input', { id: 'token', type: 'password', autocomplete: 'off',
                                   pattern: '\\s*[!-~]*\\s*',
                                   title: 'The token, as printed by aurora token new' })),
              make('button', { class: 'main' }, 'Use token'));
}
