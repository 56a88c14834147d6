// SPDX-License-Identifier: Apache-2.0
// Uses the generated client as an application would, and prints what it got as JSON.
// Arguments: the URLs of two nodes, and an admin token.
import * as aurora from './aurora';
import { createClient } from './aurora/client';

declare const process: { argv: string[]; exit(status: number): void };
const [first, second, adminToken] = process.argv.slice(2);

function connect(baseUrl: string, accessToken?: string, leaseToken?: string) {
  const auth = (scheme: { type: string }) => (scheme.type === 'apiKey' ? accessToken : leaseToken);
  return createClient({ baseUrl, auth });
}

const status = (result: { response?: Response }) => result.response?.status;
const ids = (list?: { peers: { peer_id: string }[] }) => list?.peers.map((peer) => peer.peer_id);

async function register(token: string, peer_id: string, metadata: { [key: string]: unknown }) {
  const body = { peer_id, address: '192.0.2.7', port: 80, archetypes: ['web'], metadata };
  const { data } = await aurora.registerPeer({
    client: connect(first, token), body, query: { wait: 'all' }, throwOnError: true });
  return data.lease_token;
}

async function filters(token: string) {
  const client = connect(second, token);
  const query = { archetype: ['web'], meta: { env: 'prod' } };
  const { stream } = await aurora.watchPeers({ client, query, sseMaxRetryAttempts: 1 });
  const snapshot = (await stream.next()).value;
  const odd = { meta: { 'a.b [c]': 'x&y=é', tls: 'true' } };
  return {
    discover: ids((await aurora.discover({ client, query })).data),
    listPeers: ids((await aurora.listPeers({ client, query })).data),
    watchPeers: snapshot && 'peers' in snapshot ? ids(snapshot) : snapshot,
    targets: (await aurora.listPrometheusTargets({ client, query })).data?.length,
    oddKeys: ids((await aurora.listPeers({ client, query: odd })).data),
    askWithoutWorkers: status(await aurora.ask({ client, query, body: { question: 1 } })),
  };
}

async function lease(token: string, leaseToken: string) {
  const path = { id: 'eu/prod 1' };
  const owner = { client: connect(first, token, leaseToken), path };
  const other = { client: connect(first, token), path };
  const body = { maintenance: true };
  await aurora.sendMessage({ ...other, body: { hello: 1 } });
  return {
    others: [status(await aurora.renewLease(other)),
             status(await aurora.reportHealth({ ...other, body }))],
    messages: (await aurora.readMessages(owner)).data?.messages.map((message) => message.data),
    owner: [status(await aurora.renewLease(owner)),
            status(await aurora.reportHealth({ ...owner, body })),
            status(await aurora.deregisterPeer(owner))],
  };
}

async function main() {
  const { data: { token } } = await aurora.createToken({
    client: connect(first, adminToken), body: { can: ['read', 'register', 'send'] },
    throwOnError: true });
  const leaseToken = await register(token, 'eu/prod 1', { env: 'prod' });
  await register(token, 'staging', { env: 'staging', 'a.b [c]': 'x&y=é', tls: true });
  console.log(JSON.stringify({
    anonymous: status(await aurora.discover({ client: connect(first) })),
    notAdmin: status(await aurora.listTokens({ client: connect(first, token) })),
    filters: await filters(token),
    lease: await lease(token, leaseToken),
  }));
}

// The watch's connection would keep the program running.
main().then(() => process.exit(0));
