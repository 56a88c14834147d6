// SPDX-License-Identifier: Apache-2.0
/* subscriptions.js - joins groups, publishes to them, and rejoins them when a node fails */
import { invalid, isNodeFault } from '../base/error.js';
import { Emitter, reported } from '../base/events.js';
import { Snapshot } from '../base/json.js';
import { RETRY_MAX_MS } from '../transport/nodes.js';
import { pause } from '../base/timers.js';

/** @typedef {(message: {data: any, from: string | null}) => void} Listener */

/** Emits `missed`, as in aurora.d.ts. */
export class Subscriptions extends Emitter {
  /** By group. @type {Map<string, Listener>} */
  #listeners = new Map();
  #prepare;

  /** @param {import('../transport/nodes.js').Nodes} nodes
   * @param {() => Promise<unknown>} [prepare] precedes each request, so that a client can first
   *   open the WebSocket of its peer */
  constructor(nodes, prepare) {
    super();
    this.nodes = nodes;
    this.#prepare = prepare;
    nodes.on('group', (message) => this.#onMessage(message));
    nodes.on('closed', ({ socket, error }) => socket.uses.has('groups') && this.#rejoin(error));
  }

  /** If this fails, the previous listener stays in place.
   * @param {string} group @param {Listener} listener */
  async join(group, listener) {
    if (typeof listener !== 'function') throw invalid('listener', 'must be a function');
    const before = this.#listeners.get(group);
    this.#listeners.set(group, listener);
    try {
      await this.request('join', { group }, true);
    } catch (error) {
      if (before) this.#listeners.set(group, before);
      else this.#listeners.delete(group);
      throw error;
    }
  }

  /** Joins a room's groups, and greets it without waiting for that. Retries until the deadline,
   * because a page may load while its node restarts.
   * @param {string[]} groups @param {(group: string, data: unknown) => void} listener
   * @param {() => Promise<unknown>} greet
   * @param {Promise<unknown>} connecting the first attempt, from connect(). A second one beside it
   *   could take the node's recovery for a network that blocks WebSockets. */
  async enter(groups, listener, greet, connecting) {
    const { nodes } = this, until = Date.now() + nodes.options.deadlineMs;
    for (let failureCount = 1; ; failureCount++)
      try {
        await (failureCount === 1 ? connecting : this.connect());
        const joined = groups.map((group) => this.join(group, ({ data }) => listener(group, data)));
        await Promise.all([...joined, greet()]);
        return;
      } catch (error) {
        const delayMs = nodes.retryMs(failureCount);
        if (!isNodeFault(error) || nodes.needsUpgrade(error) || Date.now() + delayMs > until)
          throw error;
        await pause(delayMs, nodes.options.signal);
      }
  }

  /** @param {string} group */
  async leave(group) {
    if (this.#listeners.delete(group) && this.nodes.ofGroups)
      await this.request('leave', { group }, true);
  }

  /** @param {string} group @param {unknown} data @returns {Promise<number>} the subscribers */
  async publish(group, data) {
    return (await this.request('publish', { group, data: new Snapshot(data) })).members;
  }

  /** Publishes at once, or not at all. @param {string} group @param {unknown} data */
  notify(group, data) {
    this.nodes.ofGroups?.ask('publish', { group, data }).catch(() => {});
  }

  /** @param {string} type @param {object} message @param {boolean} [isSafe] to repeat */
  request(type, message, isSafe) {
    return this.nodes.insist(() => this.connect(), (socket) => socket.ask(type, message), isSafe);
  }

  /** Returns the WebSocket for groups, and opens it if necessary. */
  async connect() {
    await this.#prepare?.();
    return this.#openSocket();
  }

  async #openSocket() {
    for (;;) {
      const socket = await this.nodes.socketFor('groups');
      if (socket) return socket;
      const error = await this.nodes.noSocket('groups');
      if (!this.nodes.allowAttempt()) throw error;
    }
  }

  /** Rejoins all groups through another node after the connection has broken.
   * @param {Error | null} cause */
  async #rejoin(cause) {
    const { signal } = this.nodes.options;
    if (this.nodes.needsUpgrade(cause)) {
      await pause(0, signal); /* a join() that has failed removes its listener first */
      if (this.#listeners.size === 0) return;
      console.warn(`aurora: cannot join a group: ${cause?.message}; retrying`);
      await pause(RETRY_MAX_MS, signal);
    }
    for (let failures = 1; this.#listeners.size > 0 && !signal.aborted; failures++) {
      if (await pause(this.nodes.retryMs(failures), signal)) failures = 0;
      let isClosed = () => false;
      try {
        const socket = await this.#openSocket(), groups = [...this.#listeners.keys()];
        isClosed = () => !socket.isOpen;
        await Promise.all(groups.map((group) => socket.ask('join', { group })));
        for (const group of groups) this.emit('missed', { group, count: null });
        return;
      } catch (error) {
        if (isClosed()) return; /* the new socket's `closed` event has started another #rejoin() */
        if (failures === 1) console.warn(`aurora: cannot join a group: ${error.message}; retrying`);
      }
    }
  }

  /** @param {{type: string, group: string, from?: string | null, data?: any, count?: number}} _ */
  #onMessage({ type, group, from = null, data, count }) {
    const listener = this.#listeners.get(group);
    if (listener && type === 'missed') this.emit('missed', { group, count });
    else
      try {
        listener?.({ data, from });
      } catch (error) {
        reported(error);
      }
  }
}
