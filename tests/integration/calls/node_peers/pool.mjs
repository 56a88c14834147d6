// SPDX-License-Identifier: Apache-2.0
/* pool.mjs - a pool in Node.js, whose workers are child processes; never calls process.exit()
 *
 * Usage: node pool.mjs LIBRARY_FOLDER SITE ARCHETYPE */
import assert from 'node:assert/strict';
import { fork } from 'node:child_process';
import { once } from 'node:events';
import wrtc from '@roamhq/wrtc';

const PATIENT = { wait: 100000 };
const [folder, site, archetype, identity] = process.argv.slice(2);
const { DiscoveryClient } = await import(`${folder}/aurora.js`);
const options = { endpoints: site, RTCPeerConnection: wrtc.RTCPeerConnection };

async function work() {
  /* The caller stands in for an operator, and has no token. */
  const client = await DiscoveryClient.create(
    { ...options, archetypes: [archetype], identity, protect: false });
  client.handleRequests(({ data }) => {
    if (data.kill === client.peerId) process.kill(process.pid, 'SIGKILL');
    return data.parts?.values() ?? data;
  });
  await client.startHeartbeat();
  await client.setHealth('healthy');
  process.on('disconnect', () => client.close());
  process.send(client.peerId);
}

async function call() {
  const children = ['a', 'b'].map((name) =>
    fork(process.argv[1], [folder, site, archetype, `${archetype}-${name}`]));
  const ids = await Promise.all(children.map(async (child) => (await once(child, 'message'))[0]));
  const client = await DiscoveryClient.create(options);
  const maintain = async (id, maintenance) => {
    const response = await fetch(`${site}/v1/peers/${id}/health`,
                                 { method: 'POST', body: JSON.stringify({ maintenance }) });
    assert.equal(response.status, 200, await response.text());
  };
  try {
    const pool = client.pool(archetype), listed = client.pool({ ids: [ids[0]] }), parts = [];
    for await (const { data, peerId } of pool.parts({ parts: [1, 2] }, PATIENT))
      parts.push([data, ids.includes(peerId)]);
    assert.deepEqual(parts, [[1, true], [2, true]]);

    assert.equal((await listed.request(1, PATIENT)).peerId, ids[0]);
    await maintain(ids[0], true);
    let error;
    while (!/in maintenance/.test(error?.message))
      error = await listed.request(1, { wait: 1000 }).then(() => null, (failure) => failure);
    assert.equal(error.code, 'nobody');
    await maintain(ids[0], false);

    await assert.rejects(listed.request({ kill: ids[0] }, PATIENT), { code: 'lost' });
    assert.equal((await pool.request(1, PATIENT)).peerId, ids[1]);
    console.log('done');
  } finally {
    await client.close(); /* with both pools open */
    for (const child of children) if (child.connected) child.disconnect();
  }
}

await (identity ? work() : call());
