// SPDX-License-Identifier: Apache-2.0
/* subjects.mjs - the introduction of the JavaScript reference, its sections and their order */

export const INTRODUCTION = `# JavaScript API

<!-- make reference generates this page from the .d.ts files in clients/web/. Do not edit it. -->

This page lists the functions, classes, options and events of \`aurora-p2p\`, the library for \
browsers, Node.js, Deno and Bun. The [JavaScript guide](../develop/javascript.md) explains how to \
install it. Import names from \`aurora-p2p\` (\`aurora.js\`), unless their section names another \
module. A question mark means that a parameter or property is optional.`;

/** The section for names that SUBJECTS does not list. */
export const OTHER = 'Other exports';

/** @type {{ title: string, text?: string, names: string }[]} */
export const SUBJECTS = [
  {
    title: 'Rooms',
    text: 'Import `joinRoom` and `JoinRoomOptions` from `aurora-p2p/aurora_room.js`, or call '
      + '[`client.joinRoom()`](#discoveryclientjoinroom). [Rooms](rooms.md) has the exact rules.',
    names: `joinRoom JoinRoomOptions RoomOptions Room RoomEvents RoomSendOptions MemberEvent
      MemberChannel`,
  },
  {
    title: 'Calls',
    text: '[`client.connect()`](#discoveryclientconnect) calls a peer, which gets the '
      + '[event](#clientevents) `connection`. [WebRTC](webrtc.md) has the exact rules.',
    names: 'PeerChannel ConnectOptions Admit Caller',
  },
  {
    title: 'Transfers',
    text: 'Every channel of a room or a call has these methods.',
    names: 'TransferMethods SendBytesOptions ReceiveBytesOptions Transfer TransferProgress',
  },
  {
    title: 'Requests',
    text: '[`channel.request()`](#transfermethodsrequest) sends a request to the handler of the '
      + 'other side. [Requests](requests.md) has the exact rules.',
    names: 'RequestOptions Reply RequestHandler PeerRequest HandlerOptions',
  },
  {
    title: 'STUN and TURN for other libraries',
    text: 'Import these from `aurora-p2p/ice.js`.',
    names: 'loadIceConfig IceConfig',
  },
  { title: 'Errors', names: 'AuroraError AuroraErrorCode' },
  {
    title: 'The client',
    names: `DiscoveryClient ClientOptions ClientEvents ClientState Check Registered Renewed
      Confirmation TokenStorage Identity`,
  },
  {
    title: 'Finding and watching peers',
    names: `Peer PeerRecord Health Metadata Filter DiscoverFilter DiscoverOptions PeerWatch
      WatchOptions WatchEvents WatchEvent Down`,
  },
  {
    title: 'Messages and jobs',
    names: 'ReceivedMessage GroupMessage AskOptions Job Interaction Reputation',
  },
  {
    title: 'Functions of earlier clients',
    names: `create_discovery_client discovery_register discovery_find_peers discovery_heartbeat
      discovery_health init`,
  },
  {
    title: 'Helper types',
    text: 'These types appear in signatures, but cannot be imported.',
    names: 'Emitter Wanted Listener Told',
  },
];
