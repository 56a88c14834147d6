// SPDX-License-Identifier: Apache-2.0
/* driver.mjs - runs the applications in one Chromium instance and acts as their users, controlled
 * by tests/integration/signalling/apps.py
 *
 * Reads and writes lines of JSON. Input: {"app": name, "servers": [URL, ...]}; each new page uses
 * the next of these servers. Output: {"ms": milliseconds until all pages showed the expected
 * result} or {"failed": text}. Usage: node driver.mjs CHROMIUM */
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import { createInterface } from 'node:readline';
import { chromium } from 'playwright-core';
import { users } from './users.mjs';

/* Timeout for each step, per pair of pages: all pages share one thread, so they slow each other
 * down. Generous, because it only has to stop a test that hangs. */
const WITHIN_MS = 60000;

/** The browser pages that a test has opened for one application. */
export class Stage {
  #window;
  #port;
  #servers;
  #pages = [];
  #said = [];
  #began = 0;

  /** @param {import('playwright-core').BrowserContext} window
   * @param {number} port the port that serves the applications
   * @param {string[]} servers */
  constructor(window, port, servers) {
    this.#window = window;
    this.#port = port;
    this.#servers = servers;
  }

  /** Returns the signalling server for the next page. */
  next() {
    return this.#servers[this.#pages.length % this.#servers.length];
  }

  /** Opens a page of an application. Each page gets its own host name, because the libraries
   * connect tabs of the same site directly, without the signalling server.
   * @param {string} app
   * @param {Record<string, string>} [settings] */
  async open(app, settings = {}) {
    const query = new URLSearchParams({ server: this.next(), ...settings });
    const opening = this.#window.newPage();
    const site = `http://page-${this.#pages.push(opening)}.localhost:${this.#port}`;
    const page = await opening;
    page.setDefaultTimeout(WITHIN_MS * Math.ceil(this.#pages.length / 2));
    page.on('console', (message) => this.#said.push(message.text()));
    page.on('pageerror', (error) => this.#said.push(error.stack));
    await page.goto(`${site}/${app}?${query}`);
    return page;
  }

  begin() {
    this.#began = performance.now();
  }

  get ms() {
    return performance.now() - this.#began;
  }

  /** Returns the text and console output of all pages, for a failed test's error message. */
  async describe() {
    const texts = (await Promise.all(this.#pages)).map(async (page) => {
      const text = await page.locator('body').innerText({ timeout: 2000 }).catch(String);
      return `--- ${page.url()}\n${text}`;
    });
    return [...await Promise.all(texts), '--- console', ...this.#said].join('\n');
  }

  async close() {
    await Promise.all(this.#pages.map(async (page) => (await page).close()));
  }
}

/** @param {Stage} stage @param {string} app */
async function use(stage, app) {
  try {
    await users[app](stage);
    return { ms: stage.ms };
  } catch (error) {
    return { failed: `${error.stack}\n${await stage.describe()}` };
  } finally {
    await stage.close();
  }
}

/* Serves the applications: for example, /game runs pages/game.js. Listens on loopback, because
 * Chromium lets only pages from loopback addresses connect to servers there. */
const server = createServer(async ({ url }, response) => {
  const { pathname } = new URL(url, 'http://site');
  const isScript = pathname.endsWith('.js');
  response.setHeader('Content-Type', isScript ? 'text/javascript' : 'text/html');
  response.end(isScript ? await readFile(`pages${pathname}`)
    : `<!doctype html><body><script type="module" src="${pathname}.js"></script>`);
}).listen(0, '127.0.0.1');
await once(server, 'listening');

/* All pages share one renderer process (--renderer-process-limit=1). Starting a process for each
 * page would take up half of the test's time. */
const browser = await chromium.launch({
  executablePath: process.argv[2],
  args: ['--no-sandbox', '--disable-dev-shm-usage', '--disable-gpu',
    '--allow-loopback-in-peer-connection', '--disable-features=WebRtcHideLocalIpsWithMdns',
    '--use-fake-ui-for-media-stream', '--use-fake-device-for-media-stream=fps=5',
    '--autoplay-policy=no-user-gesture-required', '--renderer-process-limit=1',
    '--disable-site-isolation-trials'],
});
const window = await browser.newContext();
const say = (value) => process.stdout.write(`${JSON.stringify(value)}\n`);
say({ ready: browser.version() });
for await (const line of createInterface({ input: process.stdin })) {
  const { app, servers } = JSON.parse(line);
  say(await use(new Stage(window, server.address().port, servers), app));
}
await browser.close();
process.exit(0);
