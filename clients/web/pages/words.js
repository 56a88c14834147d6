// SPDX-License-Identifier: Apache-2.0
/* words.js - formats times, numbers and strings, and assigns colours to archetypes */

/* Colours that base.css defines for a light and a dark page. */
const HUES = Array.from({ length: 8 }, (_, at) => `var(--hue-${at})`);
const MUTED = 'var(--muted)';
/** @type {Map<string, string>} colours that are in use, by archetype */
const given = new Map();

function hashOf(text) {
  let hash = 0;
  for (const letter of text) hash = (Math.imul(hash, 31) + letter.codePointAt(0)) >>> 0;
  return hash;
}

/** Returns the colour of an archetype. It is derived from the name, so most archetypes have the
 * same colour on every page. If another archetype already has that colour, uses the next free one.
 * Archetypes share colours only if all are in use. */
export function hueOf(archetype) {
  if (!archetype) return MUTED;
  if (given.has(archetype)) return given.get(archetype);
  const taken = given.size < HUES.length ? new Set(given.values()) : new Set();
  let at = hashOf(archetype) % HUES.length;
  while (taken.has(HUES[at])) at = (at + 1) % HUES.length;
  given.set(archetype, HUES[at]);
  return HUES[at];
}

export function count(number, one, many = `${one}s`) {
  return `${number.toLocaleString('en')} ${number === 1 ? one : many}`;
}

/** @type {[number, string][]} */
const UNITS = [[86400, 'd'], [3600, 'h'], [60, 'min'], [1, 's']];

/** Formats a number of seconds using the two largest units: 75 becomes "1 min 15 s". */
export function duration(seconds) {
  let left = Math.max(0, Math.round(seconds));
  const parts = [];
  for (const [size, name] of UNITS) {
    const number = Math.floor(left / size);
    if (number > 0) parts.push(`${number} ${name}`);
    left -= number * size;
  }
  return parts.slice(0, 2).join(' ') || '0 s';
}

export function clock(date = new Date()) {
  return date.toTimeString().slice(0, 8);
}

/** Capitalises text and adds a full stop: "it is so" becomes "It is so." */
export function sentence(text) {
  return text && `${text[0].toUpperCase()}${text.slice(1)}.`;
}

/** Splits text at commas and newlines. Names may contain spaces: "a, b c" → ["a", "b c"] */
export function listOf(text, separator = /[,\n]/) {
  const words = text.split(separator).map((word) => word.trim());
  return [...new Set(words.filter((word) => word !== ''))];
}

/** Converts an error to a sentence for users. */
export function reasonOf(error) {
  if (error.code === 'unreachable') return `${error.endpoint} cannot be reached.`;
  const text = String(error.message ?? error);
  if (error.status === 401 && text.includes('access token'))
    return `${text}. Append #access_token=TOKEN to this page’s URL.`;
  return /[.!?]$/.test(text) ? text : `${text}.`;
}

/* Descriptions of the reasons why a peer is gone: those listed in docs/reference/http.md,
 * and the client's
 * own `not-in-snapshot`. */
const REASONS = {
  left: 'it deregistered', expired: 'its lease expired', 'home-dead': 'its home node went down',
  moved: 'it moved to another node', swept: 'its home node no longer lists it',
  'not-in-snapshot': 'it was removed while this page was disconnected',
};

/** Explains to users why a peer is gone. After a crash, `aurora run` deregisters its peer, so the
 * reason is `left`, and only `failed` distinguishes that from a planned stop. */
export function wentBecause(reason, checkFailed = false, failed = false) {
  if (failed) return 'it ended unexpectedly';
  if (checkFailed) return 'it expired after failing its health check';
  return REASONS[reason] ?? String(reason ?? 'the reason is unknown');
}

/** Converts a node's time to milliseconds since 1970. Nodes write UTC without a time zone.
 * @param {string} text */
export function timeOf(text) {
  return Date.parse(`${text}Z`);
}

/** Formats a time for people, in their time zone: "03:07", or "Dec 18, 03:07" if it was not today.
 * @param {number} ms since 1970 */
export function moment(ms, now = Date.now()) {
  const date = new Date(ms);
  const time = clock(date).slice(0, 5);
  if (date.toDateString() === new Date(now).toDateString()) return time;
  return `${date.toLocaleDateString('en', { month: 'short', day: 'numeric' })}, ${time}`;
}
