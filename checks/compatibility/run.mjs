// Runs the kit against a build: all checks, or those whose names start with one of the arguments.
//
//   node checks/compatibility/run.mjs BUILD [CHECK...]    # for example: . programs/tasks stored/0.1.0
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { withServerOf } from './stored/servers.mjs';
import { SETS } from './stored/sets.mjs';
import { clockAt } from './support/time-travel.mjs';
import { Skipped, Workspace } from './support/workspace.mjs';

const CONCURRENCY = 2;

function requireSuccess({ status, stderr }) {
  if (status === 0) return;
  const lines = stderr.split('\n').filter((line) => line !== '' && !line.startsWith('    at node:'));
  throw new Error([`exit code ${status}`, ...lines.slice(-30).map((line) => line.slice(0, 400))].join('\n  '));
}

async function openSet(workspace, { name, kind, application }) {
  const parent = workspace.emptyFolder(name);
  execFileSync('tar', ['-xmzf', workspace.path(`stored/${name}.tar.gz`), '--no-same-owner', '-C', parent]);
  const folder = join(parent, kind);
  const { time, command } = application.open(kind);
  requireSuccess(
    await withServerOf(kind, folder, (variables) => workspace.run(command, folder, { ...variables, ...clockAt(time) })),
  );
}

const CHECKS = SETS.map((set) => ({ name: `stored/${set.name}`, run: (workspace) => openSet(workspace, set) }));

/** Runs a check and prints its verdict. Returns false if it failed. */
async function passes(workspace, { name, run }, failureWord) {
  const startMs = performance.now();
  try {
    await run(workspace);
    console.log(`compatibility: ${name} passed in ${Math.round((performance.now() - startMs) / 1000)} s`);
    return true;
  } catch (error) {
    const isSkipped = error instanceof Skipped;
    console.log(
      isSkipped
        ? `skipped: ${name}, because ${error.message}`
        : `compatibility: ${name} ${failureWord}: ${error.message}`,
    );
    return isSkipped;
  }
}

const [build, ...prefixes] = process.argv.slice(2);
const matches = (prefix) => CHECKS.filter(({ name }) => name.startsWith(prefix));
if (build === undefined || prefixes.some((prefix) => matches(prefix).length === 0)) {
  console.error(
    `usage: run.mjs BUILD [CHECK...]\nA CHECK is the start of one of these names:\n  ${CHECKS.map(({ name }) => name).join('\n  ')}`,
  );
  process.exit(2);
}
const waiting = prefixes.length === 0 ? [...CHECKS] : [...new Set(prefixes.flatMap(matches))];
const workspace = new Workspace(build);

// A check that fails is repeated alone. An incompatibility fails again, but a port that another process took does not.
const doubtful = [];
async function lane() {
  while (waiting.length > 0) {
    const check = waiting.shift();
    if (!(await passes(workspace, check, 'will be repeated'))) doubtful.push(check);
  }
}
await Promise.all(Array.from({ length: CONCURRENCY }, lane));
const failed = [];
for (const check of doubtful) if (!(await passes(workspace, check, 'FAILED'))) failed.push(check.name);

if (failed.length === 0) workspace.remove();
else {
  console.log(
    `\nThe data and logs are in ${workspace.path('runs')}. After a fix and a build, run:\n  .ci/compatibility ${failed.join(' ')}`,
  );
  process.exitCode = 1;
}
