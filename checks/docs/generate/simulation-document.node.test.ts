import { spawnSync } from 'node:child_process';
import { readdirSync, readFileSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { describe, expect, it } from 'vitest';
import {
  inProject,
  SIMULATION_PAGES,
  simulationPage,
  withOutputs,
  withoutTimes,
  type SimulationPage,
} from './simulation-document.js';

const root = fileURLToPath(new URL('../../..', import.meta.url));
const read = (path: string): string => readFileSync(join(root, path), 'utf8');

/** Each page discusses parts of its command output. These patterns check that the output still contains those parts. */
const DESCRIBED_OUTPUT: Record<SimulationPage, readonly RegExp[]> = {
  'README.md': [],
  'docs/getting-started/express-race.md': [],
  'docs/getting-started/simulation.md': [
    /stalled-disk on n1[^]*askTimedOut[^]*! n1\/counter receives/,
    /\nok counting: 200 seeds/,
  ],
  'docs/simulation/actors.md': [],
  'docs/simulation/scenarios.md': [/\nok detection: 100 seeds/],
  'docs/simulation/properties.md': [/\n {2}linearizable at step c1:\d+/],
  'docs/simulation/workloads.md': [],
  'docs/simulation/hunting.md': [],
  'docs/simulation/testing-servers.md': [],
  'docs/simulation/races.md': [],
  'docs/simulation/fault-plans.md': [/\nviolated: movedOnce/],
  'docs/simulation/debugging.md': [
    /decided\.(\w+): nothing -> done[^]*observes node-crashed[^]*! [^]*decided\.\1: nothing -> done/,
    /Without \S+-latency, the run does not fail/,
    /The failure is almost certain after carol:1/,
  ],
  'docs/simulation/checking.md': [/history\.jsonl\tillegal/, /skew\.jsonl\tillegal.*G-single/],
};

describe.each(SIMULATION_PAGES)('%s', (path) => {
  const page = read(path);

  it('shows the current listings and command output (`npm run docs` regenerates them)', () => {
    expect(page).toBe(simulationPage(root, path));
    for (const pattern of DESCRIBED_OUTPUT[path]) expect(page).toMatch(pattern);
  });

  it('has only TypeScript that is copied from an example or is type-checked', () => {
    const excerpts = page.matchAll(/```ts\n\/\/ (\S+) \(excerpt\)\n([^]*?)```/g);
    for (const [, file, code] of excerpts) expect(read(file!)).toContain(code);
    expect(page).not.toMatch(/(?<!<!-- file: \S+ -->\n\n)```ts\n(?!\/\/ examples\/)/);
  });
});

it('the files that the pages define compile', () => {
  const { stdout, status } = inProject(root, ['examples/01-counter', ...SIMULATION_PAGES], (folder) => {
    for (const name of ['@types', 'fast-check'])
      symlinkSync(join(root, 'node_modules', name), join(folder, 'node_modules', name), 'dir');
    const files = readdirSync(folder).filter((name) => name.endsWith('.ts'));
    const compiler = join(root, 'node_modules/@typescript/native/bin/tsc');
    const options = '--ignoreConfig --noEmit --strict --skipLibCheck --target es2025 --module nodenext'.split(' ');
    return spawnSync(process.execPath, [compiler, ...options, ...files], { cwd: folder, encoding: 'utf8' });
  });
  expect(stdout).toBe('');
  expect(status).toBe(0);
});

describe('the generator', () => {
  it('inserts the output of each command, and uses the failing seed in later commands', () => {
    const commands: string[] = [];
    const runCommand = (args: readonly string[]): string => {
      commands.push(args.join(' '));
      return args[0] === 'hunt' ? 'bank: seed 77 failed\n' : 'done in 12 runs, 1.0 s: small\n';
    };
    const page = withOutputs(
      '```text\n$ npx orrery hunt x\nold\n```\n```text\n$ npx orrery minimise bank-3.json\n\n```\n',
      runCommand,
    );
    expect(commands).toEqual(['hunt x', 'minimise bank-77.json']);
    expect(page).toContain('$ npx orrery hunt x\nbank: seed 77 failed\n```');
    expect(page).toContain('done in 12 runs, …: small\n```');
  });

  it('masks elapsed times but not simulated times', () => {
    const line = 'ok x: 9 seeds, 3 steps, 2 min simulated in 1.7 s on 1 worker, 18.4 seeds/s, 109 simulated s/s';
    expect(withoutTimes(line)).toBe('ok x: 9 seeds, 3 steps, 2 min simulated in … on 1 worker');
    expect(withoutTimes('3010.596\tteller:76\tstep (took 2.679 ms)')).toBe('3010.596\tteller:76\tstep (took 2.679 ms)');
  });
});
