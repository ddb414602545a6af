// Fails if an npm tarball takes more space than its budget once it is installed. Dependencies do not count.
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

const MAX_MEBIBYTES = 27.5;
const MAX_FILES = 4_800;
/** Most files are small, so their number matters as much as their length. */
const BLOCK_BYTES = 4096;

const tarball = process.argv[2];
if (tarball === undefined) throw new Error('No tarball was given. Pass the path of the file that `npm pack` wrote.');
const folder = mkdtempSync(join(tmpdir(), 'orrery-size-'));
execFileSync('tar', ['-xzf', tarball, '-C', folder]);
const entries = readdirSync(folder, { recursive: true, encoding: 'utf8' }).map((name) => statSync(join(folder, name)));
rmSync(folder, { recursive: true });

const files = entries.filter((entry) => entry.isFile()).length;
const blocks = entries.reduce((sum, entry) => sum + (entry.isFile() ? Math.ceil(entry.size / BLOCK_BYTES) : 1), 0);
const mebibytes = (blocks * BLOCK_BYTES) / 2 ** 20;
console.log(`package size: ${mebibytes.toFixed(1)} of ${MAX_MEBIBYTES} MiB on disk, ${files} of ${MAX_FILES} files`);
if (mebibytes > MAX_MEBIBYTES || files > MAX_FILES) {
  console.error('The package is over its budget. Exclude what users do not need under "files" in package.json.');
  process.exitCode = 1;
}
