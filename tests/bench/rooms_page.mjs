// SPDX-License-Identifier: Apache-2.0
/* rooms_page.mjs - the sender and the receiver of rooms_bench.py, in a room or on a bare channel
 *
 * Both browsers run on one machine, so they can compare their clocks. */
import { joinRoom } from '../../clients/web/aurora_room.js';
import { ways as transferWays } from './transfers_page.mjs';

const now = () => performance.timeOrigin + performance.now();
/** The number, size and time of each message that has arrived. */
const arrivals = [];
let onArrival = () => {};

function receive(buffer) {
  arrivals.push([new Uint32Array(buffer, 0, 1)[0], buffer.byteLength, now()]);
  onArrival();
}

export const ways = {
  room: {
    async join(siteUrl, name) {
      this.room = await joinRoom(siteUrl, name);
      this.room.on('message', ({ data }) => this.onMessage(data));
    },
    onMessage: receive,
    connected() { return new Promise((resolve) => this.room.on('join', () => resolve())); },
    send(data) { return this.room.send(data); },
    close() { return this.room.leave(); },
  },

  bare: {
    async describe(offer, iceServers) {
      const description = await transferWays.plain.describe.call(this, offer, { iceServers });
      this.channel.onmessage = ({ data }) => receive(data);
      return description;
    },
    connect: transferWays.plain.connect,
    /* Files are read in parallel, and sent in order. */
    send(data) {
      const reading = data instanceof Blob ? data.arrayBuffer() : data;
      return this.sent = Promise.all([reading, this.sent])
        .then(([bytes]) => this.channel.send(bytes));
    },
    close() { this.connection.close(); },
  },
};

/** Sends numbered messages, one every `gapMs`. Returns the time at which each was due. */
export async function send(way, { messages: count, size, gap_ms: gapMs, are_files: areFiles }) {
  const messages = Array.from({ length: count }, (_, number) => {
    const bytes = crypto.getRandomValues(new Uint8Array(size));
    new Uint32Array(bytes.buffer, 0, 1)[0] = number;
    return areFiles ? new File([bytes], `${number}.bin`) : bytes;
  });
  const beganAt = now(), dueAt = messages.map((_, number) => beganAt + number * gapMs), sends = [];
  for (const [number, data] of messages.entries()) {
    if (gapMs > 0) await new Promise((resolve) => setTimeout(resolve, dueAt[number] - now()));
    sends.push(ways[way].send(data));
  }
  await Promise.all(sends);
  return dueAt;
}

export async function takeArrivals(count) {
  while (arrivals.length < count) await new Promise((resolve) => { onArrival = resolve; });
  return arrivals.splice(0);
}
