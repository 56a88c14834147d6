// SPDX-License-Identifier: Apache-2.0
/* ask.js - the form that sends a job to any peer with the archetypes named under "Discover" */
import { byId, runExclusively, say } from './dom.js';
import { FormError, explain } from './form_error.js';
import { listOf} from './words.js';

/* Shorter than the client's default, so that users do not wait too long for an error. */
const TIMEOUT_MS = 10000;

/** Parses the user's input as JSON, or returns it as a string if it is not valid JSON, or has
 * an integer that parsing would round.
 * @param {string} text */
function jobOf(text) {
  try {
    let isExact = true;
    const job = JSON.parse(text, (_, value) => {
      isExact &&= !Number.isInteger(value) || Number.isSafeInteger(value);
      return value;
    });
    return isExact ? job : text;
  } catch {
    return text;
  }
}

export class Ask {
  #session;
  #log;
  #error;

  /** @param {import('./session.js').Session} session @param {import('./log.js').Log} log */
  constructor(session, log) {
    this.#session = session;
    this.#log = log;
    this.#error = new FormError('ask-wrong', session);
    byId('ask').addEventListener('submit', (event) => {
      event.preventDefault();
      runExclusively(byId('ask-send'), () => this.ask());
    });
  }

  async ask() {
    const archetypes = listOf(byId('find-archetypes').value);
    const kind = archetypes.join(' and ');
    this.#error.clear();
    if (archetypes.length === 0) {
      this.#show('');
      this.#error.show('Enter an archetype to choose who receives the job.',
                       { field: 'find-archetypes' });
      return;
    }
    this.#show(`Sending the job to an available ${kind} worker…`);
    try {
      const job = jobOf(byId('ask-text').value);
      const answer = await this.#session.client.ask({ archetypes }, job, { timeout: TIMEOUT_MS });
      this.#show(typeof answer === 'string' ? answer : JSON.stringify(answer), 'good');
      this.#log.add(`received a response from ${kind}`, 'good');
    } catch (error) {
      this.#show('');
      if (error.code !== 'nobody') this.#error.show(explain(error), { error });
      else this.#error.show(`No ${kind} worker is running. Start one with: ` +
        `aurora serve --archetype ${archetypes[0]} -- tr a-z A-Z`);
    }
  }

  #show(text, kind = '') {
    say(byId('ask-answer'), text);
    byId('ask-answer').className = `answer ${kind}`;
    byId('ask-answer').hidden = text === '' && kind === '';
  }
}
