// SPDX-License-Identifier: Apache-2.0
/* ws_relay.js - takes the place of @trystero-p2p/ws-relay, which the tests cannot install
 *
 * It speaks that package's protocol through Trystero's own core. Like version 0.25, it does not
 * subscribe again after it has reconnected. */
import { createTopicStrategy, makeSocket } from '@trystero-p2p/core';

const listeners = new Map();
let relay;

function receive(text) {
  const { topic, payload } = JSON.parse(text);
  listeners.get(topic)?.(topic, payload);
}
const send = (type, topic, payload) => relay.send(JSON.stringify({ type, topic, payload }));

export const getRelaySockets = () => ({ [relay.url]: relay.socket });
export const joinRoom = createTopicStrategy({
  init: ({ relayConfig }) => (relay ??= makeSocket(relayConfig.urls[0], receive)).ready,
  publishTopic: (_, topic, payload) => send('publish', topic, payload),
  subscribeTopic(_, topic, listener) {
    listeners.set(topic, listener);
    send('subscribe', topic);
    return () => {
      listeners.delete(topic);
      send('unsubscribe', topic);
    };
  },
});
