// SPDX-License-Identifier: Apache-2.0
/* signal_errors.test.mjs - tests what a client reports when a node refuses the signals of a call */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AuroraError } from '../../../clients/web/src/base/error.js';
import { Emitter } from '../../../clients/web/src/base/events.js';
import { ClientCalls } from '../../../clients/web/src/call/client_calls.js';
import { World } from '../rtc/world.mjs';

const AWAY = 'the message was not delivered, because the peer is registered but not connected, ' +
  'or its mailbox (or your share of it) is full';
const OFFER = 'o=- 0 1 \r\na=fingerprint:0\r\nm=application\r\na=ice-ufrag:0\r\n';

/** Returns a client's calls, whose node refuses every signal, and a function that runs them. */
function refusedWith(context, code, message, status) {
  const world = new World(1), { page } = world.add('own'), sent = [];
  const registration = { isHeartbeating: true, reach: async () => {} };
  const calls = new ClientCalls(new Emitter(), registration, { peerId: 'own' }, {
    async send(_, { rtc }) {
      sent.push(rtc);
      throw new AuroraError(code, message, { status });
    },
    get: async () => ({ ice_servers: [] }),
    openConnection: (_, configuration) => page.options.createConnection(configuration),
    hasListener: () => true,
  }, { RTCPeerConnection: class {} });
  context.after(() => calls.onPageCached());
  const runUntil = async (isDone) => {
    while (!isDone()) await world.clock.advance(100);
  };
  return { calls, sent, runUntil };
}

for (const [cause, expected] of [[AWAY, /^worker is registered but not .* may have stopped/],
                                 ['this node is leaving the cluster', /^this node is leaving/]])
  test(`connect() names the cause of status 503: ${cause}`, { timeout: 60000 }, async (context) => {
    const { calls, runUntil } = refusedWith(context, 'unavailable', cause, 503);
    let error;
    calls.connect('worker').catch((failure) => { error = failure; });
    await runUntil(() => error);
    assert.deepEqual([error.code, error.status], ['unavailable', 503]);
    assert.match(error.message, expected);
    assert.doesNotMatch(error.message, /mailbox/);
  });

test('a token that cannot answer calls causes one warning', { timeout: 60000 }, async (context) => {
  const { calls, sent, runUntil } = refusedWith(context, 'forbidden', 'no permission', 403);
  const warn = context.mock.method(console, 'warn', () => {});
  for (const caller of ['one', 'two'])
    calls.onSignal(caller, { session: 's', round: 1, description: { type: 'offer', sdp: OFFER } });
  await runUntil(() => sent.filter(({ description }) => description).length === 2);
  const warnings = warn.mock.calls.map((call) => call.arguments[0]);
  assert.deepEqual(warnings.map((text) => /no permission.*`send`/.test(text)), [true]);
});
