import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { expect, test } from 'vitest';
import { hasDatabases } from '../../sim/database/database.fixture.js';
import { writeProject } from '../../sim/process/simulate.fixture.js';

const read = (name: string): string => readFileSync(new URL(name, import.meta.url), 'utf8');

test.skipIf(!hasDatabases)('cart.spec.ts prints the report of the guide, and its artifact replays', () => {
  const cwd = writeProject(
    Object.fromEntries(['server.ts', 'bank.ts', 'cart.spec.ts'].map((name) => [name, read(name)])),
  );
  const run = (program: string, ...args: string[]): string =>
    spawnSync(process.execPath, [resolve(program), ...args], { cwd, encoding: 'utf8', timeout: 300_000 }).stdout;
  run('node_modules/vitest/vitest.mjs', 'run', '--reporter=json', '--outputFile=report.json');
  const { testResults } = JSON.parse(readFileSync(resolve(cwd, 'report.json'), 'utf8'));
  const [report] = testResults[0].assertionResults[0].failureMessages;
  const shown = /```text\n([^]*?)\n```/.exec(read('../../docs/simulation/races.md'))![1]!;
  for (const part of shown.split(/\n *…\n/)) expect(report).toContain(part);
  expect(run('dist/cli/main.js', 'replay', /orrery-out\S+/.exec(report)![0])).toContain(
    'addItem + checkOut: no serial order',
  );
});
