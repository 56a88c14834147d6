// SPDX-License-Identifier: Apache-2.0
/* description.js - a peer's description, and the token that protects its lease */
import { AuroraError } from '../base/error.js';
import { isNode } from '../base/host.js';
import { checkNames } from '../base/options.js';
import { checkFields, metadataText, registrationBody } from '../base/query.js';
import { isPage, msOf } from '../base/timers.js';
import { tokenOf } from '../nodejs/key_files.js';
import { QUIET_MS, ttlSecondsFor } from '../transport/crowd.js';
import { check, encode } from './core.js';
import { Identity, hexOf, leaseTokenOf } from './identity.js';

/**
 * @typedef {import('../../aurora.js').DiscoveryClient} PublishedClient
 * @typedef {import('../../aurora.js').ClientOptions} ClientOptions
 * @typedef {Pick<PublishedClient, typeof FIELDS[number]>} Fields
 * @typedef {ReturnType<typeof checkedFields>} Checked
 *
 * @typedef {object} Hooks
 * @property {(peerId: string) => ReturnType<PublishedClient['peer']>} lookUp
 * @property {(error: Error) => void} onUnsigned called if the identity cannot be opened
 */

export const HEARTBEAT_MS = 30000;
/* TTL of peers that are not registered over a WebSocket, in heartbeat intervals. TTL_MIN_S is
 * higher in pages, because browsers throttle the timers of hidden tabs. */
const BEATS_PER_LEASE = 4;
const TTL_MIN_S = isPage ? 240 : 10;
const TTL_MAX_S = 86400;
/* Stands for the address of a peer that accepts no connections, because the node would otherwise
 * publish the one that the request comes from. RFC 2606 reserves `.invalid`. */
const NO_ADDRESS = 'unreachable.invalid';
const OPTIONS = ['endpoints', 'endpoint', 'peerId', 'archetypes', 'address', 'port', 'metadata',
                 'check', 'identity', 'heartbeatMs', 'ttlSeconds', 'timeoutMs', 'deadlineMs',
                 'answerMaxBytes', 'apiKey', 'apiKeyFile', 'protect', 'leaseToken', 'tokenStorage',
                 'leaveWithPage', 'wait', 'weight', 'permanent', 'reportCalls', 'maxKeepaliveMs',
                 'admit', 'RTCPeerConnection'];
const CHANGEABLE = /** @type {const} */ (
  ['archetypes', 'address', 'port', 'metadata', 'ttlSeconds', 'weight', 'permanent']);
/** The fields that the program may read and assign at any time. */
export const FIELDS = /** @type {const} */ (['peerId', 'leaseToken', ...CHANGEABLE]);

/** Throws if a client's options have an unknown name. @param {ClientOptions} options */
export function checkOptionNames(options) {
  checkNames(options, OPTIONS);
  checkFields(options.check);
}

/** Returns a copy, since the program may change its object before a registration is sent.
 * @param {object | undefined} metadata @returns {Record<string, any>} */
export const copyMetadata = (metadata) => JSON.parse(metadataText(metadata));

/** Leaves invalid metadata for the registration to refuse, as it does all other fields.
 * @param {Record<string, any>} [metadata] */
function initialMetadata(metadata) {
  try {
    return copyMetadata(metadata);
  } catch {
    return metadata ?? {};
  }
}

/** Returns the fields' first values. `ttlSeconds` is missing, because its default varies.
 * @param {ClientOptions} options */
export function initialFields(options) {
  const random = Uint8Array.from({ length: 8 }, () => Math.floor(Math.random() * 256));
  return {
    peerId: options.peerId ?? `peer-${hexOf(random)}`,
    archetypes: options.archetypes ?? [],
    address: options.address ?? null,
    port: options.port ?? 0,
    metadata: initialMetadata(options.metadata),
    leaseToken: options.leaseToken ?? null,
    weight: options.weight ?? null,
    permanent: options.permanent ?? false,
  };
}

/** Throws `invalid` if a node would refuse the fields.
 * @param {Fields} fields
 * @param {boolean} mayUseSource whether the node fills in a missing address */
function checkedFields(fields, mayUseSource) {
  const checked = {
    peerId: fields.peerId, port: fields.port, archetypes: fields.archetypes,
    address: /** @type {string} */ (fields.address ?? (mayUseSource ? null : NO_ADDRESS)),
    metadata: metadataText(fields.metadata), ttlSeconds: fields.ttlSeconds,
    weight: fields.weight ?? undefined,
  };
  check({ ...checked, address: checked.address ?? NO_ADDRESS });
  return checked;
}

/** Returns the body of an unsigned registration whose TTL the node chooses.
 * @param {ClientOptions} options */
export function plainRegistrationBody(options) {
  const checked = checkedFields({ ...initialFields(options), ttlSeconds: TTL_MAX_S }, true);
  return registrationBody({ ...checked, ttlSeconds: undefined });
}

/** What a client's peer tells the nodes about itself, and how it proves that it may.
 * @implements {Pick<PublishedClient, 'ready' | 'isSelfCertified' | 'vouchedBecause'>} */
export class Description {
  /** @type {Identity | null} */
  identity = null;
  /** @type {PublishedClient['vouchedBecause']} */
  vouchedBecause = null;
  /** The program's last reports about the peer, repeated with every registration.
   * @type {Record<'health' | 'maintenance', Record<string, any>> & {written: WeakSet<object>}} */
  reports = { health: {}, maintenance: {}, written: new WeakSet() };
  #fields;
  #limits;
  #hooks;
  #options;
  /** @type {Promise<void> | null} */
  #identifying = null;
  #lastVersion = 0n;

  /**
   * @param {Fields} fields are read anew for each registration
   * @param {{deadlineMs: number, maxKeepaliveMs?: number}} limits
   * @param {Hooks} hooks @param {ClientOptions} options
   */
  constructor(fields, limits, hooks, options) {
    this.#fields = fields;
    this.#limits = limits;
    this.#hooks = hooks;
    this.#options = options;
    this.check = options.check ?? null;
    this.leaves = options.leaveWithPage ?? true;
    this.isProtected = options.protect ?? true;
    this.heartbeatMs = msOf('heartbeatMs', options.heartbeatMs, HEARTBEAT_MS);
    /** The TTL that the program has chosen, if any. */
    this.chosenTtlSeconds = options.ttlSeconds;
  }

  get peerId() {
    return this.#fields.peerId;
  }

  get leaseToken() {
    return this.#fields.leaseToken;
  }

  get ttlSeconds() {
    return this.#fields.ttlSeconds;
  }

  /** Returns the chosen TTL, or else the default. @param {boolean} isHeartbeating */
  ttlSecondsWhen(isHeartbeating) {
    if (this.chosenTtlSeconds !== undefined) return this.chosenTtlSeconds;
    /* The node normally removes the peer when the connection closes. If the node itself fails, a
     * short TTL ensures that the peer still disappears soon. */
    if (isHeartbeating && this.leaves)
      return ttlSecondsFor(this.#limits.maxKeepaliveMs ?? QUIET_MS);
    const seconds = Math.ceil((BEATS_PER_LEASE * this.heartbeatMs) / 1000);
    return Math.min(Math.max(seconds, TTL_MIN_S), TTL_MAX_S);
  }

  /* --- Opening the identity ------------------------------------------------------------------ */

  /** Opens the identity, if one is configured. Every method that depends on the peer's id awaits
   * this first. */
  async ready() {
    const { identity } = this.#options;
    if (identity) await (this.#identifying ??= this.#identify(identity));
  }

  /** Opens the identity. If that fails, logs a warning, and the client registers an ordinary peer,
   * which signs nothing. A program with a key file needs its ID, and gets the error instead.
   * @param {any} wanted */
  async #identify(wanted) {
    try {
      /* `instanceof` would miss an Identity from another copy of identity.js, as when a page
       * loads the library from two nodes. */
      const identity = this.identity = typeof wanted.sign === 'function' ? wanted
        : await Identity.open(wanted === true ? undefined : wanted);
      this.#fields.peerId = identity.peerId;
    } catch (error) {
      if (isNode && typeof wanted === 'string') throw error;
      this.vouchedBecause = error;
      console.warn(`aurora: ${error.message}; registering without a signature`);
      this.#hooks.onUnsigned(error);
    }
  }

  get isSelfCertified() {
    return this.identity !== null;
  }

  /* --- The lease token ----------------------------------------------------------------------- */

  /** Accesses the token in the page's storage, where it survives a reload. Tabs with the same
   * identity share one token.
   * @param {(storage: import('../../aurora.js').TokenStorage, key: string) => any} what */
  #stored(what) {
    try {
      const storage = this.#options.tokenStorage ?? (!isPage ? null
        : this.isSelfCertified ? localStorage : sessionStorage);
      return storage && what(storage, `aurora-lease:${this.peerId}`);
    } catch {
      return null; /* the storage is full or disabled */
    }
  }

  /** @returns {string | null} */
  get #storedToken() {
    return this.#stored((storage, key) => storage.getItem(key));
  }

  /* Creates a lease token. Derives it for peers with a fixed id, so that a restarted program can
   * take over its old lease. Otherwise, the token is random. */
  async #tokenMade() {
    const { identity, peerId } = this;
    if (identity) return leaseTokenOf(identity);
    if (isNode && this.#options.peerId !== undefined && !this.#options.tokenStorage)
      try {
        return tokenOf(peerId);
      } catch (error) {
        console.warn(`aurora: ${peerId}: cannot store the lease secret, so a restart after a ` +
          `crash must wait for the lease to expire; pass a leaseToken: ${error.message}`);
      }
    return hexOf(crypto.getRandomValues(new Uint8Array(16)));
  }

  /** Returns the lease token, and creates it if necessary. Stores it before sending it to any node,
   * so that a crash cannot lose it. */
  async token() {
    const fields = this.#fields;
    fields.leaseToken ??= this.#storedToken;
    if (this.isProtected && !fields.leaseToken) {
      const made = await this.#tokenMade();
      fields.leaseToken ??= this.#storedToken ?? made; /* another tab may have been faster */
    }
    const token = fields.leaseToken;
    if (token) this.#stored((storage, key) => storage.setItem(key, token));
    return token;
  }

  /** An identity's token stays stored for its other tabs. Safari randomizes signatures, so a tab
   * cannot derive the same token again, and tabs with different ones would displace each other. */
  forgetToken() {
    this.#fields.leaseToken = null;
    if (!this.identity) this.#stored((storage, key) => storage.removeItem(key));
  }

  /** Takes the token with which another tab of this identity has replaced the lease. */
  adoptStoredToken() {
    if (this.identity) this.#fields.leaseToken = this.#storedToken ?? this.leaseToken;
  }

  /* --- The peer's description ---------------------------------------------------------------- */

  /** Returns the peer's description, or throws `invalid` if a node would refuse it. */
  described() {
    const acceptsConnections = this.#fields.port !== 0 || this.check !== null;
    /* A signature covers the address, so the node cannot add one. */
    return checkedFields(this.#fields, acceptsConnections && !this.isSelfCertified);
  }

  /** Adds `jobs` to the metadata of a worker, so that lists show it as one. Leaves the description
   * unchanged if its metadata has that key, or no room.
   * @param {Checked} words @param {number} jobs */
  #withJobs(words, jobs) {
    const given = jobs > 0 ? JSON.parse(words.metadata) : null;
    if (!given || 'jobs' in given) return words;
    const marked = { ...words, metadata: JSON.stringify({ ...given, jobs }) };
    const [own, total] = [words, marked].map((one) => new Blob([one.metadata]).size);
    if (own <= 512 && total > 512) return words; /* clusters limit larger metadata */
    try {
      if (this.isSelfCertified) encode({ ...marked, peerVersion: BigInt(Date.now()) });
      else check({ ...marked, address: marked.address ?? NO_ADDRESS });
      return marked;
    } catch {
      return words;
    }
  }

  /** Applies changes to the description, calls say() to send them to a node, and reverts them if
   * the node refuses.
   * @template T
   * @param {ClientOptions} changes @param {() => Promise<T>} say */
  async changed(changes, say) {
    checkNames(changes, [...CHANGEABLE, 'check'], (name) => OPTIONS.includes(name) &&
      'register() cannot change it, so pass it to the constructor');
    const fields = /** @type {Record<string, unknown>} */ (this.#fields), checkBefore = this.check;
    const before = Object.fromEntries(CHANGEABLE.map((name) => [name, fields[name]]));
    before.ttlSeconds = this.chosenTtlSeconds;
    for (const name of CHANGEABLE) if (changes[name] !== undefined) fields[name] = changes[name];
    if (changes.check !== undefined) this.check = changes.check;
    try {
      return await say();
    } catch (error) {
      if (error.code === 'invalid' || error.status) {
        Object.assign(fields, before);
        this.check = checkBefore;
      }
      throw error;
    }
  }

  /** Adds a version and a signature, if the peer has an identity. The version is the current time,
   * or the last version plus one if the clock has not advanced. @param {Checked} words */
  async #signed(words) {
    const { identity } = this;
    if (!identity) return words;
    const now = BigInt(Date.now());
    this.#lastVersion = now > this.#lastVersion ? now : this.#lastVersion + 1n;
    const versioned = { ...words, peerVersion: this.#lastVersion };
    return { ...versioned, signature: await identity.sign(encode(versioned).signed) };
  }

  /**
   * Registers the peer, or updates its registration. If another program with the same key has used
   * a higher version, retries with one above that.
   * @param {(body: string, token: string|null) => Promise<any>} say sends the body to a node
   * @param {number} jobs how many jobs the peer runs at once
   */
  async describe(say, jobs) {
    const { identity, peerId } = this;
    const until = Date.now() + this.#limits.deadlineMs;
    const plain = this.described();
    let words = this.#withJobs(plain, jobs);
    const token = await this.token();
    for (;;) {
      try {
        const { health, maintenance, written } = this.reports;
        const report = { ...health, ...maintenance };
        const answer = await say(registrationBody({
          ...await this.#signed(words), check: checkFields(this.check),
          permanent: this.#fields.permanent ? true : undefined,
          healthReport: Object.keys(report).length > 0 ? report : undefined,
          /* An operator may have changed a report that a node has already received. */
          fallbacks: { health_is_fallback: written.has(health) || undefined,
                       maintenance_is_fallback: written.has(maintenance) || undefined },
        }), token);
        for (const one of [health, maintenance]) if (Object.keys(one).length > 0) written.add(one);
        if (typeof answer.ttl_expires === 'string') return answer;
        throw new AuroraError('nonsense', 'the registration response has no ttl_expires');
      } catch (error) {
        if (error.status === 413 && words !== plain) {
          words = plain; /* the record has no room for `jobs` */
          continue;
        }
        if (error.code !== 'conflict' || !identity || Date.now() > until) throw error;
      }
      const known = BigInt((await this.#hooks.lookUp(peerId))?.peer_version ?? 0);
      if (known > this.#lastVersion) this.#lastVersion = known;
    }
  }
}
