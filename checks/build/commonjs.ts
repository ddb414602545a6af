/*
 * Writes dist/commonjs, a CommonJS copy of the package's `require` exports. The copy is for loaders that cannot require
 * an ES module, such as jest in its default mode. Node and bundlers use the ES modules even for `require`.
 *
 * All exports share one file, in which each module is evaluated when it is first needed.
 */
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join, posix } from 'node:path';
import { ROOT, writeBundle } from './commonjs-bundle.js';

type Export = string | { readonly require?: object; readonly default: string };

const output = join(ROOT, 'dist/commonjs');

/** These libraries have only ES modules, so the copy includes them, with their licences. fast-check needs pure-rand. */
const INCLUDED_LIBRARIES = ['@exodus/bytes', '@noble/hashes', 'fast-check', 'pure-rand'];

function entryPoints(): readonly string[] {
  const { exports } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8')) as {
    exports: Record<string, Export>;
  };
  return Object.values(exports).flatMap((entry) =>
    typeof entry === 'string' || entry.require === undefined ? [] : posix.relative('dist', entry.default),
  );
}

function write(file: string, content: string): void {
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(file, content);
}

rmSync(output, { recursive: true, force: true });
const entries = entryPoints();
const contents = entries.map((entry) => `exports["${entry}"] = () => require("./${entry}");`).join('');
await writeBundle(join(output, 'modules.js'), contents, INCLUDED_LIBRARIES);
for (const entry of entries) {
  write(
    join(output, entry),
    `module.exports = require("${posix.relative(posix.dirname(entry), 'modules.js')}")["${entry}"]();\n`,
  );
}
writeFileSync(join(output, 'package.json'), '{ "type": "commonjs" }\n');
