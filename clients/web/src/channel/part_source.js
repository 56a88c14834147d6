// SPDX-License-Identifier: Apache-2.0
/* part_source.js - recognizes a handler's result as a stream, and reads it until it is cancelled */
import { onAbort } from '../base/timers.js';

/* A producer that never waits would otherwise hold up heartbeats, cancellations and its parts. */
const TURN_MS = 10;

/** @typedef {{next: () => any, close: () => unknown}} Source */

/** Only a byte stream has a reader of this mode. @param {ReadableStream} stream */
function isByteStream(stream) {
  try {
    stream.getReader({ mode: 'byob' }).releaseLock();
    return true;
  } catch {
    return false;
  }
}

/** Gives a stream without items one empty part, so that the caller learns its type.
 * @param {() => any} next @param {string | Uint8Array} empty @returns {() => any} */
function withEmptyPart(next, empty) {
  let isFirst = true;
  const first = async () => {
    isFirst = false;
    const step = await next();
    return step.done ? { done: false, value: empty } : step;
  };
  return () => (isFirst ? first() : next());
}

/** Returns nothing for a plain reply, which strings, bytes and arrays are although they are
 * iterable. @param {any} value @returns {Source | undefined} */
export function sourceOf(value) {
  /* Unlike its iterator, which Safari lacks, a stream's reader can cancel while it waits. */
  if (typeof value?.getReader === 'function') {
    const hasBytes = isByteStream(value), reader = value.getReader(), read = () => reader.read();
    return {
      next: hasBytes ? withEmptyPart(read, new Uint8Array()) : read,
      close: () => reader.cancel(),
    };
  }
  const iterator = value?.[Symbol.asyncIterator]?.()
    ?? (typeof value?.next === 'function' && value);
  if (!iterator) return undefined;
  const next = () => iterator.next();
  return {
    next: value.readableObjectMode === false
      ? withEmptyPart(next, value.readableEncoding ? '' : new Uint8Array()) : next,
    close() {
      /* The iterator of a Node.js stream would wait for data. A late error must not end the
       * program, as that of a file that turns out to be missing. */
      if (value.pipe) value.on?.('error', () => {}).destroy?.();
      return iterator.return?.();
    },
  };
}

/** Passes each item to `consume`, and asks for the next one only after that has finished. Unless
 * the source ends or fails by itself, this closes it, and waits until it has cleaned up.
 * @param {Source} source @param {(item: unknown) => Promise<void>} consume
 * @param {AbortSignal} signal @param {typeof import('../base/timers.js').systemTimers} timers */
export async function readSource(source, consume, signal, { now, defer }) {
  let interrupt = () => {}, turnAt = now(), isDone = false;
  const forgetSignal = onAbort(signal, () => interrupt());
  /** Promise.race() with one lasting promise would keep every item in memory.
   * @param {Promise<any>} promise */
  const unlessAborted = (promise) => new Promise((resolve, reject) => {
    interrupt = () => resolve(null);
    promise.then(resolve, reject);
  });
  try {
    while (!signal.aborted) {
      /* During a needless `await`, another stream could overwrite a shared buffer. */
      const next = source.next(), step = next?.then ? await unlessAborted(next) : next;
      if (signal.aborted || (isDone = step.done)) return;
      await consume(step.value);
      if (now() - turnAt <= TURN_MS) continue;
      await new Promise((resolve) => defer(() => resolve(null)));
      turnAt = now();
    }
  } finally {
    forgetSignal();
    try {
      if (!isDone) await source.close();
    } catch { /* the request already has an error, or nobody waits for it */ }
  }
}
