// SPDX-License-Identifier: Apache-2.0
/* access.js - a page's access token, for nodes that run with --access
 *
 * Users enter it in the console, or append `#access_token=...` to the page's URL, a part that
 * browsers never send to a server. The page removes the token from the address bar, and stores it
 * for this tab. A token replaces the stored one only after the node has accepted it. */
const KEPT = 'aurora.access-token';
const GIVEN = /([#&?])access_token=([^&]*)(&?)/;
const TOKEN_SHAPE = /^eyJ[\w-]+\.[\w-]+\.[\w-]+$/;
const TOKEN_CHECK_MS = 8000;

/** @returns {string|undefined} */
export function accessToken() {
  return sessionStorage.getItem(KEPT) ?? undefined;
}

/** Stores a token for this tab, and fires `tokenchange` on the window. @param {string} token */
function storeToken(token) {
  sessionStorage.setItem(KEPT, token);
  dispatchEvent(new Event('tokenchange'));
}

/** Returns true if a node has refused an operator's route because the token is public. A proxy may
 * have added that token, so the page cannot inspect it. */
export function isVisitorError(error) {
  return error?.status === 403 && /a public token cannot/.test(error.message);
}

/** @typedef {{status: number, message: string}} Refusal the status is 0 without an answer */

/** Asks the page's node whether a token has a permission. Returns null if so.
 * @param {string} token @param {'read'|'admin'} permission @returns {Promise<Refusal|null>} */
async function refusalOf(token, permission) {
  if (!TOKEN_SHAPE.test(token))
    return { status: 401, message: 'This is not a token, or it is incomplete. Paste all of it, ' +
                                   'without quotes.' };
  try {
    const response = await fetch(permission === 'admin' ? 'v1/usage' : 'v1/status', {
      headers: { Authorization: `Bearer ${token}` },
      signal: /** @type {any} */ (AbortSignal).timeout(TOKEN_CHECK_MS) });
    const { status } = response;
    if (response.ok) return null;
    const { error = `status ${status}` } = await response.json().catch(() => ({}));
    const what = [401, 403].includes(status) ? 'refused' : 'could not check';
    return { status,
             message: `The node ${what} this token: ${error.replace(/^access token: /, '')}.` };
  } catch {
    return { status: 0, message: 'The node did not respond, so the token could not be checked.' };
  }
}

/** Stores a token if it has this permission. Otherwise returns what is wrong with it.
 * @param {string} token @param {'read'|'admin'} permission @returns {Promise<string>} */
export async function offerToken(token, permission) {
  const refusal = await refusalOf(token, permission);
  if (!refusal) storeToken(token);
  return refusal?.message ?? '';
}

/** Removes the token from the URL at once. Then stores it, or returns what is wrong with it.
 * @returns {Promise<string>} */
export async function takeUrlToken() {
  const given = GIVEN.exec(location.hash);
  if (!given) return '';
  const token = new URLSearchParams(`token=${given[2]}`).get('token').trim();
  const rest = location.hash.replace(GIVEN, given[3] ? '$1' : '');
  history.replaceState(history.state, '', location.pathname + location.search + rest);
  /* With no token to lose, the page's first requests need not wait for the check. */
  if (!accessToken() && TOKEN_SHAPE.test(token)) storeToken(token);
  /* Where reading is open, only a request for administrators reveals an invalid token. */
  const [admin, read] = await Promise.all([refusalOf(token, 'admin'), refusalOf(token, 'read')]);
  const refusal = admin?.status === 401 ? admin : isVisitorError(read) ? null : read;
  if (token === accessToken()) return refusal?.status === 401 ? refusal.message : '';
  if (!refusal) storeToken(token);
  return refusal?.message ?? '';
}
