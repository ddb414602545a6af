import { execFile } from 'node:child_process';
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { z } from 'zod';
import { UsageError } from '../../terminal/usage-error.js';
import type { TestedBug } from './corpus.js';
import type { ScratchSources } from './scratch-sources.js';

const LIMIT_MS = 180_000;

const testReport = z.object({
  testResults: z.array(
    z.object({ name: z.string(), assertionResults: z.array(z.object({ fullName: z.string(), status: z.string() })) }),
  ),
});
type TestFiles = z.infer<typeof testReport>['testResults'];

export interface TrialResult {
  /**
   * `caught` means that the check fails with the bug and passes without it. `broken` means that it did not run, for
   * example because no test has the expected name. `diverged` means that a replay was inconclusive.
   */
  readonly verdict: 'caught' | 'survived' | 'diverged' | 'hung' | 'broken' | 'fails without it';
  /** The tests or properties that failed. */
  readonly failed: readonly string[];
}

/** Checks that tests catch their bugs. All the tests first run together on the unmodified code. */
export class TestTrials {
  private clean: Promise<TestFiles | undefined> | undefined;

  constructor(
    private readonly scratch: ScratchSources,
    private readonly bugs: readonly TestedBug[],
  ) {
    const missing = bugs.find(({ test }) => !existsSync(join(scratch.root, test)));
    if (missing !== undefined) throw new UsageError(`${missing.test}: no such test file. Update the corpus entry.`);
  }

  async try(bug: TestedBug): Promise<TrialResult> {
    this.clean ??= this.runTests(this.bugs);
    const clean = resultOf(bug, await this.clean);
    if (clean.verdict === 'caught') return { ...clean, verdict: 'fails without it' };
    if (clean.verdict !== 'survived') return clean;
    const remove = await this.scratch.plant(bug);
    return resultOf(bug, await this.runTests([bug]).finally(remove));
  }

  /** Runs the tests that the bugs name. Returns undefined after a timeout. */
  private async runTests(bugs: readonly TestedBug[]): Promise<TestFiles | undefined> {
    const { root } = this.scratch;
    const reportFile = join(root, 'report.json');
    rmSync(reportFile, { force: true });
    const files = new Set(bugs.map(({ test }) => test));
    const names = bugs.map(({ expects }) => RegExp.escape(expects)).join('|');
    const options = [`--testNamePattern=${names}`, '--maxWorkers=1', '--reporter=json', `--outputFile=${reportFile}`];
    const hasFinished = await runVitest(root, ['run', ...files, ...options], files.size * LIMIT_MS);
    if (!hasFinished) return undefined;
    return existsSync(reportFile) ? testReport.parse(JSON.parse(readFileSync(reportFile, 'utf8'))).testResults : [];
  }
}

function resultOf({ test, expects }: TestedBug, files: TestFiles | undefined): TrialResult {
  if (files === undefined) return { verdict: 'hung', failed: [] };
  const results = files
    .filter(({ name }) => name.endsWith(`/${test}`))
    .flatMap(({ assertionResults }) => assertionResults.filter(({ fullName }) => fullName.includes(expects)));
  const failed = results.filter(({ status }) => status === 'failed').map(({ fullName }) => fullName);
  if (failed.length > 0) return { verdict: 'caught', failed };
  return { verdict: results.some(({ status }) => status === 'passed') ? 'survived' : 'broken', failed };
}

/** Returns false if vitest timed out. */
function runVitest(cwd: string, args: readonly string[], timeoutMs: number): Promise<boolean> {
  const entry = join(dirname(createRequire(import.meta.url).resolve('vitest/package.json')), 'vitest.mjs');
  // The test that must catch a mutation may be tagged `long`, so enable such tests.
  const options = {
    cwd,
    timeout: timeoutMs,
    maxBuffer: 1 << 28,
    env: { ...ownEnvironment(), ORRERY_LONG_RUN: 'true' },
  };
  return new Promise((resolve) => {
    execFile(process.execPath, [entry, ...args], options, (error) => resolve(error?.killed !== true));
  });
}

/** Returns the environment without the variables that an enclosing test runner has set. */
function ownEnvironment(): NodeJS.ProcessEnv {
  return Object.fromEntries(
    Object.entries(process.env).filter(
      ([name]) => !name.startsWith('VITEST') && name !== 'TEST' && name !== 'NODE_ENV',
    ),
  );
}
