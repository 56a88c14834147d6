// SPDX-License-Identifier: Apache-2.0
/* ice_probe.js - tests STUN and TURN servers from this browser, which is outside their firewall */

/* A firewall drops packets silently, so only a timeout reveals a closed port. */
const TIMEOUT_MS = 10000;
const RELAY_PORTS = '49152–65535'; /* coturn's default */
/** @type {Record<number, string>} */
const TURN_ERRORS = {
  401: 'The relay has refused the credentials. Its secret must be the same as the nodes’.',
  486: 'This address has used up its quota of relays.',
  508: 'The relay has no free port.',
};

/** @typedef {{state: 'ok' | 'failed' | 'skipped', text: string}} Result */
/** @typedef {{name: string, result: Promise<Result>}} Probe */
/** @typedef {{server: RTCIceServer, scheme: string, host: string, port: string}} Target */

/** One side of a connection within this page. */
class Side {
  /** The last error code from the server. Codes from 700 are the browser's own. */
  errorCode = 0;

  /** @param {RTCConfiguration} configuration */
  constructor(configuration) {
    this.rtc = new RTCPeerConnection(configuration);
    this.channel = this.rtc.createDataChannel('probe', { negotiated: true, id: 0 });
    this.rtc.addEventListener('icecandidateerror', (event) => {
      const { errorCode } = /** @type {RTCPeerConnectionIceErrorEvent} */ (event);
      if (errorCode < 700) this.errorCode = errorCode;
    });
  }

  /** @param {string} type @returns {Promise<string | null>} the first candidate of this type */
  candidate(type) {
    return withTimeout((resolve) => this.rtc.addEventListener('icecandidate', ({ candidate }) => {
      if (!candidate) resolve(null);
      else if (candidate.candidate.includes(` typ ${type}`)) resolve(candidate.candidate);
    }));
  }

  /** @param {string} candidate may be from any connection, so its user name is removed */
  addCandidate(candidate) {
    return this.rtc.addIceCandidate(
      { candidate: candidate.replace(/ ufrag \S+/, ''), sdpMLineIndex: 0 });
  }
}

/** @param {(resolve: (value: string | null) => void) => void} start
 * @returns {Promise<string | null>} */
function withTimeout(start) {
  return new Promise((resolve) => {
    setTimeout(resolve, TIMEOUT_MS, null);
    start(resolve);
  });
}

/** Exchanges descriptions that contain no candidates. @param {Side} one @param {Side} other */
async function negotiate(one, other) {
  const offer = await one.rtc.createOffer();
  await one.rtc.setLocalDescription(offer);
  await other.rtc.setRemoteDescription(offer);
  const answer = await other.rtc.createAnswer();
  await other.rtc.setLocalDescription(answer);
  await one.rtc.setRemoteDescription(answer);
}

/** @param {Side} one @param {Side} other @returns {Promise<string | null>} */
function echo(one, other) {
  return withTimeout((resolve) => {
    one.channel.onopen = () => one.channel.send('probe');
    other.channel.onmessage = ({ data }) => other.channel.send(data);
    one.channel.onmessage = ({ data }) => resolve(data);
  });
}

/** @param {Target} target @param {number} [errorCode] @returns {Result} */
function failure({ scheme, host, port }, errorCode) {
  const text = errorCode ? TURN_ERRORS[errorCode] ?? `The server has returned error ${errorCode}.`
    : `No response. Open ${port} on ${host}, and check that the server is running`
      + `${scheme === 'turns' ? ' with a valid certificate' : ''}.`;
  return { state: 'failed', text };
}

/** @param {Target} target @returns {Promise<string | null>} a candidate with our public address */
async function probeStun({ server }) {
  const side = new Side({ iceServers: [server] });
  try {
    return (await Promise.all([side.candidate('srflx'), side.rtc.setLocalDescription()]))[0];
  } finally {
    side.rtc.close();
  }
}

/**
 * Sends data from one relay of the server to another, and back.
 *
 * That traffic may never leave the host. So with `publicCandidate`, the second side has no relay,
 * and sends to the first one's relay port from outside. The candidate makes the relay accept our
 * address. It belongs to an earlier connection: if the relay knew the second side's real port, its
 * own packets would open a stateful firewall, and hide that the relay ports are closed.
 * @param {Target} target @param {string} [publicCandidate] @returns {Promise<Result>}
 */
async function probeRelay(target, publicCandidate) {
  /** @type {RTCConfiguration} */
  const relayed = { iceServers: [target.server], iceTransportPolicy: 'relay' };
  const one = new Side(relayed);
  const other = new Side(publicCandidate ? {} : relayed);
  try {
    const [first, second] = await Promise.all([
      one.candidate('relay'), publicCandidate ?? other.candidate('relay'), negotiate(one, other)]);
    if (!first || !second) return failure(target, one.errorCode || other.errorCode);
    const [reply] = await Promise.all([
      echo(one, other), one.addCandidate(second), other.addCandidate(first)]);
    if (reply) return { state: 'ok', text: 'Data has passed in both directions.' };
    const [address, port] = first.split(' ').slice(4);
    return { state: 'failed', text: `No data has passed through port ${port} of ${address}. `
      + `Open UDP ports ${RELAY_PORTS} on ${target.host}.` };
  } finally {
    one.rtc.close();
    other.rtc.close();
  }
}

/** @param {RTCIceServer} server @returns {Target[]} one for each URL */
function targetsOf(server) {
  return [server.urls].flat().map((url) => {
    const [, scheme, host, number] = /^(\w+):(.*?)(?::(\d+))?(?:\?.*)?$/.exec(url) ?? [];
    const isTls = scheme.endsWith('s');
    const protocol = isTls || url.endsWith('=tcp') ? 'TCP' : 'UDP';
    return { server: { ...server, urls: url }, scheme, host,
             port: `${protocol} port ${number ?? (isTls ? 5349 : 3478)}` };
  });
}

/** Tests a host's relay ports through any of its URLs that works.
 * @param {{target: Target, result: Promise<Result>}[]} relays
 * @param {Promise<string | null>[]} candidates @returns {Promise<Result>} */
async function probeRelayPorts(relays, candidates) {
  const found = await Promise.all([
    Promise.any(relays.map(async ({ target, result }) => (
      (await result).state === 'ok' ? target : Promise.reject()))),
    Promise.any(candidates.map(async (candidate) => await candidate ?? Promise.reject())),
  ]).catch(() => null);
  return found ? probeRelay(found[0], found[1])
    : { state: 'skipped', text: 'This test needs STUN and a working relay on this host.' };
}

/** Starts all tests at once. @param {RTCIceServer[]} servers from /v1/ice @returns {Probe[]} */
export function probeServers(servers) {
  const targets = servers.flatMap(targetsOf);
  const stuns = targets.filter(({ scheme }) => scheme.startsWith('stun'));
  const candidates = stuns.map(probeStun);
  const relays = targets.filter((target) => !stuns.includes(target))
    .map((target) => ({ target, result: probeRelay(target) }));
  /** @type {Probe[]} */
  const probes = stuns.map((target, index) => ({
    name: `STUN at ${target.host}, ${target.port}`,
    result: candidates[index].then((candidate) => (
      candidate ? { state: 'ok', text: 'The server has returned this browser’s address.' }
        : failure(target))),
  }));
  for (const host of new Set(relays.map(({ target }) => target.host))) {
    const own = relays.filter(({ target }) => target.host === host);
    for (const { target, result } of own)
      probes.push({ name: `TURN at ${host}, ${target.port}`, result });
    probes.push({ name: `Relay ports at ${host}`, result: probeRelayPorts(own, candidates) });
  }
  return probes;
}
