// SPDX-License-Identifier: Apache-2.0
/* pool_histories.test.mjs - runs pools and streamed replies in seeded histories of faults
 *
 * SEED sets the first seed, HISTORIES their number, and TRACE=1 prints a failed history. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PoolHistory } from '../rtc/pool_history.mjs';

const SEED = Number(process.env.SEED ?? 1);
const HISTORIES = Number(process.env.HISTORIES ?? 20);
/* What the histories must contain, or their checks would be idle. */
const EXPECTED = ['complete', 'left', 'aborted', 'failed', 'lost', 'repeated', 'parts held back',
                  'killed in time'];

test(`every request ends as promised (${HISTORIES} histories from seed ${SEED})`, async (t) => {
  const counts = {}, failures = [];
  for (let seed = SEED; seed < SEED + HISTORIES; seed++) {
    const world = new PoolHistory(seed, counts);
    await world.play().catch((error) => {
      if (process.env.TRACE) console.log(world.trace);
      failures.push(`SEED=${seed} HISTORIES=1: ${world.faults[0] ?? error.stack}`);
    });
  }
  t.diagnostic(JSON.stringify(counts));
  assert(failures.length === 0, failures.join('\n'));
  if (HISTORIES >= 20) assert.deepEqual(EXPECTED.filter((name) => !counts[name]), []);
});
