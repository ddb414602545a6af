import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { explore } from 'orrery/hunt';
import { simulate } from 'orrery/vitest';
import { expect, test } from 'vitest';
import { sized } from '../../test-support/long-run.fixture.js';
import { writeProject } from '../../sim/process/simulate.fixture.js';
import fixed from './scenario-fixed.js';
import buggy from './scenario.js';

const read = (name: string): string => readFileSync(new URL(name, import.meta.url), 'utf8');

/** Seeds depend on the Node version, because a process runs Node's own HTTP code. */
const normalised = (text: string): string => text.replaceAll(/(seed |once-)\d+/g, '$1N').replaceAll(/ +/g, ' ');

test('seats.spec.ts fails as the tutorial shows, and its artifact can be explained', () => {
  const cwd = writeProject({ 'server.ts': read('server.ts'), 'seats.spec.ts': read('seats.spec.ts') });
  const run = (program: string, ...args: string[]): string =>
    spawnSync(process.execPath, [resolve(program), ...args], { cwd, encoding: 'utf8', timeout: 300_000 }).stdout;
  run('node_modules/vitest/vitest.mjs', 'run', '--reporter=json', '--outputFile=report.json');
  const report = JSON.parse(readFileSync(resolve(cwd, 'report.json'), 'utf8'));
  const [failure] = report.testResults[0].assertionResults[0].failureMessages;

  const excerpt = /```text\n([^]*?)```/.exec(read('../../docs/getting-started/express-race.md'))![1];
  let rest = normalised(failure);
  for (const part of normalised(excerpt).split(/\s*[…\n]\s*/)) {
    expect(rest).toContain(part);
    rest = rest.slice(rest.indexOf(part) + part.length);
  }
  const explained = run('dist/cli/main.js', 'explain', /orrery explain (\S+)/.exec(failure)![1]);
  expect(explained).toMatch(/Cause: a race\. B ran while A[^]*server\.ts:9 +if \(booked\.has/);
});

test('the buggy server sells a seat twice', async () => {
  const { failure } = await explore(buggy);
  expect(failure?.result.violations[0]?.message).toContain("'201,201' == '201,409'");
});

simulate('the fixed server sells a seat once', fixed, { seeds: sized(5, 200) });
