// SPDX-License-Identifier: Apache-2.0
/* driver.mjs - runs scenarios in one Chromium instance, controlled by
 * tests/integration/console/test_browser.py
 *
 * It reads and writes lines of JSON. Input: {"scenario": name, "nodes": {name: url}}. Output:
 * {"passed": true} or {"failed": text}. During a scenario, the output {"ask": what, "node": name}
 * asks the test to do something, such as stop a node. The next line of input is the answer.
 * Usage: node driver.mjs FOLDER-WITH-NODE_MODULES CHROMIUM */
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { Visit } from './visit.mjs';
import * as consoles from './console.mjs';
import * as demo from './demo.mjs';
import * as forms from './forms.mjs';
import * as live from './live.mjs';
import * as restarts from './restarts.mjs';
import * as pages from './scenarios.mjs';
import * as services from './services.mjs';
import * as site from './site.mjs';
import * as visitors from './visitors.mjs';

const scenarios = { ...forms, ...pages, ...consoles, ...live, ...restarts, ...services, ...site,
                    ...visitors, ...demo, };
const [folder, executablePath] = process.argv.slice(2);
const require = createRequire(join(folder, 'here.js'));
const { chromium } = require('playwright-core');
const axe = readFileSync(require.resolve('axe-core/axe.min.js'), 'utf8');

const lines = createInterface({ input: process.stdin })[Symbol.asyncIterator]();
const say = (value) => process.stdout.write(`${JSON.stringify(value)}\n`);

async function heard() {
  const { value, done } = await lines.next();
  return done ? null : JSON.parse(value);
}

/** Asks the test to do something that a page cannot do, such as stop a node. */
async function ask(what, node) {
  say({ ask: what, node });
  return heard();
}

async function run(browser, { scenario, nodes }) {
  const visit = new Visit(browser, nodes, ask, axe);
  try {
    await scenarios[scenario](visit);
    visit.checkWhatBrowsersSaid();
    return { passed: true };
  } catch (error) {
    return { failed: `${error.stack}\n${await visit.describe()}` };
  } finally {
    await visit.close();
  }
}

/* Chromium's sandbox does not work for root, and our own pages do not need it. The last two options
 * let WebRTC connect pages on the same machine, whose addresses Chromium otherwise hides or
 * ignores. */
const browser = await chromium.launch({
  executablePath, args: ['--no-sandbox', '--disable-dev-shm-usage', '--disable-gpu',
                         '--allow-loopback-in-peer-connection',
                         '--disable-features=WebRtcHideLocalIpsWithMdns'],
});
say({ ready: browser.version() });
for (let line = await heard(); line !== null; line = await heard()) say(await run(browser, line));
await browser.close();
process.exit(0);
