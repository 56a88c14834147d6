// SPDX-License-Identifier: Apache-2.0
/* request_scene.mjs - a worker and its callers in simulated time, and frames of a raw client */
import { test } from 'node:test';
import { World } from './world.mjs';

export const SEED = Number(process.env.SEED ?? 1);

export const logged = [];
console.error = (...words) => logged.push(words);

export const bytesOf = (size, value = 7) => new Uint8Array(size).fill(value);
export const codesOf = (results) =>
  results.map(({ error, reply }) => error?.code ?? (reply && 'replied'));

/** Returns an object that later gets `reply` or `error`, and `ms`. */
export function request(channel, data, options) {
  const { clock } = channel.owner.world, at = clock.now, controller = new AbortController();
  const result = { cancel: () => controller.abort() };
  channel.request(data, { signal: controller.signal, ...options })
    .then((reply) => ({ reply }), (error) => ({ error }))
    .then((fields) => Object.assign(result, fields, { ms: clock.now - at }));
  return result;
}

/** Reads at most `count` parts. Returns an object that gets them, and then `isDone` or `error`. */
export function readParts(iterator, count = Infinity) {
  const result = { parts: [], isDone: false };
  (async () => {
    for await (const part of iterator) if (result.parts.push(part) >= count) break;
    result.isDone = true;
  })().catch((error) => { result.error = error; });
  return result;
}

/** Returns a worker, and the channels of two callers to it. */
export async function createScene(seed) {
  const world = new World(seed), advance = (ms) => world.clock.advance(ms);
  const worker = world.add('worker'), started = [];
  const attempts = ['anna', 'ben'].map((id) => world.add(id).page.connect('worker'));
  await advance(3000);
  const [anna, ben] = attempts.map(({ channel }) => channel);
  const handle = (handler, options) => worker.page.calls.requestQueue.setHandler(handler, options);
  /** Sets a handler that takes `ms`, and returns the request's data. */
  const echoAfter = (ms, options) => handle(async (received) => {
    started.push(received);
    await worker.page.respond(ms);
    return received.reply(received.data, received.description);
  }, options);
  logged.length = 0;
  return { world, advance, worker, anna, ben, started, handle, echoAfter };
}

export function testScene(title, play) {
  test(`${title} (seed ${SEED})`, async (t) => play(await createScene(SEED), t));
}

/** Returns a frame of the message protocol. */
export const frameOf = (header, data = '') => new Uint8Array(Buffer.concat([
  Buffer.from(`${typeof header === 'string' ? header : JSON.stringify(header)}\n`),
  Buffer.from(data)]));

/** Gives the other side of a call a channel whose own end the test plays, without any delay.
 * `sent` gets what the other side sends on it. While `isBlocked`, that stays in its buffer. */
export function rawChannel({ twin: { owner } }, label, protocol = 'aurora-messages') {
  const Channel = owner.channels[0].constructor;
  const channel = new Channel(owner, label, { protocol, readyState: 'open' });
  const raw = {
    sent: [],
    isBlocked: false,
    send: (data) => channel.fire('message', { data }),
    close: () => channel.finish(),
    /** Empties the other side's buffer once. */
    read() {
      channel.bufferedAmount = 0;
      channel.fire('bufferedamountlow');
    },
  };
  channel.send = (data) => {
    raw.sent.push(JSON.parse(Buffer.from(data).toString('latin1').split('\n', 1)[0]));
    if (raw.isBlocked) channel.bufferedAmount += data.length;
  };
  owner.fire('datachannel', { channel });
  return raw;
}
