// Writes dist/cli/bundle, which holds the command line with the commands of cli/bundled-commands.ts.
import { join } from 'node:path';
import { ROOT, writeBundle } from './commonjs-bundle.js';

const TABLE_LIBRARIES = [
  'cli-table3',
  'string-width',
  'strip-ansi',
  'ansi-regex',
  'is-fullwidth-code-point',
  'emoji-regex',
];
/** The libraries that a usual call loads. */
const LIBRARIES = ['@exodus/bytes', '@noble/hashes', 'commander', 'picocolors', 'yaml', ...TABLE_LIBRARIES];

await writeBundle(
  join(ROOT, 'dist/cli/bundle/command-line.cjs'),
  `export { runCommandLine } from './cli/command-line.js';`,
  LIBRARIES,
);
