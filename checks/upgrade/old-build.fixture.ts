import { execFileSync, spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { build } from 'esbuild';
import { temporaryFolder } from '../../tasks/open-schedulers.fixture.js';

const root = process.cwd();

/** Reports a skip if the git history lacks the commit. */
export function hasCommit(commit: string): boolean {
  const isThere = spawnSync('git', ['cat-file', '-e', `${commit}^{commit}`], { cwd: root }).status === 0;
  if (!isThere) console.warn(`skipped: a cluster mixed with ${commit}, because the git history lacks that commit`);
  return isThere;
}

/** Builds modules of a commit. `exports` lists the wanted names for each module, and `imported` other folders that they need. */
export async function loadCommit(
  commit: string,
  exports: Record<string, string>,
  imported: readonly string[] = [],
): Promise<unknown> {
  const folder = temporaryFolder();
  const folders = new Set([
    'protocols',
    'runtime',
    ...imported,
    ...Object.keys(exports).map((path) => path.replace(/\/.*/, '')),
  ]);
  const sources = execFileSync('git', ['archive', commit, ...folders], { cwd: root, maxBuffer: 2 ** 28 });
  execFileSync('tar', ['-x', '-C', folder], { input: sources });
  const lines = Object.entries(exports).map(([place, names]) => `export { ${names} } from './${place}.js';`);
  const stdin = { contents: lines.join('\n'), resolveDir: folder };
  const outfile = join(folder, 'release.cjs');
  await build({ stdin, outfile, nodePaths: [join(root, 'node_modules')], bundle: true, platform: 'node' });
  return import(pathToFileURL(outfile).href);
}
