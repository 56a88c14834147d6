// SPDX-License-Identifier: Apache-2.0
/* ice_card.js - runs the test of STUN and relays, and shows its results */
import { byId, make, say } from './dom.js';
import { probeServers } from './ice_probe.js';
import { explain } from './form_error.js';

const CLASSES = { ok: 'is-good', failed: 'is-bad', skipped: 'is-warn' };

/** @param {import('./ice_probe.js').Probe} probe @returns {Promise<boolean>} whether it passed */
async function showProbe({ name, result }) {
  const label = make('span', { class: 'state' }, 'testing');
  const detail = make('span', { class: 'note' });
  byId('ice-results').append(make('li', {}, label, make('b', {}, name), detail));
  const { state, text } = await result.catch(
    (error) => ({ state: /** @type {const} */ ('failed'), text: explain(error) }));
  label.classList.add(CLASSES[state]);
  say(label, state);
  say(detail, text);
  return state === 'ok';
}

/** @param {{get: (path: string) => Promise<any>}} client */
export async function testIceServers(client) {
  const summary = byId('ice-summary');
  
  byId('ice-results').replaceChildren();
  say(summary, 'Testing. This takes up to half a minute.');
  try {
    const { ice_servers: servers, no_turn_because: reason } = await client.get('/v1/ice');
    const probes = probeServers(servers);
    const passed = (await Promise.all(probes.map(showProbe))).filter(Boolean).length;
    const missing = ['STUN', 'TURN']
      .filter((kind) => !probes.some(({ name }) => name.startsWith(kind))).join(' or ');
    say(summary, [
      probes.length > 0 && `${passed} of ${probes.length} tests passed.`,
      passed < probes.length && 'Your own network can block ports too, so try a second network.',
      missing && `The node lists no ${missing} server${reason ? `: ${reason}` : ''}.`,
    ].filter(Boolean).join(' '));
  } catch (error) {
    say(summary, explain(error));
  }
  
}
