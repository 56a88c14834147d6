// SPDX-License-Identifier: Apache-2.0
/* ignored_restarts.test.mjs - which ICE restarts with Firefox are repeated */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { repeatIgnoredRestarts } from '../../../clients/web/src/call/ignored_restarts.js';

const FIREFOX_SDP = 'v=0\r\no=mozilla...THIS_IS_SDPARTA-99.0 1 0 IN IP4 0.0.0.0\r\n';
const CHROMIUM_SDP = 'v=0\r\no=- 1 2 IN IP4 127.0.0.1\r\n';

/** Reports the candidates, each as "UFRAG TYPE", and then lets all timers fire. */
function restartsAfter(candidates, { selected = 'old', sdp = FIREFOX_SDP } = {}) {
  let count = 0;
  const timers = new Map();
  const iceTransport = {
    getSelectedCandidatePair: () => ({ local: { usernameFragment: selected } }) };
  const connection = Object.assign(new EventTarget(), { sctp: { transport: { iceTransport } } });
  repeatIgnoredRestarts(
    { state: 'connected', remoteDescription: { sdp }, restart: () => count++ }, connection,
    { set: (name, _, run) => timers.set(name, run), clear: (name) => timers.delete(name) });
  for (const text of candidates) {
    const [usernameFragment, type] = text.split(' ');
    const candidate = { candidate: text, usernameFragment, type };
    connection.dispatchEvent(Object.assign(new Event('icecandidate'), { candidate }));
  }
  for (const run of timers.values()) run();
  return count;
}

test('a restart that began with a reflexive candidate is repeated if its path is unused', () => {
  assert.equal(restartsAfter(['new srflx', 'new host', 'new host']), 1);
});

test('other restarts are not repeated', () => {
  assert.equal(restartsAfter(['new srflx', 'new host'], { selected: 'new' }), 0);
  assert.equal(restartsAfter(['new srflx', 'new host'], { sdp: CHROMIUM_SDP }), 0);
  assert.equal(restartsAfter(['new host', 'new srflx', 'new host']), 0);
  assert.equal(restartsAfter(['new srflx']), 0);
  assert.equal(restartsAfter(['new srflx', 'new host', 'newer host']), 0);
});
