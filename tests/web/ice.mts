// SPDX-License-Identifier: Apache-2.0
/* ice.mts - uses every declaration of ice.d.ts. Lines marked with @ts-expect-error must not
 * compile */
import { loadIceConfig } from 'aurora-p2p/ice.js';
import type { IceConfig } from 'aurora-p2p/ice.js';

const config: IceConfig = await loadIceConfig('https://h', { apiKey: 'token' });
new RTCPeerConnection(config);
// @ts-expect-error
await loadIceConfig();
