// SPDX-License-Identifier: Apache-2.0
/* bundle.mjs - bundles the script on stdin with its packages, and prints the result
 *
 * Usage: node bundle.mjs ALIASES, a JSON object that maps imported names to others. */
import { readFileSync } from 'node:fs';
import { build } from 'esbuild';

await build({
  stdin: { contents: readFileSync(0, 'utf8'), resolveDir: process.cwd() },
  alias: JSON.parse(process.argv[2]),
  bundle: true, format: 'esm', define: { global: 'globalThis' }, logLevel: 'error',
});
