import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, renameSync, rmSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join, resolve } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';

export const THIS_BUILD = fileURLToPath(new URL('../../..', import.meta.url));
export const MAIN = 'dist/cli/main.js';

/** The URL of `orrery/tasks` in a built clone. Its path differs between builds, so the clone's own package resolves it. */
export function tasksModuleOf(clone: string): string {
  return pathToFileURL(createRequire(resolve(clone, 'package.json')).resolve('orrery/tasks')).href;
}

/**
 * Returns the folder of a build. `name` is the path of a built clone, or a commit. A commit is cloned and built in
 * `orrery-out/releases` the first time. Throws if `name` is neither, or if the build fails.
 */
export function builtClone(name: string, log: (what: string) => void): string {
  if (existsSync(join(name, MAIN))) return resolve(name);
  const parse = ['rev-parse', '--verify', '--quiet', '--end-of-options', `${name}^{commit}`];
  const parsed = spawnSync('git', parse, { cwd: THIS_BUILD, encoding: 'utf8' });
  if (parsed.status !== 0) {
    throw new Error(`"${name}" is neither a commit nor a folder with ${MAIN}; fetch that commit, or build that clone`);
  }
  const commit = parsed.stdout.trim();
  const folder = join(THIS_BUILD, 'orrery-out/releases', commit);
  if (existsSync(folder)) return folder;
  log(`building ${name} in ${folder}`);
  // The folder gets its name last, so that an interrupted build is not mistaken for a complete one.
  const partial = `${folder}.partial`;
  rmSync(partial, { recursive: true, force: true });
  const run = (cwd: string, command: string, ...args: readonly string[]): void =>
    void execFileSync(command, args, { cwd, stdio: ['ignore', process.stderr, process.stderr] });
  run(THIS_BUILD, 'git', 'clone', '--quiet', '--shared', '--no-checkout', '.', partial);
  run(partial, 'git', 'checkout', '--quiet', '--detach', commit);
  run(partial, 'npm', 'ci', '--ignore-scripts', '--no-audit', '--no-fund');
  run(partial, 'npm', 'run', 'build');
  renameSync(partial, folder);
  return folder;
}
