// SPDX-License-Identifier: Apache-2.0
/* find.js - the form that searches for peers by archetype */
import { byId, make, reconcile, runExclusively, say } from './dom.js';
import { FormError, explain, explainField } from './form_error.js';
import { showPeers } from './peer_list.js';
import { count, listOf} from './words.js';

export class Find {
  #session;
  #log;
  #me;
  #error;

  /** @param {() => string|null} me returns the id of this page's peer, to exclude it from the
   * results */
  constructor(session, log, me) {
    this.#session = session;
    this.#log = log;
    this.#me = me;
    this.#error = new FormError('find-wrong', session);
    byId('find').addEventListener('submit', (event) => {
      event.preventDefault();
      runExclusively(byId('discover'), () => this.discover());
    });
  }

  async discover() {
    const archetypes = listOf(byId('find-archetypes').value);
    const me = byId('find-others').checked ? this.#me() : null;
    this.#error.clear();
    try {
      const peers = await this.#session.client.discover({ archetypes, exclude: me ? [me] : [] });
      this.#show(peers, archetypes);
    } catch (error) {
      byId('found').hidden = byId('found-empty').hidden = true;
      say(byId('find-count'), '');
      if (error.code !== 'invalid') this.#error.show(explain(error), { error });
      else this.#error.show(explainField(error, 'The archetypes'), { field: 'find-archetypes' });
    }
  }

  #show(peers, archetypes) {
    const what = archetypes.length ? ` with ${archetypes.join(' and ')}` : '';
    showPeers(byId('found'), peers, { me: this.#me() });
    byId('found').hidden = peers.length === 0;
    byId('found-empty').hidden = peers.length > 0;
    say(byId('found-empty'), `No peers found${what}.`);
    say(byId('find-count'), count(peers.length, 'peer'));
    this.#log.add(`discovered ${count(peers.length, 'peer')}${what}`);
  }

  /** Suggests known archetypes in the input field. */
  offer(archetypes) {
    reconcile(byId('known-archetypes'), archetypes, (name) => name,
              (name) => make('option', { value: name }), () => {});
  }
}
