// SPDX-License-Identifier: Apache-2.0
/* exact_json.js - parses and prints JSON without rounding numbers, such as 64-bit IDs
 *
 * JSON.rawJSON() would do this, but older browsers lack it. */

const JSON_LITERAL = /"(?:[^"\\]|\\.)*"|-?\d[\d.eE+-]*/g;
const MAY_ROUND = /[\d.]{16}|\d[eE][+-]?\d{3}/;
/* Begins a string that stands for a number. It is random, so that no real string does. */
const NUMBER_MARK = `number-${crypto.getRandomValues(new Uint32Array(4)).join('-')}:`;

/** A number that is printed as it was written. Arithmetic uses the nearest double. */
class ExactNumber extends Number {
  #digits;

  /** @param {string} digits */
  constructor(digits) {
    super(digits);
    this.#digits = digits;
  }

  toString() {
    return this.#digits;
  }

  toJSON() {
    return NUMBER_MARK + this.#digits;
  }
}

/** Like JSON.parse(). @param {string} text valid JSON @returns {any} */
export function parseExact(text) {
  const marked = text.replace(JSON_LITERAL, (literal) => (
    literal[0] !== '"' && MAY_ROUND.test(literal) && String(Number(literal)) !== literal
      ? `"${NUMBER_MARK}${literal}"` : literal));
  if (marked.length === text.length) return JSON.parse(text);
  return JSON.parse(marked, (_, value) => (
    typeof value === 'string' && value.startsWith(NUMBER_MARK)
      ? new ExactNumber(value.slice(NUMBER_MARK.length)) : value));
}

/** Like JSON.stringify(), for a result of parseExact().
 * @param {unknown} value @param {number} [indent] @returns {string} */
export function printExact(value, indent) {
  return JSON.stringify(value, null, indent)
    .replace(new RegExp(`"${NUMBER_MARK}([^"]*)"`, 'g'), '$1');
}
