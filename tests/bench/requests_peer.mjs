// SPDX-License-Identifier: Apache-2.0
/* requests_peer.mjs - the caller of requests_bench.py, and its worker for Chromium and Node.js */
import { DiscoveryClient } from '../../clients/web/aurora.js';

const SMALL_BYTES = 64;
/* A page's clock has steps of 0.1 ms, which is too coarse for a single round trip. */
const TRIPS_PER_BATCH = 20;

/** Returns small messages and requests unchanged, and the size of a large request.
 * requests_worker.py does the same. */
export async function serve(options) {
  const client = new DiscoveryClient(options);
  client.handleRequests(({ data }) => (data.byteLength > SMALL_BYTES ? data.byteLength : data));
  client.on('connection', async ({ channel }) => {
    channel.onmessage = ({ data }) => channel.send(data);
    for (;;) await channel.receiveBytes();
  });
  await client.startHeartbeat();
  await client.registered;
}

let caller, channel;

/** Calls a worker, with which all further measurements are made. */
export async function connect(endpoints, workerId) {
  caller ??= new DiscoveryClient({ endpoints });
  channel = await caller.connect(workerId);
  channel.binaryType = 'arraybuffer';
}

/** Each returns the reply's bytes. */
const trips = {
  bare: (data) => new Promise((resolve) => {
    channel.onmessage = (event) => resolve(event.data);
    channel.send(data);
  }),
  request: async (data) => (await channel.request(data)).data,
};

/** Returns the milliseconds of a round trip in each batch, for both ways, which take turns. */
export async function roundTrips(batchCount) {
  const data = new Uint8Array(SMALL_BYTES), times = { bare: [], request: [] };
  for (let batch = 0; batch < batchCount; batch++)
    for (const [way, trip] of Object.entries(trips)) {
      const began = performance.now();
      for (let number = 1; number <= TRIPS_PER_BATCH; number++)
        if (new Uint8Array(await trip(data.fill(number)))[SMALL_BYTES - 1] !== number)
          throw new Error(`${way}: the reply differs from what was sent`);
      times[way].push((performance.now() - began) / TRIPS_PER_BATCH);
    }
  return times;
}

/** Returns the seconds until the worker has confirmed all the data. */
export async function sendLarge(way, size) {
  const data = new Uint8Array(size).fill(1);
  globalThis.gc(); /* so that no way pays for the garbage of the previous one */
  const began = performance.now();
  if (way === 'transfer') await channel.sendBytes(data);
  else if ((await channel.request(data)).data !== size)
    throw new Error('the worker has received a request of another size');
  return (performance.now() - began) / 1000;
}
