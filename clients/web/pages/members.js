// SPDX-License-Identifier: Apache-2.0
/* members.js - reads GET /v1/members */

/** Marks the other members as unreachable if the node is cut off from the cluster. The node itself
 * still lists them as alive. `since` is the time when it was cut off, if that is known. */
export function heard(members, isCutOff, since = undefined) {
  return !isCutOff ? members : members.map((member) => (
    member.self || member.state !== 'alive' ? member
      : { ...member, state: 'unreachable', since: since ?? member.since }));
}

/** Returns true if a page may send requests to this URL. Browsers block HTTP requests from HTTPS
 * pages. */
export function mayAsk(url) {
  return /^https?:\/\//.test(url) && (location.protocol !== 'https:' || url.startsWith('https:'));
}

/** Returns whether a member can save its data: `ok`, `failing`, `none`, or undefined if that is not
 * known. Nodes report only `failing` to each other, so the page has to ask each of them.
 * @returns {string|undefined} */
export function storageOf({ status, others }, { self, id, storage }) {
  return self ? status.storage : storage ?? others.get(id)?.storage;
}
