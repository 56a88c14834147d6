// SPDX-License-Identifier: Apache-2.0
/* inbox.js - acknowledges a queued message once all listeners and loops have handled it
 *
 * Until then the node keeps the message, and limits how many there are. The Python client's
 * inbox.py follows the same rules. */
import { Queue, reported } from './events.js';
import { Handled } from './handled.js';
import { isNode } from './host.js';

/**
 * @typedef {import('./aurora.js').ClientEvents['message']} Message
 * @typedef {'handled' | 'failed' | 'skipped'} Outcome skipped: a loop has ended before it got there
 * @typedef {object} Entry a message that has not been acknowledged
 * @property {string} id
 * @property {Message} said
 * @property {import('./socket.js').Socket} socket
 * @property {boolean} isOut listeners or loops have received it
 * @property {number} turnCount how many of them have not finished
 * @property {Set<Outcome>} outcomes
 */

/** @type {Set<(status: number, isFinal: boolean) => void>} */
const exitHooks = new Set();
let isWatchingExit = false;

/** Calls `hook` when the process exits. All clients share one listener, because Node.js warns of
 * more than ten.
 * @param {(status: number, isFinal: boolean) => void} hook */
function atExit(hook) {
  if (!isNode) return;
  exitHooks.add(hook);
  for (const event of isWatchingExit ? [] : ['beforeExit', 'exit'])
    process.on(event, (/** @type {number} */ status) => {
      for (const one of [...exitHooks]) one(Number(status), event === 'exit');
    });
  isWatchingExit = true;
}

/** The unacknowledged messages of a client. */
export class Inbox {
  #client;
  #open;
  #late;
  #handled = new Handled();
  #isOpening = false;
  #isOpen = false;
  #isClosed = false;
  /** @type {Map<string, Entry>} oldest first */
  #entries = new Map();
  /** @type {Map<Function, Queue>} the queues of the loops, by their listeners */
  #loops = new Map();
  /** @type {Entry[]} the last messages of loops that the program has left */
  #left = [];
  /** @type {Set<Entry>} messages whose listener has thrown, which ends most processes */
  #failed = new Set();
  /** @type {Set<Entry>} unacknowledged messages whose handler has started, oldest first */
  #begun = new Set();
  /** @type {Entry | null} the message whose handler is running, and has not waited for I/O yet */
  #running = null;
  /** @type {Entry | null} the message whose handler has called close() */
  #closer = null;
  /** @type {Promise<unknown>} acknowledgements that are being sent after close() */
  #sending = Promise.resolve();
  /** @type {Set<Promise<void>>} async listeners that are running */
  busy = new Set();
  /** True once close() has begun to remove the peer from its connection. */
  isDetached = false;

  /**
   * @param {import('./events.js').Emitter} client
   * @param {(handled: Handled) => Promise<void>} open is called before the first message
   * @param {(id: string) => Promise<unknown>} late acknowledges a message after close()
   */
  constructor(client, open, late) {
    this.#client = client;
    this.#open = open;
    this.#late = late;
  }

  /** Takes a message from the node. A duplicate only replaces the way to acknowledge it, since the
   * socket that brought the first copy is gone.
   * @param {import('./socket.js').Socket} socket @param {Message} said */
  add(socket, said) {
    const id = String(said.message);
    const fresh = { id, said, isOut: false, turnCount: 0, outcomes: new Set() };
    this.#entries.set(id, Object.assign(this.#entries.get(id) ?? fresh, { socket }));
    if (!this.#isOpening)
      this.#open(this.#handled).then(() => {
        this.#isOpen = true;
        this.deliver();
      });
    this.#isOpening = true;
    this.deliver();
  }

  /** Passes on the unread messages, as long as there is a listener. */
  deliver() {
    for (const entry of this.#isOpen ? this.#entries.values() : []) {
      if (this.#isClosed || !this.#client.hears('message', '*')) return;
      if (entry.isOut) continue;
      Object.assign(entry, { isOut: true, turnCount: 1, outcomes: new Set() });
      const isDuplicate = this.#handled.has(entry.id);
      if (!isDuplicate && this.#handled.skipFailing(entry.id)) continue;
      if (!isDuplicate)
        for (const listener of this.#client.takeListeners(['message', '*']))
          this.#call(listener, entry);
      this.#settle(entry, isDuplicate ? 'handled' : 'skipped');
    }
  }

  /** @param {Function} listener @param {Entry} entry */
  #call(listener, entry) {
    const fail = (/** @type {unknown} */ error) => {
      this.#failed.add(entry);
      atExit(this.#onExit);
      this.#settle(entry, 'failed');
      reported(error);
    };
    entry.turnCount++;
    if (this.#loops.has(listener)) {
      this.#loops.get(listener)?.push({ said: entry.said, entry });
      return;
    }
    try {
      this.#begin(entry);
      const result = listener(entry.said, 'message');
      if (typeof result?.then !== 'function') {
        this.#settle(entry, 'handled');
        return;
      }
      const done = Promise.resolve(result).then(() => this.#settle(entry, 'handled'), fail)
        .then(() => { this.busy.delete(done); });
      this.busy.add(done);
    } catch (error) {
      fail(error);
    } finally {
      this.#running = null; /* the async listeners of several messages continue in any order */
    }
  }

  /** Notes that a handler starts. Until the event loop continues, process.exit() can only come from
   * that handler, and not from a signal or a timer that interrupts it.
   * @param {Entry} entry */
  #begin(entry) {
    if (!isNode) return;
    this.#running = entry;
    if (this.#entries.has(entry.id)) this.#begun.add(entry);
    atExit(this.#onExit);
    queueMicrotask(() => process.nextTick(() => {
      this.#running = null;
      this.#releaseExitHook();
    }));
  }

  /** The hook would keep an unused client from being garbage-collected. */
  #releaseExitHook() {
    if (!this.#closer && this.#left.length + this.#failed.size + this.#begun.size === 0)
      exitHooks.delete(this.#onExit);
  }

  /** Ends a turn. After the last one, acknowledges the message, or keeps it for the next loop if
   * none has seen it. One that has failed stays at the node for the client's next start.
   * @param {Entry} entry @param {Outcome} outcome */
  #settle(entry, outcome) {
    entry.outcomes.add(outcome);
    if (--entry.turnCount > 0 || entry.outcomes.has('failed')) return;
    entry.isOut = entry.outcomes.has('handled');
    if (entry.isOut) this.acknowledge(entry.id);
  }

  /** Records a message as handled, and tells the node. Does nothing the second time. If the node
   * does not hear of it, the next start acknowledges the message as a duplicate.
   * @param {string} id */
  acknowledge(id) {
    const entry = this.#entries.get(id);
    if (!entry) return;
    if (!this.#handled.has(id)) this.#handled.add(id);
    this.#entries.delete(id);
    this.#begun.delete(entry);
    this.#releaseExitHook();
    if (this.isDetached) this.#sending = Promise.allSettled([this.#sending, this.#late(id)]);
    else entry.socket.say('confirm', { message: id });
  }

  /** Acknowledges the last messages of the loops that the program has left, unless it has set
   * an exit code that reports a failure. */
  #moveOn() {
    const outcome = isNode && Number(process.exitCode ?? 0) !== 0 ? 'failed' : 'handled';
    for (const entry of this.#left.splice(0)) this.#settle(entry, outcome);
  }

  #onExit = (/** @type {number} */ status, /** @type {boolean} */ isFinal) => {
    const last = isFinal ? this.#running ?? this.#closer : null;
    if (status === 0) {
      this.#moveOn();
      if (last && !this.#failed.has(last)) this.acknowledge(last.id);
    }
    if (!isFinal) return;
    const suspects = status === 0 ? [] : [last, ...this.#left, ...this.#failed];
    /* After a handler has waited for I/O, it is unknown who has called process.exit(). Suspect only
     * the oldest message, so that those of concurrent listeners are not skipped along with it. */
    if (!last && !suspects.some(Boolean))
      suspects.push([...this.#begun].find((entry) => entry.turnCount > 0) ?? null);
    for (const entry of new Set(suspects))
      if (entry && this.#entries.has(entry.id)) this.#handled.addFailure(entry.id);
  };

  /** Returns an iterator over all future messages, queued or not.
   * @returns {AsyncGenerator<Message, void, void>} */
  loop() {
    const queue = new Queue();
    const listener = (/** @type {Message} */ said) => queue.push({ said });
    this.#loops.set(listener, queue);
    const off = this.#client.on('message', listener);
    return this.#follow(queue, () => {
      off();
      this.#loops.delete(listener);
      for (const { entry } of queue.items) if (entry) this.#settle(entry, 'skipped');
      this.deliver();
    });
  }

  /** A generator cannot tell `break` from an exception in the loop's body. So the message at which
   * the program has left a loop counts as handled only when another loop begins, or when the
   * process exits with status 0.
   * @param {Queue} queue @param {() => void} left
   * @returns {AsyncGenerator<Message, void, void>} */
  async *#follow(queue, left) {
    this.#moveOn();
    /** @type {Entry | undefined} */
    let inHand;
    try {
      for await (const { said, entry } of queue.events(left)) {
        if (entry && this.#isClosed) continue;
        inHand = entry;
        if (entry) this.#begin(entry);
        /* Another program may have handled the message while it was in our queue. */
        if (!entry || !this.#handled.has(entry.id)) yield said;
        inHand = undefined;
        if (entry) this.#settle(entry, 'handled');
      }
      await this.#sending;
    } finally {
      if (inHand) {
        this.#left.push(inHand);
        atExit(this.#onExit);
      }
    }
  }

  /** Passes on no more queued messages. The node keeps them. */
  close() {
    this.#isClosed = true;
    this.#closer ??= this.#running;
  }

  /** Ends all loops. */
  endLoops() {
    for (const queue of this.#loops.values()) queue.end();
  }
}
