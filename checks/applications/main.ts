// Checks that published applications run in the simulator, and that a seed repeats in another process.
import { execFileSync } from 'node:child_process';
import { cpSync, rmSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { Argument, Command } from 'commander';
import { install } from './install.js';
import { APPLICATIONS, type Application } from './list.js';

const ROOT = fileURLToPath(new URL('../../..', import.meta.url));
const TESTS = join(ROOT, 'checks/applications/tests');
const RUN_SEED = fileURLToPath(new URL('./run-seed.js', import.meta.url));
const RUN_TIMEOUT_MS = 900_000;

function addTest(folder: string, name: string): void {
  cpSync(join(TESTS, name), folder, { recursive: true });
  cpSync(join(TESTS, 'call.mjs'), join(folder, 'call.mjs'));
  for (const [packageName, target] of Object.entries({ orrery: ROOT, vitest: join(ROOT, 'node_modules/vitest') })) {
    const link = join(folder, 'node_modules', packageName);
    rmSync(link, { recursive: true, force: true });
    symlinkSync(target, link);
  }
}

/** Returns a summary of the run. Throws if the application fails or does not repeat. */
function check(application: Application): string {
  const cwd = install(application);
  addTest(cwd, application.name);
  const options = { cwd, encoding: 'utf8', stdio: 'pipe', timeout: RUN_TIMEOUT_MS } as const;
  const run = (...seeds: string[]): string =>
    execFileSync(process.execPath, [RUN_SEED, ...seeds], options)
      .trim()
      .split('\n')
      .at(-1)!;
  // The second process also shows that a seed leaves nothing behind for the next.
  const [first, second] = [run('1'), run('2', '1')];
  if (first !== second) throw new Error(`seed 1 does not repeat: ${first}, and then ${second}`);
  return first;
}

const command = new Command('npm run tool -- applications')
  .addArgument(new Argument('[names...]', 'default: all').choices(APPLICATIONS.map(({ name }) => name)))
  .parse();
for (const application of APPLICATIONS) {
  if (command.args.length > 0 && !command.args.includes(application.name)) continue;
  try {
    console.log(`${application.name}: passed, ${check(application)}`);
  } catch (error) {
    console.log(`${application.name}: FAILED: ${(error as Error).message}`);
    process.exitCode = 1;
  }
}
