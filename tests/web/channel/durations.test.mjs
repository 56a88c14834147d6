// SPDX-License-Identifier: Apache-2.0
/* durations.test.mjs - when a handler's usual duration is reported, and when it expires */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Durations } from '../../../clients/web/src/channel/durations.js';

test('a duration needs two runs, expires, and is then replaced by a faster run', () => {
  const durations = new Durations();
  durations.noteSuccess(0, 5000);
  assert.deepEqual([durations.answer(0, false), durations.answer(0, true)], [null, 5000]);
  for (let i = 0; i < 5; i++) durations.noteSuccess(0, 5000);
  for (let i = 0; i < 100; i++) assert.equal(durations.answer(9999, false), 5000);
  assert.equal(durations.answer(10000, false), null);
  durations.noteStart(10000);
  durations.noteSuccess(10100, 100);
  for (let i = 0; i < 20; i++) assert.equal(durations.answer(1e6, false), 100);
  assert.equal(durations.answer(1e6, false), null);
});
