// SPDX-License-Identifier: Apache-2.0
/* types.mts - uses every declaration of aurora.d.ts. Lines marked with @ts-expect-error must not
 * compile */
import {
  AuroraError, DiscoveryClient, Identity, PeerWatch, create_discovery_client,
  discovery_find_peers, discovery_health, discovery_heartbeat, discovery_register,
} from 'aurora-p2p';
import type {
  AskOptions, ClientOptions, ConnectOptions, GroupMessage, Job, Peer, PeerRecord,
  WatchEvent,
} from 'aurora-p2p';

const options: ClientOptions = {
  endpoints: ['http://h'], archetypes: ['a'], metadata: { n: [1] }, identity: 'name',
  protect: false,
};

async function functions(): Promise<number> {
  await discovery_register('http://h', 'p', ['a'], '192.0.2.1', 80);
  await discovery_register('http://h', 'p');
  await discovery_heartbeat('http://h', 'p');
  const { status }: { status: string } = await discovery_health('http://h');
  const peers: Peer[] = await discovery_find_peers('http://h', 'p', 'a', { limit: status.length });
  return peers[0].port;
}

async function clients(): Promise<void> {
  const client: DiscoveryClient = await create_discovery_client('http://h', { port: 1 });
  const off: () => void = client.on('error', ({ error, retryMs }) => {
    console.log(error.code, error.retryAfterMs?.toFixed(), retryMs.toFixed());
  });
  client.on('*', (event, name) => console.log(name, event));
  off();
  const seen = async (event: { peerId: string }): Promise<void> => console.log(event.peerId);
  client.once('registered', seen);
  client.off('registered', seen);
  client.off('*');
  await client.startHeartbeat(1000);
  const record: PeerRecord | null = await client.peer('p');
  console.log(record?.status === 'live', await client.discover({ reputation: true }));
  await new DiscoveryClient(options).register({ metadata: {} });
  // @ts-expect-error: there is no such event
  client.on('nothing', () => {});
  await new DiscoveryClient().choose('db', { cached: true });
  // @ts-expect-error: `endpoint` is read-only
  client.endpoint = 'x';
}

async function watches(client: DiscoveryClient): Promise<WatchEvent | null> {
  const watch: PeerWatch = client.watch({ archetypes: ['a'], exclude: 'p' }, { silenceMs: 1 });
  watch.on('down', ({ reason, peer }) => console.log(reason, peer.home));
  for await (const event of watch) {
    if (event.type === 'down') return event;
    if (event.type === 'snapshot') console.log(event.peers.length);
    // @ts-expect-error: only some events are about one peer
    console.log(event.peer);
  }
  return null;
}

async function signing(): Promise<void> {
  const identity = await Identity.open('name');
  await identity.sign(new Uint8Array(8));
}

async function talks(client: DiscoveryClient): Promise<string> {
  const options: ConnectOptions = { timeout: 1000, label: 'l' };
  const channel: RTCDataChannel = await client.connect('p', options);
  client.on('connection', ({ peerId, channel, connection }) => {
    channel.send(peerId + connection.connectionState);
  });
  client.on('message', ({ from, data }) => console.log(from.length, data.anything));
  const nothing: void = await client.send('p', { n: [1, null] });
  // @ts-expect-error: a peer's id is a string
  await client.send(7, nothing);
  return channel.label;
}

async function groups(client: DiscoveryClient): Promise<number> {
  await client.join('room', ({ data, from }) => console.log(data.anything, from?.length));
  const hear = (message: GroupMessage): void => console.log(message);
  await client.join('room', hear);
  client.on('missed', ({ group, count }) => console.log(group.length, count?.toFixed()));
  // @ts-expect-error: the listener is missing
  await client.join('room');
  const nothing: void = await client.leave('room');
  return client.publish('room', { nothing });
}

async function jobs(client: DiscoveryClient): Promise<string> {
  const options: AskOptions = { metadata: { lang: 'de' }, wait: true, repeat: true, timeout: 1 };
  const { text } = await client.ask('translator', { text: 'Guten Tag' }, options);
  for await (const part of client.parts(null, 'a fox', { to: 'p' })) console.log(part.anything);
  const answer = (job: any, { from, signal }: Job) => [job.text, from?.length, signal.aborted];
  await client.answer(answer, { jobs: 4 });
  await client.answer(async function* () { yield new Uint8Array(1); });
  await client.answer(null);
  // @ts-expect-error: neither an archetype nor a peer is given
  await client.ask();
  return text;
}

async function lives(client: DiscoveryClient): Promise<string> {
  await client.registered;
  for await (const { from, data } of client.messages()) console.log(from.length, data.anything);
  for await (const { state } of client.states()) if (state === 'ended') break;
  await Promise.all([client.ended, client.stop(), client.close()]);
  client.on('state', ({ state, reason, error }) => console.log(state === 'lost', reason, error));
  client.endpoints = ['http://other'];
  const peer: Peer = await client.waitFor('scanner', { timeout: 1000 });
  const one: Peer | null = await client.choose({ metadata: { dpi: 600 } });
  const found: Peer[] = [...await client.discover('scanner'), ...await client.discover(['a', 'b'])];
  // @ts-expect-error: the condition is called `archetypes`
  found.push(...await client.discover({ archetype: 'scanner' }));
  // @ts-expect-error: choose() may return null
  console.log((await client.choose()).port, client.endpoints.length);
  // @ts-expect-error: there is no such state
  if (client.state === 'gone') return peer.peer_id;
  return one?.address ?? client.state;
}

function codes(error: unknown): string {
  if (!(error instanceof AuroraError)) return 'other';
  // @ts-expect-error: there is no such code
  if (error.code === 'no-such-code') return 'never';
  return error.code === 'timeout' ? error.endpoint ?? '' : error.message;
}

console.log(functions, clients, watches, signing, talks, groups, jobs, lives, codes);
