// SPDX-License-Identifier: Apache-2.0
/* main.js - a page that registers a peer, to be built with bundlers. Its URL ends with
 * ?ENDPOINT|PEER-ID */
import { DiscoveryClient } from 'aurora-p2p';

const [endpoint, peerId] = location.search.slice(1).split('|');
const client = await DiscoveryClient.create({ endpoints: [endpoint], peerId });
await client.startHeartbeat();
