// SPDX-License-Identifier: Apache-2.0
/* console.js - switches between the views of a node's console, and handles what the user does
 *
 * The part of the address behind "#" names the view, so people can send each other what they see:
 * #services/web, #peers?archetype=agent, #peers/agent-7, #nodes/blue. */
import { takeUrlToken } from '../pages/access.js';
import { ask, Cluster, HERE } from './cluster.js';
import { byId, make, say } from '../pages/dom.js';
import { chooseRange, csvOf, pointFigure, readFigure } from './figure.js';
import { morph } from './morph.js';
import { nodesView, nodeView } from './nodes.js';
import { overview } from './overview.js';
import { headline } from './parts.js';
import { chooseWay, peerView } from './peer.js';
import { addressFilter, peersView } from './peers.js';
import { phrase, shown } from './phrase.js';
import { enterPlace, forgetTyped } from './place.js';
import { serviceView } from './service.js';
import { servicesView } from './service_list.js';
import { clearTokenError, submitToken } from './token_form.js';
import { isTokenError, pageWarning } from './verdict.js';
import { reasonOf } from '../pages/words.js';
import { workView } from './work.js';

const LOAD_MS = 3000;
/* Enough to reach the only upgraded node of a large site. */
const TRY_ATTEMPTS_MAX = 32;

/** @typedef {{load?: (id: string, query: URLSearchParams, cluster: Cluster) => Promise<any>,
 *   draw: (cluster: Cluster, id: string, query: URLSearchParams, data: any) =>
 *     {title: string, nodes: Node[]}}} View */

/** Maps the first part of the URL's fragment to two views: one for the list, as in #peers, and one
 * for a single item, as in #peers/agent-7.
 * @type {Record<string, [View, View?]>} */
const VIEWS = {
  '': [overview], services: [servicesView, serviceView], peers: [peersView, peerView],
  nodes: [nodesView, nodeView], work: [workView],
};

const cluster = new Cluster(onClusterChange);
const view = byId('view');
const search = byId('search');
/** The view that the URL's fragment names, and the view's data once it is loaded. */
let route = routeOf();
/** @type {Promise<unknown> | undefined} */
let tryLoaded;

/** Percent-decodes an id from the URL. Returns it unchanged if its encoding is invalid, as it may
 * be in a URL that was typed by hand. */
function idOf(text) {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}

function routeOf() {
  const [, path, query] = /^#?([^?]*)\??(.*)$/.exec(location.hash);
  const [name, ...rest] = path.split('/');
  const id = idOf(rest.join('/'));
  const isTry = name === 'try';
  const known = Object.hasOwn(VIEWS, name) ? name : '';
  const [all, one] = VIEWS[known];
  return { name: isTry ? name : known, id, query: new URLSearchParams(query), isTry,
           view: id && one ? one : all, data: null, error: null };
}

/* --- Drawing --------------------------------------------------------------------------------- */

function drawHead() {
  const { status } = cluster;
  if (!status) return;
  say(byId('cluster'), status.cluster);
  say(byId('seen-by'), `viewed from ${status.name}`);
  const parts = /** @type {NodeListOf<HTMLElement>} */ (document.querySelectorAll('[data-needs]'));
  for (const part of parts)
    part.hidden = part.dataset.needs.split(' ').some((name) => status.disabled.includes(name));
  byId('work-link').hidden = !cluster.offers('jobs') && !cluster.offers('messages');
}

function drawnView() {
  const { view: shownView, id, query, data, error } = route;
  if (isTokenError(cluster.failure?.error)) return overview.draw(cluster);
  if (error && !data)
    return { title: 'Aurora', nodes: [headline({
      kind: 'warn', title: phrase`This page could not be loaded.`, text: [reasonOf(error)] })] };
  const isReady = cluster.status && (data || !shownView.load);
  if (!isReady) return cluster.failure ? overview.draw(cluster) : null;
  const drawn = shownView.draw(cluster, id, query, data);
  const stale = error && phrase`This page could not be updated: ${reasonOf(error)}`;
  const warning = shownView === overview ? null : pageWarning(cluster) ?? stale;
  if (!warning) return drawn;
  const note = make('p', { class: 'trouble', role: 'alert', 'data-key': 'trouble' },
                    ...shown(warning));
  return { ...drawn, nodes: [note, ...drawn.nodes] };
}

function drawView() {
  drawHead();
  if (route.isTry) return;
  const drawn = drawnView();
  if (!drawn) return;
  morph(view, drawn.nodes);
  document.title = `${drawn.title} – ${cluster.status?.cluster ?? 'Aurora'}`;
  if (document.getElementById('scrub')) readFigure();
}

/* The lists of peers and services are costly to draw, and are drawn anyway with each load of their
 * data. So a poll redraws them only to show or remove the warning above them. */
function onClusterChange() {
  const isList = view.querySelector(`form.filter[data-to="${route.name}"]`) && !route.id;
  const isCurrent = isList && !pageWarning(cluster) && !view.querySelector('.trouble');
  if (!isCurrent) drawView();
}

/* --- Moving between views -------------------------------------------------------------------- */

let loading = 0;

/* Loads the view's data, and again every few seconds while it is shown. */
async function load() {
  clearTimeout(loading);
  const loaded = route;
  if (!loaded.view.load || loaded.isTry) return;
  if (!document.hidden) {
    try {
      const data = await loaded.view.load(loaded.id, loaded.query, cluster);
      Object.assign(loaded, { data, error: null });
    } catch (error) {
      /* If the node does not answer, keep the old data. The page's headline then reports the
       * failure. */
      if (error.status) loaded.error = error;
    }
  }
  if (loaded !== route) return;
  drawView();
  clearTimeout(loading); /* a new token may have started a second load */
  loading = setTimeout(load, LOAD_MS);
}

async function showTry() {
  document.title = `Try it – ${cluster.status?.cluster ?? 'Aurora'}`;
  for (const example of document.querySelectorAll('.ways pre'))
    say(example, example.textContent.replace('http://127.0.0.1:4780', HERE.slice(0, -1)));
  if (!document.getElementById('try-style'))
    document.head.append(make('link', { id: 'try-style', rel: 'stylesheet',
                                        href: `${HERE}clients/web/pages/try.css` }));
  tryLoaded ??= importTry();
  await tryLoaded;
}

/* Behind a balancer, a node of the previous release may answer with a module whose imports the
 * upgraded nodes lack. A browser remembers such a failure, so each attempt has its own URL. */
async function importTry() {
  for (let attempt = 1; ; attempt++) {
    try {
      return await import(`${HERE}clients/web/pages/try.js${attempt > 1 ? `?${attempt}` : ''}`);
    } catch (error) {
      if (!(error instanceof TypeError) || attempt === TRY_ATTEMPTS_MAX) throw error;
    }
  }
}

/** @param {string} error what is wrong with the token in the URL, or an empty text */
function showUrlTokenError(error) {
  say(byId('url-token-error'), error && `The access token in the URL does not work. ${error}`);
  byId('url-token-error').hidden = !error;
}

async function showRoute() {
  showUrlTokenError('');
  clearTokenError();
  takeUrlToken().then((error) => error && showUrlTokenError(error));
  if (/\/demo$/.test(location.pathname)) history.replaceState(null, '', './#try');
  const entered = route = routeOf();
  const settle = enterPlace();
  const wasAside = cluster.isAside;
  cluster.isAside = route.isTry;
  if (wasAside && !route.isTry) cluster.look();
  for (const link of document.querySelectorAll('.top nav a')) {
    const isHere = link.getAttribute('href') === `#${route.name}`;
    if (isHere) link.setAttribute('aria-current', 'page');
    else link.removeAttribute('aria-current');
  }
  view.hidden = route.isTry;
  byId('try-view').hidden = !route.isTry;
  if (route.isTry) showTry();
  else await load();
  if (entered !== route) return;
  drawView();
  settle();
}

addEventListener('hashchange', () => {
  scrollTo(0, 0);
  byId('main').focus({ preventScroll: true });
  showRoute();
});

/* --- What people do -------------------------------------------------------------------------- */

/* Moves the focus without following the link, because the URL's fragment names the view. */
document.querySelector('.skip').addEventListener('click', (event) => {
  event.preventDefault();
  byId('main').focus();
});

/* Returns the address of the page that a search leads to: the node, peer or service with this name,
 * the peers at this address, or else the peers that contain these words. Peers that are gone are
 * only found by their full name. */
async function addressFor(text) {
  const name = encodeURIComponent(text);
  if (cluster.members.some((member) => member.name === text)) return `nodes/${name}`;
  const [why, service, there] = await Promise.all([
    `v1/why/${name}`, `v1/services/${name}`,
    `v1/peers?limit=1&${new URLSearchParams(addressFilter(text))}`,
  ].map((path) => ask(path).catch(() => null)));
  if (why?.peer?.visible) return `peers/${name}`;
  if (service?.name === text) return `services/${name}`;
  if (why?.events?.length > 0) return `peers/${name}`;
  return `peers?${there?.peers.length > 0 ? 'address' : 'contains'}=${name}`;
}

search.addEventListener('submit', async (event) => {
  event.preventDefault();
  const text = byId('search-text').value.trim();
  if (text) location.hash = await addressFor(text);
});

addEventListener('keydown', (event) => {
  const target = /** @type {HTMLElement} */ (event.target);
  if (event.key === '/' && !target.matches('input, textarea, select')) {
    event.preventDefault();
    byId('search-text').focus();
    byId('search-text').select();
  }
  const step = { ArrowRight: 1, ArrowLeft: -1 }[event.key];
  if (!step || !target.matches('[data-way]')) return;
  const tabs = /** @type {HTMLElement[]} */ ([...document.querySelectorAll('[data-way]')]);
  const next = tabs.at((tabs.indexOf(target) + step) % tabs.length);
  next.click();
  next.focus();
});

async function copy(button) {
  const range = document.createRange();
  range.selectNodeContents(button.previousElementSibling);
  getSelection().removeAllRanges();
  getSelection().addRange(range);
  /* Browsers provide the clipboard only over HTTPS and on localhost. Otherwise, users can copy the
   * selected text themselves. */
  await navigator.clipboard?.writeText(button.dataset.copy);
  say(button, navigator.clipboard ? 'Copied' : 'Selected');
}

function saveCsv() {
  const url = URL.createObjectURL(new Blob([csvOf()], { type: 'text/csv' }));
  make('a', { href: url, download: 'aurora.csv' }).click();
  URL.revokeObjectURL(url);
}

view.addEventListener('click', (event) => {
  const target = /** @type {HTMLElement} */ (event.target);
  const { copy: text, range, way } = target.dataset;
  if (text) copy(target);
  if (range) cluster.chooseSeconds(chooseRange(range));
  if (way) chooseWay(way);
  if (range || way) drawView();
  if (target.id === 'save-csv') saveCsv();
});

view.addEventListener('submit', (event) => {
  const form = /** @type {HTMLFormElement} */ (event.target);
  event.preventDefault();
  if (form.id === 'token-form') {
    submitToken(form).then(drawView);
    return;
  }
  const given = [...new FormData(form)].map(([name, value]) => [name, String(value).trim()])
    .filter(([, value]) => value !== '');
  forgetTyped();
  location.hash = `${form.dataset.to}?${new URLSearchParams(given)}`;
});

view.addEventListener('input', (event) => {
  const { id, value } = /** @type {HTMLInputElement} */ (event.target);
  if (id === 'scrub') readFigure(Number(value));
});
view.addEventListener('pointermove', (event) => pointFigure(event));
view.addEventListener('pointerout', (event) => {
  const isIn = (element) => element?.closest?.('.time > .plot');
  if (isIn(event.target) && !isIn(event.relatedTarget)) readFigure(-1);
});

showRoute();
cluster.look();
addEventListener('tokenchange', () => {
  showUrlTokenError('');
  load();
  cluster.look();
});
