// SPDX-License-Identifier: Apache-2.0
/* aurora_wasm_client.d.ts - types of aurora_wasm_client.js, which is plain JavaScript
 *
 * `archetypes` are always the caller's own. A failure throws a string, and not an Error. */
import type { Peer } from './aurora.js';

export type { Peer };
export { default } from './aurora.js';

/** Plain data, without methods. */
export interface DiscoverySettings {
  config: { endpoint: string; heartbeat_interval: number; ttl_seconds: number };
  peer_id: string;
  archetypes: string[];
  registered: boolean;
}

/** Sends no request. */
export function create_discovery_client(endpoint: string, peerId: string,
                                        archetypes: string[]): DiscoverySettings;
/** Returns the string `{"status":"registered"}`. `port` may be the text of a form's field. */
export function discovery_register(endpoint: string, peerId: string, archetypes: string[],
                                   address: string, port: number | string): Promise<string>;
/** Returns the other peers with the archetype `archetypeFilter`, or without it, all other peers. */
export function discovery_find_peers(endpoint: string, peerId: string, archetypes: string[],
                                     archetypeFilter?: string | null): Promise<Peer[]>;
/** Returns the string `{"status":"ok"}`. */
export function discovery_heartbeat(endpoint: string, peerId: string): Promise<string>;
/** Returns whether the node reports that it is healthy. Throws if the node is unreachable. */
export function discovery_health(endpoint: string): Promise<boolean>;
