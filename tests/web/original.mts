// SPDX-License-Identifier: Apache-2.0
/* original.mts - uses every declaration of aurora_wasm_client.d.ts */
import init, {
  create_discovery_client, discovery_find_peers, discovery_health, discovery_heartbeat,
  discovery_register,
} from 'aurora-p2p/aurora_wasm_client.js';
import type { DiscoverySettings, Peer } from 'aurora-p2p/aurora_wasm_client.js';

await init();
const settings: DiscoverySettings = create_discovery_client('http://h', 'p', ['a']);
const url: string = settings.config.endpoint;
export const results: [string, string, string, boolean, Peer[], Peer[]] = [
  await discovery_register(url, 'p', ['a'], '192.0.2.1', 80),
  await discovery_register(url, 'p', ['a'], '192.0.2.1', '80'),
  await discovery_heartbeat(url, 'p'),
  await discovery_health(url),
  await discovery_find_peers(url, 'p', ['a']),
  await discovery_find_peers(url, 'p', ['a'], 'worker'),
];

// @ts-expect-error: only the main module's client has methods
settings.register();
// @ts-expect-error: only the main module accepts a single archetype
await discovery_find_peers(url, 'p', 'a');
// @ts-expect-error: only the main module returns the node's response
(await discovery_health(url)).status;
