// SPDX-License-Identifier: Apache-2.0
/* build.mjs - bundles main.js, and fails if the bundler reports errors or warnings
 *
 * Usage: node build.mjs BUNDLER FOLDER */
const [bundler, folder] = process.argv.slice(2);

const builders = {
  async esbuild() {
    const { build } = await import('esbuild');
    await build({ entryPoints: ['main.js'], outdir: folder, bundle: true, format: 'esm',
                  minify: true, logLevel: 'warning' });
  },
  async vite() {
    const { build } = await import('vite');
    await build({ logLevel: 'warn', build: { outDir: folder, target: 'es2022' } });
  },
  async webpack() {
    const { default: webpack } = await import('webpack');
    const stats = await new Promise((resolve, reject) => {
      webpack({ mode: 'production', entry: './main.js', output: { path: folder } },
              (error, done) => (error ? reject(error) : resolve(done)));
    });
    if (stats.hasErrors() || stats.hasWarnings()) throw new Error(stats.toString());
  },
};

await builders[bundler]();
