// SPDX-License-Identifier: Apache-2.0
/* released_client.mjs - runs the unchanged WebRTC code of release 1.9.0 in a simulated page
 *
 * That client takes its timers and its connection from globals, so its modules are evaluated as one
 * function, whose parameters replace these and the parts of the client that need a node. */
import { execFileSync } from 'node:child_process';
import { AuroraError, invalid, isNodeFault } from '../../../clients/web/error.js';
import { hexOf } from '../../../clients/web/identity.js';

const COMMIT = 'a90cc1d91';
const source = ['timers', 'events', 'rtc', 'client']
  .map((file) => execFileSync('git', ['show', `${COMMIT}:clients/web/${file}.js`],
                              { cwd: new URL('.', import.meta.url), encoding: 'utf8' }))
  .join('\n').replace(/^import .*$|^export /gm, '');
let load;

class Unused {
  busy = new Set();
  deliver() {}
  close() {}
  endLoops() {}
}

/** Takes the options of `Calls`, and returns an object with its methods. */
export function releasedClient({ transport, timers, createConnection, accepts, onChannel }) {
  const listeners = {};
  class Working {
    peerId = transport.ownId();
    isHeartbeating = true;
    socket = { send: (to, { rtc }) => transport.send(to, rtc).then(() => ({})) };
    nodes = { on: (type, run) => { listeners[type] = run; }, insist: (_, run) => run(this.socket) };
    get = transport.fetchServers;
    hears = accepts;
    emit = (_, event) => onChannel(event);
    reach() {}
    end() {}
  }
  const scope = {
    AuroraError, invalid, isNodeFault, hexOf, Working, Handled: Unused, Inbox: Unused,
    Receiver: Unused, checkNames() {}, whenPageIsCached: () => () => {},
    RTCPeerConnection: function (configuration) { return createConnection(configuration); },
    setTimeout: (run, ms, argument) => timers.set(() => run(argument), ms),
    clearTimeout: timers.clear,
    Date: { now: timers.now },
    Math: { min: Math.min, random: timers.random },
    globalThis: { addEventListener: (type, run) => { listeners[type] = run; } },
  };
  load ??= new Function(...Object.keys(scope), `${source}\nreturn new DiscoveryClient();`);
  const client = load(...Object.values(scope));
  return {
    connect: (peerId, options) => client.connect(peerId, options),
    receive: (from, rtc) => listeners.message({ said: { from, data: { rtc } } }),
    onNetworkChange: () => listeners.online(),
    onTransportReady() {},
    close: () => client.end(),
  };
}
