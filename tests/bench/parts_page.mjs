// SPDX-License-Identifier: Apache-2.0
/* parts_page.mjs - the sender and the receiver of parts_bench.py, in the room of rooms_page.mjs
 *
 * Both browsers run on one machine, so they can compare their clocks. */
import { ways } from './rooms_page.mjs';

const PIECE_BYTES = 4 << 20; /* as in docs/develop/large-files.md */
const CHAT_GAP_MS = 50;
const RANDOM_MAX_BYTES = 65536; /* the limit of getRandomValues() */

const now = () => performance.timeOrigin + performance.now();
const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));
const digestOf = async (blob) =>
  new Uint8Array(await crypto.subtle.digest('SHA-256', await blob.arrayBuffer())).join();

/* --- The sender ------------------------------------------------------------------------------ */

let file, chatTimer;

const replies = {
  /* A token is the time at which it was due, so a generator that is held back shows as a delay. */
  async* tokens({ count, gapMs }) {
    for (let number = 0, beganAt = now(); number < count; number++) {
      const dueAt = beganAt + number * gapMs;
      if (dueAt > now()) await sleep(dueAt - now());
      yield dueAt;
    }
  },
  stream: () => file.stream(),
  async* pieces() {
    for (let start = 0; start < file.size; start += PIECE_BYTES)
      yield await file.slice(start, start + PIECE_BYTES).arrayBuffer();
  },
  /* Like the other ways, this one begins with the receiver's request. */
  send() { ways.room.room.send(file); },
};

/** Makes a file of random data, and returns its digest. */
export function prepare(size) {
  const bytes = new Uint8Array(size);
  for (let start = 0; start < size; start += RANDOM_MAX_BYTES)
    crypto.getRandomValues(bytes.subarray(start, start + RANDOM_MAX_BYTES));
  file = new File([bytes], 'random.bin');
  return digestOf(file);
}

/** Chats while a file is on its way. A chat message is the time at which it was sent. */
export function serve() {
  const { room } = ways.room;
  room.handleRequests(({ data }) => {
    if (data.way !== 'tokens') chatTimer = setInterval(() => room.send(now()), CHAT_GAP_MS);
    return replies[data.way](data);
  });
}

export function stopChat() {
  clearInterval(chatTimer);
}

/* --- The receiver ---------------------------------------------------------------------------- */

const channel = () => [...ways.room.room.members.values()][0];

/** Returns the delay of each token, in milliseconds. */
export async function receiveTokens(count, gapMs) {
  const delaysMs = [];
  for await (const { data } of channel().parts({ way: 'tokens', count, gapMs }))
    delaysMs.push(now() - data);
  return delaysMs;
}

/** Returns the seconds from the request to the last byte, and the delays of the chat messages that
 * were sent in that time. */
export async function receiveFile(way) {
  const chatDelaysMs = [], buffers = [], beganAt = now();
  let onFile, onChat = () => {};
  ways.room.onMessage = (data) => {
    if (typeof data !== 'number') return onFile(data);
    chatDelaysMs.push(now() - data);
    onChat(data);
  };
  if (way === 'send') {
    const arrival = new Promise((resolve) => { onFile = resolve; });
    await channel().request({ way });
    buffers.push(await arrival);
  } else for await (const { data } of channel().parts({ way })) buffers.push(data);
  const endedAt = now();
  await new Promise((resolve) => { onChat = (sentAt) => sentAt > endedAt && resolve(); });
  return { seconds: (endedAt - beganAt) / 1000, chat_delays_ms: chatDelaysMs.slice(0, -1),
           digest: await digestOf(new Blob(buffers)) };
}
