import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';

const FILES = {
  'hook.test.js': `describe('suite', () => { beforeAll(() => { throw new Error('no server'); }); test('a', () => {}); });`,
  'load.test.js': `throw new Error('no module');`,
  'tests.test.js': `
    test('passes', () => {});
    test('leaks', () => { Promise.reject(new Error('late')); return new Promise((done) => setTimeout(done, 1)); });
    describe('suite', () => { test('fails', () => { throw new Error('two\\nlines'); }); });`,
};

test('a test run ends with one line for each failure, and the totals', () => {
  const folder = mkdtempSync(join(tmpdir(), 'orrery-tally-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  for (const [name, source] of Object.entries(FILES)) writeFileSync(join(folder, name), source);
  const options = ['--globals', '--maxWorkers=1', '--reporter', resolve('checks/vitest/tally.ts')];
  const { stdout } = spawnSync(process.execPath, [resolve('node_modules/vitest/vitest.mjs'), 'run', ...options], {
    cwd: folder,
    encoding: 'utf8',
  });
  expect(stdout.match(/^failed: .*/gm)?.sort()).toEqual([
    'failed: hook.test.js: no server',
    'failed: load.test.js: no module',
    'failed: tests.test.js > suite > fails: two lines',
    expect.stringMatching(/^failed: unhandled error in .*tests\.test\.js: late$/),
  ]);
  expect(stdout).toMatch(/\n2 passed, 4 failed, 1 skipped\n$/);
});
