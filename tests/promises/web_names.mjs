// SPDX-License-Identifier: Apache-2.0
/* web_names.mjs - prints all names that the JavaScript client in a folder exports */
import { readFile } from 'node:fs/promises';
import { pathToFileURL } from 'node:url';

const folder = pathToFileURL(`${process.argv[2]}/`);

/* Returns the object and everything that it inherits from, except JavaScript's own objects. */
function lineOf(value) {
  const isSystems = [null, Object.prototype, Function.prototype].includes(value);
  return isSystems ? [] : [value, ...lineOf(Object.getPrototypeOf(value))];
}

function offerOf(value) {
  const isClass = /^class\b/.test(String(value));
  const objects = isClass ? [...lineOf(value), ...lineOf(value.prototype)] : [];
  const fields = objects.flatMap((one) => [...String(one).matchAll(/^ {2}(\w+) = /gm)]);
  const names = [...objects.flatMap(Object.getOwnPropertyNames), ...fields.map(([, name]) => name)];
  return { kind: isClass ? 'class' : typeof value,
           members: Object.fromEntries(names.map((name) => [name, 'member'])) };
}

const module = Object.entries(await import(new URL('aurora.js', folder)));
const { exports } = JSON.parse(await readFile(new URL('package.json', folder)));

console.log(JSON.stringify({
  'aurora.js': Object.fromEntries(module.map(([name, value]) => [name, offerOf(value)])),
  'package.json': Object.fromEntries(Object.keys(exports).map((name) => [name, 'export'])),
}));
