// SPDX-License-Identifier: Apache-2.0
/* visit.mjs - helpers for browser tests: opening pages, waiting for their contents, and collecting
 * errors */
import assert from 'node:assert/strict';
import { setTimeout } from 'node:timers/promises';

/* Timeout for anything that a page must show, long enough for a busy machine. */
const WITHIN_MS = 25000;
const POLL_MS = 25;
const PHONE = { width: 360, height: 740 };
const FAILED_REQUEST = /^(Failed to load resource|WebSocket connection to)/;
const DESK = { width: 1280, height: 900 };

/** The view "Try it" of one page. */
class Demo {
  constructor(page) {
    this.page = page;
  }

  /** @param {{archetypes?: string}} [fields] */
  async registerAs(id, { archetypes = 'browser, demo' } = {}) {
    await this.page.getByLabel('Peer id').fill(id);
    await this.page.getByLabel('Archetypes, separated').fill(archetypes);
    
    await this.page.getByRole('button', { name: 'Register' }).click();
    await this.page.getByText('registered', { exact: true }).waitFor();
  }

  async leave() {
    await this.page.getByRole('button', { name: 'Leave' }).click();
    await this.page.getByText('not registered', { exact: true }).waitFor();
  }

  /** Returns a peer's row in the page's list. `at` is the node where it is registered. */
  peer(id, at = '') {
    const rows = this.page.getByRole('list', { name: 'Peers' }).getByRole('listitem');
    return rows.filter({ has: this.page.locator('.who').getByText(id, { exact: true }) })
      .filter({ hasText: at && `on ${at}` });
  }

  async sees(id, at = '') {
    await this.peer(id, at).waitFor();
  }

  async seesNoMore(id) {
    await this.peer(id).waitFor({ state: 'hidden' });
  }

  /** Waits until the page draws the peer closer to this node than to any other. */
  async drawsBeside(id, node) {
    await this.page.waitForFunction(([peerId, home]) => {
      const centre = (element) => {
        const box = element.getBoundingClientRect();
        return [box.x + box.width / 2, box.y + box.height / 2];
      };
      const titled = (kind, start) => [...document.querySelectorAll(`#picture .${kind}`)]
        .find((element) => element.querySelector('title').textContent.startsWith(start));
      const dot = titled('peer', `${peerId}\n`)?.querySelector('.dot');
      if (!dot) return false;
      const [x, y] = centre(dot);
      const away = (element) => {
        const [cx, cy] = centre(element.querySelector('.disc'));
        return Math.hypot(cx - x, cy - y);
      };
      const nodes = [...document.querySelectorAll('#picture .node:not(.is-gone)')];
      nodes.sort((a, b) => away(a) - away(b));
      return nodes[0] === titled('node', `${home}: `);
    }, [id, node]);
  }

  async logs(text) {
    await this.page.getByRole('log').getByText(text).first().waitFor();
  }

  async isLiveFrom(pattern) {
    await this.page.locator('#connection').getByText(pattern).waitFor();
  }
}

/** The pages of one scenario, and the errors in their browser. */
export class Visit {
  #browser;
  #ask;
  #contexts = [];
  #pages = [];
  #complaints = [];
  #hosts;
  #axe;

  /** @param {Record<string, string>} nodes each node's URL, by its name
   * @param {string} axe source code of axe-core, which checks accessibility */
  constructor(browser, nodes, ask, axe) {
    this.#axe = axe;
    this.#browser = browser;
    this.#ask = ask;
    this.nodes = nodes;
    /** Set by scenarios that cause failures, so that failed requests do not count as errors. */
    this.mayFail = false;
    this.#hosts = new Set(Object.values(nodes).map((url) => new URL(url).host));
  }

  /** Opens a page in its own browser profile. With `beside`, it shares the profile and connections
   * of that page. Animations are off by default, because they are slow without a graphics card.
   * `isChecked` is for checkAccess(), which needs inline styles that the page forbids. */
  async open(url, { isPhone = false, moves = false, beside = null, isChecked = false } = {}) {
    const context = beside?.context() ?? await this.#browser.newContext({
      viewport: isPhone ? PHONE : DESK, reducedMotion: moves ? 'no-preference' : 'reduce',
      bypassCSP: isChecked,
    });
    context.setDefaultTimeout(WITHIN_MS);
    this.#contexts.push(context);
    const page = await context.newPage();
    this.#listen(page);
    this.#pages.push(page);
    await page.goto(url);
    return page;
  }

  async demo(node, options) {
    const page = new Demo(await this.open(`${this.nodes[node]}/demo`, options));
    await page.isLiveFrom(`Connected to ${node}`);
    return page;
  }

  /** Opens a node's console. @param {string} view such as `#peers` */
  console(node, view = '', options = {}) {
    return this.open(`${this.nodes[node]}/${view}`, options);
  }

  /** Overrides fields in the /v1/status responses that this page receives from now on. */
  async nodeSays(page, changes) {
    await page.route('**/v1/status', async (route) => {
      const response = await route.fetch();
      await route.fulfill({ response, json: { ...await response.json(), ...changes } });
    });
  }

  #listen(page) {
    page.on('pageerror', (error) => this.#complaints.push(`error in the page: ${error.stack}`));
    page.on('dialog', (dialog) => this.#complaints.push(`a dialog: ${dialog.message()}`));
    page.on('console', (message) => {
      const isFailedRequest = FAILED_REQUEST.test(message.text());
      /* Ignore the missing favicon: an SVG file that is opened as a page cannot specify one. */
      if (message.location().url.endsWith('/favicon.ico')) return;
      /* This route also reports an incomplete view with status 503. */
      if (message.location().url.includes('/v1/problems') && / 503 /.test(message.text())) return;
      if (message.type() === 'error' && !(this.mayFail && isFailedRequest))
        this.#complaints.push(`console: ${message.text()} (${message.location().url})`);
    });
    page.on('request', (request) => {
      const isOwn = request.url().startsWith('blob:'); /* created by the page itself */
      if (!isOwn && !this.#hosts.has(new URL(request.url()).host))
        this.#complaints.push(`a request to another host: ${request.url()}`);
    });
  }

  /** Allows requests to this host. Without this, requests to hosts other than the nodes count as
   * errors. */
  allowHost(url) {
    this.#hosts.add(new URL(url).host);
  }

  /** Waits until all nodes know the peer, not just the one where it has registered. */
  async isKnown(peerId) {
    const knows = async (url) => (await fetch(`${url}/v1/peers/${encodeURIComponent(peerId)}`)).ok;
    const allKnow = async () => (
      (await Promise.all(Object.values(this.nodes).map(knows))).every(Boolean));
    await this.until(allKnow, `all nodes know ${peerId}`);
  }

  /** Waits until `test` returns true. */
  async until(test, what, withinMs = WITHIN_MS) {
    const end = Date.now() + withinMs;
    while (!await test()) {
      assert.ok(Date.now() < end, `not in time: ${what}`);
      await setTimeout(POLL_MS);
    }
  }

  /** Checks the page's accessibility with axe, in light and in dark colours. */
  async checkAccess(page) {
    await page.evaluate(this.#axe);
    for (const colorScheme of /** @type {const} */ (['dark', 'light'])) {
      await page.emulateMedia({ colorScheme });
      const { violations } = await page.evaluate('axe.run()');
      const grave = violations.filter(({ impact }) => /serious|critical/.test(impact));
      assert.deepEqual(grave.map(({ id, nodes }) => `${colorScheme} ${id}: ${nodes[0].html}`), []);
    }
  }

  checkWhatBrowsersSaid() {
    assert.deepEqual(this.#complaints, []);
  }

  /** Kills a node, as with kill -9. */
  async kill(node) {
    this.mayFail = true;
    await this.#ask('kill', node);
  }

  /** Stops a node with SIGSTOP, so that it hangs until thaw(). */
  async freeze(node) {
    this.mayFail = true;
    await this.#ask('freeze', node);
  }

  async thaw(node) {
    await this.#ask('thaw', node);
  }

  /** Makes a member of a release that the nodes cannot understand join the cluster. */
  async addLaterRelease() {
    await this.#ask('add_later_release');
  }

  /** Returns the dictionary that this action of the test returns. */
  async request(action) {
    return (await this.#ask(action)).result;
  }

  /** Frees space on a node's full disk. */
  async mend(node) {
    await this.#ask('mend', node);
  }

  /** Returns the text and the errors of all pages, for a failed scenario's error message. */
  async describe() {
    const texts = await Promise.all(this.#pages.map(async (page) => {
      const text = await page.locator('body').innerText({ timeout: 2000 }).catch(String);
      return `--- ${page.url()}\n${text}`;
    }));
    return [...this.#complaints, ...texts].join('\n');
  }

  async close() {
    for (const context of new Set(this.#contexts)) {
      /* nodeSays() may be waiting for a node's response. */
      for (const page of context.pages()) await page.unrouteAll({ behavior: 'ignoreErrors' });
      await context.close();
    }
  }
}
