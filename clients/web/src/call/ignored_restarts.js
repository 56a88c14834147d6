// SPDX-License-Identifier: Apache-2.0
/* ignored_restarts.js - repeats an ICE restart with Firefox whose path Chromium never checks
 *
 * Chromium ranks a socket's paths by the first candidate that it has found for that socket. That is
 * the server-reflexive one if the STUN server responds before the host candidate has its mDNS name.
 * Without a NAT, the new path then ranks below the old one, and Chromium does not check it while
 * the old one works. Firefox ends the call 20 s later. */
import { summarize } from './signals.js';

/* Enough for a new path that is checked, and leaves time for further restarts. */
const SELECTION_MS = 3000;

/** @param {import('./negotiation.js').Negotiation} negotiation
 * @param {RTCPeerConnection} connection
 * @param {import('../base/timers.js').NamedTimers} timers */
export function repeatIgnoredRestarts(negotiation, connection, timers) {
  /** The first candidate of the latest ICE generation. @type {RTCIceCandidate | undefined} */
  let first;
  const repeatIfIgnored = () => {
    /** @type {any} older versions of TypeScript do not know getSelectedCandidatePair() */
    const transport = connection.sctp?.transport.iceTransport;
    const local = transport?.getSelectedCandidatePair?.()?.local;
    const isIgnored = local && local.usernameFragment !== first?.usernameFragment;
    if (isIgnored && negotiation.state === 'connected') negotiation.restart();
  };
  connection.addEventListener('icecandidate', ({ candidate }) => {
    if (!candidate?.candidate || negotiation.state !== 'connected') return;
    if (!first || candidate.usernameFragment !== first.usernameFragment) {
      first = candidate;
      timers.clear('selection');
    } else if (first.type === 'srflx' && candidate.type === 'host'
               && summarize(negotiation.remoteDescription).isFirefox)
      timers.set('selection', SELECTION_MS, repeatIfIgnored);
  });
}
