// SPDX-License-Identifier: Apache-2.0
/* durations.js - estimates how long a handler's run takes
 *
 * The rule: no single run decides, and an estimate expires unless runs confirm it. Pools avoid a
 * worker that looks slow, so it would otherwise never get the run that corrects its estimate. */

const RUNS_KEPT = 6;
/* An estimate expires after this many questions and this much time without a run. The count keeps
 * a slow worker's share small under light traffic, and the time does so under heavy traffic. */
const STALE_QUESTIONS = 20;
const STALE_MS = 10000;

export class Durations {
  /** Of the latest successful runs. @type {number[]} */
  #runsMs = [];
  #questionCount = 0;
  #startedAt = 0;
  #activeAt = 0;
  #hasExpired = false;

  /** The mean without the longest run. */
  get #usualMs() {
    const kept = [...this.#runsMs].sort((one, other) => other - one)
      .slice(this.#runsMs.length > 1 ? 1 : 0);
    return kept.reduce((sum, ms) => sum + ms, 0) / kept.length;
  }

  /** @param {number} now */
  noteStart(now) {
    this.#startedAt = this.#activeAt = now;
    this.#questionCount = 0;
  }

  /** @param {number} now @param {number} ms */
  noteSuccess(now, ms) {
    /* An expired estimate counts as one run, so a faster run replaces it. */
    const earlier = this.#hasExpired ? [this.#usualMs] : this.#runsMs;
    this.#runsMs = [...earlier, ms].slice(-RUNS_KEPT);
    this.#hasExpired = false;
    this.#activeAt = now;
    this.#questionCount = 0;
  }

  /** Counts a question, and returns the duration to report, or null to invite a run.
   * @param {number} now @param {boolean} isFull no further request can start */
  answer(now, isFull) {
    if (this.#runsMs.length === 0) return null;
    if (isFull) return Math.max(this.#usualMs, now - this.#startedAt);
    const isStale = ++this.#questionCount > STALE_QUESTIONS && now - this.#activeAt >= STALE_MS;
    this.#hasExpired ||= isStale;
    return isStale || this.#runsMs.length === 1 ? null : this.#usualMs;
  }
}
