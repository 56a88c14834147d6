// SPDX-License-Identifier: Apache-2.0
/* service.mts - a Node.js service, which must compile without the types of browsers */
import { DiscoveryClient, Identity } from 'aurora-p2p';

declare const keys: { publicKey: object; privateKey: object };

async function main(): Promise<void> {
  const identity = await Identity.of(keys);
  const client = await DiscoveryClient.create({
    endpoints: ['http://127.0.0.1:4780'], archetypes: ['agent'], port: 7000, identity,
  });
  await client.startHeartbeat();
  for await (const event of client.watch({ archetypes: ['scanner'] }))
    if (event.type === 'up') return client.close();
  // @ts-expect-error: a port is a number
  await client.register({ port: '7000' });
}

void main;
