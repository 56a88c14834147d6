// SPDX-License-Identifier: Apache-2.0
/* verdict.js - what is wrong with the cluster, since when, what that means, and what to do
 *
 * Each check looks for one kind of problem. The most serious problem becomes the page's
 * headline. */
import { storageOf } from '../pages/members.js';
import { countdown, listed, nameOf, nodeName, phrase } from './phrase.js';
import { count, duration, moment, reasonOf, sentence, timeOf } from '../pages/words.js';

/** @typedef {import('./phrase.js').Phrase} Phrase */
/** @typedef {{title: string, text?: Phrase, command?: string, note?: Phrase}} Advice */
/** @typedef {{kind: 'bad'|'warn'|'good', title: Phrase, text: Phrase, advice: Advice}} Finding */

const RESTART = 'sudo systemctl restart aurora';

/* Returns " since 03:07", or nothing if the time is unknown. */
function since(ms) {
  return ms ? ` since ${moment(ms)}` : '';
}

/* Returns the time of the last event about this node for which `test` returns true. */
function lastAbout(cluster, name, test) {
  const event = cluster.events.findLast((one) => one.node === name && test(one));
  return event && timeOf(event.time);
}

/* --- This node ------------------------------------------------------------------------------- */

/** @returns {Finding} */
function wantsToken() {
  return {
    kind: 'bad', title: phrase`This node answers only with an access token.`,
    text: phrase`Add one to the end of this page’s address: #access_token=TOKEN. The page keeps it
      for this tab.`,
    advice: { title: 'Make a token', text: phrase`On the node’s host:`,
              command: 'sudo aurora token new --can read --for 30d' },
  };
}

/** @returns {Finding|null} */
function silent({ failure, status, members }) {
  if (!failure) return null;
  if (failure.error.status === 401) return wantsToken();
  const others = members.filter(({ self, state, http }) => !self && state === 'alive' && http)
    .map(({ name, http }) => nameOf(name, http));
  const name = status ? nodeName(status.name) : 'This node';
  return {
    kind: 'bad', title: phrase`${name} has not answered since ${moment(failure.since)}.`,
    text: status ? phrase`What you see is as it was then.`
      : phrase`${reasonOf(failure.error)} The page goes on asking.`,
    advice: { title: 'See whether it runs', text: phrase`On its host:`,
              command: 'sudo systemctl status aurora',
              note: others.length ? phrase`Or ask another node: ${listed(others)}.` : undefined },
  };
}

/** For each name of a `trouble` in GET /v1/status, the end of the headline "node-1 ..." and a
 * command that helps. @type {Record<string, [string, string]>} */
const TROUBLES = {
  'address-gone': ['cannot send', 'ip address'],
  'no-route': ['cannot send', 'ip route'],
  forbidden: ['cannot send', 'sudo nft list ruleset'],
  alone: ['is alone', 'sudo aurora join HOST'],
  'cut-off': ['is cut off', 'ip route'],
  unheard: ['is called dead by the others', 'sudo aurora key status'],
};

/** @returns {Finding|null} */
function troubled({ status }) {
  const { trouble, name } = status;
  if (!trouble) return null;
  const [state, command] = TROUBLES[trouble.name] ?? ['has trouble', 'sudo aurora status'];
  const began = timeOf(status.trouble_since);
  const [what, ...rest] = trouble.text.split('. ');
  return {
    kind: 'bad', title: phrase`${nodeName(name)} ${state}${since(began)}.`, text: [sentence(what)],
    advice: { title: 'What to do', text: [sentence(rest.join('. '))], command },
  };
}

/** @returns {Finding|null} */
function catchesUp({ status }) {
  if (status.converged || status.cut_off) return null;
  const sum = (key) => status.homes.reduce((all, home) => all + home[key], 0);
  const [has, lacks] = [sum('version'), sum('behind_by')];
  const text = lacks > 0 ? phrase`It has ${has} of ${has + lacks} changes.`
    : phrase`It does not know yet whether it has all peers.`;
  const began = timeOf(status.catching_up_since);
  return {
    kind: 'warn', title: phrase`${nodeName(status.name)} is catching up${since(began)}.`,
    text: phrase`${text} Until then, its lists may lack peers.`,
    advice: { title: 'Wait a few seconds', text: phrase`To wait in a terminal:`,
              command: 'aurora status --wait --timeout 60',
              note: phrase`If it takes longer than a minute, restart the node.` },
  };
}

/* --- Other nodes ----------------------------------------------------------------------------- */

/* Returns when the last of these nodes started: a node's epoch is its start, in seconds. */
function lastStart(members) {
  return Math.max(...members.map(({ epoch }) => epoch)) * 1000;
}

/** @returns {Finding|null} */
function sameName({ members }) {
  const alive = members.filter(({ state }) => state === 'alive');
  const names = alive.map(({ name }) => name);
  const twice = names.find((name, at) => names.indexOf(name) !== at);
  if (twice === undefined) return null;
  const same = alive.filter(({ name }) => name === twice);
  return {
    kind: 'bad',
    title: phrase`${same.length} nodes are called ${nodeName(twice)}${since(lastStart(same))}.`,
    text: phrase`Lists and commands that name one of them may mean another.`,
    advice: { title: 'Rename all but one', command: RESTART,
              text: phrase`Set another name in /etc/aurora/node.conf on its host, then:` },
  };
}

/** @returns {Finding|null} */
function viewsDiffer({ status, members, differing }) {
  const [first] = differing;
  const other = first && members.find(({ id }) => id === first.id);
  if (!other) return null;
  return {
    kind: 'bad',
    title: phrase`${nodeName(status.name)} and ${nodeName(other.name)} list different peers${
      since(first.since)}.`,
    text: phrase`A client gets another answer from each.`,
    advice: { title: 'Restart one that lacks peers', command: RESTART,
              text: phrase`After a fault of the network this ends by itself. Otherwise:` },
  };
}

/** @returns {Finding|null} */
function diskFull(cluster) {
  const failing = cluster.members.filter((member) => (
    ['alive', 'suspect'].includes(member.state) && storageOf(cluster, member) === 'failing'));
  if (failing.length === 0) return null;
  const names = failing.map(({ name }) => nodeName(name));
  const began = failing.length === 1
    && lastAbout(cluster, failing[0].name, ({ event }) => event === 'store.write_failed');
  return {
    kind: 'bad', title: phrase`${listed(names)} cannot write to the disk${since(began)}.`,
    text: phrase`Peers can register there, but a crash would lose what has changed since.`,
    advice: { title: 'Make room', text: phrase`On its host:`, command: 'df -h /var/lib/aurora',
              note: phrase`Do not restart it before this page says that all is well.` },
  };
}

const GONE = {
  dead: ['bad', 'died at'],
  unreachable: ['bad', 'has not answered since'],
  suspect: ['warn', 'has not answered since'],
};

/* Returns how many peers of a node had an event that passes the test, since the node died. */
function countSince({ groups }, name, began, test) {
  return groups
    .filter((group) => group.node === name && timeOf(group.until) >= began && test(group))
    .reduce((sum, group) => sum + group.count, 0);
}

/* Says what happened to the peers of a dead node. */
function fateOf(cluster, name, began) {
  const moved = countSince(cluster, name, began, ({ event }) => event === 'peer.moved');
  const hidden = countSince(cluster, name, began, ({ reason }) => reason === 'home-dead');
  const homes = cluster.status.homes
    .filter((home) => home.name === name && home.standing === 'gone');
  const left = homes.reduce((sum, home) => sum + home.peers, 0);
  const seconds = Math.max(0, ...homes.map((home) => home.grace_seconds ?? 0));
  const within = seconds ? phrase`for at most ${countdown(duration(seconds))}` : 'for a moment';
  /** @type {[number, Phrase][]} */
  const fates = [
    [moved, phrase`went on at other nodes by themselves.`],
    [left, phrase`can follow ${within}. After that, a heartbeat brings them back.`],
    [hidden, phrase`vanished with it, until their next heartbeat.`],
  ];
  const said = fates.filter(([number]) => number > 0)
    .flatMap(([number, fate], at) => phrase`${at ? ' ' : ''}${count(number, 'peer')} ${fate}`);
  /* Do not claim that the node had no peers: they may have gone before our earliest event. */
  return said.length ? said : phrase`No peers are listed for it.`;
}

/** Says what happens to the peers of a node that does not answer, or has left. @returns {Phrase} */
export function peersOf(cluster, { name, state }, began) {
  if (state === 'suspect') return phrase`It has a few seconds to object. Its peers stay listed.`;
  if (state === 'unreachable') return phrase`Too few others say so, so it does not count as dead.`;
  return fateOf(cluster, name, began);
}

/** @returns {Finding} */
function goneNode(cluster, member) {
  const { name, state, cause } = member;
  const [kind, verb] = GONE[state];
  const began = timeOf(member.since);
  const host = /** @type {string} */ (member.gossip ?? '').replace(/:\d+$/, '');
  return {
    kind: /** @type {Finding['kind']} */ (kind),
    title: phrase`${nodeName(name)} ${verb} ${moment(began)}.`,
    text: phrase`${peersOf(cluster, member, began)} ${cause ? sentence(cause.split(':')[0]) : ''}`,
    advice: { title: state === 'dead' ? 'Start it again' : 'See whether it runs',
              text: host ? phrase`On ${nameOf(host)}:` : phrase`On its host:`,
              command: state === 'dead' ? RESTART : 'sudo systemctl status aurora',
              note: state === 'dead' ? phrase`If it never comes back: aurora forget ${nameOf(name)}`
                : undefined },
  };
}

/** @returns {Finding[]} */
function goneNodes(cluster) {
  /* To a node that is cut off, all others seem gone, so do not report them. */
  if (cluster.status.cut_off) return [];
  return Object.keys(GONE).flatMap((state) => cluster.members
    .filter((member) => member.state === state).map((member) => goneNode(cluster, member)));
}

/** @returns {Finding|null} */
function incompatible({ status, members }) {
  if (status.compatible && !status.too_old) return null;
  const releases = [...new Set(members.map(({ release }) => release ?? '0.1.0'))].sort();
  const began = lastStart(members.filter(({ state }) => state === 'alive'));
  return {
    kind: 'bad',
    title: phrase`The nodes run releases that do not understand each other${since(began)}.`,
    text: phrase`They run ${listed(releases.map((release) => nameOf(release)))}. Some cannot read
      what others write, and may lack peers.`,
    advice: { title: 'Go back to the release before', command: 'aurora members --all',
              text: phrase`Install the old packages, and keep the data. This lists the nodes:` },
  };
}

/** @returns {Finding|null} */
function refusesClients({ status, usage }) {
  if (!status.refused) return null;
  return {
    kind: 'warn',
    title: phrase`${nodeName(status.name)} has refused ${count(status.refused, 'request')}${
      since(timeOf(status.refused_since))}.`,
    text: phrase`A client asks too often, or the node is full.`,
    advice: { title: 'Find out why', text: phrase`429: a client asks too often, or the node is
                full. 503: it has too many connections.`,
              command: `curl -s ${status.http}/metrics | grep responses_total`,
              note: usage ? phrase`The clients that ask most are listed below.` : undefined },
  };
}

/* --- All is well ----------------------------------------------------------------------------- */

const BAD_EVENTS = new Set(['member.dead', 'member.unreachable', 'member.suspect', 'log.diverged',
                            'member.conflict', 'cut_off', 'node.unheard', 'store.write_failed']);

/* Returns when the last trouble began or ended, or when this node started, if that was later. */
function wellSince({ status, events }) {
  const troubled = new Set();
  let since = status.started_at;
  for (const { event, node, time } of events) {
    const isBad = BAD_EVENTS.has(event);
    if ((isBad || troubled.delete(node)) && time > since) since = time;
    if (isBad) troubled.add(node);
  }
  return timeOf(since);
}

/** Says whether all nodes list the same peers as this one. @returns {Phrase} */
export function agreement({ status, members, others }) {
  const alive = members.filter(({ state }) => state === 'alive');
  const agreeing = alive.filter(({ id }) => others.get(id)?.view === status.view);
  const peers = count(status.peers, 'peer');
  const nodes = count(alive.length, 'node');
  const name = nodeName(status.name);
  if (alive.length === 1 && members.some(({ state }) => GONE[state]))
    return phrase`${name} still answers for ${peers}.`;
  if (alive.length === 1) return phrase`${name} is the only node, and knows ${peers}.`;
  if (agreeing.length < alive.length - 1)
    return phrase`${nodes} are alive, and ${name} knows ${peers}.`;
  if (status.peers === 0) return phrase`${nodes} agree that nobody is registered.`;
  return phrase`${nodes} agree on ${status.peers > 1 ? 'all ' : ''}${peers}.`;
}

/** @returns {Finding} */
function well(cluster) {
  return {
    kind: 'good',
    title: cluster.lacksEvents ? phrase`All is well.`
      : phrase`All has been well since ${moment(wellSince(cluster))}.`,
    text: agreement(cluster),
    advice: { title: 'Nothing to do', text: phrase`Each node answers for all peers. Ask any:`,
              command: `curl ${cluster.status.http}/discover` },
  };
}

/** Returns the problems, the most serious first, or a single finding that all is well.
 * @param {import('./cluster.js').Cluster} cluster @returns {Finding[]} */
export function findings(cluster) {
  const found = [silent(cluster)];
  if (cluster.status && !cluster.failure)
    found.push(troubled(cluster), sameName(cluster), viewsDiffer(cluster), diskFull(cluster),
               ...goneNodes(cluster), incompatible(cluster), refusesClients(cluster),
               catchesUp(cluster));
  const wrong = found.filter((finding) => finding !== null);
  return wrong.length > 0 ? wrong : [well(cluster)];
}
