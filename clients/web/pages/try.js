// SPDX-License-Identifier: Apache-2.0
/* try.js - connects the parts of the console's view "Try it". Loaded when the user opens the
 * view. */
import { Ask } from './ask.js';
import { byId, runExclusively, say } from './dom.js';
import { Find } from './find.js';
import { FormError, explainField } from './form_error.js';
import { testIceServers } from './ice_card.js';
import { Legend, tally } from './legend.js';
import { Log } from './log.js';
import { showPeers } from './peer_list.js';
import { Picture } from './picture.js';
import { adaptPreviousPage } from './previous_page.js';
import { Redraw } from './redraw.js';
import { Session } from './session.js';
import { Talk } from './talk.js';
import { count, listOf, wentBecause } from './words.js';
import { You } from './you.js';

adaptPreviousPage();
const session = new Session();
const log = new Log(byId('log'), () => redraw.soon());
const picture = new Picture(byId('picture'));
const redraw = new Redraw(draw);
const legend = new Legend(byId('legend'), () => redraw.now());
const you = new You(session, log);
const talk = new Talk(session, you, () => redraw.soon());
const find = new Find(session, log, () => you.peerId);
new Ask(session, log);

/* --- Drawing --------------------------------------------------------------------------------- */

/* With more changes per second than this, animations are turned off, because they would make the
 * browser repaint all the time, and the view is drawn only every BUSY_MS. */
const CALM_CHANGES = 10;
const BUSY_MS = 3000;
const CALM_MS = 60;
const drawn = { at: 0, changes: 0, isBusy: false };

function calmDown() {
  const seconds = (performance.now() - drawn.at) / 1000;
  if (seconds < 1) return;
  const isBusy = drawn.changes > CALM_CHANGES * seconds;
  byId('try-view').classList.toggle('is-busy', isBusy);
  redraw.leastMs = isBusy ? BUSY_MS : CALM_MS;
  Object.assign(drawn, { at: performance.now(), changes: 0, isBusy });
}

function draw() {
  if (!byId('try-view').checkVisibility()) return; /* the user is in another view */
  calmDown();
  const peers = [...session.peers.values()];
  /* Draw the picture first, because it reads its own size. After other changes to the page, reading
   * a size would force the browser to lay out the page again. */
  if (!session.isVisitor) picture.show({
    isBusy: drawn.isBusy, members: session.members, peers, counts: homeCounts(), me: you.peerId,
    talksTo: session.isLive ? session.node : null,
    talksWith: talk.peerId,
    isDimmed: legend.isFiltering ? (peer) => !legend.matches(peer) : undefined,
  });
  log.flush();
  const counts = tally(peers);
  legend.show(session.isCrowded ? counts.map(([archetype]) => [archetype, '']) : counts);
  find.offer(counts.map(([archetype]) => archetype));
  drawPeers(peers);
  drawCounts(peers);
  drawConnection();
}

/* A node whose seeds do not respond may stay alone for ever. */
function syncState() {
  const isAlone = session.status.ready && session.status.trouble?.name === 'alone';
  return isAlone ? 'not in contact with its cluster' : 'still catching up';
}

function whyEmpty() {
  if (session.isCurrent && !session.status.converged)
    return `${session.status.name} is ${syncState()}, so some peers may be missing.`;
  if (!session.isWhole) return 'Waiting for the peer list from a node.';
  if (legend.isFiltering)
    return `No peer${ofFirst()} has all of the selected archetypes.`;
  return 'No peers are registered yet. Register this browser to add one.';
}

function ofFirst() {
  return session.isCrowded ? ` of the first ${session.peers.size}` : '';
}

function homeCounts() {
  return new Map(session.isCrowded
    ? session.status.homes.map(({ name, count: number }) => [name, number]) : []);
}

function drawPeers(peers) {
  const shown = peers.filter((peer) => legend.matches(peer));
  const total = session.isCrowded && !legend.isFiltering ? session.status.peers : shown.length;
  showPeers(byId('peers'), shown, { me: you.peerId, isLive: session.isLive, total });
  byId('peers').hidden = shown.length === 0;
  byId('peers-empty').hidden = shown.length > 0;
  say(byId('peers-empty'), whyEmpty());
  say(byId('peers-count'), legend.isFiltering ? `${shown.length} of ${peers.length}`
    : total > 0 || session.isWhole ? total.toLocaleString('en') : '');
}

function drawCounts(peers) {
  const alive = session.members.filter(({ state }) => state === 'alive').length;
  const number = session.isCrowded ? session.status.peers : peers.length;
  const known = number > 0 || session.isWhole ? `, ${count(number, 'peer')}` : '';
  say(byId('network-count'), session.members.length === 0 ? '' : `${count(alive, 'node')}${known}`);
}

function drawConnection() {
  const isConverged = session.status?.converged ?? true;
  const text = !session.isLive ? 'Connecting'
    : `Connected to ${session.node}${isConverged ? '' : `, ${syncState()}`}`;
  say(byId('connection-text'), text);
  const kind = !session.isLive ? 'is-bad' : isConverged ? 'is-good' : 'is-warn';
  byId('connection').className = `pill ${kind}`;
  byId('connection').title = session.endpoint ?? '';
  say(byId('where-now'), session.isLive ? `connected to ${session.endpoint}` : 'connecting');
}

/* --- The log --------------------------------------------------------------------------------- */

function tellPeer({ type, peer, before, peer_id: id, reason, check_failed: checkFailed, failed }) {
  if (type === 'up') log.add(`${peer.peer_id} registered on ${peer.home}`, 'good');
  else if (type === 'down')
    log.add(`${id} was removed: ${wentBecause(reason, checkFailed, failed)}`, 'warn');
  else if (before.home !== peer.home)
    log.add(`${peer.peer_id} moved from ${before.home} to ${peer.home}`);
  else if (before.status !== peer.status && peer.status === 'orphaned')
    log.add(`${peer.peer_id} is orphaned: ${peer.home} is down`, 'warn');
  else log.add(`${peer.peer_id} updated its registration`);
}

const states = new Map();

/* Logs nodes whose state has changed since the last poll. */
function tellNodes() {
  for (const { id, name, state } of session.members) {
    const before = states.get(id);
    states.set(id, state);
    if (before === undefined || before === state) continue;
    log.add(`node ${name} changed from ${before} to ${state}`,
            state === 'alive' ? 'good' : 'warn');
  }
}

/* Also shows the text beside the endpoints, because the top of the page is far from them. */
function showTrouble() {
  if (session.trouble) log.add(session.trouble, 'bad');
  for (const box of [byId('trouble'), byId('where-trouble')]) {
    say(box, session.trouble);
    box.hidden = !session.trouble;
  }
}

you.on('change', () => redraw.now());
session.on('change', () => {
  byId('try-view').classList.toggle('is-visitor', session.isVisitor);
  say(byId('peers-title'), session.isVisitor ? 'Sample of peers' : 'Live peer list');
  tellNodes();
  redraw.soon();
});
session.on('peer', (event) => {
  drawn.changes++;
  tellPeer(event);
});
session.on('trouble', showTrouble);
session.on('talks', ({ node, endpoint }) =>
  log.add(`connected to ${node} (${endpoint})`, 'good'));

/* --- Connecting to a peer -------------------------------------------------------------------- */


for (const id of ['picture', 'peers', 'found'])
  byId(id).addEventListener('click', (/** @type {any} */ { target }) => {
    const chosen = target.closest('[data-peer]');
    if (chosen && !byId('talk').hidden) talk.to(chosen.dataset.peer);
  });

/* --- Endpoints ------------------------------------------------------------------------------- */

const endpointsError = new FormError('where-wrong', session);
const endpointsInput = byId('endpoints');
let areEndpointsEdited = false;

function connect() {
  const endpoints = listOf(endpointsInput.value);
  endpointsError.clear();
  try {
    session.connect(endpoints, byId('learns').checked);
    areEndpointsEdited = false;
    showEndpoints();
  } catch (error) {
    endpointsError.show(endpoints.length === 0 ? 'Enter the URL of a node.'
      : explainField(error, error.field === 'endpoints' ? 'The list' : 'An endpoint'),
    { field: 'endpoints' });
  }
}

/* Applies a new setting or token, without using endpoints that the user is still typing. */
function reconnect() {
  session.connect(session.given, byId('learns').checked);
}

function showEndpoints() {
  const text = session.endpoints.join('\n');
  if (!areEndpointsEdited && endpointsInput.value !== text) endpointsInput.value = text;
}

byId('where').addEventListener('submit', (event) => {
  event.preventDefault();
  connect();
});
endpointsInput.addEventListener('input', () => { areEndpointsEdited = true; });
byId('learns').addEventListener('change', reconnect);
addEventListener('tokenchange', reconnect);
byId('ice-test').addEventListener('click', ({ target }) =>
  runExclusively(target, () => testIceServers(session.client)));
byId('log-clear').addEventListener('click', () => log.clear());
session.on('endpoints', showEndpoints);
endpointsInput.value = Session.here;
connect();
