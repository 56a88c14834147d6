// SPDX-License-Identifier: Apache-2.0
/* json.js - converts the program's values to JSON, and refuses those whose contents would vanish
 *
 * docs/reference/data.md has the rules. */
import { isBlob, isBuffer, typeOf } from './encoding.js';
import { invalid } from './error.js';

/* Beyond this depth, isPlain() gives up, because the value may contain itself. */
const PLAIN_DEPTH_MAX = 64;
/* Finds lone surrogates, which JSON.stringify escapes as \ud8xx, but nodes refuse. */
const LONE_SURROGATE = /(^|[^\\])(\\\\)*\\ud[89a-f]/;

/** @param {string} json */
export const hasLoneSurrogate = (json) => json.includes('\\ud') && LONE_SURROGATE.test(json);

/** Returns true if the value certainly survives JSON.stringify(). Such values skip the replacer,
 * which is several times slower. @param {any} value @param {number} depth @returns {boolean} */
function isPlain(value, depth) {
  if (typeof value === 'string' || typeof value === 'boolean') return true;
  if (typeof value === 'number') return Number.isFinite(value);
  if (value === null || value === undefined) return true;
  if (typeof value !== 'object' || depth > PLAIN_DEPTH_MAX) return false;
  if (value.toJSON) return value.toJSON === Date.prototype.toJSON;
  if (Array.isArray(value)) {
    for (let i = 0; i < value.length; i++) if (!isPlain(value[i], depth + 1)) return false;
    return true;
  }
  if (Object.getPrototypeOf(value) !== Object.prototype || value[Symbol.asyncIterator])
    return false;
  for (const key in value) if (!isPlain(value[key], depth + 1)) return false;
  return true;
}

/** Returns true if an object inherits more than every object does, so that it may have private
 * fields. The last prototype is Object.prototype, perhaps of another frame.
 * @param {object} value @returns {boolean} */
function inheritsMembers(value) {
  const parent = Object.getPrototypeOf(value);
  if (!parent || !Object.getPrototypeOf(parent)) return false;
  return Reflect.ownKeys(parent).some((key) => key !== 'constructor') || inheritsMembers(parent);
}

/** Returns what the value is, and what to do, if JSON would lose its contents. Ignores its fields.
 * @param {any} value @returns {string | undefined} */
function lossOf(value) {
  const type = typeOf(value);
  if (type === 'Number')
    return Number.isFinite(Number(value)) ? undefined : `${value}; use null or a string`;
  if (type === 'BigInt' || type === 'Symbol') return `a ${type}; convert it with String()`;
  if (typeof value === 'function') return 'a function; call it, or leave it out';
  if (typeof value !== 'object' || ['Null', 'Array', 'String', 'Boolean'].includes(type))
    return undefined;
  /* A built-in object keeps its contents in internal slots, even if it also has some fields. */
  const isBuiltIn = type !== 'Object' && typeof Reflect.get(globalThis, type) === 'function';
  const isOpaque = isBuiltIn || value[Symbol.asyncIterator]
    || (value[Symbol.iterator] && typeof value.next === 'function')
    || (Object.keys(value).length === 0 && inheritsMembers(value));
  if (!isOpaque) return undefined;
  const advice = isBuffer(value) ? 'convert it to base64 or an array'
    : isBlob(value) ? 'read its contents first'
      : type === 'Map' ? 'convert it with Object.fromEntries()'
        : type === 'Promise' ? 'await it first'
          : value[Symbol.iterator] || value[Symbol.asyncIterator] ? 'collect its items in an array'
            : 'copy its contents to a plain object, or give it a toJSON() method';
  const name = type === 'Object' ? value.constructor?.name ?? type : type;
  return `a value of type ${name}; ${advice}`;
}

/** Returns a replacer that throws at the first value that would be lost. @param {string} field */
function createGuard(field) {
  /** The path of each object that JSON.stringify() has entered. @type {Map<unknown, string>} */
  const paths = new Map();
  /** @this {unknown} @param {string} key @param {unknown} value */
  return function guard(key, value) {
    const loss = lossOf(value);
    if (!loss && typeof value !== 'object') return value;
    const parent = paths.get(this);
    const path = parent === undefined ? field
      : parent + (Array.isArray(this) ? `[${key}]` : `.${key}`);
    if (loss) throw new Error(`${path} is ${loss}`);
    paths.set(value, path);
    return value;
  };
}

/** Returns the value as JSON. Throws `invalid` if that is impossible, or would lose its contents.
 * @param {string} field the argument's name @param {unknown} value @returns {string} */
export function encodeJson(field, value) {
  let text;
  try {
    text = isPlain(value, 0) ? JSON.stringify(value) : JSON.stringify(value, createGuard(field));
  } catch (error) {
    throw invalid(field, `cannot be converted to JSON: ${error?.message}`);
  }
  if (text === undefined) throw invalid(field, 'must be a JSON value, such as null');
  return text;
}

/** Data as it was at the program's call, for a message that may be sent later, or repeatedly. */
export class Snapshot {
  /** @param {unknown} data */
  constructor(data) {
    /* Most long strings need no escaping. Adding their quotes is three times as fast. */
    const isVerbatim = typeof data === 'string' && !data.includes('"') && !data.includes('\\')
      && !/[\0-\x1f\ud800-\udfff]/.test(data); // eslint-disable-line no-control-regex -- as in JSON
    this.json = isVerbatim ? `"${data}"` : encodeJson('data', data);
  }
}
