// SPDX-License-Identifier: Apache-2.0
/* held_events.js - holds a channel's messages, or a connection's tracks, for their first listener
 *
 * Browsers drop an event that has no listener. But an application may await a camera first, and
 * Chromium may fire `message` before `open`, when connect() has not returned the channel yet. */
import { AuroraError } from '../base/error.js';

/* A program that only sends never listens. These allow for a minute of 60 messages per second, and
 * for all that Chromium lets a sender buffer at once. */
const HELD_COUNT_MAX = 4096;
const HELD_BYTES_MAX = 16 << 20;
/* What an event takes besides its data, in the budget of its call. */
const EVENT_BYTES = 512;
/* Some WebRTC packages report this instead of null, for a channel without a limit. */
const NO_LIMIT = 65535;
const EXCESS = 'the messages that can wait for a listener';

/** @param {Record<string, any>} channel */
const isReliable = ({ maxRetransmits, maxPacketLifeTime }) =>
  Math.min(maxRetransmits ?? NO_LIMIT, maxPacketLifeTime ?? NO_LIMIT) === NO_LIMIT;

/** A character of a text counts as one byte.
 * @param {any} event
 * @returns {number} */
const bytesOf = (event) => event.data?.length ?? event.data?.byteLength ?? event.data?.size ?? 0;

/** @param {any} options of a listener */
const captures = (options) => Boolean(typeof options === 'object' ? options?.capture : options);

/**
 * The rule: events wait until a listener is added, and then arrive as from a browser: in order, in
 * a task each, and before `close`. A listener with `once` takes only one, and the others wait.
 * If it is removed before that, it takes none.
 *
 * A reliable channel never delivers messages with a gap. If too many wait, it drops them and all
 * further ones, and a listener then ends the call. So a program that only sends keeps its channel.
 *
 * @template {Event} E
 * @param {EventTarget & Record<string, any>} target @param {string} type
 * @param {import('./budget.js').CallBudget} budget
 * @param {(run: () => void) => void} defer runs a function in a task of its own
 * @param {(event: E, later: E[]) => boolean} [isObsolete] true for a held event that is skipped
 */
export function holdEvents(target, type, budget, defer, isObsolete) {
  const add = target.addEventListener.bind(target), property = `on${type}`;
  const remove = target.removeEventListener.bind(target), { dispatchEvent } = target;
  /** @type {E[]} */
  const held = [];
  /** The copy that is being dispatched. @type {Event | undefined} */
  let copy;
  /** The `once` listeners that wait for an event.
   * @type {{listener: unknown, captures: boolean, signal?: AbortSignal}[]} */
  let waiting = [];
  /* True from the first listener without `once`. */
  let wantsAll = false;
  let heldBytes = 0, hasWarned = false, hasGap = false;

  const isWanted = () => wantsAll || waiting.some(({ signal }) => !signal?.aborted);
  const isDue = () => held.length > 0 && isWanted();
  const count = () =>
    budget.setUnread(unread, wantsAll ? 0 : heldBytes + held.length * EVENT_BYTES);
  const take = () => {
    const event = /** @type {E} */ (held.shift());
    heldBytes -= bytesOf(event);
    count();
    return event;
  };
  const drop = () => {
    hasGap = type === 'message' && isReliable(target);
    do take(); while (hasGap && held.length > 0);
    if (!hasWarned)
      console.warn(`aurora: ${budget.peerId}: no ${type} listener; dropping ${type}s`);
    hasWarned = true;
  };
  const reportGap = () => {
    if (target.readyState === 'open') budget.exceed(EXCESS);
    target.closeReason ??= new AuroraError('refused', `${budget.peerId}: sent more than ${EXCESS}`);
  };
  const unread = { bytes: 0, drop };
  /** A stopped event stays stopped, so this dispatches a copy. @param {any} event */
  const repeat = (event) =>
    dispatchEvent.call(target, copy = new event.constructor(event.type, event));
  const deliver = () => {
    if (!isDue()) return;
    const event = take();
    defer(deliver);
    if (isObsolete?.(event, held)) return;
    waiting = [];
    /* Firefox calls `ontrack` only for its own events. This stand-in stays if it is not called. */
    const handler = target[property];
    const standIn = () => (target[property] = handler).call(target, copy);
    if (handler) target[property] = standIn;
    repeat(event);
    if (target[property] === standIn) standIn();
  };
  /** @param {typeof waiting[0]} [once] */
  const want = (once) => {
    if (!once) wantsAll = true;
    else waiting = [...waiting.filter(({ signal }) => !signal?.aborted), once];
    count();
    if (hasGap) defer(reportGap);
    else if (isDue()) defer(deliver);
  };

  /** @param {Event} event */
  const hold = (event) => {
    if (event === copy) return;
    if (hasGap) {
      if (isWanted()) event.stopImmediatePropagation();
      return;
    }
    if (held.length === 0 && isWanted()) {
      waiting.length = 0;
      return;
    }
    held.push(/** @type {E} */ (event));
    heldBytes += bytesOf(event);
    /* Until then, the event goes on, for listeners that were added through the prototype. */
    if (isWanted()) {
      event.stopImmediatePropagation();
      defer(deliver);
    }
    while (!wantsAll && (held.length > HELD_COUNT_MAX || heldBytes > HELD_BYTES_MAX)) drop();
    count();
    budget.trimUnread();
  };
  /** @param {Event} event */
  const delayClose = (event) => {
    if (!isDue()) return;
    event.stopImmediatePropagation();
    defer(() => target.dispatchEvent(new Event('close')));
  };
  add(type, hold, true); /* it captures, so that it precedes all of the application's listeners */
  add('close', delayClose);
  /* Polyfills for Node.js call the `on...` handlers from listeners that precede even those. */
  target.dispatchEvent = (event) => {
    if (hasGap && event.type === type && isWanted()) return true;
    const intercept = isDue() && { [type]: hold, close: delayClose }[event.type];
    if (!intercept) return dispatchEvent.call(target, event);
    intercept(event);
    return true;
  };

  target.addEventListener = (name, listener, /** @type {any} */ options) => {
    add(name, listener, options);
    if (name !== type || !listener || options?.signal?.aborted) return;
    const { once, signal } = options ?? {};
    want(once ? { listener, captures: captures(options), signal } : undefined);
  };
  target.removeEventListener = (name, listener, options) => {
    remove(name, listener, options);
    if (name !== type) return;
    waiting = waiting
      .filter((one) => one.listener !== listener || one.captures !== captures(options));
  };
  /* This hides the browser's property only until the first handler is set. */
  Object.defineProperty(target, property, {
    configurable: true,
    get: () => null,
    set(handler) {
      if (!handler) return;
      delete target[property];
      target[property] = handler;
      want();
    },
  });
}
