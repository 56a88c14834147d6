// SPDX-License-Identifier: Apache-2.0
/* talk.js - the chat card, which shows the conversation with one peer at a time
 *
 * Only the user can replace a running chat. A third peer that calls gets a busy reply. */
import { BUSY, Conversation, TENSOR } from './conversation.js';
import { byId, say, setInactive } from './dom.js';
import { FormError, explain } from './form_error.js';
import { isAtEnd } from './log.js';

/* Limits the memory that callers can take. The least recently shown conversation goes first. */
const CONVERSATIONS_MAX = 50;
/* The caller closes its channel when it gets the busy reply. This is for one that does not. */
const BUSY_CLOSE_MS = 5000;
const STATES = {
  connected: { text: (id) => `connected to ${id}`, kind: 'is-good', action: 'End chat' },
  connecting: { text: (id) => `connecting to ${id}`, kind: 'is-warn', action: 'Cancel' },
  ended: { text: (id) => `not connected to ${id}`, kind: '', action: 'Call again' },
};

export class Talk {
  /** @type {Map<string, Conversation>} */
  #conversations = new Map();
  /** @type {Conversation | null} */
  #shown = null;
  /** The last peer that got the busy reply during this conversation. */
  #missed = '';
  #you;
  #error;
  #onChange;
  #testHint = byId('talk-result').textContent;

  /** @param {import('./session.js').Session} session @param {import('./you.js').You} you
   * @param {() => void} onChange */
  constructor(session, you, onChange) {
    this.#you = you;
    this.#error = new FormError('talk-wrong', session);
    this.#onChange = onChange;
    you.on('client', ({ client }) => client.on('connection', (call) => this.#answer(call)));
    you.on('closed', () => this.#shown?.end());
    byId('talk').addEventListener('submit', (event) => {
      event.preventDefault();
      this.#send();
    });
    byId('talk-text').addEventListener('input', ({ target }) => {
      this.#shown.draft = target.value;
    });
    byId('talk-tensor').addEventListener('click', () => this.#shown.testSpeed(you.client));
    byId('talk-end').addEventListener('click', () => {
      this.#error.clear();
      if (this.#shown.state === 'ended') this.to(this.#shown.peerId);
      else this.#shown.end();
    });
  }

  /** The peer that this page is connected to, or null. */
  get peerId() {
    return this.#shown?.state === 'connected' ? this.#shown.peerId : null;
  }

  /** Calls the peer that the user has chosen, after registering this page if necessary.
   * @param {string} peerId */
  to(peerId) {
    if (peerId === this.#you.peerId) return;
    this.#select(peerId).call(() => this.#you.registeredClient());
    byId('talk').scrollIntoView({ block: 'nearest' });
    byId('talk-text').focus({ preventScroll: true });
  }

  /** @param {{peerId: string, channel: import('../aurora.js').PeerChannel}} call */
  #answer({ peerId, channel }) {
    const isFree = !this.#shown || this.#shown.state === 'ended';
    const isPartner = !isFree && this.#shown.peerId === peerId;
    if (channel.label === TENSOR && !isPartner) channel.close();
    else if (isFree || isPartner) this.#select(peerId).accept(channel);
    else {
      channel.send(BUSY);
      setTimeout(() => channel.close(), BUSY_CLOSE_MS);
      this.#missed = peerId;
      this.#draw();
    }
  }

  /** Shows this peer's conversation, and ends any other. @param {string} peerId */
  #select(peerId) {
    this.#error.clear();
    if (this.#shown?.peerId === peerId) return this.#shown;
    this.#shown?.end();
    const all = this.#conversations;
    this.#shown = all.get(peerId) ?? new Conversation(peerId, () => this.#draw());
    all.delete(peerId);
    all.set(peerId, this.#shown);
    if (all.size > CONVERSATIONS_MAX) all.delete(all.keys().next().value);
    this.#missed = '';
    byId('talk-lines').replaceChildren();
    return this.#shown;
  }

  #send() {
    this.#error.clear();
    try {
      this.#shown.send();
    } catch (error) {
      this.#error.show(explain(error), { field: 'talk-text' });
    }
  }

  /* --- Drawing ------------------------------------------------------------------------------- */

  #draw() {
    const { peerId, state, failure, draft, test } = this.#shown;
    const { text, kind, action } = STATES[state];
    say(byId('talk-state'), text(peerId));
    byId('talk-state').className = `aside state clip ${failure ? 'is-bad' : kind}`;
    say(byId('talk-failure'), failure);
    byId('talk-failure').hidden = !failure;
    say(byId('talk-missed'), this.#missed && `${this.#missed} called during this chat, and got a ` +
      'busy reply. To call back, select that peer in the list.');
    byId('talk-missed').hidden = !this.#missed;
    this.#drawLines();
    const input = byId('talk-text');
    if (input.value !== draft) input.value = draft;
    input.readOnly = state !== 'connected';
    for (const id of ['talk-text', 'talk-send', 'talk-tensor', 'talk-end'])
      byId(id).disabled = false;
    setInactive(byId('talk-send'), state !== 'connected');
    setInactive(byId('talk-tensor'), state !== 'connected' || Boolean(test?.isRunning));
    say(byId('talk-end'), action);
    byId('talk-progress').hidden = !test;
    byId('talk-progress').value = test?.share ?? 0;
    say(byId('talk-result'), test?.text ?? this.#testHint);
    this.#onChange();
  }

  #drawLines() {
    const list = byId('talk-lines'), { lines } = this.#shown;
    byId('talk-hint').hidden = true;
    list.hidden = false;
    const added = lines.filter((line) => !line.isConnected);
    if (added.length === 0) return;
    const follows = isAtEnd(list);
    list.append(...added);
    while (list.childElementCount > lines.length) list.firstElementChild.remove();
    if (follows) list.scrollTop = list.scrollHeight;
  }
}
