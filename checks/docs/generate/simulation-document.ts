// Regenerates the listings and the command output in the simulation guides. The commands run in a temporary project
// that has Orrery installed.
import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

const COUNTER = 'examples/01-counter';
const TRANSFERS = 'examples/02-transfers';

/**
 * The commands in each guide need some files. Those files come from an example folder, or from the listings in another
 * guide.
 */
const PAGES = Object.freeze({
  'README.md': [],
  'docs/getting-started/express-race.md': [],
  'docs/getting-started/simulation.md': [COUNTER],
  'docs/simulation/actors.md': [],
  'docs/simulation/scenarios.md': ['docs/simulation/actors.md'],
  'docs/simulation/properties.md': [],
  'docs/simulation/workloads.md': [],
  'docs/simulation/hunting.md': [],
  'docs/simulation/testing-servers.md': [],
  'docs/simulation/races.md': [],
  'docs/simulation/fault-plans.md': [TRANSFERS],
  'docs/simulation/debugging.md': [TRANSFERS],
  'docs/simulation/checking.md': [],
});
export type SimulationPage = keyof typeof PAGES;
export const SIMULATION_PAGES = Object.freeze(Object.keys(PAGES) as SimulationPage[]);

const COMMAND = 'node_modules/.bin/orrery';
const TIMEOUT_MS = 120_000;
/** A command followed by its output. */
const COMMAND_BLOCK = /```text\n\$ npx orrery ([^\n]+)\n[^]*?```/g;
/**
 * Matches a listing of an example file. A TypeScript listing names the file in its first line. A JSON listing names the
 * file in a comment above the block.
 */
const LISTING = /(```ts\n\/\/ (examples\/\S+)\n|<!-- example: (\S+) -->\n\n```json\n)[^]*?```/g;
/** Matches a listing of a file that exists only on the page, not in the repository. */
const PAGE_FILE = /<!-- file: (\S+) -->\n\n```\w+\n([^]*?)```/g;

/** Returns the page with current listings and command output. */
export function simulationPage(root: string, path: SimulationPage): string {
  const page = readFileSync(join(root, path), 'utf8').replaceAll(
    LISTING,
    (_, opening: string, source?: string, json?: string) =>
      `${opening}${readFileSync(join(root, source ?? json!), 'utf8')}\`\`\``,
  );
  return inProject(root, [...PAGES[path], path], (folder) => withOutputs(page, (args) => runOrrery(folder, args)));
}

/**
 * Creates a temporary project and passes its folder to `use`. `sources` names the example folders and pages whose files
 * are copied into the project.
 */
export function inProject<T>(root: string, sources: readonly string[], use: (folder: string) => T): T {
  const folder = mkdtempSync(join(tmpdir(), 'orrery-tutorial-'));
  try {
    for (const source of sources) {
      if (!source.endsWith('.md')) cpSync(join(root, source), folder, { recursive: true });
      else {
        const files = readFileSync(join(root, source), 'utf8').matchAll(PAGE_FILE);
        for (const [, name, content] of files) writeFileSync(join(folder, name!), content!);
      }
    }
    writeFileSync(join(folder, 'package.json'), '{ "type": "module" }');
    mkdirSync(join(folder, 'node_modules/.bin'), { recursive: true });
    symlinkSync(root, join(folder, 'node_modules/orrery'), 'dir');
    symlinkSync(join(root, 'dist/cli/main.js'), join(folder, COMMAND));
    return use(folder);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

/**
 * Runs the page's commands in order and inserts their output. When `orrery hunt` reports a failing seed, the artifact
 * file names on the page are updated to that seed.
 */
export function withOutputs(page: string, runCommand: (args: readonly string[]) => string): string {
  let text = page;
  const count = [...page.matchAll(COMMAND_BLOCK)].length;
  for (let index = 0; index < count; index++) {
    const [block, command] = [...text.matchAll(COMMAND_BLOCK)][index]!;
    const printed = withoutTimes(runCommand(command!.split(' '))).trimEnd();
    text = text.replace(block, () => `\`\`\`text\n$ npx orrery ${command}\n${printed}\n\`\`\``);
    const [, scenario, seed] = /^([\w-]+): seed (\d+) failed/m.exec(printed) ?? [];
    if (scenario !== undefined) text = text.replaceAll(new RegExp(`${scenario}-\\d+`, 'g'), `${scenario}-${seed}`);
  }
  return text;
}

/** Replaces elapsed times and speeds, which vary between runs, with `…`. */
export function withoutTimes(printed: string): string {
  return printed
    .replaceAll(/ simulated in [^\n]+? on (\d+ workers?), [^\n]+ simulated s\/s/g, ' simulated in … on $1')
    .replaceAll(/( in [\d,]+ runs), [\d.,]+ (?:ms|s):/g, '$1, …:')
    .replaceAll(/(\tillegal(?:\t[\d,]+){4}\t)[\d.,]+ (?:ms|s)/g, '$1…')
    .replaceAll(/( illegal, in )[\d.,]+ (?:ms|s)/g, '$1…')
    .replaceAll(/\t[\d.,]+ (?:ms|s)\t(no longer fails|reproduces)/g, '\t…\t$1');
}

function runOrrery(folder: string, args: readonly string[]): string {
  const env = { ...process.env, NO_COLOR: '1' };
  const options = { cwd: folder, encoding: 'utf8' as const, timeout: TIMEOUT_MS, env };
  const { stdout, stderr, status } = spawnSync(process.execPath, [join(folder, COMMAND), ...args], options);
  if (status === 0 || status === 1) return stdout;
  throw new Error(`orrery ${args.join(' ')} exited with code ${String(status)}:\n${stdout}${stderr}`);
}
