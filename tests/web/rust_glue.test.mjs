// SPDX-License-Identifier: Apache-2.0
/* rust_glue.test.mjs - the JSON that the Rust crate passes to the JavaScript library */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';

/* Its folder has no package.json that would make it a module. */
const source = readFileSync(new URL('../../clients/rust/src/browser/glue.js', import.meta.url));
const glue = await import(`data:text/javascript;base64,${source.toString('base64')}`);

const echo = (data, { description }) => data ?? description;
const target = { request: echo, parts: echo }, bytes = new Uint8Array();
const served = { reply: (data, description) => data ?? description, resolve() {} };

/** Each passes JSON text through one function of the glue. */
const ROUTES = {
  request: (json) => glue.request(target, bytes, json, undefined, new AbortController()),
  parts: (json) => glue.openParts(target, bytes, json, undefined, new AbortController()),
  description: (json) =>
    glue.request(target, bytes, 'null', `{"description":${json}}`, new AbortController()),
  reply: (json) => glue.resolveRequest(served, bytes, json),
  "a reply's description": (json) => glue.resolveRequest(served, bytes, 'null', json),
  metadata: (json) => glue.register({ register() {} }, `{"metadata":{"id":${json}}}`),
};

for (const [name, send] of Object.entries(ROUTES))
  test(`an integer that JavaScript would round is refused in ${name}`, async () => {
    for (const json of ['9007199254740993', '[-9223372036854775808]',
                        '{"a\\\\":"\\"","b":18446744073709551615}'])
      await assert.rejects(async () => send(json), { code: 'invalid' }, json);
    for (const json of ['9007199254740991', '-9007199254740991', '"9007199254740993"',
                        '"\\" 9007199254740993"', '0.12345678901234567', '9007199254740992.0',
                        '1.2345678901234567e19'])
      await send(json);
  });
