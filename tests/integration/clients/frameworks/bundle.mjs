// SPDX-License-Identifier: Apache-2.0
/* bundle.mjs FOLDER - bundles the page in that folder into main.js. The page shows a React and a
 * Vue component */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { build } from 'esbuild';
import { compileScript, parse } from 'vue/compiler-sfc';

const [folder] = process.argv.slice(2);

const vue = {
  name: 'vue',
  setup({ onLoad }) {
    onLoad({ filter: /\.vue$/ }, async ({ path }) => {
      const { descriptor } = parse(await readFile(path, 'utf8'));
      return { contents: compileScript(descriptor, { id: path, inlineTemplate: true }).content };
    });
  },
};

await build({
  entryPoints: ['page.jsx'], outfile: join(folder, 'main.js'), bundle: true, format: 'esm',
  jsx: 'automatic', plugins: [vue], alias: { printed: folder },
  nodePaths: ['node_modules', '../node_modules'],
  define: { 'process.env.NODE_ENV': '"development"' },
});
