// A vitest reporter that prints `N passed, N failed` as the last line of a test run. Above it, it repeats what the
// tests reported with `console.warn('skipped: …')`.
import { writeSync } from 'node:fs';
import type { Reporter, SerializedError, TestModule } from 'vitest/node';

function tallyLine(modules: readonly TestModule[], errors: readonly SerializedError[]): string {
  let passed = 0;
  let failed = errors.length;
  let skipped = 0;
  for (const module of modules) {
    for (const test of module.children.allTests()) {
      const state = test.result().state;
      if (state === 'passed') passed += 1;
      else if (state === 'skipped') skipped += 1;
      else failed += 1;
    }
    // Also count modules that failed to load and hooks that threw, although they belong to no single test.
    failed += module.errors().length;
    for (const suite of module.children.allSuites()) failed += suite.errors().length;
  }
  return `${passed} passed, ${failed} failed${skipped > 0 ? `, ${skipped} skipped` : ''}`;
}

/** Lists the test files that did not finish. Vitest does not report them when a worker process dies. */
function unfinishedLines(modules: readonly TestModule[]): string {
  const unfinished = modules.filter((module) => ['pending', 'queued'].includes(module.state()));
  return unfinished.map(({ relativeModuleId }) => `did not finish: ${relativeModuleId}\n`).join('');
}

export default class TallyReporter implements Reporter {
  readonly #skips = new Set<string>();

  onUserConsoleLog({ content }: { readonly content: string }): void {
    for (const [, reason] of content.matchAll(/^skipped: (.*)/gim)) this.#skips.add(`skipped: ${reason}\n`);
  }

  onTestRunEnd(modules: readonly TestModule[], errors: readonly SerializedError[]): void {
    const lines = [...this.#skips].sort().join('') + unfinishedLines(modules) + tallyLine(modules, errors);
    // Print the totals at exit, because vitest and other reporters keep printing until then.
    process.once('exit', () => writeSync(1, `\n${lines}\n`));
  }
}
