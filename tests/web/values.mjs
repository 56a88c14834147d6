// SPDX-License-Identifier: Apache-2.0
/* values.mjs - seeded values of every kind, and the check that each arrives intact or is refused */
import assert from 'node:assert/strict';
import { Readable } from 'node:stream';
import { runInNewContext } from 'node:vm';

export const SEED = Number(process.env.SEED ?? 1);

class Point {
  x = 1;
  get length() { return this.x; }
}
class Secret {
  #text = 'hidden';
  get text() { return this.#text; }
}
class Money {
  cents = 5;
  get [Symbol.toStringTag]() { return 'Money'; }
}
const cycle = () => {
  const list = [];
  list.push({ list });
  return list;
};
const nested = (depth, value) => (depth === 0 ? value : [nested(depth - 1, value)]);

/** Functions that create a value, each with what must arrive. */
const CARRIED = [
  ...[null, true, 0, -1.5, 2 ** 53, '', 'plain', 'a"\\\n\0é😀\\ud800']
    .map((one) => [() => one, one]),
  [() => new Date(0), '1970-01-01T00:00:00.000Z'],
  [() => new URL('http://a.test/'), 'http://a.test/'],
  [() => Object.assign(new Map([[1, 2]]), { toJSON() { return [...this]; } }), [[1, 2]]],
  [() => ({ kept: 1, omitted: undefined }), { kept: 1 }],
  [() => [undefined], [null]],
  [() => [Object(1), Object('a'), Object(false)], [1, 'a', false]],
  [() => ({ bytes: Buffer.of(7) }), { bytes: { type: 'Buffer', data: [7] } }],
  [() => new Point(), { x: 1 }],
  [() => new Money(), { cents: 5 }],
  [() => new (class {})(), {}],
  [() => Object.create(null), {}],
  [() => runInNewContext('({ a: [{}] })'), { a: [{}] }],
  [() => Array(2).fill({ shared: 1 }), [{ shared: 1 }, { shared: 1 }]],
  [() => nested(70, 1), nested(70, 1)],
];

/** Functions that create a value whose contents JSON loses. */
const LOST = [
  () => new Map([['a', 1]]), () => new Set([1]), () => new WeakMap(), () => /a/,
  () => runInNewContext('new Map([[1, 2]])'), () => Object.assign(new Error('a'), { code: 1 }),
  () => new Secret(), () => Object.create({ inherited: 1 }), () => new URLSearchParams('a=1'),
  () => new Headers({ a: '1' }),
  () => () => 1, () => Symbol('a'), () => 1n, () => NaN, () => -Infinity, () => Object(NaN),
  () => ({ toJSON: () => new Set([1]) }), () => nested(70, new Set([1])), cycle,
  /* Some routes send, await or stream these, but never within JSON. */
  ...[() => new ArrayBuffer(1), () => new SharedArrayBuffer(1), () => Float32Array.of(1),
      () => new DataView(new ArrayBuffer(1)), () => new Blob(['a']), () => Promise.resolve(1),
      () => [1].values(), () => (function* () { yield 1; })(),
      () => (async function* () { yield 1; })(), () => new ReadableStream(),
      () => Readable.from(['a']), () => new Response('a')].map((create) => () => [create()]),
];

/** Each returns a buffer with the given bytes. */
const BUFFERS = [
  (bytes) => bytes, (bytes) => bytes.buffer, (bytes) => new Float32Array(bytes.buffer),
  (bytes) => new DataView(bytes.buffer),
  (bytes) => Buffer.concat([bytes, bytes]).subarray(bytes.length),
  (bytes) => {
    const shared = new SharedArrayBuffer(bytes.length);
    new Uint8Array(shared).set(bytes);
    return shared;
  },
];

/** Changes everything that can change. */
export function overwrite(value, seen = new Set()) {
  if (typeof value !== 'object' || value === null || seen.has(value)) return;
  seen.add(value);
  if (ArrayBuffer.isView(value) || /ArrayBuffer/.test(value[Symbol.toStringTag]))
    new Uint8Array(value.buffer ?? value).fill(0);
  else if (Array.isArray(value) || Object.getPrototypeOf(value) === Object.prototype) {
    for (const one of Object.values(value)) overwrite(one, seen);
    value[Array.isArray(value) ? value.length : 'later'] = 'later';
  }
}

function randomOf(seed) {
  let state = seed;
  return (count) => Math.floor((state = (state * 48271) % 2147483647) / 2147483647 * count);
}

/** Puts a value at a random place. Returns the whole, what must arrive, and the path. */
function bury(random, depth, value, expected) {
  if (depth === 0) return [value, expected, ''];
  const [inner, arrives, path] = bury(random, depth - 1, value, expected);
  const [create, sibling] = CARRIED[random(CARRIED.length)];
  return random(2) ? [[create(), inner], [sibling, arrives], `[1]${path}`]
    : [{ a: create(), b: inner }, { a: sibling, b: arrives }, `.b${path}`];
}

/**
 * Sends every kind of value, both alone and at a random depth.
 * @param {(value: any) => Promise<any>} route calls overwrite() as early as a program could, and
 *   returns what has arrived
 */
export async function checkJson(route) {
  const random = randomOf(SEED);
  for (const isBuried of [false, true]) {
    const place = (...pair) => bury(random, isBuried ? 1 + random(3) : 0, ...pair);
    for (const [create, arrives] of CARRIED) {
      const [value, expected] = place(create(), arrives);
      assert.deepEqual(await route(value), expected, String(create));
    }
    for (const create of LOST) {
      const [value, , path] = place(create());
      await assert.rejects(route(value), ({ message }) => message.includes('converted to JSON')
        && (create === cycle || message.includes(path)), String(create));
    }
  }
}

/** Sends every kind of buffer, on both sides of the sizes at which data is split. */
export async function checkBuffers(route) {
  const random = randomOf(SEED);
  for (const size of [0, 8192, 33 << 10, 400000])
    for (const create of BUFFERS) {
      const bytes = Uint8Array.from({ length: size }, () => random(256));
      const arrived = new Uint8Array(await route(create(bytes.slice())));
      assert(Buffer.compare(arrived, bytes) === 0, `${size} bytes as ${create}`);
    }
}

/** Calls send(), and changes the value before anything else can run. */
export function sendAndOverwrite(value, send) {
  const sending = send(value);
  overwrite(value);
  return sending;
}
