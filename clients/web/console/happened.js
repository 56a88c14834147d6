// SPDX-License-Identifier: Apache-2.0
/* happened.js - describes the events of GET /v1/why and GET /v1/events */
import { nodeName, peerName, phrase } from './phrase.js';
import { count, sentence } from '../pages/words.js';

/** Headline and severity of each event.
 * @type {Record<string, [(name: any, event: any) => any[], string?]>} */
const EVENTS = {
  'member.alive': [(node) => phrase`${node} is alive`, 'good'],
  'member.suspect': [(node) => phrase`${node} does not answer`, 'warn'],
  'member.unreachable': [(node) => phrase`${node} cannot be reached`, 'warn'],
  'member.dead': [(node) => phrase`${node} is dead`, 'bad'],
  'member.left': [(node) => phrase`${node} has left`],
  'member.forgotten': [(node) => phrase`${node} is forgotten`],
  'member.accused': [(node, { by }) => phrase`${nodeName(by)} accuses ${node}`, 'warn'],
  'member.conflict': [(node) => phrase`${node} has a double`, 'bad'],
  'home.vouches': [(node) => phrase`${node} vouches for its peers`],
  'home.doubted': [(node) => phrase`${node} is in doubt`, 'warn'],
  'home.gone': [(node) => phrase`${node} is gone, and its peers have no node`, 'warn'],
  'log.behind': [(node) => phrase`Catching up with ${node}`],
  'log.proved': [(node) => phrase`Caught up with ${node}`],
  'log.diverged': [(node) => phrase`The copy of ${node}’s log differs`, 'warn'],
  'log.equivocating': [(node) => phrase`${node} contradicts itself`, 'bad'],
  'log.dropped': [(node) => phrase`The log of ${node} was dropped`],
  'packet.large_lost': [(node) => phrase`Large packets to ${node} get lost`, 'warn'],
  'store.write_failed': [(node) => phrase`${node} cannot write to its disk`, 'bad'],
  'store.recovered': [(node) => phrase`${node} can write to its disk again`, 'good'],
  'node.address_gone': [(node) => phrase`${node} cannot send`, 'bad'],
  'node.no_route': [(node) => phrase`${node} cannot send`, 'bad'],
  'node.forbidden': [(node) => phrase`${node} cannot send`, 'bad'],
  'node.unheard': [(node) => phrase`The others do not hear ${node}`, 'bad'],
  cut_off: [(node) => phrase`${node} is cut off`, 'bad'],
  alone: [(node) => phrase`${node} is alone`, 'bad'],
  'node.alone': [(node) => phrase`${node} started alone`, 'warn'],
  'node.left': [(node) => phrase`${node} has left`],
  'node.joined': [(node) => phrase`${node} has joined`],
  'node.well': [(node) => phrase`${node} and the others hear one another`, 'good'],
  'peer.up': [(_, { home }) => phrase`Registered at ${nodeName(home)}`, 'good'],
  'peer.update': [(_, { home }) => phrase`Changed at ${nodeName(home)}`],
  'peer.down': [() => phrase`Gone`, 'warn'],
  'peer.health': [() => phrase`Its health`],
  'peer.reputation': [() => phrase`How it did its jobs`],
};

/* Events whose title says everything, so that the node's text is left out. */
const PLAIN = new Set(['member.alive', 'member.left', 'member.accused', 'home.gone', 'log.proved',
                       'node.joined', 'node.left', 'peer.up', 'peer.update', 'store.recovered',
                       'store.write_failed']);

/** Describes an event for eventList(). Its text comes from the node. */
export function told(event) {
  const about = event.peer_id ? peerName(event.peer_id) : nodeName(event.node);
  const [title, kind] = EVENTS[event.event] ?? [() => phrase`${about}: ${event.event}`, 'warn'];
  return { time: event.time, title: title(about, event), kind,
           text: event.text && !PLAIN.has(event.event) ? [sentence(event.text)] : [] };
}

/* Sentences about a group of peers, by event or by the reason why the peers left. `they` is the
 * number of peers, or the name of a single peer.
 * @type {Record<string, (they: any, node: any) => any[]>} */
const GROUPS = {
  'peer.up': (they, node) => phrase`${they} registered at ${node}`,
  'peer.moved': (they, node) => phrase`${they} went on from ${node} to another node`,
  left: (they, node) => phrase`${they} left ${node}`,
  expired: (they, node) => phrase`${they} went from ${node}: no heartbeat came in time`,
  'home-dead': (they, node) => phrase`${they} of ${node} went with it`,
};

/** Describes an event about a group of peers for eventList(). */
function toldGroup({ until, event, reason, node, count: number, peer_id: id }) {
  const they = number === 1 ? peerName(id) : count(number, 'peer');
  const title = GROUPS[reason ?? event] ?? ((who, where) => phrase`${who} went from ${where}`);
  return { time: until, title: title(they, nodeName(node)) };
}

const NEWEST_MAX = 10;
const GRAVE_MAX = 10;

/** Describes the newest events, and also the latest grave ones, so that routine registrations do
 * not push out yesterday's death of a node. Returns them newest first.
 * @param {{events: any[], groups: any[]}} cluster */
export function toldLately({ events, groups }) {
  const newest = (list, most) => list
    .sort((a, b) => ((a.until ?? a.time) < (b.until ?? b.time) ? 1 : -1)).slice(0, most);
  const all = [...events, ...groups];
  const grave = all.filter(({ event, reason }) => (
    EVENTS[event]?.[1] === 'bad' || reason === 'home-dead'));
  /* A grave event that keeps repeating takes only one place, with its latest time. */
  const latest = new Map(newest(grave).reverse().map((one) => [`${one.event} ${one.node}`, one]));
  const chosen = new Set([...newest(all, NEWEST_MAX), ...newest([...latest.values()], GRAVE_MAX)]);
  return newest([...chosen]).map((one) => (one.until ? toldGroup(one) : told(one)));
}
