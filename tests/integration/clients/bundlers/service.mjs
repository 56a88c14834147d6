// SPDX-License-Identifier: Apache-2.0
/* service.mjs - a Node.js service that keeps a peer registered until it receives input
 *
 * Usage: node service.mjs ENDPOINT PEER-ID */
import { DiscoveryClient } from 'aurora-p2p';

const [endpoint, peerId] = process.argv.slice(2);
const client = await DiscoveryClient.create({ endpoints: [endpoint], peerId, port: 7000 });
client.on('registered', () => console.log('ready'));
await client.startHeartbeat();
process.stdin.once('data', () => {
  process.stdin.destroy();
  client.close();
});
