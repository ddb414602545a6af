/*
 * Writes dist/commonjs, a CommonJS copy of the package's `require` exports. The copy is for loaders that cannot require
 * an ES module, such as jest in its default mode. Node and bundlers use the ES modules even for `require`.
 *
 * All exports share one file, in which each module is evaluated when it is first needed.
 */
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join, posix, relative, sep } from 'node:path';
import { fileURLToPath } from 'node:url';
import { build, transform } from 'esbuild';

type Export = string | { readonly require?: object; readonly default: string };

const root = fileURLToPath(new URL('../../..', import.meta.url));
const output = join(root, 'dist/commonjs');

/** These libraries have only ES modules, so the copy includes them, with their licences. fast-check needs pure-rand. */
const INCLUDED_LIBRARIES = ['@exodus/bytes', '@noble/hashes', 'fast-check', 'pure-rand'];

/**
 * Matches an `import()` of a computed URL, which loads a user's ES module. jest does not support `import()` in its
 * default mode, so the CommonJS copy uses Node's own loader instead.
 */
const IMPORT_OF_URL = /\bimport\((?=\w)/g;
const IMPORT_URL = `const importUrl$ = (url) => {
  const vm = require("node:vm");
  return vm.runInThisContext("(url) => import(url)", { importModuleDynamically: vm.constants.USE_MAIN_CONTEXT_DEFAULT_LOADER })(url);
};`;

function entryPoints(): readonly string[] {
  const { exports } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as {
    exports: Record<string, Export>;
  };
  return Object.values(exports).flatMap((entry) =>
    typeof entry === 'string' || entry.require === undefined ? [] : posix.relative('dist', entry.default),
  );
}

async function convert(file: string): Promise<string> {
  const source = readFileSync(file, 'utf8');
  if (!source.includes('import.meta.url') && !source.match(IMPORT_OF_URL)) return source;
  // Worker thread scripts and data files are found relative to `import.meta.url`, and are not copied to dist/commonjs.
  // In the copy, `import.meta.url` is therefore replaced with the URL of the original ES module.
  const original = JSON.stringify(relative(output, file).replaceAll(sep, '/'));
  const moduleUrl = `const moduleUrl$ = require("node:url").pathToFileURL(require("node:path").join(__dirname, ${original})).href;`;
  const { code } = await transform(source.replace(IMPORT_OF_URL, 'importUrl$('), {
    define: { 'import.meta.url': 'moduleUrl$' },
    banner: `${source.includes('import.meta.url') ? moduleUrl : ''}${source.match(IMPORT_OF_URL) ? IMPORT_URL : ''}`,
  });
  return code;
}

function write(file: string, content: string): void {
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(file, content);
}

rmSync(output, { recursive: true, force: true });
const entries = entryPoints();
await build({
  absWorkingDir: root,
  stdin: {
    contents: entries.map((entry) => `exports["${entry}"] = () => require("./${entry}");`).join(''),
    resolveDir: join(root, 'dist'),
  },
  outfile: join(output, 'modules.js'),
  bundle: true,
  format: 'cjs',
  platform: 'node',
  supported: { 'dynamic-import': false },
  banner: { js: `"use strict";\n/* Includes ${INCLUDED_LIBRARIES.join(', ')}. Their licences are in licences.txt. */` },
  minify: true,
  // Stack traces and the names of errors need the original names.
  keepNames: true,
  lineLimit: 120,
  plugins: [
    {
      name: 'commonjs',
      setup(bundler) {
        bundler.onResolve({ filter: /^[^.]/ }, ({ path }) =>
          INCLUDED_LIBRARIES.some((name) => `${path}/`.startsWith(`${name}/`)) ? undefined : { external: true },
        );
        bundler.onLoad({ filter: /\.js$/ }, async ({ path }) => ({ contents: await convert(path) }));
      },
    },
  ],
});
for (const entry of entries) {
  write(
    join(output, entry),
    `module.exports = require("${posix.relative(posix.dirname(entry), 'modules.js')}")["${entry}"]();\n`,
  );
}
const licences = INCLUDED_LIBRARIES.map(
  (name) => `${name}\n\n${readFileSync(join(root, 'node_modules', name, 'LICENSE'), 'utf8')}`,
);
writeFileSync(join(output, 'licences.txt'), licences.join('\n'));
writeFileSync(join(output, 'package.json'), '{ "type": "commonjs" }\n');
