// SPDX-License-Identifier: Apache-2.0
/* networks.mjs - the candidates that Chromium finds in each kind of network, for the mock
 *
 * The kinds are `home`, `symmetric` and `no-udp`. */

/* Chromium offers TCP on each interface in a later phase. */
const TCP_PHASE_MS = 100;

const routeOf = (protocol, address, port, type, more = '') =>
  `1 ${protocol} 2113937151 ${address} ${port} typ ${type}${more} generation 0 network-cost 999`;

/** Returns a value for a host's `gather`. With a camera, a page sees several interfaces. */
export function network(kind, { roundTripMs = 30, interfaceCount = 1, paceMs = 1 } = {}) {
  return (urls) => {
    const found = [], isRelay = (url) => url.startsWith('turn');
    const udpUrls = kind === 'no-udp' ? [] : urls.filter((url) => !url.endsWith('tcp'));
    for (let i = 0; i < interfaceCount; i++) {
      const local = interfaceCount > 1 ? ` raddr 10.0.${i}.2 rport 5000` : ' raddr 0.0.0.0 rport 0';
      found.push([2 + i, routeOf('udp', `10.0.${i}.2`, 5000, 'host')]);
      if (interfaceCount > 1) found.push([TCP_PHASE_MS, routeOf('tcp', `10.0.${i}.2`, 9, 'host')]);
      for (const j of udpUrls.slice(0, kind === 'home' ? 1 : Infinity).keys())
        found.push([roundTripMs + 3 + i + j * paceMs,
                    routeOf('udp', '198.51.100.1', 6000 + 100 * i + j, 'srflx', local)]);
    }
    for (const url of urls.filter(isRelay))
      found.push([(udpUrls.includes(url) ? 2 : 4) * roundTripMs,
                  routeOf('udp', url, 50000, 'relay')]);
    return { found, isComplete: kind !== 'no-udp' };
  };
}
