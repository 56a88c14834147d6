// SPDX-License-Identifier: Apache-2.0
/* token_form.js - the form in which users enter an access token */
import { offerToken } from '../pages/access.js';
import { make } from '../pages/dom.js';
import { inputField } from './parts.js';

/** What is wrong with the token that was entered last, if anything. */
let tokenError = '';

/** The input has no name, so the token can never become part of a URL.
 * @param {'read'|'admin'} permission what the token must allow @returns {Element} */
export function tokenForm(permission = 'read') {
  return make('form', { class: 'token', id: 'token-form', 'data-key': 'token',
                        'data-permission': permission },
              ...inputField('Access token', { id: 'token', type: 'password' }, tokenError),
              make('button', { class: 'main' }, 'Use token'));
}

/** Uses the entered token, or notes its error for the next drawing.
 * @param {HTMLFormElement} form */
export async function submitToken(form) {
  const input = /** @type {HTMLInputElement} */ (form.querySelector('input'));
  const permission = /** @type {'read'|'admin'} */ (form.dataset.permission);
  tokenError = await offerToken(input.value.trim(), permission);
  if (tokenError) input.select();
  else input.value = '';
}

export function clearTokenError() {
  tokenError = '';
}
