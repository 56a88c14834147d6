#!/usr/bin/env node
// SPDX-License-Identifier: Apache-2.0
/* javascript.mjs - writes the JavaScript reference from the library's types, with TypeDoc
 *
 * Usage: tools/manual/javascript.mjs BUILD [--check]     (make reference; make lint checks)
 *
 * Installs TypeDoc in BUILD. This is separate from tools/reference, whose check is part of
 * `make test` and must work without Node.js. */

import { execFileSync } from 'node:child_process';
import fs from 'node:fs';
import path from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';

import { compactTheme } from './typedoc/theme.mjs';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
const PAGE = 'docs/reference/javascript.md';
const MODULES = ['aurora', 'aurora_room', 'ice'];
const PROSE_COLUMNS_MAX = 120;
const OPTIONS = {
  name: 'aurora-p2p', theme: 'compact', router: 'module', readme: 'none', logLevel: 'Warn',
  sort: ['source-order'], sortEntryPoints: false, disableSources: true, excludeExternals: true,
  expandParameters: true, expandObjects: true, parametersFormat: 'table', propertiesFormat: 'table',
  tableColumnSettings: { hideInherited: true, hideOverrides: true, hideSources: true },
  useHTMLEncodedBrackets: true, // MkDocs would show the backslash of \<
};

/** @param {string[]} parts */
const read = (...parts) => fs.readFileSync(path.join(...parts), 'utf8');

/** @param {string} folder */
function install(folder) {
  const pinned = path.join(ROOT, 'tools/manual/typedoc');
  const lock = read(pinned, 'package-lock.json');
  const installed = path.join(folder, 'installed.json');
  if (fs.existsSync(installed) && read(installed) === lock) return;
  fs.mkdirSync(folder, { recursive: true });
  for (const name of ['package.json', 'package-lock.json']) {
    fs.copyFileSync(path.join(pinned, name), path.join(folder, name));
  }
  execFileSync('npm', ['ci', '--ignore-scripts', '--prefer-offline', '--no-audit', '--no-fund'],
               { cwd: folder, stdio: ['ignore', 'ignore', 'inherit'] });
  fs.writeFileSync(installed, lock);
}

/**
 * Copies the types as a reader should see them: `Browser<'X'>` becomes X, and the other helper
 * types are exported, so that signatures can link to them. One entry point gives one page.
 * @param {string} folder
 */
function writeSources(folder) {
  for (const name of MODULES) {
    const types = read(ROOT, `clients/web/${name}.d.ts`)
      .replace(/\bBrowser<'(\w+)'>/g, '$1')
      .replace(/^(?=type (?!Browser\b)|declare class )/gm, 'export ');
    fs.writeFileSync(path.join(folder, `${name}.d.ts`), types);
  }
  fs.writeFileSync(path.join(folder, 'entry.d.ts'),
                   MODULES.map((name) => `export * from './${name}.js';\n`).join(''));
  fs.writeFileSync(path.join(folder, 'tsconfig.json'), JSON.stringify({
    files: ['entry.d.ts'],
    compilerOptions: { strict: true, target: 'es2022', module: 'nodenext', types: [],
                       skipDefaultLibCheck: true },
  }));
}

/**
 * Joins each paragraph's lines, and wraps them again outside code spans, as `make tidy` requires.
 * @param {string} block
 */
function wrap(block) {
  if (/^(\||#|```|- \[)/.test(block)) return block;
  const isQuote = block.startsWith('> ');
  const lines = [''];
  for (const word of block.match(/(?:`[^`]*`|\S)+/g) ?? []) {
    const text = word.replace(/\s+/g, ' ');
    const joined = `${lines.at(-1)} ${text}`.trimStart();
    if (joined.length <= PROSE_COLUMNS_MAX) lines[lines.length - 1] = joined;
    else lines.push(isQuote ? `> ${text}` : text);
  }
  return lines.join('\n');
}

/** @param {string} folder */
async function generate(folder) {
  /** @param {string} name */
  const load = (name) => import(pathToFileURL(`${folder}/node_modules/${name}/dist/index.js`).href);
  const { Application } = await load('typedoc');
  const markdown = await load('typedoc-plugin-markdown');
  const out = path.join(folder, 'out');
  process.chdir(folder); // an entry point is a glob, so it must not contain the folder's name
  const app = await Application.bootstrapWithPlugins(
    { ...OPTIONS, out, plugin: [markdown.load], entryPoints: ['entry.d.ts'] });
  app.renderer.defineTheme('compact', compactTheme(markdown.MarkdownTheme));
  const project = await app.convert();
  if (project) await app.generateOutputs(project);
  if (!project || app.logger.hasErrors()) throw new Error('TypeDoc failed');
  // Only headings are link targets, so the anchors in tables would just change with every edit.
  const page = read(out, 'README.md').replace(/<a id="[^"]*"><\/a> ?/g, '')
    .replace(/docs\/reference\/([\w-]+\.md)/g, '[$1]($1)');
  return `${page.trim().split(/\n{2,}/).map(wrap).join('\n\n')}\n`;
}

const [build, ...flags] = process.argv.slice(2);
if (!build || build.startsWith('-') || !['', '--check'].includes(flags.join(' '))) {
  console.error('Usage: tools/manual/javascript.mjs BUILD [--check]');
  process.exit(2);
}
const folder = path.resolve(build, 'typedoc');
install(folder);
writeSources(folder);
const fresh = await generate(folder);
if (!fs.existsSync(path.join(ROOT, PAGE)) || read(ROOT, PAGE) !== fresh) {
  if (flags.length > 0) {
    console.log(`${PAGE} is stale; run \`make reference\``);
    process.exitCode = 1;
  } else {
    fs.writeFileSync(path.join(ROOT, PAGE), fresh);
    console.log(`updated ${PAGE}`);
  }
}
