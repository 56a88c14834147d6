// SPDX-License-Identifier: Apache-2.0
/* pools_worker.mjs NODE_URL JOB_MS - a worker of pools_bench.py, which serves one handler both to a
 * pool and over HTTP. Prints its HTTP port. */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { createRequire } from 'node:module';
import { json } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { DiscoveryClient } from '../../clients/web/aurora.js';

/* The package is installed in the working directory, and not beside this file. */
const { RTCPeerConnection } = createRequire(`${process.cwd()}/`)('@roamhq/wrtc');
const [endpoints, jobMs] = process.argv.slice(2);
const CRASH_AFTER_MS = 500;

/** The first worker to get the request is killed while it runs. The next one returns when. */
async function crash(file) {
  if (existsSync(file)) return Number(readFileSync(file, 'utf8'));
  await sleep(CRASH_AFTER_MS);
  writeFileSync(file, String(Date.now()));
  return process.kill(process.pid, 'SIGKILL');
}

function handle({ data }) {
  if (data.crash) return crash(data.crash);
  return data.echo ?? sleep(Number(jobMs), Number(jobMs));
}

const server = createServer(async (request, response) => {
  const reply = await handle({ data: await json(request) });
  response.setHeader('Access-Control-Allow-Origin', '*').end(JSON.stringify(reply));
}).listen(0);
const client = new DiscoveryClient({ endpoints, identity: `worker-${process.pid}`,
  archetypes: ['worker'], RTCPeerConnection });
client.handleRequests(handle, { queue: 128 }); /* random choice must not be refused */
await client.startHeartbeat();
await client.setHealth('healthy');
console.log('ready', server.address().port);
