// SPDX-License-Identifier: Apache-2.0
/* happened.js - describes the events of GET /v1/why and GET /v1/events */
import { nodeName, peerName, phrase } from './phrase.js';
import { clock, count, sentence, timeOf } from '../pages/words.js';

/** Headline and severity of each event.
 * @type {Record<string, [(name: any, event: any) => any[], string?]>} */
const EVENTS = {
  'member.alive': [(node) => phrase`${node} is alive`, 'good'],
  'member.suspect': [(node) => phrase`${node} is not responding`, 'warn'],
  'member.unreachable': [(node) => phrase`${node} is unreachable`, 'warn'],
  'member.dead': [(node) => phrase`${node} was declared dead`, 'bad'],
  'member.down': [(node) => phrase`${node} stopped unexpectedly`, 'bad'], /* see outages.js */
  'member.left': [(node) => phrase`${node} left the cluster`],
  'member.forgotten': [(node) => phrase`${node} was removed from the member list`],
  'member.accused': [(node, { by }) => phrase`${nodeName(by)} could not reach ${node}`, 'warn'],
  'member.conflict': [(node) => phrase`Two nodes claim to be ${node}`, 'bad'],
  'member.maintenance': [(node) => phrase`The maintenance mode of ${node} changed`],
  'home.vouches': [(node) => phrase`The peers on ${node} are up to date`],
  'home.doubted': [(node) => phrase`The peers on ${node} may be out of date`, 'warn'],
  'home.gone': [(node) => phrase`The peers on ${node} lost their home node`, 'warn'],
  'log.behind': [(node) => phrase`Catching up with ${node}`],
  'log.proved': [(node) => phrase`Caught up with ${node}`],
  'log.diverged': [(node) => phrase`Data from ${node} is out of sync`, 'warn'],
  'log.equivocating': [(node) => phrase`${node} published conflicting data`, 'bad'],
  'log.dropped': [(node) => phrase`Old data from ${node} was discarded`],
  'packet.large_lost': [(node) => phrase`Large packets to ${node} are being dropped`, 'warn'],
  'store.write_failed': [(node) => phrase`${node} cannot write to disk`, 'bad'],
  'store.recovered': [(node) => phrase`${node} can write to disk again`, 'good'],
  'node.address_gone': [(node) => phrase`${node} cannot send packets`, 'bad'],
  'node.no_route': [(node) => phrase`${node} cannot send packets`, 'bad'],
  'node.forbidden': [(node) => phrase`${node} cannot send packets`, 'bad'],
  'node.unheard': [(node) => phrase`The other nodes cannot reach ${node}`, 'bad'],
  cut_off: [(node) => phrase`${node} is cut off from the cluster`, 'bad'],
  alone: [(node) => phrase`${node} cannot join the cluster`, 'bad'],
  'node.alone': [(node) => phrase`${node} started without joining a cluster`, 'warn'],
  'node.left': [(node) => phrase`${node} left the cluster`],
  'node.joined': [(node) => phrase`${node} joined the cluster`],
  'node.well': [(node) => phrase`${node} is connected to the cluster again`, 'good'],
  'node.started': [(node) => phrase`${node} restarted`],
  'node.paused': [(node) => phrase`${node} was frozen`, 'bad'],
  'node.resumed': [(node) => phrase`${node} is running again`, 'good'],
  'peer.up': [(_, { home }) => phrase`Registered on ${nodeName(home)}`, 'good'],
  'peer.update': [(_, { home, former_home: from }) =>
    from ? phrase`Moved to ${nodeName(home)}` : phrase`Updated on ${nodeName(home)}`],
  'peer.down': [() => phrase`Removed from the registry`, 'warn'],
  'peer.failed': [() => phrase`Ended unexpectedly`, 'bad'], /* a peer.down with `failed` */
  'peer.health': [() => phrase`Health status`],
  'peer.weight': [() => phrase`Weight`],
  'peer.reputation': [() => phrase`Job results`],
};

/* Events whose title says everything, so that the node's text is left out. */
const PLAIN = new Set(['member.alive', 'member.left', 'member.accused', 'home.gone', 'log.proved',
                       'node.joined', 'node.left', 'peer.up', 'peer.update', 'store.recovered',
                       'store.write_failed', 'node.well', 'log.behind', 'log.dropped',
                       'home.vouches', 'node.resumed']);

/* The node's texts often begin with a verb, because the log prints a name before them. */
function withSubject({ text, peer_id: id }) {
  const hasNone = /^(is|was|has|does|did|cannot|can|may|answered|stopped) /.test(text);
  return hasNone ? `the ${id ? 'peer' : 'node'} ${text}` : text;
}

/* A node's reports about its own connection. It has one such trouble at a time. */
const OWN_TROUBLES = /^(node\.(address_gone|no_route|forbidden|unheard)|cut_off|alone)$/;

/* Returns true if a later event about the same node ends a trouble. A node that the others cannot
 * hear keeps declaring itself alive, so only a new epoch shows that it has restarted. */
function endsTrouble(trouble, { event, epoch }) {
  if (trouble.event === 'member.dead') return /^member\.(alive|left|forgotten)$/.test(event);
  if (event === 'member.alive') return epoch !== trouble.epoch;
  return event === 'node.well' || (OWN_TROUBLES.test(event) && event !== trouble.event);
}

/** Returns the events, without the advice and consequences of those whose cause has ended. A node
 * puts these after the first sentence or a semicolon.
 * @param {any[]} events in any order */
export function withoutOldAdvice(events) {
  return events.map((one) => {
    const hasEnded = (one.event === 'member.dead' || OWN_TROUBLES.test(one.event)) && events.some(
      (later) => later.node === one.node && later.time > one.time && endsTrouble(one, later));
    return hasEnded ? { ...one, text: one.text?.split(/[.;] /)[0] } : one;
  });
}

/** Describes an event for eventList(). Its text comes from the node. */
export function told(event) {
  const about = event.peer_id ? peerName(event.peer_id) : nodeName(event.node);
  const [title, kind] = EVENTS[event.failed ? 'peer.failed' : event.event]
    ?? [() => phrase`${about}: ${event.event}`, 'warn'];
  const isPlain = PLAIN.has(event.event) && !event.former_home;
  return { time: event.time, title: title(about, event), kind,
           text: event.text && !isPlain ? [sentence(withSubject(event))] : [] };
}

/* Sentences about a group of peers, by event or by the reason why the peers left. `they` is the
 * number of peers, or the name of a single peer.
 * @type {Record<string, (they: any, node: any) => any[]>} */
const GROUPS = {
  'peer.up': (they, node) => phrase`${they} registered on ${node}`,
  'peer.moved': (they, node) => phrase`${they} moved from ${node} to another node`,
  left: (they, node) => phrase`${they} deregistered from ${node}`,
  failed: (they, node) => phrase`${they} ended unexpectedly on ${node}`,
  expired: (they, node) => phrase`${they} expired on ${node} after missing heartbeats`,
  'check-failed': (they, node) => phrase`${they} expired on ${node} after failing health checks`,
  'home-dead': (they, node) => phrase`${they} dropped out after ${node} went down`,
};

/** Describes an event about a group of peers for eventList(). */
function toldGroup(group) {
  const { time, until, event, reason, node, count: number, peer_id: id } = group;
  const they = number === 1 ? peerName(id) : count(number, 'peer');
  const cause = group.failed ? 'failed' : group.check_failed ? 'check-failed' : reason ?? event;
  const title = GROUPS[cause] ?? ((who, where) => phrase`${who} left ${where}`);
  const [from, to] = [time ?? until, until].map((one) => clock(new Date(timeOf(one))));
  return { time: until, title: title(they, nodeName(node)), kind: group.failed ? 'bad' : undefined,
           text: from === to ? [] : phrase`Between ${from} and ${to}.` };
}

/* Leaves out the routine events of nodes that have been removed, such as replaced pods. Each
 * rollout would otherwise fill the list. */
function isWorthTelling({ event, node }, removed) {
  return !removed.has(node) || !['member.alive', 'member.left', 'member.forgotten'].includes(event);
}

const NEWEST_MAX = 10;
const GRAVE_MAX = 10;

/** Describes the newest events, and also the latest grave ones, so that routine registrations do
 * not push out yesterday's death of a node. Returns them newest first.
 * @param {{events: any[], groups: any[]}} cluster */
export function toldLately({ events, groups }) {
  const newest = (list, most) => list
    .sort((a, b) => ((a.until ?? a.time) < (b.until ?? b.time) ? 1 : -1)).slice(0, most);
  const removed = new Set();
  for (const { event, node } of events)
    if (event === 'member.forgotten') removed.add(node);
    else if (event === 'member.alive') removed.delete(node);
  const all = [...withoutOldAdvice(events).filter((event) => isWorthTelling(event, removed)),
               ...groups];
  const grave = all.filter(({ event, reason, node, failed }) => (
    !removed.has(node) && (EVENTS[event]?.[1] === 'bad' || reason === 'home-dead' || failed)));
  /* A grave event that keeps repeating takes only one place, with its latest time. */
  const latest = new Map(newest(grave).reverse()
    .map((one) => [`${one.event} ${one.reason} ${one.node}`, one]));
  const chosen = new Set([...newest(all, NEWEST_MAX), ...newest([...latest.values()], GRAVE_MAX)]);
  return newest([...chosen]).map((one) => (one.until ? toldGroup(one) : told(one)));
}
