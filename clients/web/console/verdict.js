// SPDX-License-Identifier: Apache-2.0
/* verdict.js - what is wrong with the cluster, since when, what that means, and what to do
 *
 * The node lists the problems (problems.js). The checks here are those that need the browser: a
 * node that does not respond, and nodes that disagree. The most serious finding is the headline. */
import { auroraCommand, isContainer, launchOf, quoted, restartCommand,
         statusCommand } from './commands.js';
import { countdown, listed, nameOf, nodeName, phrase } from './phrase.js';
import { incompleteFinding, problemsFinding } from './problems.js';
import { count, duration, moment, reasonOf, sentence, timeOf } from '../pages/words.js';

/** @typedef {import('./phrase.js').Phrase} Phrase */
/** @typedef {{title: string, text?: Phrase, command?: string, note?: Phrase}} Advice */
/** @typedef {{kind: 'bad'|'warn'|'good', title: Phrase, text: Phrase, advice?: Advice,
 *   needsToken?: boolean}} Finding */

/* Says where to run a command for a node, and admits it if the command is a guess. */
function whereToRun(launch, host = '') {
  const { supervisor, isAssumed } = launch;
  const guess = { systemd: 'is a systemd service', kubernetes: 'runs in Kubernetes',
                  manual: 'was started by hand' }[supervisor] ?? 'runs in a container';
  /* The address of a container is not one that people can log in to. */
  const place = supervisor === 'kubernetes' ? ''
    : phrase` on ${host && !isContainer(launch) ? nameOf(host) : 'its host'}`;
  return isAssumed ? phrase`If the node ${guess}, run this${place}:` : phrase`Run this${place}:`;
}

/** Returns advice on how to restart a node. @returns {Advice} */
function restartAdvice(title, launch, first = phrase``, host = '') {
  const command = restartCommand(launch);
  const how = command ? whereToRun(launch, host)
    : phrase`Restart aurora-node on ${host ? nameOf(host) : 'its host'}${
      launch.data ? phrase`, with the same data directory (${nameOf(launch.data)})` : ''}.`;
  return { title, command, text: phrase`${first}${first.length ? ' ' : ''}${how}` };
}

/* Returns " since 03:07", or nothing if the time is unknown. */
function since(ms) {
  return ms ? ` since ${moment(ms)}` : '';
}

/* --- This node ------------------------------------------------------------------------------- */

/** Returns true if the node has refused a request for lack of a suitable token. */
export function isTokenError(error) {
  return error?.status === 401 || (error?.status === 403 && /access token/.test(error.message));
}

/** @returns {Finding} */
function wantsToken({ message, hadToken }) {
  return {
    kind: 'bad', needsToken: true,
    title: hadToken ? phrase`This node has refused the access token.`
      : phrase`This node requires an access token.`,
    text: phrase`${hadToken ? phrase`${nameOf(sentence(message))} ` : ''}Enter a token with the
      permission “read”. It is remembered until you close the tab.`,
    advice: { title: 'Create a token',
              text: phrase`Run this on the node’s host, or in its container:`,
              command: 'aurora token new --can read --for 30d',
              note: phrase`You may need sudo, or --data with the node’s data directory.` },
  };
}

/** @returns {Finding|null} */
function silent(cluster) {
  const { failure, status, members } = cluster;
  if (!failure) return null;
  if (isTokenError(failure.error)) return wantsToken(failure.error);
  const others = members.filter(({ self, state, http }) => !self && state === 'alive' && http)
    .map(({ name, http }) => nameOf(name, http));
  const name = status ? nodeName(status.name) : 'This node';
  return {
    kind: 'bad', title: phrase`${name} has not responded since ${moment(failure.since)}.`,
    text: status ? phrase`This page shows the last data that it received.`
      : phrase`${reasonOf(failure.error)} Retrying.`,
    advice: { title: 'Check that the node is running', text: whereToRun(launchOf(cluster)),
              command: statusCommand(launchOf(cluster)),
              note: others.length ? phrase`Or open the console of another node: ${listed(others)}.`
                : undefined },
  };
}

/* --- Other nodes ----------------------------------------------------------------------------- */

/** @returns {Finding|null} */
function viewsDiffer(cluster) {
  const { status, members, differing } = cluster;
  const [first] = differing;
  const other = first && members.find(({ id }) => id === first.id);
  if (!other) return null;
  const smaller = cluster.others.get(other.id)?.peers < status.peers ? other : status;
  return {
    kind: 'bad',
    title: phrase`${nodeName(status.name)} and ${nodeName(other.name)} have listed different peers${
      since(first.since)}.`,
    text: phrase`Clients get different results depending on which node they query.`,
    advice: restartAdvice('Wait, or restart a node', launchOf(cluster, smaller),
                          phrase`After a network outage, this resolves itself. If it persists,
                            ${nodeName(smaller.name)} may need a restart.`),
  };
}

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
  const within = seconds ? phrase`for up to ${countdown(duration(seconds))}` : 'briefly';
  /** @type {[number, Phrase][]} */
  const fates = [
    [moved, phrase`moved to other nodes automatically.`],
    [left, phrase`will stay listed ${within}. A peer stays longer only if another node receives its
      heartbeat or takes over its health check.`],
    [hidden, phrase`dropped out of the registry. A peer that sends heartbeats returns with the next
      one; any other may have to register again.`],
  ];
  const said = fates.filter(([number]) => number > 0)
    .flatMap(([number, fate], at) => phrase`${at ? ' ' : ''}${count(number, 'peer')} ${fate}`);
  /* Do not claim that the node had no peers: they may have gone before our earliest event. */
  return said.length ? said : phrase`No peers are registered on it.`;
}

/** Says what happens to the peers of a node that does not answer, or has left. @returns {Phrase} */
export function peersOf(cluster, { name, state }, began) {
  if (state === 'suspect')
    return phrase`It will be declared dead unless it responds soon. Its peers stay listed.`;
  if (state === 'unreachable')
    return phrase`It has not been declared dead, because too few nodes have confirmed the failure.`;
  return fateOf(cluster, name, began);
}

/** Returns the `cause` of GET /v1/members as a sentence. Leaves out the advice to restart the node,
 * because the console shows the command for that. */
export function causeText(cause) {
  return sentence(cause.replace('; restart the node', ''));
}

/** Returns advice for a node that is not alive. @returns {Advice} */
export function goneAdvice(cluster, member) {
  const host = /** @type {string} */ (member.gossip ?? '').replace(/:\d+$/, '');
  const launch = launchOf(cluster, member);
  if (launch.supervisor === 'kubernetes')
    return { title: 'Check the pod', command: 'kubectl get pods',
             text: phrase`Kubernetes normally restarts or replaces the pod. To check, run:`,
             note: phrase`A replaced pod disappears from this page after --forget-after.` };
  if (['suspect', 'unreachable'].includes(member.state))
    return { title: 'Check that the node is running', text: whereToRun(launch, host),
             command: statusCommand(launch) };
  return { ...restartAdvice('Restart the node', launch, [], host),
           note: phrase`To remove it permanently, run: ${
             nameOf(auroraCommand(launchOf(cluster), `forget ${quoted(member.name)}`))}` };
}

/* --- All is well ----------------------------------------------------------------------------- */

const BAD_EVENTS = new Set(['member.dead', 'member.unreachable', 'member.suspect', 'log.diverged',
                            'member.conflict', 'cut_off', 'node.unheard', 'store.write_failed',
                            'member.left', 'member.down', 'node.paused']);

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

/** Returns the warning above a page whose data may be old or incomplete.
 * @param {import('./cluster.js').Cluster} cluster @returns {Phrase|null} */
export function pageWarning(cluster) {
  const failure = silent(cluster);
  if (failure) return phrase`${failure.title} ${failure.text}`;
  return cluster.status.converged ? null : phrase`This page may be incomplete, because ${
    nodeName(cluster.status.name)} is not in sync with its cluster.`;
}

/** Says whether all nodes list the same peers as this one. @returns {Phrase} */
export function agreement({ status, members, others }) {
  const alive = members.filter(({ state }) => state === 'alive');
  const agreeing = alive.filter(({ id }) => others.get(id)?.view === status.view);
  const peers = count(status.peers, 'peer');
  const nodes = count(alive.length, 'node');
  const name = nodeName(status.name);
  if (!status.converged) return phrase`${name} lists ${peers}, but may be missing others.`;
  if (alive.length === 1 && members.some(({ state }) => state !== 'alive'))
    return phrase`${name} is still serving ${peers}.`;
  if (alive.length === 1) return phrase`${name} is the only node, and lists ${peers}.`;
  if (agreeing.length < alive.length - 1)
    return phrase`${nodes} are up, and ${name} lists ${peers}.`;
  if (status.peers === 0) return phrase`${nodes} are in sync. No peers are registered.`;
  return phrase`${nodes} are in sync, with ${peers} registered.`;
}

/** The node's list of problems covers only services, and a peer without an archetype is in none.
 * @returns {Finding} */
function failingPeers(cluster) {
  const they = nameOf(count(cluster.status.peers_unhealthy, 'peer is', 'peers are'),
                      '#peers?state=unhealthy');
  return {
    kind: 'warn', title: phrase`${they} unhealthy.`, text: [],
    advice: { title: 'Check the unhealthy peers',
              text: phrase`${nameOf('Their list', they.to)} gives the reason for each one.` },
  };
}

/** @returns {Finding} */
function well(cluster) {
  const { peers_unhealthy: unhealthy } = cluster.status;
  const note = !unhealthy ? '' : phrase` ${nameOf(count(unhealthy, 'peer is', 'peers are'),
                                                  '#peers?state=unhealthy')} in maintenance.`;
  return {
    kind: 'good',
    title: unhealthy ? phrase`No service or node has a problem.` : phrase`The cluster is healthy.`,
    /* Nodes keep no history of their peers' health, so this claims nothing about it. */
    text: phrase`${agreement(cluster)}${note}${cluster.lacksEvents ? ''
      : ` No node has had a problem since ${moment(wellSince(cluster))}.`}`,
    advice: { title: 'No action needed', text: phrase`You can query any node for all peers:`,
              command: `curl ${quoted(`${cluster.status.http}/discover`)}` },
  };
}

/** Returns the problems, the most serious first, or a single finding that all is well.
 * @param {import('./cluster.js').Cluster} cluster @returns {Finding[]} */
export function findings(cluster) {
  const found = [silent(cluster)];
  if (cluster.status && !cluster.failure)
    found.push(viewsDiffer(cluster), problemsFinding(cluster.problemList),
               incompleteFinding(cluster.problemList));
  const wrong = found.filter((finding) => finding !== null)
    .sort((a, b) => Number(b.kind === 'bad') - Number(a.kind === 'bad'));
  if (wrong.length > 0) return wrong;
  const isFailing = cluster.status.peers_unhealthy > 0 && cluster.hasFailingPeer;
  return [isFailing ? failingPeers(cluster) : well(cluster)];
}
