// Runs the kit against a build: all checks, or those whose names start with one of the arguments.
//
//   node checks/compatibility/run.mjs [--accept] BUILD [CHECK...]    # for example: . programs/scheduler stored/0.1.0
//
// With --accept, the programs write their expected output and the lists in programs/released/.
import { execFileSync, spawnSync } from 'node:child_process';
import { cpSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { withServerOf } from './stored/servers.mjs';
import { SETS } from './stored/sets.mjs';
import { SKIPPED_CODE } from './support/databases.mjs';
import { inKit } from './support/files.mjs';
import { buildReleasedClient } from './support/released-client.mjs';
import { clockAt } from './support/time-travel.mjs';
import { Skipped, Workspace } from './support/workspace.mjs';

/** Many checks spend seconds waiting for an election or an old lease, so two cores can serve three. */
const CONCURRENCY = 3;
const PROGRAM_FOLDERS = ['package', 'simulator', 'scheduler'];
/** Such a program runs once with each argument, and must print the same each time. */
const VARIANTS = { 'programs/scheduler/tour': ['embedded', 'remote', 'released'] };
const WITH_RELEASED_CLIENT = ['programs/scheduler/tour/released', 'programs/scheduler/clients'];

const { values: flags, positionals } = parseArgs({ options: { accept: { type: 'boolean' } }, allowPositionals: true });

function requireSuccess({ status, stderr }) {
  if (status === 0) return;
  if (status === SKIPPED_CODE) throw new Skipped(stderr.trim());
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

let releasedClient;
async function runProgram(workspace, name, program, args) {
  if (WITH_RELEASED_CLIENT.includes(name))
    await (releasedClient ??= buildReleasedClient(workspace.path('released-client')));
  const variables = { COMPAT_RECORD: flags.accept ? '1' : '' };
  const ended = await workspace.run([`${program}.mjs`, ...args], workspace.emptyFolder(name), variables);
  requireSuccess(ended);
  const expected = inKit(`${program}.txt`);
  if (flags.accept) return writeFileSync(expected, ended.stdout);
  const labels = ['--label', `${program}.txt`, '--label', 'this build'];
  const diff = spawnSync('diff', ['-U0', ...labels, expected, '-'], { input: ended.stdout, encoding: 'utf8' });
  if (diff.status !== 0)
    throw new Error(`the output differs\n${diff.stdout}${diff.stderr}${ended.stderr.slice(-4000)}`);
}

function checksOf(program) {
  const runs = VARIANTS[program]?.map((variant) => [`${program}/${variant}`, [variant]]) ?? [[program, []]];
  return runs.map(([name, args]) => ({ name, run: (workspace) => runProgram(workspace, name, program, args) }));
}
const programsIn = (folder) =>
  readdirSync(inKit(`programs/${folder}`))
    .filter((file) => file.endsWith('.mjs'))
    .map((file) => `programs/${folder}/${file.slice(0, -'.mjs'.length)}`);

const CHECKS = [
  ...PROGRAM_FOLDERS.flatMap(programsIn).flatMap(checksOf),
  ...SETS.map((set) => ({ name: `stored/${set.name}`, run: (workspace) => openSet(workspace, set) })),
];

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

const [build, ...prefixes] = positionals;
const matches = (prefix) => CHECKS.filter(({ name }) => name.startsWith(prefix));
if (build === undefined || prefixes.some((prefix) => matches(prefix).length === 0)) {
  console.error(
    `usage: run.mjs [--accept] BUILD [CHECK...]\nA CHECK is the start of one of these names:\n  ${CHECKS.map(({ name }) => name).join('\n  ')}`,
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

if (flags.accept) cpSync(workspace.path('programs/released'), inKit('programs/released'), { recursive: true });
if (failed.length === 0) workspace.remove();
else {
  console.log(
    `\nThe data and logs are in ${workspace.path('runs')}. After a fix and a build, run:\n  .ci/compatibility ${failed.join(' ')}`,
  );
  process.exitCode = 1;
}
