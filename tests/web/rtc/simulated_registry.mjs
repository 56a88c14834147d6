// SPDX-License-Identifier: Apache-2.0
/* simulated_registry.mjs - a node in simulated time, with the peers and messages that pools use
 *
 * The times are those of docs/reference/websocket.md, for a client behind a site's proxy. */
import { LATENCY_MS, SimulatedNode } from './simulated_site.mjs';

const LEASE_MS = 14000;
const HOLD_MS = 5000;
const STEP_MS = 500;
const UNKNOWN = { status: 404, error: 'unknown peer' };
const AWAY = { status: 503, error: 'the message was not delivered: the peer is not connected' };

export class SimulatedRegistry extends SimulatedNode {
  /** By ID: the `record` that lists show, the peer's `socket`, and `renewedAt`. */
  #peers = new Map();
  /** The IDs of workers whose signals lack the feature `load`, as those of release 1.11.0 do. */
  oldPeers = new Set();

  constructor(world, url) {
    super(world, url);
    this.#renewLeases();
  }

  #renewLeases() {
    const { clock } = this.world;
    for (const [id, peer] of this.#peers) {
      const isConnected = this.sockets.has(peer.socket);
      if (isConnected && peer.socket.isReachable) peer.renewedAt = clock.now;
      if (clock.now - peer.renewedAt < LEASE_MS) continue;
      this.#peers.delete(id);
      if (isConnected) peer.socket.deliver({ type: 'error', of: 'renewal', ...UNKNOWN });
    }
    clock.after(STEP_MS, () => this.#renewLeases());
  }

  #register({ peer_id: id, archetypes, health_report: report }, socket) {
    const health = report?.health ?? this.#peers.get(id)?.record.health ?? 'unknown';
    const record = { peer_id: id, archetypes, metadata: {}, health };
    this.#peers.set(id, { record, socket, renewedAt: this.world.clock.now });
    return { peer_id: id, ttl_expires: 'later', call_reports: true };
  }

  receive(socket, message) {
    const { type, id } = message;
    if (this.state !== 'up' || !this.sockets.has(socket)) return;
    if (type === 'register') {
      socket.peerId = message.peer_id;
      socket.deliver({ type: 'registered', ...this.#register(message, socket) });
    } else if (type === 'heartbeat') {
      socket.deliver(this.#peers.has(socket.peerId) ? { type: 'renewed', ttl_expires: 'later' }
        : { type: 'error', of: type, ...UNKNOWN });
    } else if (type === 'goodbye') {
      this.#peers.delete(socket.peerId);
      socket.deliver({ type: 'ended' });
    } else if (type === 'send') {
      this.#forward(socket, message, (failure) => socket.deliver(
        failure ? { type: 'error', of: type, id, ...failure } : { type: 'sent', id }));
    } else super.receive(socket, message);
  }

  /** Holds a message for a peer that is listed but not connected. */
  #forward(sender, { to, data }, respond, heldMs = 0) {
    const peer = this.#peers.get(to);
    if (!this.sockets.has(sender) && heldMs > 0) return;
    if (this.oldPeers.has(sender.peerId) && data.rtc.features)
      data.rtc.features = data.rtc.features.filter((name) => name !== 'load');
    if (this.sockets.has(peer?.socket)) {
      peer.socket.deliver({ type: 'message', from: sender.peerId, data });
      respond();
    } else if (heldMs >= HOLD_MS || (!peer && heldMs === 0)) respond(peer ? AWAY : UNKNOWN);
    else
      this.world.clock.after(
        STEP_MS, () => this.#forward(sender, { to, data }, respond, heldMs + STEP_MS));
  }

  #respond({ pathname, searchParams }, method, body) {
    const [, id, action] = /^\/v1\/peers\/([^/]+)\/?(.*)/.exec(pathname) ?? [];
    const peer = this.#peers.get(decodeURIComponent(id));
    if (pathname === '/v1/ice') return { ice_servers: [{ urls: ['stun:one:3478'] }] };
    if (pathname === '/v1/peers') return this.#register(body, null);
    if (pathname === '/discover')
      return { peers: [...this.#peers.values()].map(({ record }) => record).filter((record) =>
        record.archetypes.includes(searchParams.get('archetype'))
        && ['any', record.health].includes(searchParams.get('health'))) };
    if (!id) return {};
    if (!peer) return UNKNOWN;
    if (method === 'DELETE') this.#peers.delete(peer.record.peer_id);
    if (action === 'health') peer.record.health = body.health;
    if (action === 'heartbeat') peer.renewedAt = this.world.clock.now;
    return { ...peer.record, ttl_expires: 'later' };
  }

  /** A page's fetch(). */
  fetch(page, url, { method, body, signal }) {
    return new Promise((resolve, reject) => {
      signal.addEventListener('abort', () => reject(signal.reason));
      page.post(LATENCY_MS, () => {
        if (this.state === 'down') reject(new TypeError('Failed to fetch'));
        if (this.state !== 'up' || !page.host.isUp) return;
        const { status, ...rest } = this.#respond(new URL(url), method, body && JSON.parse(body));
        page.post(LATENCY_MS, () => resolve(Response.json(rest, { status })));
      });
    });
  }
}
