// SPDX-License-Identifier: Apache-2.0
/* peer_list.js - a list of peers: id, node that registered the peer, archetypes, address */
import { byId, clipped, make, put, reconcile, say } from './dom.js';
import { count, hueOf, sentence } from './words.js';

const ROWS_MAX = 100;

function tagOf(archetype) {
  const tag = make('span', { class: 'tag clip', title: archetype }, archetype);
  tag.style.setProperty('--hue', hueOf(archetype));
  return tag;
}

function placeOf({ address, port }) {
  if (address === 'unreachable.invalid') return 'no address';
  const host = address?.includes(':') ? `[${address}]` : address ?? '';
  return port ? `${host}:${port}` : host;
}

function createRow(isNew) {
  const who = make('button', { type: 'button', class: 'who clip' });
  return make('li', { class: isNew ? 'is-new' : null }, who, clipped('', 'home'),
              make('span', { class: 'tags' }), clipped('', 'address', 'mono'));
}

function updateRow(row, peer, me) {
  const [who, home, tags, address] = row.children;
  const isOrphaned = peer.status === 'orphaned';
  put(who, peer.peer_id);
  who.dataset.peer = peer.peer_id;
  const hasChat = !byId('talk').hidden; /* it needs the node's add-on for messages */
  who.setAttribute('aria-label', hasChat ? `Chat with ${peer.peer_id}` : peer.peer_id);
  who.disabled = peer.peer_id === me || !hasChat;
  const health = peer.maintenance ? 'in maintenance '
    : peer.health === 'unhealthy' ? 'unhealthy ' : '';
  put(home, peer.home === undefined ? ''
    : isOrphaned ? `${peer.home} is down` : `${health}on ${peer.home}`);
  put(address, placeOf(peer));
  row.title = sentence(peer.reputation_hint?.note ?? '');
  row.classList.toggle('is-me', peer.peer_id === me);
  row.classList.toggle('is-orphaned', isOrphaned);
  const print = JSON.stringify(peer.archetypes);
  if (tags.dataset.print === print) return;
  tags.dataset.print = print;
  tags.replaceChildren(...peer.archetypes.map(tagOf));
}

/** Puts this page's peer first, and sorts the others by id, so that rows do not jump around when
 * peers come and go. */
function inOrder(me) {
  const rank = ({ peer_id: id }) => (id === me ? 0 : 1);
  return (a, b) => rank(a) - rank(b) || (a.peer_id < b.peer_id ? -1 : 1);
}

/**
 * @param {HTMLElement} list
 * @param {object[]} peers
 * @param {{me?: string|null, isLive?: boolean, total?: number}} options `isLive`: highlight new
 *   rows; `total`: the total number of peers, if `peers` is incomplete
 */
export function showPeers(list, peers, { me = null, isLive = false, total = peers.length } = {}) {
  const sorted = [...peers].sort(inOrder(me));
  const rows = sorted.slice(0, ROWS_MAX);
  const isNew = isLive && list.dataset.isShown === 'yes';
  const more = total - rows.length;
  if (more > 0) rows.push({ more });
  reconcile(list, rows, (row) => (row.more ? 'more' : `p:${row.peer_id}`),
            (row) => (row.more ? make('li', { class: 'more' }) : createRow(isNew)),
            (element, row) => (row.more ? say(element, `and ${count(row.more, 'more peer')}`)
              : updateRow(element, row, me)));
  list.dataset.isShown = 'yes';
}
