// SPDX-License-Identifier: Apache-2.0
/* version.test.mjs - the library refuses to load in a Node.js that is too old */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { packageUrl } from '../support.mjs';

const { engines } = JSON.parse(readFileSync(new URL('package.json', packageUrl), 'utf8'));
const required = Number(/^>=(\d+)$/.exec(engines.node)[1]);

/** Imports the entry point in a runtime that claims this version. Returns `loaded`, or the error.
 * @param {string | null} userAgent null for no `navigator`, as before Node.js 21 */
function importIn(entry, version, userAgent) {
  const script = `
    Object.defineProperty(process.versions, 'node', { value: '${version}' });
    Object.defineProperty(globalThis, 'navigator',
                          { value: ${JSON.stringify(userAgent && { userAgent })} });
    console.log(await import('${packageUrl}${entry}')
      .then(() => 'loaded', ({ code, message }) => code + ': ' + message));`;
  return execFileSync(process.execPath, ['--input-type=module', '-e', script],
                      { encoding: 'utf8' }).trim();
}

for (const entry of ['aurora.js', 'aurora_room.js', 'aurora_wasm_client.js'])
  test(`${entry} names the version of Node.js that it needs`, () => {
    for (const [major, userAgent] of [[18, null], [required - 1, `Node.js/${required - 1}`]])
      assert.match(importIn(entry, `${major}.9.0`, userAgent),
                   new RegExp(`^unsupported: .*Node.js ${required} or later.* ${major}.9.0`));
  });

test('the required version and later ones load the library', () => {
  for (const major of [required, 100])
    assert.equal(importIn('aurora.js', `${major}.0.0`, `Node.js/${major}`), 'loaded');
});

test('other runtimes may imitate an older Node.js', () => {
  for (const userAgent of ['Deno/2.9.6', 'Bun/1.2.23'])
    assert.equal(importIn('aurora.js', '22.6.0', userAgent), 'loaded');
});
