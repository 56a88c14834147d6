// SPDX-License-Identifier: Apache-2.0
/* token_file.js - follows a file with the access token, in Node.js */
import { builtin } from '../base/host.js';

/* Like the `aurora` command, skips a byte order mark, blank lines and comments. */
const TOKEN = /^\ufeff?[ \t]*(?!#)([!-~]+)/m;

/** Keeps `apiKey` in the given options up to date. */
export class TokenFile {
  #path;
  #options;
  /** @type {string | undefined} the last token that the file had */
  #latest;
  /** @type {string | undefined} the token to try if a node refuses the used one */
  #other;
  /** @type {string | undefined} the last token whose refusal was logged */
  #reported;
  #hasFailed = false;

  /** @param {string} path @param {{apiKey?: string}} options */
  constructor(path, options) {
    this.#path = path;
    this.#options = options;
  }

  /** Returns the token to use now. A pipe is read only once, because it would then block. */
  read() {
    const fs = builtin('fs'), options = this.#options;
    try {
      if (this.#latest && !fs.statSync(this.#path).isFile()) return options.apiKey;
      const token = TOKEN.exec(fs.readFileSync(this.#path, 'utf8'))?.[1];
      if (!token) throw new Error('it contains none');
      if (token !== this.#latest)
        [this.#other, options.apiKey, this.#latest] = [options.apiKey, token, token];
      this.#hasFailed = false;
    } catch (error) {
      if (!this.#hasFailed)
        console.warn(`aurora: cannot read an access token from ${this.#path}: ${error}`);
      this.#hasFailed = true;
    }
    return options.apiKey;
  }

  /** Call this after an error. Returns true if `token` caused it, and there is another.
   * @param {string | undefined} token @param {Error} error */
  replace(token, error) {
    const options = this.#options;
    if (!error.message.includes(': access token') || !this.#other) return false;
    if (token === this.#latest && token !== this.#reported) {
      console.warn(`aurora: the token in ${this.#path} was refused; trying the previous one`);
      this.#reported = token;
    }
    if (token === options.apiKey) [options.apiKey, this.#other] = [this.#other, token];
    return true;
  }

  /** Calls attempt(), and again with the other token if a node refuses the first.
   * @template T @param {() => Promise<T>} attempt @param {unknown} firstError
   * @returns {Promise<T>} */
  async use(attempt, firstError = null) {
    const token = this.read();
    return attempt().catch((error) => {
      if (!this.replace(token, error)) throw error;
      if (firstError) throw firstError;
      return this.use(attempt, error);
    });
  }
}
