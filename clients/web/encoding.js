// SPDX-License-Identifier: Apache-2.0
/* encoding.js - converts between bytes and text */

/** @param {string} text */
export const encodeText = (text) => new TextEncoder().encode(text);

/** @param {Uint8Array} bytes */
export function hexOf(bytes) {
  return Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0')).join('');
}
