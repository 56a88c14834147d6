// SPDX-License-Identifier: Apache-2.0
/* selection.test.mjs - which workers get a pool's waiting requests */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { plan, windowOf } from '../../../clients/web/src/pool/selection.js';

/** Returns the workers' names, one letter for each request that is sent. */
const namesOf = (workers, count) => plan(Object.entries(workers).map(([name, fields]) =>
  ({ name, concurrency: 1, ahead: 0, durationMs: 100, bias: 1, room: 1000, ...fields })), count)
  .map(({ name }) => name).sort().join('');

test('a request goes where it finishes first, also behind others', () => {
  assert.equal(namesOf({ a: { durationMs: 400 }, b: { ahead: 2 } }, 1), 'b');
  assert.equal(namesOf({ a: { durationMs: 400 }, b: { ahead: 4 } }, 1), 'a');
  assert.equal(namesOf({ a: { durationMs: 150 }, b: { ahead: 3, concurrency: 4 } }, 1), 'b');
  assert.equal(namesOf({ a: { concurrency: 8, durationMs: 200 }, b: {} }, 1), 'b');
});

test('a batch is shared by speed', () => {
  assert.equal(namesOf({ a: {}, b: { durationMs: 200 }, c: { durationMs: 400 } }, 7), 'aaaabbc');
});

test('requests wait for a fast worker without room, unless a slow one is sooner', () => {
  const workers = { a: { ahead: 2, room: 0 }, b: { durationMs: 550, room: 1 } };
  assert.equal(namesOf(workers, 3), '');
  assert.equal(namesOf(workers, 4), 'b');
  assert.equal(namesOf(workers, 1e6), 'b');
  assert.equal(namesOf({}, 1), '');
});

test('a worker without a history counts as the fastest', () => {
  assert.equal(namesOf({ a: {}, b: { durationMs: null }, c: { durationMs: 900 } }, 4), 'aabb');
  assert.equal(namesOf({ a: { durationMs: null }, b: { durationMs: null } }, 4), 'aabb');
  assert.equal(namesOf({ a: { durationMs: 0 }, b: { durationMs: 0 } }, 4), 'aabb');
});

test('a worker without a history wins a tie', () => {
  assert.equal(namesOf({ a: { bias: 1.1 }, b: { durationMs: null, bias: 1.2 } }, 1), 'b');
});

test('the bias decides between similar workers only', () => {
  assert.equal(namesOf({ a: { bias: 1.2 }, b: { durationMs: 105 } }, 1), 'b');
  assert.equal(namesOf({ a: { bias: 1.2 }, b: { durationMs: 150 } }, 1), 'a');
});

test('the window starts small, and grows only to cover the round trips', () => {
  assert.equal(windowOf({ concurrency: 4, durationMs: null }, 40, 0), 5);
  assert.equal(windowOf({ concurrency: 4, durationMs: null }, 40, 100), 5);
  assert.equal(windowOf({ concurrency: 1, durationMs: 500 }, 40, 100), 2);
  assert.equal(windowOf({ concurrency: 1, durationMs: 10 }, 40, 100), 10);
  assert.equal(windowOf({ concurrency: 1, durationMs: 0 }, 40, 100), 33);
});
