// SPDX-License-Identifier: Apache-2.0
/* log.js - a list of events, newest last */
import { make } from './dom.js';
import { clock, count } from './words.js';

export const LINES_MAX = 200;
const BURST_LINES = 12; /* maximum number of lines per second; further events are only counted */
const BOTTOM_PX = 30;

/** @param {string} text @param {string} kind @returns {HTMLElement} */
export function lineOf(text, kind) {
  return make('div', { class: kind && `is-${kind}` },
              make('time', {}, clock()), make('span', {}, text));
}

/** Returns true unless the user has scrolled back. @param {Element} list */
export function isAtEnd({ scrollHeight, scrollTop, clientHeight }) {
  return scrollHeight - scrollTop - clientHeight < BOTTOM_PX;
}

export class Log {
  #list;
  #second = 0;
  #shown = 0;
  #hidden = 0;
  /** @type {HTMLElement[]} lines that are not in the page yet */
  #waiting = [];
  #onAdd;
  /* True if the user can see the list. Only then is its scroll position read, since that makes the
   * browser lay out the page. */
  #isInView = false;
  #isAtEnd = true;

  /** @param {HTMLElement} list @param {() => void} onAdd must lead to a call of flush() */
  constructor(list, onAdd) {
    this.#list = list;
    this.#onAdd = onAdd;
    new IntersectionObserver((entries) => {
      this.#isInView = entries.at(-1).isIntersecting;
      this.#followEnd();
    }).observe(list);
  }

  /** @param {string} text @param {'good'|'warn'|'bad'|''} [kind] */
  add(text, kind = '') {
    if (this.#isTooMuch()) return;
    this.#waiting.push(lineOf(text, kind));
    if (this.#waiting.length > LINES_MAX) this.#waiting.shift();
    this.#onAdd();
  }

  /** Shows the new lines. The page calls this when it draws anyway, which saves a repaint. */
  flush() {
    if (this.#waiting.length === 0) return;
    if (this.#isInView) this.#isAtEnd = isAtEnd(this.#list);
    this.#list.append(...this.#waiting.splice(0));
    while (this.#list.childElementCount > LINES_MAX) this.#list.firstElementChild.remove();
    this.#followEnd();
  }

  #followEnd() {
    if (this.#isInView && this.#isAtEnd) this.#list.scrollTop = this.#list.scrollHeight;
  }

  clear() {
    this.#waiting = [];
    this.#list.replaceChildren();
  }

  #isTooMuch() {
    const second = Math.floor(Date.now() / 1000);
    if (second !== this.#second) {
      const hidden = this.#hidden;
      this.#second = second;
      this.#shown = this.#hidden = 0;
      if (hidden > 0) this.add(`… and ${count(hidden, 'more change')}`);
    }
    this.#hidden += this.#shown >= BURST_LINES ? 1 : 0;
    return this.#shown++ >= BURST_LINES;
  }
}
