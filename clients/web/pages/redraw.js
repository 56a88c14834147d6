// SPDX-License-Identifier: Apache-2.0
/* redraw.js - limits how often a page is redrawn */

const SHARE = 25; /* redrawing takes at most 1/25 of the time, however much changes */
/* Longest pause between two drawings. The pause grows with the time that the last drawing took,
 * which may have been long only because the machine was busy. */
const PAUSE_MAX_MS = 5000;

export class Redraw {
  /** Minimum time between two drawings, in milliseconds. */
  leastMs = 60;
  #draw;
  #timer = null;
  #nextAt = 0;
  #isWanted = false;
  #isPainting = false;

  constructor(draw) {
    this.#draw = draw;
  }

  soon() {
    this.#isWanted = true;
    this.#plan();
  }

  /** Draws without waiting, because the user has changed something. */
  now() {
    clearTimeout(this.#timer);
    this.#timer = null;
    this.#nextAt = 0;
    this.soon();
  }

  #plan() {
    if (!this.#isWanted || this.#isPainting || this.#timer !== null) return;
    this.#timer = setTimeout(() => this.#run(), Math.max(0, this.#nextAt - performance.now()));
  }

  #run() {
    const begun = performance.now();
    this.#timer = null;
    this.#isWanted = false;
    this.#isPainting = true;
    /* Plan the next drawing only after the browser's layout and painting, which take longer than
     * #draw() and must count towards the pause. A hidden page is not painted, so it is not redrawn
     * until it becomes visible. */
    requestAnimationFrame(() => setTimeout(() => {
      this.#isPainting = false;
      const pauseMs = Math.min(PAUSE_MAX_MS, SHARE * (performance.now() - begun));
      this.#nextAt = begun + Math.max(this.leastMs, pauseMs);
      this.#plan();
    }));
    this.#draw();
  }
}
