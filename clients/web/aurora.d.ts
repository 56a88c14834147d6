// SPDX-License-Identifier: Apache-2.0
/* aurora.d.ts - types and documentation of the API of aurora.js */

/* Browser types, or `any` in projects that do not include them. */
type Browser<Name extends string> =
  typeof globalThis extends Record<Name, { prototype: infer Type }> ? Type : any;
/** The open data channel of a call. */
export type PeerChannel = Browser<'RTCDataChannel'> & TransferMethods & {
  /**
   * The channel's connection, to which either side can add audio or video. If such a change does
   * not take effect, the connection fires `error`, with an AuroraError in the event's `error`.
   */
  connection: Browser<'RTCPeerConnection'>;
  /** After `close`: what broke the connection, or null if a program has closed the channel. */
  closeReason?: AuroraError | null;
  /** True if the other end has proved that it holds the private key of its `ed25519:` ID. */
  isVerified?: boolean;
};

/* --- Errors -------------------------------------------------------------------------------- */

export type AuroraErrorCode =
  /** An argument is invalid: see `field`. Nothing was sent. */
  | 'invalid'
  /** Ed25519 is not available in WebCrypto: the page is not in a secure context, or the browser is
   * too old. In Node.js: the key file cannot be used. */
  | 'no-identity'
  /** The node could not be reached, or the connection broke. */
  | 'unreachable'
  /** No response arrived in time. */
  | 'timeout'
  /** The response or transfer is larger than allowed. */
  | 'too-large'
  /** The response is not from an Aurora node. Usually, this means that the endpoint is wrong. */
  | 'nonsense'
  /**
   * The node is temporarily unavailable (408, 429 or 5xx). `retryAfterMs` is set if it sent
   * Retry-After. For connect(), also: the other peer has closed its client or left its page.
   */
  | 'unavailable'
  /** The cluster does not know the peer (404). */
  | 'unknown-peer'
  /** The lease token or the peer's signature is missing or wrong (401, 403). */
  | 'forbidden'
  /** The `peer_version` is not higher than the last one (409). For connect(): another tab or
   * program has registered this client's ID later, and gets the answers. */
  | 'conflict'
  /**
   * The node rejected the request (see `status`), or the other peer does not accept connections.
   */
  | 'refused'
  /** No node is reachable over WebSocket, which messages between peers require. */
  | 'no-websocket'
  /** There is no global RTCPeerConnection, and the option of that name was not given. */
  | 'no-webrtc'
  /** There is no network path to the other peer. If there never was one, add a TURN server. */
  | 'no-path'
  /** One side's WebRTC implementation has rejected an offer or an answer. */
  | 'negotiation-failed'
  /** The other side has cancelled the transfer. */
  | 'cancelled'
  /** The node, or the other peer's library, is too old. Upgrade it to Aurora 1.11.0 or later. */
  | 'unsupported'
  /** The other end has not proved that it holds the ID's key, or this runtime cannot check it. */
  | 'unverified'
  /** Somebody in the room has another password, or one side has none. */
  | 'wrong-password'
  /** Rooms need WebCrypto, which a page has only with https:, or on localhost. */
  | 'insecure-context'
  /** For jobs: no peer matches. For pools: no worker is available, and the message says why. */
  | 'nobody'
  /** For jobs: all matching peers were busy until the timeout. The job was not started. For
   * requests: the handler's queue is full. */
  | 'busy'
  /** For jobs and pools: no answer was received, and the work may have run. For rooms: a member
   * has not confirmed the message, and may have it. */
  | 'lost'
  /** The other side of the channel has no request handler. */
  | 'no-handler'
  /** The handler's drain() has timed out while the request was running. */
  | 'drain-timeout'
  /** For jobs and requests: the peer reported the error in `message`. */
  | 'failed'
  /** The caller aborted the signal, or the client was closed. */
  | 'aborted';

/** The only error that this package throws. */
export class AuroraError extends Error {
  constructor(code: AuroraErrorCode, message: string, more?: {
    field?: string; status?: number; endpoint?: string; peerId?: string; retryAfterMs?: number;
    cause?: unknown;
  });
  /** The kind of failure. Test this, and not the message. */
  readonly code: AuroraErrorCode;
  /** The name of the invalid field in the HTTP API. */
  readonly field: string | null;
  /** The HTTP status, if a node has rejected the request. */
  readonly status: number | null;
  /** The URL of the node that failed, if known. */
  readonly endpoint: string | null;
  /** The peer that failed, if known. */
  readonly peerId: string | null;
  /** How long the node has asked the client to wait before it retries. */
  readonly retryAfterMs: number | null;
  /** After a room's send(): the recipients that have not confirmed the message. */
  readonly memberIds?: string[];
}

/* --- Peers --------------------------------------------------------------------------------- */

export type Metadata = Record<string, unknown>;

/** A peer as returned by GET /discover. Times are in ISO 8601 format: UTC, without a time zone. */
export interface Peer {
  peer_id: string;
  address: string;
  port: number;
  archetypes: string[];
  last_seen: string;
  metadata: Metadata;
  /**
   * A summary of the peer's recent jobs. Present with `reputation: true`, and in the records of
   * peers that have run jobs.
   */
  reputation_hint?: Reputation;
  /** Absent only from the result of discovery_find_peers(), and on nodes that lack it. */
  health?: Health;
  /** Present like `health`. `orphaned` means that the peer's home node is down. */
  status?: 'live' | 'orphaned';
  /** Why the peer is unhealthy. */
  health_reason?: string;
  maintenance?: boolean;
  /** True until the peer's health check has its first result. */
  check_pending?: boolean;
  /** True if the peer went down, and another one has registered at its address and port. */
  replaced?: boolean;
  /** Present like `health`, if the peer has a weight. A peer without one counts as 1. */
  weight?: number;
}

export type Health = 'healthy' | 'unhealthy' | 'unknown';

/** A health check that the peer's node runs: see docs/reference/health.md. */
export interface Check {
  /** The path to request over HTTP. Without it, the check only opens a TCP connection. */
  path?: string;
  /** Default: the peer's port. */
  port?: number;
  /** The number of seconds between checks, from 1 to 120. Default 5. */
  intervalSeconds?: number;
  /** The timeout of a check in seconds, from 1 to 10. Default 2. */
  timeoutSeconds?: number;
  /** Keeps the connection open between checks, so that a crash is detected immediately. */
  keepOpen?: boolean;
  /** Uses HTTPS. Requires `path`. */
  https?: boolean;
  /** If false, an HTTPS check accepts any certificate. */
  verify?: boolean;
  /** The `Host` header, and the name that the certificate must have. Requires `path`. */
  host?: string;
  /** The number of consecutive failures that make the peer unhealthy, up to 100. Default 1. */
  failureThreshold?: number;
  /** The number of consecutive successes that make the peer healthy, up to 100. Default 1. */
  successThreshold?: number;
}

export interface Reputation {
  /** The proportion of jobs answered, from 0 to 1. A new peer has 0.7. */
  score: number;
  age_hours: number;
  is_new: boolean;
  /** A human-readable summary of the reputation. */
  note: string;
  jobs: number;
  answered: number;
  usual_ms: number | null;
  /** How reliable `score` is, from 0 to 1. Grows with the number of recent jobs. */
  confidence: number;
}

/** The outcome of a job that this client submitted. */
export interface Interaction {
  peer_id: string;
  type: string;
  success: boolean;
}

/** A peer as returned by /v1: see "Peer records" in docs/reference/http.md. */
export interface PeerRecord extends Peer {
  /** The node that holds the peer's lease. */
  home: string;
  status: 'live' | 'orphaned';
  health?: 'healthy' | 'unhealthy' | 'unknown';
  /** The target of the health check, such as `http://192.0.2.7:8080/health`. */
  check?: string;
  /** True if the peer was adopted by a node that does not run its check. */
  check_paused?: boolean;
  /** True for a service that is declared in a node's configuration. */
  static?: boolean;
  /** True if a client with a public token has registered the peer. */
  visitor?: boolean;
  /** Who signed the record: the peer itself, or its home node. */
  issued_by: 'self' | 'home';
  /** The number of seconds until the lease expires. */
  expires_in: number | null;
  ttl_seconds: number;
  registered_at: string;
  /** True if a lease token protects the peer. */
  has_token: boolean;
  epoch: number;
  version: number;
  signature: string;
  public_key?: string;
  peer_version?: number;
  peer_signature?: string;
  /** The record as signed by the peer's node, in base64. Present only if a single peer was
   * requested. */
  statement?: string;
}

export interface Filter {
  /** The peer must have all of these archetypes. */
  archetypes?: string | string[];
  /** Top-level fields that a peer's metadata must contain. */
  metadata?: Metadata;
  /** Ids of peers to exclude. */
  exclude?: string | string[];
  /** The minimum `score` in `reputation_hint`, from 0 to 1. */
  minReputation?: number;
  /** The peer must have one of these states. */
  health?: Health | Health[] | 'any';
}

export interface DiscoverFilter extends Filter {
  /** The maximum number of peers to return. */
  limit?: number;
  /** Adds `reputation_hint` to each peer. */
  reputation?: boolean;
}

export interface DiscoverOptions {
  /** Returns at most this many peers (1 to 1,000), chosen uniformly at random, in random order. */
  sample?: number;
}

/** Which peers to match: an archetype, a list of archetypes that a peer must all have, or a
 * filter. */
type Wanted<Conditions = Filter> = string | string[] | Conditions | null;

export interface Registered extends Partial<Confirmation> {
  message?: string;
  peer_id: string;
  ttl_expires: string;
  [more: string]: unknown;
}

export interface Renewed {
  message: string;
  peer_id: string;
  timestamp: string;
  ttl_expires: string;
}

/* --- The functions of the original client -------------------------------------------------- */

/** Does nothing. This is also the module's default export. */
export function init(...ignored: unknown[]): Promise<void>;
export default init;
/** Registers a peer with one node. If no address is given, the node uses the one that the request
 * comes from. */
export function discovery_register(endpoint: string, peerId: string, archetypes?: string[] | null,
                                   address?: string | null, port?: number): Promise<Registered>;
/** Returns the peers, except the caller, that have all these archetypes and match the filter. If
 * the filter is a non-empty string, it is the only archetype that they need. */
export function discovery_find_peers(endpoint: string, peerId?: string | null,
                                     archetypes?: string | string[] | null,
                                     filter?: (DiscoverFilter & DiscoverOptions) | string | null):
  Promise<Peer[]>;
/** Renews a peer's lease. */
export function discovery_heartbeat(endpoint: string, peerId: string): Promise<Renewed>;
/** Returns the node's health. */
export function discovery_health(endpoint: string): Promise<{ status: string }>;
/** Returns a client whose peer is not registered yet. */
export function create_discovery_client(endpoints: string | string[],
                                        options?: Partial<ClientOptions>): Promise<DiscoveryClient>;
export function create_discovery_client(endpoints: string | string[], peerId: string,
                                        archetypes?: string[]): Promise<DiscoveryClient>;

/* --- Identity ------------------------------------------------------------------------------ */

/** A key pair whose public key is the peer's id. Scripts cannot read the private key. */
export class Identity {
  /** The peer's id: `ed25519:` and the public key. */
  readonly peerId: string;
  readonly publicKey: string;
  /**
   * Loads the identity with this name from the browser's IndexedDB, or creates it. Node.js uses
   * ~/.config/aurora-p2p/NAME.key, and stores nothing without a name. Throws `no-identity` if
   * Ed25519 is not available, or the key cannot be stored.
   */
  static open(name?: string): Promise<Identity>;
  /** Creates an identity that is not stored. */
  static create(): Promise<Identity>;
  /** Creates an identity from your own CryptoKeys, which must allow signing. */
  static of(keys: { publicKey: object; privateKey: object }): Promise<Identity>;
  /** Returns the signature as 128 hexadecimal digits. */
  sign(bytes: Uint8Array): Promise<string>;
}

/* --- The client ---------------------------------------------------------------------------- */

export interface ClientOptions {
  /** URLs or HOST:PORT of up to 16 nodes, in order of preference. Default: 127.0.0.1:4780. */
  endpoints?: string | string[];
  /** The peer's id. Default: random, or the public key of the `identity`. */
  peerId?: string;
  /** The peer's roles or service names, by which others find it. */
  archetypes?: string[];
  /**
   * The peer's address. By default, a peer without a port or a check publishes none, and others get
   * the request's source address. With an identity, there is no default, because it is signed.
   */
  address?: string | null;
  /** The peer's port. Default: 0, for a peer that does not accept connections, such as a browser
   * tab. */
  port?: number;
  /** Any data about the peer, up to 8 KiB of JSON. */
  metadata?: Metadata;
  /** A health check that the node runs on this peer. */
  check?: Check | null;
  /**
   * The peer's identity. If this is true or a name, the client calls Identity.open(), and emits
   * `vouched` with the reason if that fails. In Node.js, it throws if a named one fails.
   */
  identity?: boolean | string | Identity;
  /** Milliseconds between heartbeats. Default 30,000. Over a WebSocket, heartbeats are sent every 2
   * seconds instead. */
  heartbeatMs?: number;
  /**
   * How many seconds the peer stays listed after its last heartbeat. The default is 15 while
   * startHeartbeat() is active. Otherwise it is four heartbeat intervals, and at least four minutes
   * in a web page.
   */
  ttlSeconds?: number;
  /** The peer's relative share of the traffic, from 1 to 1,000. Default 1. */
  weight?: number | null;
  /** Keeps a peer with a `check` registered for however long that fails, until it is deregistered.
   * Has no effect once the client has a WebSocket, as for startHeartbeat(). */
  permanent?: boolean;
  /** Timeout in milliseconds for a complete response from a node. Default 5,000. */
  timeoutMs?: number;
  /** Timeout in milliseconds for a whole request, however many nodes are tried. Default 15,000. */
  deadlineMs?: number;
  /** Maximum size of a response in bytes. Default 256 MiB, the most that a node sends. */
  answerMaxBytes?: number;
  /** The access token, for nodes that require one (`--access`). */
  apiKey?: string;
  /** Without `apiKey`, a file that always has the current access token. Not for browsers. Default:
   * AURORA_API_KEY_FILE, except in Deno. */
  apiKeyFile?: string;
  /** Whether to protect the lease with a token, so that nobody else can change or remove the peer.
   * Default true. */
  protect?: boolean;
  /** The token of an existing lease. */
  leaseToken?: string;
  /**
   * Where to store the lease token, so that it survives a reload. Default in a page:
   * sessionStorage, or localStorage for a peer with an identity, which tabs share. In Node.js,
   * nothing is stored: if `peerId` is given, the token is derived from the user's secret in
   * ~/.config/aurora-p2p/lease.key.
   */
  tokenStorage?: TokenStorage;
  /**
   * Whether to remove the peer when the program exits. Default true: close() removes it, and while
   * startHeartbeat() is active, it is also removed within 15 seconds of a crash, or when its page
   * is closed or left. If false, the peer stays listed until its lease expires.
   */
  leaveWithPage?: boolean;
  /** Whether to tell the node if each outgoing call was direct, relayed or failed, and how long it
   * took to connect. Reports contain no IDs or addresses. Default true. */
  reportCalls?: boolean;
  /** The class for calls and rooms where there is no global one, as in Node.js. Take it from a
   * package such as `@roamhq/wrtc`. */
  RTCPeerConnection?: new (configuration: any) => object;
  /** Decides on each incoming call. A refused caller's connect() fails with `refused`. */
  admit?: Admit;
  /**
   * How long the WebSocket may be idle before a page tests it, from 2000 (the default) to 15000.
   * The interval grows beyond 2 seconds only at a node with more than 250 pages. A higher limit
   * saves the server work, but delays failovers, and raises the default TTL: 10000 gives 55 s.
   */
  maxKeepaliveMs?: number;
  /**
   * The nodes that must show a registration, deregistration or health report before the call
   * resolves. Default: the node's `--write-wait`. The call also succeeds if some nodes do not
   * confirm; see `DiscoveryClient.confirmation`.
   */
  wait?: 'none' | 'nearby' | 'all' | number;
}

export interface Confirmation {
  /** The number of nodes that show the write, including the one that received it. */
  confirmed: number;
  /** The names of the other nodes, if `wait` is `all` or a number, and was not reached. */
  unconfirmed: string[];
}

export interface TokenStorage {
  getItem(key: string): string | null;
  setItem(key: string, value: string): void;
  removeItem(key: string): void;
}

/**
 * `ended`: no peer is registered. `starting`: the first registration is in progress. `registered`:
 * the peer is listed. `lost`: no node is reachable or the lease has expired, and the client is
 * retrying. `ending`: the peer is being removed.
 */
export type ClientState = 'starting' | 'registered' | 'lost' | 'ending' | 'ended';

/**
 * A message from receive() or consume(). The first call of acknowledge() or reject() is final.
 * Neither has an effect on a message without an ID.
 */
export interface ReceivedMessage {
  /** The sender's peer ID. */
  readonly from: string;
  readonly data: any;
  /** Stays the same if the message is delivered again. Null for a direct message that was not
   * stored in a mailbox. */
  readonly id: string | null;
  /** How often the message has been rejected before. */
  readonly attempts: number;
  /**
   * Removes the message from the mailbox, and resolves when a node has recorded that. If this
   * fails, you may call it again.
   */
  acknowledge(): Promise<void>;
  /**
   * Has the message delivered again after `delaySeconds`, 0 to 3,600. The default is 1, and doubles
   * each time, up to 300. To give up on a message, acknowledge it.
   */
  reject(options?: { delaySeconds?: number }): Promise<void>;
}

export interface ClientEvents {
  /** The peer's state has changed. Listeners for `*` do not get this event. */
  state: { state: ClientState; reason: string; error: AuroraError | null };
  /** The peer has been registered. `answer` is the node's response. */
  registered: { peerId: string; endpoint: string; ttlExpires: string; answer: Registered };
  /** The peer's lease has been renewed. */
  heartbeat: { peerId: string; endpoint: string; ttlExpires: string; answer: Renewed };
  /** The peer's lease has expired, and the client is about to register it again. */
  unknown: { peerId: string; endpoint: string };
  deregistered: { peerId: string };
  /** The client has switched to this node. */
  endpoint: { endpoint: string };
  /** A node has failed. The client switches to the next one, and tries the failed one last from now
   * on. */
  failover: { endpoint: string; error: AuroraError };
  /**
   * An automatic registration or heartbeat has failed on every node. The client retries after
   * `retryMs`. Without a listener, the first of several such errors is logged to the console.
   */
  error: { error: AuroraError; action: 'register' | 'heartbeat'; retryMs: number };
  /** The identity could not be opened, so the client registers an ordinary, unsigned peer. */
  vouched: { error: AuroraError };
  /**
   * Another peer has sent a message. Every listener gets it, and it waits if there is none yet. A
   * queued message has its id in `message`, and is acknowledged when all listeners have returned,
   * and their promises have resolved. If one fails, the message is rejected, and that listener gets
   * it again. A listener for `*` only observes: it acknowledges nothing by returning.
   */
  message: { from: string; data: any; message?: string; sent?: string };
  /**
   * Messages to a joined group were lost, because this client read too slowly or the network
   * failed. `count` is null if their number is unknown, because the client has switched nodes.
   */
  missed: { group: string; count: number | null };
  /** Another peer has called connect(). Without a listener for this event, the client refuses
   * connections. */
  connection: { peerId: string; channel: PeerChannel; connection: Browser<'RTCPeerConnection'> };
}

/** A message published to a group. */
export interface GroupMessage {
  data: any;
  /** The sender's id, or null if it is not registered. */
  from: string | null;
}

export interface ConnectOptions {
  /** Timeout in milliseconds, including the wait for a node. Default 30,000. */
  timeout?: number;
  /** The channel's label. Default `aurora`. */
  label?: string;
  /** If false, messages may arrive out of order. Default true. */
  ordered?: boolean;
  /** Fails with `unverified` unless the other end proves that it holds the key of its ID. Default
   * true if the ID is a key. Safari before 17 and werift cannot verify, and need false. */
  verify?: boolean;
  /** How often a lost message is sent again. By default, there is no limit. */
  maxRetransmits?: number;
  /** For how many milliseconds a lost message is sent again. Excludes `maxRetransmits`. */
  maxPacketLifeTime?: number;
  /** Cancels the attempt with `aborted`. It does not close an open channel. */
  signal?: Browser<'AbortSignal'>;
}

/** Transfers on a channel run one at a time in each direction, apart from its other messages. */
export interface TransferMethods {
  /**
   * Sends bytes of any size. Waits until the other side calls receiveBytes(), and resolves once it
   * has everything. A buffer is copied at the call, and a Blob is not.
   */
  sendBytes(data: ArrayBuffer | ArrayBufferView | Browser<'Blob'>,
            options?: SendBytesOptions): Promise<void>;
  /** Resolves with the next transfer. Rejects if that one fails, or if the channel closes. */
  receiveBytes(options?: ReceiveBytesOptions): Promise<Transfer>;
  /**
   * Sends JSON or bytes to the other side's request handler, and resolves with its reply. Several
   * requests can be pending at once. A buffer is copied at the call. A streamed reply is joined.
   */
  request(data: unknown, options?: RequestOptions): Promise<Reply>;
  /**
   * Like request(), but yields each part of a streamed reply, or a plain reply as one part. The
   * first read sends the request, and leaving the loop cancels it. `maxBytes` applies to each part.
   */
  parts(data: unknown, options?: RequestOptions): AsyncIterableIterator<Reply>;
}

/** Sends each request to the worker that would finish it first. */
export interface Pool {
  /**
   * Like a channel's request(). A request that was refused, or never sent, moves to another worker.
   * Also throws `nobody` if no worker is available, and `lost` if its worker may have run it.
   */
  request(data: unknown, options?: PoolRequestOptions): Promise<PoolReply>;
  /** Like a channel's parts(). A request is never repeated after a part was delivered. */
  parts(data: unknown, options?: PoolRequestOptions): AsyncIterableIterator<PoolReply>;
  /** Cancels the unfinished requests, and closes the pool's calls. Closing the client does too. */
  close(): void;
}

export interface PoolRequestOptions extends RequestOptions {
  /** Lets a request run up to three times, if its workers are lost. Default false. */
  repeat?: boolean;
  /** How many milliseconds to wait for a worker. Default 30,000, or a lower `timeout`. */
  wait?: number;
}

export interface PoolReply extends Reply {
  /** The worker that has replied. */
  peerId: string;
}

export interface RequestOptions {
  /** Up to 16 KiB of JSON about the data, such as a tensor's shape. */
  description?: unknown;
  /** How many milliseconds to wait without progress of the data. Default 120,000. */
  timeout?: number;
  /** A larger reply fails with `too-large`. Default 256 MiB, which allows 8 MiB of JSON. */
  maxBytes?: number;
  /** Reports the progress of a request of over 32 KiB. */
  onProgress?: (progress: TransferProgress) => void;
  /** Cancels the request with `aborted`. */
  signal?: Browser<'AbortSignal'>;
}

export interface Reply {
  /** JSON or an ArrayBuffer. */
  data: any;
  /** The handler's description, or null. */
  description: any;
}

/**
 * Returns the reply's data, or the result of `request.reply()`. It may be asynchronous. If it
 * throws, the caller gets `failed` with the error's message. A generator, an async iterable or a
 * ReadableStream is streamed, and each of its items is one part.
 */
export type RequestHandler = (request: PeerRequest) => unknown;

export interface PeerRequest {
  /** JSON or an ArrayBuffer. */
  data: any;
  /** The caller's description, or null. */
  description: any;
  /** The caller's peer ID, or the member's ID. */
  peerId: string;
  /** True if the caller has proved that it holds the private key of that ID. */
  isVerified: boolean;
  /** Aborted when the caller no longer waits for the reply. */
  signal: Browser<'AbortSignal'>;
  /** Makes a reply or a part with a description, which the handler must return or yield. */
  reply(data: unknown, description?: unknown): Reply;
}

/** These limits count all callers together. */
export interface HandlerOptions {
  /** How many requests are handled at once. Default 1. */
  concurrency?: number;
  /** How many further requests may wait. Then the caller with most gets `busy`. Default 64. */
  queue?: number;
  /** A larger request fails with `too-large`. Default 256 MiB, which allows 8 MiB of JSON. */
  maxBytes?: number;
}

export interface Transfer {
  data: ArrayBuffer;
  /** The sender's description, or null. */
  description: any;
}

export interface TransferProgress {
  /** How much of `totalBytes` has been transferred. */
  bytes: number;
  totalBytes: number;
  /** The sender's description, or null. */
  description: any;
}

export interface SendBytesOptions {
  /** Up to 16 KiB of JSON for the receiver, such as a file's name or a tensor's shape. */
  description?: unknown;
  onProgress?: (progress: TransferProgress) => void;
  /** Cancels the transfer with `aborted`. The receiver gets `cancelled`. */
  signal?: Browser<'AbortSignal'>;
}

export interface ReceiveBytesOptions {
  /** A larger transfer fails on both sides with `too-large`. Default 256 MiB. */
  maxBytes?: number;
  onProgress?: (progress: TransferProgress) => void;
  /** Cancels the wait or the transfer with `aborted`. The sender gets `cancelled`. */
  signal?: Browser<'AbortSignal'>;
}

export interface RoomOptions {
  /** Up to 1 KiB of JSON for the other members, such as a nickname. */
  metadata?: object;
  /** The largest message that this member accepts. Default 256 MiB, which allows 8 MiB of JSON. */
  maxBytes?: number;
  /** Keeps out those who know only the name, which otherwise is the room's only secret. */
  password?: string;
  /** Decides once on each other member. A refused one gets `unreachable`, and stops calling. */
  admit?: (member: Caller & { identity: string | null }) => unknown;
  /**
   * Gives this member an `ed25519:` ID that survives a reload, which the others see as `identity`.
   * If this is true or a name, the room opens it like Identity.open(), or fails with `no-identity`.
   */
  identity?: boolean | string | Identity;
  /** werift cannot check who is at the other end of a channel, and needs false. Default true. */
  verify?: boolean;
}

/**
 * Decides whether a caller or member may connect, before it learns this side's addresses. It may be
 * asynchronous, and admits by returning a truthy value. It may see a replayed offer, so grant
 * access only on the channel.
 */
export type Admit = (caller: Caller) => unknown;

export interface Caller {
  /** The caller's peer ID, or the member's ID. */
  peerId: string;
  /** True if its offer is signed with the key of that ID. A member has `identity` instead. */
  isVerified: boolean;
  /** A member's metadata, or an empty object. */
  metadata: Record<string, any>;
}

/** The channel to another member of a room. */
export type MemberChannel = PeerChannel & {
  /** What the other member has passed as `metadata`, or an empty object. */
  metadata: Record<string, any>;
  /** The ID of that member's identity, or null if it has none or this runtime lacks Ed25519. */
  identity: string | null;
};

/** Every event of a room is about one other member. */
export interface MemberEvent {
  memberId: string;
  /** What that member has passed as `metadata`, or an empty object. */
  metadata: Record<string, any>;
  /** The ID of that member's identity, or null if it has none or this runtime lacks Ed25519. */
  identity: string | null;
}

/** The events of a room, and what their listeners get. */
export interface RoomEvents {
  /**
   * A channel to another member has opened. `missed` is true if that member has dropped messages
   * for this one since its last `join`. A new listener also gets the current members.
   */
  join: MemberEvent & { channel: MemberChannel; missed: boolean };
  /** That channel has closed. If the member is still in the room, it joins again with a new one. */
  leave: MemberEvent & { channel: MemberChannel };
  /**
   * A member is in the room, but no channel to it opens. The room keeps trying. Fires once, until
   * that member has joined or gone. A new listener also gets the members that are unreachable now.
   */
  unreachable: MemberEvent & { error: AuroraError };
  /** A member has called send(). `data` is JSON or an ArrayBuffer. These wait for a listener. */
  message: MemberEvent & { data: any; description: any };
  /** A member shares a stream. A new listener also gets the current streams. */
  stream: MemberEvent & { stream: Browser<'MediaStream'>; label: string };
  /** That stream was removed, or its member's channel has closed. */
  streamEnd: MemberEvent & { stream: Browser<'MediaStream'>; label: string };
}

export interface RoomSendOptions {
  /** The recipients' member IDs, all of which must confirm the message. Omit it for a broadcast;
   * `undefined` is an error. */
  to?: string | Iterable<string>;
  /** `false` sends the data as a file, like any `Blob`: later messages may overtake it, and all
   * recipients must confirm it. */
  ordered?: boolean;
  /** Up to 16 KiB of JSON about the data, such as a file's name. */
  description?: unknown;
  /** Gets the mean of all recipients. */
  onProgress?: (progress: TransferProgress) => void;
  /** Cancels the message with `aborted` while send() is pending. Some members may have it. */
  signal?: Browser<'AbortSignal'>;
}

/** This member's view of a room, as returned by joinRoom(). */
export interface Room {
  /** This member's ID. It comes from a key that is new for each joinRoom(). */
  readonly memberId: string;
  /** The ID of this member's `identity`, or null. */
  readonly identity: string | null;
  /** The open channel to each other member, by its ID. */
  readonly members: ReadonlyMap<string, MemberChannel>;
  /** Adds a listener, and returns a function that removes it. */
  on<Name extends keyof RoomEvents>(name: Name,
                                    listener: (event: RoomEvents[Name]) => unknown): () => void;
  /** Removes a listener, or all listeners of the event if none is given. */
  off<Name extends keyof RoomEvents>(name: Name,
                                     listener?: (event: RoomEvents[Name]) => unknown): void;
  /**
   * Sends JSON, or bytes of any size, once and in order. A broadcast resolves with the IDs of the
   * members that have confirmed it, never fails because of a member, and is still delivered to the
   * others. With `to`, or for a file, it resolves only once all have it. Otherwise, it rejects, and
   * the error's `memberIds` names the others. Only files may be overtaken.
   */
  send(data: unknown, options?: RoomSendOptions): Promise<string[]>;
  /** Sets the function that handles the members' requests. */
  handleRequests(handler: RequestHandler, options?: HandlerOptions): void;
  /** Shares a stream's tracks with present and later members, which get `stream`. */
  addStream(stream: Browser<'MediaStream'>, label?: string): void;
  /** Stops sharing a stream, without stopping its tracks. The members get `streamEnd`. */
  removeStream(stream: Browser<'MediaStream'>): void;
  /** Replaces a shared track, also in its stream, for example to switch cameras. Keeps a mute. */
  replaceTrack(oldTrack: Browser<'MediaStreamTrack'>,
               newTrack: Browser<'MediaStreamTrack'>): Promise<void>;
  /** Resolves when sent data has arrived, and all channels have closed. Cancels large messages. */
  leave(): Promise<void>;
}

export interface AskOptions {
  /** Top-level fields that the worker's metadata must contain. */
  metadata?: Metadata;
  /**
   * The ID of a specific worker, in which case `wanted` must be null. Use `all` to send the job to
   * every matching worker. The answer is then a list, and parts() yields `{ from, data }` or `{
   * from, error }`.
   */
  to?: string;
  /** A key for sticky routing: all jobs with the same key go to the same peer while it is
   * available. */
  key?: string;
  /** Whether to wait for a matching peer if there is none. Default false. */
  wait?: boolean;
  /**
   * Whether to retry the job if its answer is lost, in which case it may run twice. Default false.
   */
  repeat?: boolean;
  /** Timeout in milliseconds for the whole job. Default 30,000. */
  timeout?: number;
  signal?: Browser<'AbortSignal'>;
}

/** A job from another peer, as passed to the function given to answer(). */
export interface Job {
  /** The caller's ID, or null if it is not registered. */
  from: string | null;
  /**
   * The request headers of an HTTP caller, such as `content-type`, `accept` and `mcp-session-id`.
   */
  headers: Record<string, string>;
  /** Aborted when the caller stops waiting for the answer. */
  signal: Browser<'AbortSignal'>;
}

type Listener<Event, Name> = (event: Event, name: Name) => unknown;

/** The methods for events, which DiscoveryClient and PeerWatch have. */
declare class Emitter<Events> {
  /**
   * Adds a listener, and returns a function that removes it. `*` stands for every event. Listeners
   * may be async: the next `state` event, or a watch's next event about the same peer, is delayed
   * until they have finished, for up to 10 seconds.
   */
  on<Name extends keyof Events>(name: Name, listener: Listener<Events[Name], Name>): () => void;
  /** Adds a listener for every event. */
  on(name: '*', listener: Listener<Events[keyof Events], keyof Events>): () => void;
  /** Adds a listener for the next event only. */
  once<Name extends keyof Events>(name: Name, listener: Listener<Events[Name], Name>): () => void;
  /** Removes a listener, or all listeners of the event if none is given. */
  off(name: keyof Events | '*', listener?: Listener<any, any>): void;
}

/** Registers one peer, finds others, and connects to them. Its events are ClientEvents. */
export class DiscoveryClient extends Emitter<ClientEvents> {
  /** Takes the options, or only their `endpoints`. */
  constructor(options?: ClientOptions | string | string[]);
  /** Creates a client and opens its identity, without contacting a node. */
  static create(options?: ClientOptions | string | string[]): Promise<DiscoveryClient>;
  /** Resolves once the `identity` has been opened, which determines `peerId`. */
  ready(): Promise<void>;

  /** The nodes' URLs. They can be replaced at any time. */
  endpoints: string[];
  /** The node that responded most recently. */
  readonly endpoint: string;
  peerId: string;
  archetypes: string[];
  address: string | null;
  port: number;
  metadata: Metadata;
  /** The token that protects the peer's lease, or null. */
  leaseToken: string | null;
  /** How many seconds the peer stays listed after its last heartbeat. */
  ttlSeconds: number;
  weight: number | null;
  permanent: boolean;
  /** True if the peer has an identity, and so signs its own record. */
  readonly isSelfCertified: boolean;
  /** Why the identity requested in the options could not be opened, or null. */
  readonly vouchedBecause: AuroraError | null;
  readonly state: ClientState;
  /**
   * Resolves when the peer is registered. After `deadlineMs`, rejects with the last error.
   */
  readonly registered: Promise<void>;
  /** Resolves when the peer is no longer registered. */
  readonly ended: Promise<void>;
  /** Which nodes confirmed the client's last successful write. Null before the first one, and with
   * the original service. */
  readonly confirmation: Confirmation | null;
  readonly isRegistered: boolean;
  /** True while heartbeats are sent automatically: see startHeartbeat(). */
  readonly isHeartbeating: boolean;
  /** Milliseconds until the next heartbeat; Infinity if heartbeats are off. */
  readonly nextHeartbeatMs: number;

  /**
   * Registers the peer, or updates its registration. If the node rejects a change, the client
   * reverts it.
   */
  register(changes?: Pick<Partial<ClientOptions>, 'archetypes' | 'address' | 'port' | 'metadata'
    | 'ttlSeconds' | 'check' | 'weight' | 'permanent'>): Promise<Registered>;
  /** Reports this peer's health. An unhealthy peer gets no traffic while a healthy one exists. */
  setHealth(health: 'healthy' | 'unhealthy', reason?: string): Promise<void>;
  /** Starts or ends maintenance, during which this peer stays listed, but gets no traffic. */
  setMaintenance(enabled?: boolean, reason?: string): Promise<void>;
  /** Renews the lease. Registers the peer if the cluster does not know it. */
  heartbeat(): Promise<Renewed | Registered>;
  /**
   * Keeps the peer registered by sending heartbeats automatically, even in a background tab.
   * Resolves before the first registration is complete; events report the outcome. Throws `invalid`
   * if the peer's fields are not valid.
   */
  startHeartbeat(intervalMs?: number): Promise<void>;
  /** Stops the heartbeats. The peer stays listed until its lease expires. */
  stopHeartbeat(): void;
  /** Stops the heartbeats and removes the peer, even if other programs or tabs share it. */
  deregister(): Promise<void>;

  /** Returns all matching peers, or a random `sample` of them. Prefers a node whose list is
   * complete. Throws `invalid` for an unknown filter field. */
  discover(wanted?: Wanted<DiscoverFilter & DiscoverOptions>): Promise<Peer[]>;
  discover(wanted: Wanted<DiscoverFilter>, options: DiscoverOptions): Promise<Peer[]>;
  /** Returns one of the matching peers that should get traffic, at random by weight, or null. With
   * `cached`, uses the last list of a watch, which runs until it is idle, or until close().
   * `exclude` applies to that list; if no peer remains, a second watch supplies the next best. */
  choose(wanted?: Wanted<DiscoverFilter>, options?: { cached?: boolean }): Promise<Peer | null>;
  /** Waits until choose() would find a peer. Throws `timeout` after `timeout` milliseconds. */
  waitFor(wanted?: Wanted,
          options?: { timeout?: number; signal?: Browser<'AbortSignal'> }): Promise<Peer>;
  /** Returns a peer's record, or null if the cluster does not know it. */
  peer(peerId: string): Promise<PeerRecord | null>;
  /** Returns the health of a node, and not that of this peer. */
  health(): Promise<{ status: string }>;
  /** Sends a GET request for any path to a node, such as `/v1/members` or `/v1/status`. */
  get(path: string, options?: { signal?: Browser<'AbortSignal'> }): Promise<Record<string, any>>;
  /** Returns a live list of the matching peers. */
  watch(wanted?: Wanted, options?: WatchOptions): PeerWatch;

  /**
   * Sends any JSON value of up to 1 MiB to another peer, on any node. Resolves when the recipient's
   * node has forwarded it. Like connect(), this starts heartbeats if necessary. If too many
   * messages are in flight, further ones wait in the client.
   */
  send(peerId: string, data: unknown): Promise<void>;
  /**
   * Sends a queued message: the node keeps it until the recipient has acknowledged it, for up to 7
   * days, so the recipient may be offline. Resolves with its id.
   * `key` is an idempotency key of 1 to 128 bytes, random by default, and implies `wait`. If you
   * send the same peer a key again, it gets only the first message.
   */
  send(peerId: string, data: unknown, options: { wait: true; key?: string } | { key: string }):
    Promise<{ message: string; state: string }>;
  /** Sends a queued message if `wait` or `key` is set, and otherwise a direct one. */
  send(peerId: string, data: unknown, options: { wait?: boolean; key?: string }):
    Promise<{ message: string | null; state: string } | void>;
  /**
   * Resolves with the next message, or with null after `timeout` ms. A queued message stays in the
   * mailbox until you acknowledge it. Starts heartbeats. Each message goes to one caller or loop,
   * after the listeners for `message`. Rejects with `aborted` after close() or the signal.
   */
  receive(options?: { timeout?: number; signal?: Browser<'AbortSignal'> }):
    Promise<ReceivedMessage | null>;
  /**
   * Calls the handler for one message after another, and acknowledges the message if it succeeds.
   * If it fails, logs the error and rejects the message. Resolves after close() or the signal, once
   * the current message is finished.
   */
  consume(handler: (message: ReceivedMessage) => unknown,
          options?: { signal?: Browser<'AbortSignal'> }): Promise<void>;
  /**
   * Iterates over messages until close(): `for await (const message of client.messages())`.
   * Starts heartbeats when the loop begins.
   * Simultaneous loops share the messages. A queued message is acknowledged when its loop requests
   * the next one. If you leave the loop before that, the message is delivered again, so call
   * acknowledge() before `break`, `return` or `process.exit()`.
   */
  messages(): AsyncGenerator<ClientEvents['message'], void, void>;
  /** Acknowledges a queued message now, so that it is not delivered again. Ignores others. */
  acknowledge(message: ClientEvents['message'] | ReceivedMessage): void;
  /** Iterates over changes of `state` as they happen, until close(). */
  states(): AsyncGenerator<ClientEvents['state'], void, void>;
  /**
   * Joins a group. Once this resolves, the listener receives all messages that others publish to
   * it, on any node. A group is just a name of 1 to 128 bytes, which need not be created first.
   * Joining again replaces the listener. If the node fails, the client rejoins through another one,
   * and the event `missed` reports lost messages. Like send(), this starts the heartbeats of a
   * registered peer.
   */
  join(group: string, listener: (message: GroupMessage) => void): Promise<void>;
  /** Leaves a group. */
  leave(group: string): Promise<void>;
  /**
   * Sends any JSON value of up to 1 MiB to all other members of a group. Returns the number of
   * recipients.
   */
  publish(group: string, data: unknown): Promise<number>;
  /**
   * Submits a job to an idle matching worker, and returns its answer: `ask('translator', { text
   * })`. `data` can be any JSON value or a Uint8Array, up to 1 MiB. If the answer is streamed,
   * strings and bytes are concatenated, and anything else becomes a list. The caller does not need
   * to be registered. Throws `nobody`, `busy`, `lost` or `failed`.
   */
  ask(wanted: Wanted, data?: unknown, options?: AskOptions): Promise<any>;
  /**
   * Returns the outcomes of this client's jobs since the last call, for programs that compute their
   * own reputation scores. Keeps the last 1,000. Omits invalid jobs, jobs sent to all workers, and
   * jobs that never reached a worker.
   */
  interactions(): Interaction[];
  /**
   * Like ask(), but yields the parts of the answer as they arrive:
   * `for await (const part of client.parts('storyteller', 'a fox'))`.
   */
  parts(wanted: Wanted, data?: unknown,
        options?: AskOptions): AsyncGenerator<any, void, void>;
  /**
   * Makes this peer a worker that runs up to `jobs` jobs in parallel (default 1). The function's
   * return value is the answer: a string or bytes of any length, or another JSON value of up to 1
   * MiB. An async generator streams the answer in parts of up to 256 KiB each. If the function
   * throws, the error is logged, and the caller gets `failed`. Throw a TypeError or RangeError if
   * the input is invalid. Any other error counts against the worker, as does a failed fetch(). The
   * body of a `Response` is returned unchanged, and HTTP callers also receive its status and
   * headers. Pass null to stop accepting jobs. Like send(), this starts heartbeats. The worker's
   * capacity is added to its metadata as `jobs`.
   */
  answer(answer: ((data: any, job: Job) => unknown) | null,
         options?: { jobs?: number }): Promise<void>;
  /** Opens a direct WebRTC data channel to another peer. */
  connect(peerId: string, options?: ConnectOptions): Promise<PeerChannel>;
  /**
   * Returns a pool of the workers that match an archetype or a filter, or that have these IDs. A
   * worker needs an identity, and must have reported itself healthy unless its ID is given.
   */
  pool(wanted: string | string[] | { ids: string[] }
    | Pick<DiscoverFilter, 'archetypes' | 'metadata' | 'exclude'> & { health?: 'healthy' }): Pool;
  /**
   * Sets the function that handles the requests on this client's calls, and accepts incoming calls.
   * Others can call once startHeartbeat() has registered the peer.
   */
  handleRequests(handler: RequestHandler, options?: HandlerOptions): void;
  /**
   * Refuses new and waiting requests with `busy`, and resolves once the replies to the running ones
   * have arrived. After `timeout` milliseconds, 30,000 by default, those fail with `drain-timeout`.
   * Call close() afterwards.
   */
  drain(options?: { timeout?: number }): Promise<void>;
  /**
   * Joins the room with this secret name, and keeps one channel to each other member. Anybody who
   * knows or guesses the name can join, so use `crypto.randomUUID()`. Registers no peer.
   */
  joinRoom(name: string, options?: RoomOptions): Promise<Room>;
  /**
   * Closes the client and all its connections, and removes the peer. If other programs or tabs
   * share the peer, only the last one to close removes it. Resolves when the peer has been removed,
   * or after 2 seconds: await this before `process.exit()`. A worker first finishes its running
   * jobs, for up to 30 seconds, and returns queued ones to the node for other workers. The same
   * applies to stop() and deregister(). close() and stop() also wait while data that was sent on
   * WebRTC channels makes progress.
   */
  close(): Promise<void>;
  /** Closes the client, but leaves the peer listed until its lease expires. */
  stop(): Promise<void>;
}

/* --- Watching ------------------------------------------------------------------------------ */

export interface WatchOptions {
  /** Closes the watch. */
  signal?: Browser<'AbortSignal'>;
  /** Maximum number of peers. If more match, the watch fails. Default: no limit. */
  peersMax?: number;
  /** For watches without a WebSocket: reconnect after this many milliseconds of silence. Default
   * 45,000. */
  silenceMs?: number;
}

export type Down = {
  peer_id: string;
  /**
   * The reason why the peer was removed. It is `not-in-snapshot` if that happened while the watch
   * was disconnected.
   */
  reason: string;
  /** True if the peer expired while its health check was failing. */
  check_failed?: boolean;
  /** True if the peer left because its program failed or its token ended. */
  failed?: boolean;
  home?: string;
  /** The peer's last known record. */
  peer: PeerRecord;
};

export interface WatchEvents {
  /** A peer has been added to the list. */
  up: { peer: PeerRecord };
  /** A peer's record has changed. */
  update: { peer: PeerRecord; before: PeerRecord };
  /** A peer has been removed from the list. */
  down: Down;
  /** The node `home` has failed or returned. This changes the status of all peers that it
   * registered in `epoch`, and an `update` event for each of them follows. A node's epoch increases
   * each time it starts. */
  home: { home: string; epoch: number; status: 'live' | 'orphaned' };
  /** The list of peers is complete, initially or after a reconnection. All differences have already
   * been reported as events. */
  snapshot: { peers: PeerRecord[]; node?: string; reason: string };
  /** The watch has reconnected to the same node, and continues where it was interrupted. */
  resumed: { node: string; missed: number };
  /** The node has closed the stream because this client read too slowly. The watch reconnects. */
  dropped: { reason: string };
  state: { state: 'connecting' | 'live' | 'closed'; endpoint: string | null;
           error: AuroraError | null };
  /** The watch has failed with an error that other nodes would also return. The event `closed`
   * follows. */
  error: { error: AuroraError };
  closed: { error: AuroraError | null };
}

/** The events that a loop over a watch yields. */
type Told = Pick<WatchEvents,
                 'up' | 'update' | 'down' | 'snapshot' | 'resumed' | 'home' | 'dropped'>;
/** An event in a loop over a watch, with its name in `type`. */
export type WatchEvent = { [Name in keyof Told]: { type: Name } & Told[Name] }[keyof Told];

/** A live list of the peers that match a filter. If its node fails, the watch continues with
 * another one. */
export class PeerWatch extends Emitter<WatchEvents> implements AsyncIterable<WatchEvent> {
  private constructor();
  /** The current peers, by id. */
  readonly peers: ReadonlyMap<string, PeerRecord>;
  readonly state: 'connecting' | 'live' | 'closed';
  readonly endpoint: string | null;
  /** Iterates over the events. Leaving the loop closes the watch, unless there are listeners. */
  [Symbol.asyncIterator](): AsyncGenerator<WatchEvent, void, void>;
  close(): void;
}

export {};
