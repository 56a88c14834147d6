// SPDX-License-Identifier: Apache-2.0
/* overview.js - the view "Overview": problems, charts and recent events */
import { isVisitorError } from '../pages/access.js';
import { make } from '../pages/dom.js';
import { drawFigure } from './figure.js';
import { toldLately } from './happened.js';
import { adviceBox, card, eventList, headline, muted } from './parts.js';
import { phrase, plain } from './phrase.js';
import { problemsCards } from './problems.js';
import { siteCards } from './site_card.js';
import { tokenForm } from './token_form.js';
import { agreement, findings } from './verdict.js';
import { hasNewWarnings, warningsCard } from './warning_list.js';
import { clientsCard } from './work.js';

const CLIENTS_MAX = 5;
const WARNINGS_MAX = 3;

/** @param {import('./cluster.js').Cluster} cluster */
function drawVerdict(cluster) {
  const [first, ...others] = findings(cluster);
  const also = others.map(({ kind, title, text }) => ({ kind, text: phrase`${title} ${text}` }));
  const text = first.text.length > 0 ? first.text : agreement(cluster);
  const advice = first.advice ? [adviceBox(first.advice)] : [];
  const form = first.needsToken ? tokenForm() : undefined;
  return { title: plain(first.title), node: headline({ ...first, text, also, form }, ...advice) };
}

function happenedCard(cluster) {
  const events = toldLately(cluster);
  return card('Recent events', [], events.length ? eventList(events) : muted('No events yet.'));
}

/* Lists the clients that send this node the most requests, if this page may see its usage data. */
function clientsOf({ status, usage }) {
  if (!usage) return [];
  const clients = usage.clients.slice(0, CLIENTS_MAX);
  return [clientsCard([{ name: status.name, usage: { clients } }])];
}

function warningsOf(cluster) {
  const { members, problemList: { problems } } = cluster;
  const alive = members.filter(({ state }) => state === 'alive');
  return hasNewWarnings(cluster, alive, problems)
    ? [warningsCard(cluster, alive, WARNINGS_MAX, problems)] : [];
}

function newHere(href = '#try') {
  return make('section', { class: 'aside' }, make('h2', {}, 'New here?'),
              make('p', { class: 'muted' },
                   'Services, agents and browsers register with any node, and can be discovered ',
                   'through every node. ', make('a', { href }, 'Try it in your browser')));
}

export const overview = {
  draw(cluster) {
    const { title, node } = drawVerdict(cluster);
    if (isVisitorError(cluster.failure?.error)) return { title, nodes: [node, newHere('demo')] };
    if (!cluster.status) return { title, nodes: [node] };
    return { title, nodes: [
      node, ...problemsCards(cluster.problemList), ...warningsOf(cluster), ...siteCards(cluster),
      drawFigure(cluster),
      make('div', { class: 'columns' }, happenedCard(cluster),
           make('div', {}, ...clientsOf(cluster), newHere()))] };
  },
};
