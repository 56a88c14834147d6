// SPDX-License-Identifier: Apache-2.0
/* beat.js - shows the state of this browser's registration and lease */
import { byId, say, set, setInactive } from './dom.js';
import { clock, count, duration } from './words.js';

/* For each phase: the card's label, its colour, and the text beside the ring. */
const PHASES = {
  out: ['not registered', '', 'After you register, heartbeats renew the lease.'],
  registering: ['registering', 'is-warn', 'Waiting for a node…'],
  renewing: ['registered', 'is-good', 'Heartbeats renew the lease while this tab is connected.'],
  reconnecting: ['registering again', 'is-warn', 'Heartbeats are failing. Retrying…'],
  stopped: ['registered', 'is-warn', 'Heartbeats are stopped, so the lease will expire'],
  expired: ['expired', 'is-bad', 'The lease has expired. Click Start to register again.'],
  leaving: ['leaving', 'is-warn', 'Waiting for a node to remove this peer…'],
};

/** @typedef {keyof typeof PHASES} Phase
 * @typedef {{endpoint: string, ms: number, endsAt: number, renewals: number}} Lease */

/** @param {{phase: Phase, lease: Lease | null, isBusy: boolean}} state */
export function showRegistration({ phase, lease, isBusy }) {
  const [label, kind, text] = PHASES[phase];
  say(byId('you-state'), label);
  set(byId('you-state'), 'class', `aside state ${kind}`);
  say(byId('register'), lease && phase !== 'expired' ? 'Update' : 'Register');
  setInactive(byId('register'), isBusy);
  for (const id of ['leave', 'beat-toggle', 'beat-now']) setInactive(byId(id), isBusy || !lease);
  const isOn = phase === 'renewing' || phase === 'reconnecting';
  set(byId('beat-toggle'), 'aria-pressed', isOn);
  say(byId('beat-toggle'), isOn ? 'Stop' : 'Start');

  /* The ring moves only with the text, once a second. Moving it smoothly would take a third of a
   * core on a computer without a graphics card. */
  const valid = phase === 'renewing' || phase === 'stopped' ? lease : null;
  const leftS = valid ? Math.ceil((valid.endsAt - Date.now()) / 1000) : 0;
  const share = !valid ? 0 : isOn ? 1 : (1000 * leftS) / valid.ms;
  byId('beat-left').style.strokeDasharray = `${100 * share} 100`;
  say(byId('beat-text'), phase === 'stopped' ? `${text} in ${duration(leftS)}.` : text);
  say(byId('beat-note'), !valid ? ''
    : `Valid until ${clock(new Date(valid.endsAt))}, after ${count(valid.renewals, 'renewal')} ` +
      `(${valid.endpoint}).`);
}
