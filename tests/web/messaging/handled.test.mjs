// SPDX-License-Identifier: Apache-2.0
/* handled.test.mjs - a page remembers its handled messages in localStorage */
import assert from 'node:assert/strict';
import { test } from 'node:test';

globalThis.document = { addEventListener() {} }; /* makes the client act as in a page */
const { Handled } = await import('../../../clients/web/src/messaging/handled_ids.js');

function loaded(storage) {
  Object.defineProperty(globalThis, 'localStorage', { value: storage, configurable: true });
  const handled = new Handled();
  handled.open('kai');
  return handled;
}

test('ids survive a reload, and the oldest make room for new ones', () => {
  const items = new Map();
  const storage = { getItem: (key) => items.get(key) ?? null, setItem: items.set.bind(items) };
  const idOf = (number) => String(number).padStart(22, 'x');
  const before = loaded(storage);
  for (let number = 0; number < 5000; number++) before.add(idOf(number));
  const after = loaded(storage);
  assert.deepEqual([0, 3000, 4999, 5000].map((number) => after.has(idOf(number))),
                   [false, true, true, false]);
  assert.ok(items.get('aurora-handled').length <= 96 << 10);
});

test('a full storage causes one warning, and ids stay in memory', () => {
  const warnings = [];
  console.warn = (text) => warnings.push(text);
  const handled = loaded({ getItem: () => null, setItem() { throw new Error('quota'); } });
  handled.add('a');
  handled.add('b');
  assert.deepEqual([handled.has('a'), handled.has('c'), warnings.length], [true, false, 1]);
});
