// SPDX-License-Identifier: Apache-2.0
/* access.js - a page's access token, for nodes that run with --access
 *
 * Users enter it in the console, or append `#access_token=...` to the page's URL, a part that
 * browsers never send to a server. The page removes the token from the address bar, and stores it
 * for this tab. */
const KEPT = 'aurora.access-token';
const GIVEN = /[#&?]access_token=([^&]*)/;

/** Stores a token for this tab. An empty text removes the stored one. @param {string} token */
export function storeToken(token) {
  if (token) sessionStorage.setItem(KEPT, token);
  else sessionStorage.removeItem(KEPT);
}

/** @returns {string|undefined} */
export function accessToken() {
  const given = GIVEN.exec(location.hash);
  if (given) {
    sessionStorage.setItem(KEPT, decodeURIComponent(given[1]));
    const rest = location.hash.replace(GIVEN, '');
    history.replaceState(null, '', location.pathname + location.search + rest);
  }
  return sessionStorage.getItem(KEPT) ?? undefined;
}

/** Returns true if a node has refused an operator's route because the token is public. A proxy may
 * have added that token, so the page cannot inspect it. */
export function isVisitorError(error) {
  return error?.status === 403 && /a public token cannot/.test(error.message);
}
