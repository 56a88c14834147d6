// SPDX-License-Identifier: Apache-2.0
/* you.js - registers this browser as a peer, and shows its lease and heartbeats */
import { DiscoveryClient } from '../src/client.js';
import { isNodeFault } from '../src/base/error.js';
import { Emitter } from '../src/base/events.js';
import { hexOf } from '../src/registry/identity.js';
import { accessToken } from './access.js';
import { showRegistration } from './beat.js';
import { byId, say } from './dom.js';
import { FormError, explain, explainField } from './form_error.js';
import { listOf } from './words.js';

const MOVE_WITHIN_MS = 1500;
const DRAW_MS = 250;
const LEAVE_RETRY_MS = 1000;
const KEPT_ID = 'aurora-demo-peer-id';
/* Maps each field that an error can name to its input and its name in the form. */
const INPUTS = {
  peer_id: ['peer-id', 'The peer ID'], archetypes: ['archetypes', 'The archetypes'],
  address: ['address', 'The address'], port: ['port', 'The port'],
  ttl_seconds: ['ttl', 'The lease, in seconds,'],
};

function idMade() {
  return `tab-${hexOf(crypto.getRandomValues(new Uint8Array(3)))}`;
}

/* Returns the stored peer id, which lets a page remain the same peer after a reload. */
function idKept() {
  try {
    const id = sessionStorage.getItem(KEPT_ID) ?? idMade();
    sessionStorage.setItem(KEPT_ID, id);
    return id;
  } catch {
    return idMade();
  }
}

function keepId(id) {
  try {
    sessionStorage.setItem(KEPT_ID, id);
  } catch { /* no storage: the page gets a new id after a reload */ }
}

function numberIn(id) {
  const text = byId(id).value.trim();
  return /^\d+$/.test(text) ? Number(text) : NaN;
}

/** Returns the text for an error, and the input that caused it, if any.
 * @param {any} error @returns {{text: string, field?: string}} */
function explainInForm(error) {
  const id = byId('peer-id').value.trim();
  if (error.status && /lease token/.test(error.message))
    return { text: `Another client is using the ID ${id}. Choose another one.`, field: 'peer-id' };
  const [field, label] = (error.code === 'invalid' && INPUTS[error.field]) || [];
  if (field === 'peer-id' && id === '') return { text: 'Enter a peer ID.', field };
  if (field === 'peer-id' && id.startsWith('ed25519:'))
    return { text: 'This ID is a public key. To use this browser’s key, tick the box.', field };
  return { text: field ? explainField(error, label) : explain(error), field };
}

/** Events: `client` (a new client, before it registers), `closed` (the registered client is gone),
 * and `change` (of `peerId`). */
export class You extends Emitter {
  client = null;
  /** The last lease of `client`. @type {import('./beat.js').Lease | null} */
  #lease = null;
  /** The user's action that is under way. @type {Promise<void> | null} */
  #action = null;
  #isLeaving = false;
  /** Why the last action has failed. */
  #failure = '';
  #drawnId = null;
  #session;
  #log;
  #error;

  /** @param {import('./session.js').Session} session @param {import('./log.js').Log} log */
  constructor(session, log) {
    super();
    this.#session = session;
    this.#log = log;
    this.#error = new FormError('you-wrong', session);
    byId('peer-id').value = idKept();
    byId('you').addEventListener('submit', (event) => {
      event.preventDefault();
      this.#run(() => this.#register());
    });
    const actions = { 'leave': () => this.#leave(), 'beat-toggle': () => this.#toggle(),
                      'beat-now': () => this.client.heartbeat() };
    for (const [id, action] of Object.entries(actions))
      byId(id).addEventListener('click', () => this.client && this.#run(action));
    byId('signs').addEventListener('change', () => this.#signsChanged());
    session.on('endpoints', () => this.#endpointsChanged());
    session.on('peer', (event) => this.#peerChanged(event));
    session.on('talks', () => session.isVisitor && this.#useVisitorDefaults());
    this.#signsOffered();
    setInterval(() => this.#draw(), DRAW_MS);
  }

  /** @returns {import('./beat.js').Phase} */
  get #phase() {
    const { client } = this;
    if (!client) return this.#action ? 'registering' : 'out';
    if (this.#isLeaving) return 'leaving';
    if (!client.isHeartbeating) return Date.now() < this.#lease.endsAt ? 'stopped' : 'expired';
    const isListed = client.state === 'registered' && Date.now() < this.#lease.endsAt;
    return isListed ? 'renewing' : 'reconnecting';
  }

  /** The id of this page's peer, or null if it has none. */
  get peerId() {
    return this.client?.peerId ?? null;
  }

  /** Returns the client, after registering this page if necessary. */
  async registeredClient() {
    await this.#action;
    if (!this.client) await this.#run(() => this.#register());
    if (!this.client) throw new Error(`This browser must register first. ${this.#failure}`);
    return this.client;
  }

  /* --- The form ------------------------------------------------------------------------------ */

  /* These also suit a token that is narrowed to `register:browser/visitor-*`. */
  #useVisitorDefaults() {
    if (this.client || byId('peer-id').value !== idKept()) return;
    byId('peer-id').value = byId('peer-id').value.replace(/^tab-/, 'visitor-');
    byId('archetypes').defaultValue = 'browser';
  }

  #signsOffered() {
    if (globalThis.crypto?.subtle) return;
    byId('signs').disabled = true;
    say(byId('signs-text'), 'Signing is available only over HTTPS or on localhost');
  }

  #signsChanged() {
    const isSigning = byId('signs').checked;
    byId('peer-id').readOnly = isSigning;
    byId('peer-id').value = isSigning ? 'this browser’s key' : idKept();
  }

  /* Returns the options that register() can change. */
  #options() {
    return {
      archetypes: listOf(byId('archetypes').value),
      address: byId('address').value.trim() || null,
      port: numberIn('port'),
      ttlSeconds: numberIn('ttl'),
      
      metadata: { page: 'demo' },
    };
  }

  #draw() {
    showRegistration({ phase: this.#phase, lease: this.client && this.#lease,
                       isBusy: this.#action !== null });
    if (this.#drawnId !== this.peerId) this.emit('change', {});
    this.#drawnId = this.peerId;
  }

  /** Runs an action, unless another one is still running. This ignores repeated clicks.
   * @param {() => unknown} action */
  #run(action) {
    if (this.#action) return this.#action;
    this.#error.clear();
    this.#action = Promise.resolve().then(action).then(() => {}, (error) => {
      const { text, field } = explainInForm(error);
      this.#failure = text;
      this.#error.show(text, { field, error });
    }).then(() => {
      this.#action = null;
      this.#endpointsChanged();
      this.#draw();
    });
    this.#draw();
    return this.#action;
  }

  /* --- Actions ------------------------------------------------------------------------------- */

  async #register() {
    const options = this.#options();
    const who = byId('signs').checked ? { identity: 'demo' }
      : { peerId: byId('peer-id').value.trim() };
    if (this.client && this.#isStill(who)) await this.client.register(options);
    else await this.#begin({ ...who, ...options, endpoints: this.#session.endpoints });
    await this.client.startHeartbeat();
    if (this.client.isSelfCertified) byId('peer-id').value = this.client.peerId;
  }

  #isStill({ identity = null, peerId = null }) {
    return identity ? this.client.isSelfCertified : this.client.peerId === peerId;
  }

  async #begin(options) {
    const client = new DiscoveryClient({ ...options, apiKey: accessToken() });
    this.#listen(client);
    try {
      await client.register();
    } catch (error) {
      client.close();
      throw error;
    }
    this.#close();
    this.client = client;
    if (!client.isSelfCertified) keepId(client.peerId);
  }

  #close() {
    const { client } = this;
    if (!client) return;
    this.client = null;
    this.emit('closed', {});
    client.close();
  }

  /* Retries while the nodes are down, because they restore the peer when they start again. */
  async #leave() {
    const { client } = this;
    const isGone = () => client.deregister().then(() => true, (error) => {
      if (!isNodeFault(error)) throw error;
      return false;
    });
    this.#isLeaving = true;
    try {
      while (!await isGone()) {
        await new Promise((resolve) => { setTimeout(resolve, LEAVE_RETRY_MS); });
        client.endpoints = this.#session.endpoints;
      }
    } finally {
      this.#isLeaving = false;
    }
    this.#close();
    this.#log.add(`${client.peerId} deregistered`, 'good');
  }

  async #toggle() {
    if (this.client.isHeartbeating) {
      this.client.stopHeartbeat();
      this.#log.add('heartbeats stopped: the lease will expire', 'warn');
    } else await this.client.startHeartbeat();
  }

  /* --- Events of the client ------------------------------------------------------------------ */

  #listen(client) {
    this.emit('client', { client });
    const leased = (endpoint, renewals) => {
      const ms = 1000 * client.ttlSeconds;
      this.#lease = { endpoint, ms, endsAt: Date.now() + ms, renewals };
    };
    client.on('registered', ({ peerId, endpoint }) => {
      leased(endpoint, 0);
      this.#log.add(`registered ${peerId} at ${endpoint}`, 'good');
    });
    client.on('heartbeat', ({ endpoint }) => leased(endpoint, this.#lease.renewals + 1));
    client.on('state', ({ state, reason }) => {
      if (client === this.client && state === 'ended' && reason.startsWith('removed'))
        this.#removed();
    });
    client.on('failover', ({ error }) => this.#log.add(explain(error), 'warn'));
    client.on('unknown', () => this.#log.add('the lease was lost; registering again', 'warn'));
    client.on('vouched', ({ error }) => {
      this.#log.add(`${explain(error)} The node signs the registration instead.`, 'warn');
    });
    client.on('error', ({ error, retryMs }) => {
      this.#log.add(`${explain(error)} Retrying in ${Math.ceil(retryMs / 1000)} s.`, 'bad');
    });
  }

  #removed() {
    this.#close();
    this.#error.show('Somebody else has removed this peer. Click Register to add it again.');
  }

  /* Without heartbeats, only the list shows that the peer is gone. */
  #peerChanged({ type, peer, peer_id: id, reason }) {
    if (type === 'update' && peer.peer_id === this.peerId && peer.status === 'orphaned')
      this.#move();
    if (type !== 'down' || id !== this.peerId || this.#phase !== 'stopped') return;
    if (reason === 'left') this.#removed();
    else this.#lease.endsAt = 0;
  }

  /* After the peer's node has failed, sends a heartbeat, which moves the peer to another node. The
   * delay is random, so that not all pages do this at the same time. */
  #move() {
    setTimeout(() => {
      if (this.client?.isHeartbeating) this.client.heartbeat().catch(() => {});
    }, Math.random() * MOVE_WITHIN_MS);
  }

  /* Tells the client about new endpoints that the page has found. */
  #endpointsChanged() {
    if (this.client && !this.#action) this.client.endpoints = this.#session.endpoints;
  }
}
