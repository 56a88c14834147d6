// SPDX-License-Identifier: Apache-2.0
/* clock.mjs - simulated time and seeded random numbers */

/** Returns a function like Math.random, whose numbers depend only on the seed. */
export function seededRandom(seed) {
  let state = Math.imul(seed, 0x9e3779b1);
  return () => {
    state = (state + 0x9e3779b9) | 0;
    const mixed = Math.imul(state ^ (state >>> 16), 0x85ebca6b);
    const again = Math.imul(mixed ^ (mixed >>> 13), 0xc2b2ae35);
    return ((again ^ (again >>> 16)) >>> 0) / 2 ** 32;
  };
}

export const TICK_MS = 100;

export class Clock {
  now = 0;
  #tasks = []; /* the next one is last */
  #tickAt = 0;

  /** `tick` runs every TICK_MS, and must not settle promises. It returns true if further ticks
   * would do nothing until the next task. */
  constructor(tick) {
    this.tick = tick;
  }

  /** Returns the task, which is skipped if its `isCancelled` is set. */
  after(ms, run) {
    const task = { at: this.now + Math.max(0, ms), run, isCancelled: false };
    let low = 0;
    for (let high = this.#tasks.length; low < high;) {
      const middle = (low + high) >> 1;
      if (this.#tasks[middle].at > task.at) low = middle + 1;
      else high = middle;
    }
    this.#tasks.splice(low, 0, task);
    return task;
  }

  /** Runs the tasks of the next `ms`, each followed by its promises' callbacks. */
  async advance(ms) {
    const endAt = this.now + ms;
    await new Promise(setImmediate);
    for (;;) {
      const taskAt = this.#tasks.at(-1)?.at ?? Infinity;
      this.now = Math.min(taskAt, this.#tickAt, endAt);
      if (this.now === taskAt) {
        const { run, isCancelled } = this.#tasks.pop();
        if (isCancelled) continue;
        run();
        await new Promise(process.nextTick);
      } else if (this.now === this.#tickAt) {
        this.#tickAt += TICK_MS;
        if (!this.tick()) continue;
        const nextAt = Math.min(this.#tasks.at(-1)?.at ?? Infinity, endAt);
        this.#tickAt = Math.max(this.#tickAt, Math.floor(nextAt / TICK_MS) * TICK_MS);
      } else return;
    }
  }
}
