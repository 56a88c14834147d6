// SPDX-License-Identifier: Apache-2.0
/* tensor.js - measures the speed of a data channel by sending an array back and forth */
export const TENSOR_BYTES = 16 << 20;
const RANDOM_MAX_BYTES = 64 << 10; /* for one call of getRandomValues() */

/** Sends one transfer back. */
export async function echo(channel) {
  try {
    const { data, description } = await channel.receiveBytes({ maxBytes: TENSOR_BYTES });
    await channel.sendBytes(data, { description });
  } catch { /* the other peer has left, or shows the error itself */ }
}

/** Creates an array of random float32 values. Some of them are NaNs, to test that their bits arrive
 * unchanged. */
export function tensorOf(bytes) {
  const tensor = new Float32Array(bytes / Float32Array.BYTES_PER_ELEMENT);
  for (let at = 0; at < bytes; at += RANDOM_MAX_BYTES) {
    const length = Math.min(RANDOM_MAX_BYTES, bytes - at);
    crypto.getRandomValues(new Uint8Array(tensor.buffer, at, length));
  }
  return tensor;
}

function isEqual(one, other) {
  if (one.byteLength !== other.byteLength) return false;
  const [a, b] = [one, other].map((buffer) => new Uint32Array(buffer));
  return a.every((bits, i) => bits === b[i]);
}

/**
 * Sends a tensor to a page that echoes it, and compares the result bit for bit.
 * @param {import('../aurora.js').PeerChannel} channel
 * @param {Float32Array} tensor
 * @param {(share: number) => void} onProgress called with the fraction of the round trip that is
 * done, from 0 to 1
 * @returns {Promise<{isEqual: boolean, ms: number}>}
 */
export async function thereAndBack(channel, tensor, onProgress) {
  const began = performance.now();
  const from = (start) => ({ bytes, totalBytes }) => onProgress(start + bytes / totalBytes / 2);
  await channel.sendBytes(tensor, { description: { shape: [tensor.length] }, onProgress: from(0) });
  const { data } = await channel.receiveBytes({ maxBytes: TENSOR_BYTES, onProgress: from(0.5) });
  return { ms: performance.now() - began, isEqual: isEqual(tensor.buffer, data) };
}
