// SPDX-License-Identifier: Apache-2.0
/* stays.js - draws a bar that shows when a peer was registered at which node */
import { make } from '../pages/dom.js';
import { card, muted } from './parts.js';
import { nameOf, phrase, plain, shown } from './phrase.js';
import { moment, timeOf, wentBecause } from '../pages/words.js';

const SPAN_MS = 24 * 3600000;
const STAYS_MAX = 40;

/** @typedef {{from: number, to: number, home: string|null, reason?: string, checkFailed?: boolean,
 *   failed?: boolean}} Stay `home` is null while the peer was not registered; the last three fields
 * say why. Times are milliseconds since 1970. */

/** Returns at which nodes a peer was registered during the last day, oldest first. Nothing is known
 * about the time before the first event.
 * @param {any[]} events of GET /v1/why, oldest first @returns {Stay[]} */
export function staysOf(events, now = Date.now()) {
  const stays = /** @type {Stay[]} */ ([]);
  for (const { time, event, home: node, reason, check_failed: checkFailed, failed } of events) {
    if (!/^peer\.(up|update|down)$/.test(event)) continue;
    const home = event === 'peer.down' ? null : node;
    const last = stays.at(-1);
    /* A server can crash during its stop, when its peer has already deregistered. */
    if (last?.home === home && (!failed || last.failed)) continue;
    const from = Math.min(timeOf(time), now); /* the node's clock may be ahead of ours */
    if (last) last.to = from;
    stays.push({ from, to: now, home, reason, checkFailed, failed });
  }
  return stays.filter(({ to }) => to > now - SPAN_MS).slice(-STAYS_MAX);
}

/** @param {Stay} stay */
function stayText({ from, to, home, reason, checkFailed, failed }, isLast) {
  const when = isLast ? `since ${moment(from)}` : `from ${moment(from)} to ${moment(to)}`;
  return home === null ? phrase`offline ${when}: ${wentBecause(reason, checkFailed, failed)}`
    : phrase`on ${nameOf(home)} ${when}`;
}

/** Nodes keep no history of a peer's health, so only the current stay has its colour.
 * @param {Stay[]} stays @param {(string|null)[]} state of peerState(), if the peer is registered */
export function staysCard(stays, [state, severity], now = Date.now()) {
  const items = stays.map((stay, at) => {
    const isLast = at === stays.length - 1;
    const hasProblem = isLast && stay.home !== null && severity && severity !== 'is-good';
    const text = phrase`${stayText(stay, isLast)}${
      hasProblem ? `, now ${state === 'maintenance' ? 'in maintenance' : state}` : ''}`;
    const kind = stay.home === null ? `is-away${stay.failed ? ' is-bad' : ''}`
      : isLast ? `is-now${hasProblem ? ` ${severity}` : ''}` : null;
    const item = make('li', { class: kind, title: plain(text) }, make('span', {}, ...shown(text)));
    const seconds = (stay.to - Math.max(stay.from, now - SPAN_MS)) / 1000;
    item.style.flexGrow = String(Math.max(1, Math.round(seconds)));
    return item;
  });
  return card('Registration timeline', [muted('last 24 hours, as seen by this node')],
              make('ol', { class: 'stays' }, ...items));
}
