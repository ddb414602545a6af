// The producer and worker of the last release. They are built from the git history, so no generated code is committed.
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { build } from 'esbuild';
import { inKit } from './files.mjs';
import { Skipped } from './workspace.mjs';

const RELEASE = '8316008f';
const SOURCES = ['package.json', 'tsconfig.base.json', 'runtime', 'protocols', 'scheduler', 'service', 'terminal'];
const ENTRY = `export { Scheduler, Snooze, PermanentFailure, batched, defineTask } from './service/tasks/index.js';
  export { Client } from './service/tasks/remote/exports.js';`;

/** Writes `client.mjs` to a new folder. */
export async function buildReleasedClient(folder) {
  const repository = inKit('../..');
  if (spawnSync('git', ['cat-file', '-e', `${RELEASE}^{commit}`], { cwd: repository }).status !== 0) {
    throw new Skipped(`the git history lacks ${RELEASE}; run git fetch --unshallow`);
  }
  mkdirSync(folder);
  const archive = join(folder, 'sources.tar');
  execFileSync('git', ['archive', '-o', archive, RELEASE, ...SOURCES], { cwd: repository });
  execFileSync('tar', ['-xf', archive, '-C', folder]);
  symlinkSync(join(repository, 'node_modules'), join(folder, 'node_modules'));
  await build({
    stdin: { contents: ENTRY, resolveDir: folder },
    outfile: join(folder, 'client.mjs'),
    tsconfig: join(folder, 'tsconfig.base.json'),
    // Only an embedded node loads these.
    external: ['*/real-machine.js', '*/schedule-diff.js'],
    bundle: true,
    packages: 'external',
    platform: 'node',
    format: 'esm',
    keepNames: true,
  });
}
