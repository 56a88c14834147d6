// SPDX-License-Identifier: Apache-2.0
/* peer_data.test.mjs - sends every kind of value through rooms, requests and transfers, in
 * simulated time */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseRoomOptions } from '../../../clients/web/src/room/manager.js';
import { RoomWorld } from '../rtc/room_world.mjs';
import { SEED, checkBuffers, checkJson, overwrite, sendAndOverwrite } from '../values.mjs';

console.error = () => {};

async function createScene() {
  const world = new RoomWorld(SEED), anna = world.join(), ben = world.join();
  await world.clock.advance(3000);
  /** Lets simulated time pass until the promise has settled. */
  async function settle(promise) {
    let isSettled = false;
    promise.catch(() => {}).then(() => { isSettled = true; });
    for (let step = 0; step < 2000 && !isSettled; step++) await world.clock.advance(50);
    assert(isSettled, 'no result within 100 simulated seconds');
    return promise;
  }
  const toBen = anna.room.members.get(ben.id), toAnna = ben.room.members.get(anna.id);
  toBen.id = toAnna.id = 1; /* transfers need a stream ID, which the mock channels lack */
  return { anna, ben, settle, toBen, toAnna };
}

const ROUTES = {
  async 'room.send()'({ anna, ben, settle }, value) {
    await settle(sendAndOverwrite(value, () => anna.room.send(value)));
    return ben.received.pop().data;
  },
  async 'request()'({ ben, toBen, settle }, value) {
    let arrived;
    ben.room.handleRequests(({ data }) => { arrived = data; });
    await settle(sendAndOverwrite(value, () => toBen.request(value)));
    return arrived;
  },
  async 'a reply'({ ben, toBen, settle }, value) {
    ben.room.handleRequests(() => {
      queueMicrotask(() => overwrite(value));
      return value;
    });
    return (await settle(toBen.request(null))).data;
  },
  async 'a part'({ ben, toBen, settle }, value) {
    ben.room.handleRequests(function* generate() {
      queueMicrotask(() => overwrite(value));
      yield value;
    });
    const parts = toBen.parts(null), { value: { data } } = await settle(parts.next());
    await settle(parts.next());
    return data;
  },
};

for (const [name, route] of Object.entries(ROUTES))
  test(`${name} carries each value as it was, or throws (seed ${SEED})`, async () => {
    const scene = await createScene();
    await checkJson((value) => route(scene, value));
    await checkBuffers((value) => route(scene, value));
  });

test(`sendBytes() carries buffers and descriptions as they were (seed ${SEED})`, async () => {
  const { toBen, toAnna, settle } = await createScene();
  await checkBuffers(async (value) => (await settle(Promise.all(
    [toAnna.receiveBytes(), sendAndOverwrite(value, () => toBen.sendBytes(value))])))[0].data);
  let receiving = toAnna.receiveBytes();
  await checkJson(async (value) => {
    await settle(sendAndOverwrite(value,
      (description) => toBen.sendBytes(Buffer.of(1), { description })));
    const { description } = await settle(receiving);
    receiving = toAnna.receiveBytes();
    return description;
  });
});

test(`a member's metadata is kept as it was, or refused (seed ${SEED})`, () =>
  checkJson(async (value) => sendAndOverwrite({ value },
    (metadata) => parseRoomOptions('room', { metadata })).metadata.value));

test('a Blob is read only when it is sent', async () => {
  const { toBen, toAnna, settle } = await createScene(), blob = new Blob(['abc']);
  let readCount = 0;
  blob.slice = (...range) => ++readCount && Blob.prototype.slice.apply(blob, range);
  const sending = toBen.sendBytes(blob);
  assert.equal(readCount, 0);
  const [{ data }] = await settle(Promise.all([toAnna.receiveBytes(), sending]));
  assert.deepEqual([Buffer.from(data).toString(), readCount], ['abc', 1]);
});

test('a detached buffer is refused', async () => {
  const { anna } = await createScene(), bytes = new Uint8Array(8);
  structuredClone(bytes, { transfer: [bytes.buffer] });
  await assert.rejects(anna.room.send(bytes), { code: 'invalid', field: 'data' });
});
