// SPDX-License-Identifier: Apache-2.0
/* private_candidates.test.mjs - tests calls whose relay refuses the other side's first candidates,
 * in simulated time */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { network } from '../rtc/networks.mjs';
import { World } from '../rtc/world.mjs';

const SEED = Number(process.env.SEED ?? 1);
/* With less than 10 s, a call has only one session, with all relays. */
const ONE_SESSION = { timeout: 9000 };

/** A phone with only IPv6, and an office whose relay candidates take `relayMs`. */
function scene(relayMs) {
  const world = new World(SEED), phone = world.add('phone'), office = world.add('office');
  world.needsRelay = phone.isIpv6Only = true;
  /* The phone's own relay has no path to a private address. */
  phone.gather = (urls) => {
    const { found } = network('symmetric')(urls);
    return { found: found.map(([ms, route]) => [ms, route.replace(/turn\S+/, '203.0.113.1')]) };
  };
  office.gather = network('no-udp', { roundTripMs: relayMs / 4 });
  const call = async (caller, callee, options) => {
    const attempt = caller.page.connect(callee.id, options);
    while (attempt.ms === undefined) await world.clock.advance(50);
    return attempt;
  };
  return { world, phone, office, call };
}

for (const isPhoneCalling of [true, false])
  for (const [relayMs, options] of [[800, ONE_SESSION], [6000, ONE_SESSION], [800, {}]])
    test(`a call ${isPhoneCalling ? 'from' : 'to'} a phone waits ${relayMs} ms for a relay, ` +
         `with ${JSON.stringify(options)} (seed ${SEED})`, async () => {
      const { phone, office, call } = scene(relayMs);
      const hosts = isPhoneCalling ? [phone, office] : [office, phone];
      const { channel, error, ms } = await call(...hosts, options);
      assert(channel, `${error}`);
      if (options.timeout) assert(ms < relayMs + 1000, `${ms} ms`);
    });

/** Returns when the phone's call fails, if it has only one session and 30 s for it. */
async function failureMs(prepare) {
  const { world, phone, office, call } = scene(600000);
  const { gather } = phone;
  phone.gather = () => gather(['turn:relay']);
  world.relays = [];
  world.faultOf = (signal) => signal?.end && 'lost'; /* so the phone itself must end the call */
  prepare({ world, phone });
  const { error, ms } = await call(phone, office);
  assert.equal(error?.code, 'no-path');
  return ms;
}

test(`a call ends 10 s after a refusal if no candidate follows (seed ${SEED})`, async () => {
  const ms = await failureMs(() => {});
  assert(ms > 10000 && ms < 11000, `${ms} ms`);
});

test(`checks that time out end a call at once (seed ${SEED})`, async () => {
  const ms = await failureMs(({ phone }) => { phone.isIpv6Only = false; });
  assert(ms > 15000 && ms < 16000, `${ms} ms`);
});

test(`a failure in Firefox ends a call at once (seed ${SEED})`, async () => {
  assert(await failureMs(({ phone }) => { phone.isFirefox = true; }) < 1000);
});

/** Makes the phone's connection fail after a second, for another reason than a refusal. */
function failSoon({ world, phone }, iceConnectionState) {
  phone.isIpv6Only = false;
  world.clock.after(1000, () => {
    const connection = phone.connections.at(-1);
    Object.defineProperty(connection, 'iceConnectionState', { value: iceConnectionState });
    connection.connectionState = 'failed';
    connection.fire('connectionstatechange');
  });
}

test(`a failure of DTLS ends a call at once (seed ${SEED})`, async () => {
  assert(await failureMs((hosts) => failSoon(hosts, 'connected')) < 1100);
});

test(`a failure without a relay ends a call at once (seed ${SEED})`, async () => {
  assert(await failureMs(({ world, phone }) => {
    phone.gather = network('home');
    failSoon({ world, phone }, 'failed');
  }) < 1100);
});

test(`a call that fails soon after connecting has time to recover (seed ${SEED})`, async () => {
  const { world, phone, office, call } = scene(800);
  const { channel } = await call(phone, office, ONE_SESSION);
  failSoon({ world, phone }, 'failed');
  await world.clock.advance(15000);
  assert.equal(channel.readyState, 'open');
});
