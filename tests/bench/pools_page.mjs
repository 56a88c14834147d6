// SPDX-License-Identifier: Apache-2.0
/* pools_page.mjs - the callers of pools_bench.py */
import { DiscoveryClient } from '../../clients/web/aurora.js';

const ECHO = 'x'.repeat(64);
/* A page's clock has steps of 0.1 ms, which is too coarse for a single round trip. */
const TRIPS_PER_ROUND = 20;

/** Gives each use a new client, which has no calls yet, as on a page that has just loaded. */
async function withClient(endpoints, use) {
  const client = new DiscoveryClient({ endpoints });
  try { return await use(client); } finally { await client.close(); }
}

/** Each returns a function that sends one job. */
const senders = {
  async pool(client) {
    const pool = client.pool('worker');
    return () => pool.request({});
  },
  async random(client) {
    const peers = await client.discover('worker');
    const channels = await Promise.all(peers.map((peer) => client.connect(peer.peer_id)));
    return () => channels[Math.floor(Math.random() * channels.length)].request({});
  },
};

/** Returns the seconds until the last reply, and for each job its worker's time per job. */
export async function batch(endpoints, way, pageCount, jobsPerPage) {
  const began = performance.now(), jobsMs = [];
  let seconds;
  async function runPage(client) {
    const send = await senders[way](client);
    const replies = await Promise.all(Array.from({ length: jobsPerPage }, send));
    jobsMs.push(...replies.map(({ data }) => data));
    seconds = (performance.now() - began) / 1000;
  }
  await Promise.all(Array.from({ length: pageCount }, () => withClient(endpoints, runPage)));
  return { seconds, jobsMs };
}

/** Returns the milliseconds of a small request in each round, for both ways, which take turns. */
export function roundTrips(endpoints, workerUrl, roundCount) {
  return withClient(endpoints, async (client) => {
    const pool = client.pool('worker'), data = { echo: ECHO }, times = { pool: [], http: [] };
    const trips = {
      pool: async () => (await pool.request(data)).data,
      /* With the default content type, the browser sends no preflight request. */
      http: () => fetch(workerUrl, { method: 'POST', body: JSON.stringify(data) })
        .then((response) => response.json()),
    };
    for (let round = 0; round <= roundCount; round++)
      for (const [way, trip] of Object.entries(trips)) {
        const began = performance.now();
        for (let count = 0; count < TRIPS_PER_ROUND; count++)
          if (await trip() !== ECHO) throw new Error(`${way}: the reply differs from the request`);
        /* The first round opens the connections. */
        if (round > 0) times[way].push((performance.now() - began) / TRIPS_PER_ROUND);
      }
    return times;
  });
}

/** Returns the seconds from a worker's death to another worker's reply. */
export function failover(endpoints, file) {
  return withClient(endpoints, async (client) => {
    const pool = client.pool('worker');
    const { data: killedAt } = await pool.request({ crash: file }, { repeat: true });
    return (Date.now() - killedAt) / 1000;
  });
}
