// Runs `.ci/run` with stand-ins for npm and for the scripts that it calls.
import { spawnSync } from 'node:child_process';
import { cpSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { parse } from 'yaml';

/** @param cases Branches of a shell's `case` over the command line, which replace the usual behaviour. */
function run(cases = '', ...parts: string[]) {
  const folder = mkdtempSync(join(tmpdir(), 'orrery ci '));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  for (const file of ['.ci/run', 'package.json']) cpSync(file, join(folder, file));
  const standIn = `#!/bin/sh
    echo "\${0##*/} $*" >>calls
    case "\${0##*/} $*" in
      ${cases}
      'npm test'*) printf 'slow: 9 s a\\nskipped: b\\n100 passed, 0 failed, 2 skipped\\n' ;;
      *'project node'*) printf '7 passed, 7 failed\\nslow: 10 s c\\nskipped: b\\n20 passed, 0 failed\\n' ;;
      *'project sim'*) echo '3 passed, 0 failed, 1 skipped' ;;
      compatibility*) echo 'skipped: a kit' >&2 ;;
    esac`;
  for (const name of ['npm', 'install-programs', 'fresh-seeds', 'compatibility'])
    writeFileSync(join(folder, '.ci', name), standIn, { mode: 0o755 });
  writeFileSync(join(folder, 'calls'), '');
  symlinkSync(folder, join(folder, 'link'));
  const env = { ...process.env, PATH: `${folder}/.ci:${process.env['PATH']}` };
  const { status, stdout } = spawnSync(join(folder, 'link/.ci/run'), parts, { env, encoding: 'utf8' });
  const calls = readFileSync(join(folder, 'calls'), 'utf8').match(/.+/g) ?? [];
  return { status, stdout, calls, lastLine: stdout.trimEnd().split('\n').at(-1) };
}

describe.skipIf(process.platform === 'win32')('.ci/run', () => {
  test('runs each part once, and ends with the slowest files, the skips and the totals', () => {
    const { status, stdout, calls } = run();
    expect([status, calls.length, new Set(calls).size]).toEqual([0, 10, 10]);
    expect(stdout).toContain('\nslow: 10 s c\nslow: 9 s a\nskipped: a kit\nskipped: b\ncheck passed');
    expect(stdout).toMatch(/\n3 skipped\n123 passed, 0 failed\n$/);
  });

  test.each([
    [`*'project sim'*) echo '1 passed, 2 failed'; exit 1 ;;`, '121 passed, 2 failed'],
    [`*'project sim'*) echo '3 passed, 0 failed'; exit 1 ;;`, '123 passed, 1 failed'],
    [`*'project node'*) kill -9 $$ ;;`, '103 passed, 1 failed'],
    [`'npm test'*) ;;`, '23 passed, 1 failed'],
    [`compatibility* | 'npm run'* | 'npm pack'*) exit 1 ;;`, '123 passed, 4 failed'],
    [`'npm ci'*) exit 1 ;;`, '0 passed, 9 failed'],
  ])('fails with %s', (cases, lastLine) => {
    expect(run(cases)).toMatchObject({ status: 1, lastLine });
  });

  test('names the failed tests in its closing list', () => {
    const { stdout } = run(`*'project node'*) printf 'failed: a > b: c\\n1 passed, 1 failed\\n'; exit 1 ;;`);
    expect(stdout).toContain('\nskipped: b\nfailed: a > b: c\ncheck passed');
  });

  test('rejects an unknown part before it runs anything', () => {
    expect(run('', 'quick', 'real=x')).toMatchObject({ status: 2, calls: [] });
  });

  test("the workflow's jobs together run every check once", () => {
    const checksOf = (...parts: string[]) =>
      run('', ...parts).calls.filter((call) => !/install|npm ci|npm pack/.test(call));
    const jobs: string[] = parse(readFileSync('.github/workflows/ci.yml', 'utf8')).jobs.test.strategy.matrix.parts;
    const sharded = checksOf().flatMap((call) => [1, 2, 3].map((index) => call.replace('1/1', `${index}/3`)));
    expect(jobs.flatMap((job) => checksOf(...job.split(' '))).sort()).toEqual([...new Set(sharded)].sort());
  });
});
