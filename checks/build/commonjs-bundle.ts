// Bundles compiled ES modules into one CommonJS file, in which each module is evaluated when it is first needed.
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join, relative, sep } from 'node:path';
import { fileURLToPath } from 'node:url';
import { build, transform } from 'esbuild';

export const ROOT = fileURLToPath(new URL('../../..', import.meta.url));

/**
 * Matches an `import()` of a computed URL, which loads a user's ES module. jest does not support `import()` in its
 * default mode, so a bundle uses Node's own loader instead.
 */
const IMPORT_OF_URL = /\bimport\((?=\w)/g;
const IMPORT_URL = `const importUrl$ = (url) => {
  const vm = require("node:vm");
  return vm.runInThisContext("(url) => import(url)", { importModuleDynamically: vm.constants.USE_MAIN_CONTEXT_DEFAULT_LOADER })(url);
};`;

async function convert(file: string, folder: string): Promise<string> {
  const source = readFileSync(file, 'utf8');
  if (!source.includes('import.meta.url') && !source.match(IMPORT_OF_URL)) return source;
  // Worker thread scripts and data files are found relative to `import.meta.url`, and are not bundled.
  // In a bundle, `import.meta.url` is therefore replaced with the URL of the original ES module.
  const original = JSON.stringify(relative(folder, file).replaceAll(sep, '/'));
  const moduleUrl = `const moduleUrl$ = require("node:url").pathToFileURL(require("node:path").join(__dirname, ${original})).href;`;
  const { code } = await transform(source.replace(IMPORT_OF_URL, 'importUrl$('), {
    define: { 'import.meta.url': 'moduleUrl$' },
    banner: `${source.includes('import.meta.url') ? moduleUrl : ''}${source.match(IMPORT_OF_URL) ? IMPORT_URL : ''}`,
  });
  return code;
}

/**
 * Writes a bundle, and next to it the licences of its libraries.
 * @param contents The source of the entry module. Its imports are relative to dist/.
 * @param libraries The packages to include. The bundle requires the others.
 */
export async function writeBundle(outfile: string, contents: string, libraries: readonly string[]): Promise<void> {
  await build({
    stdin: { contents, resolveDir: join(ROOT, 'dist') },
    absWorkingDir: ROOT,
    outfile,
    bundle: true,
    format: 'cjs',
    platform: 'node',
    supported: { 'dynamic-import': false },
    banner: { js: `"use strict";\n/* Includes ${libraries.join(', ')}. Their licences are in licences.txt. */` },
    minify: true,
    // Stack traces and the names of errors need the original names.
    keepNames: true,
    lineLimit: 120,
    plugins: [
      {
        name: 'commonjs',
        setup(bundler) {
          bundler.onResolve({ filter: /^[^.]/ }, ({ path }) =>
            libraries.some((name) => `${path}/`.startsWith(`${name}/`)) ? undefined : { external: true },
          );
          bundler.onLoad({ filter: /\.js$/ }, async ({ path }) => ({
            contents: await convert(path, dirname(outfile)),
          }));
        },
      },
    ],
  });
  writeFileSync(join(dirname(outfile), 'licences.txt'), libraries.map(licenceOf).join('\n'));
}

function licenceOf(library: string): string {
  const folder = join(ROOT, 'node_modules', library);
  const file = readdirSync(folder).find((name) => /^licen[cs]e/i.test(name));
  if (file === undefined) throw new Error(`${library} has no licence file, so it cannot be bundled`);
  return `${library}\n\n${readFileSync(join(folder, file), 'utf8')}`;
}
