// A vitest reporter that prints `N passed, N failed` as the last line of a test run. Above it, it lists every failure and
// every file with skipped tests, and repeats the reasons that the tests reported with `console.warn('skipped: …')`.
import { writeSync } from 'node:fs';
import { stripVTControlCharacters } from 'node:util';
import type { Reporter, SerializedError, TestModule, Vitest } from 'vitest/node';

const SLOWEST_FILES = 20;
const ERROR_LENGTH_MAX = 400;
const OMITTED_BY_QUICK_RUN = `npm test runs every unit test, the frozen fingerprints and a sample of the other layers. It omits:
  most simulations and the saved regressions             npx vitest run --project sim
  most tests of nodes, databases, commands and browsers  npx vitest run --project node
  most examples and other tests in their own process     npx vitest run --project isolated
  the static checks                                      npm run check
  the compatibility kit                                  .ci/compatibility
.ci/run runs all of these.
`;

/** Describes each failure on one line, because a CI service may keep only the end of a long log. */
function failureLines(modules: readonly TestModule[], errors: readonly SerializedError[]): readonly string[] {
  const line = (place: string, error: SerializedError | undefined): string => {
    const message = stripVTControlCharacters(error?.message ?? 'it has no result').slice(0, ERROR_LENGTH_MAX);
    return `failed: ${place}: ${message}`.replaceAll(/\s+/g, ' ') + '\n';
  };
  const ofModule = (module: TestModule): readonly string[] => [
    ...[...module.children.allTests()]
      .filter((test) => !['passed', 'skipped'].includes(test.result().state))
      .map((test) => line(`${module.relativeModuleId} > ${test.fullName}`, test.result().errors?.[0])),
    // A module that fails to load and a hook that throws belong to no single test.
    ...[module, ...module.children.allSuites()]
      .flatMap((suite) => suite.errors())
      .map((error) => line(module.relativeModuleId, error)),
  ];
  const unhandled = errors.map((error) => line(`unhandled error in ${error['VITEST_TEST_PATH'] ?? 'vitest'}`, error));
  return [...modules.flatMap(ofModule), ...unhandled];
}

function tallyLine(modules: readonly TestModule[], failed: number): string {
  const count = (state: 'passed' | 'skipped'): number =>
    modules.flatMap((module) => [...module.children.allTests(state)]).length;
  const skipped = count('skipped');
  return `${count('passed')} passed, ${failed} failed${skipped > 0 ? `, ${skipped} skipped` : ''}`;
}

/** Lists the test files that did not finish. Vitest does not report them when a worker process dies. */
function unfinishedLines(modules: readonly TestModule[]): string {
  const unfinished = modules.filter((module) => ['pending', 'queued'].includes(module.state()));
  return unfinished.map(({ relativeModuleId }) => `did not finish: ${relativeModuleId}\n`).join('');
}

/** Lists the skipped tests by file, whether or not they gave a reason. The tests tagged `long` share one line. */
function skippedLines(modules: readonly TestModule[]): readonly string[] {
  return modules.flatMap((module) => {
    const skipped = [...module.children.allTests('skipped')];
    const count = skipped.filter(
      ({ tags }) => !tags.includes('long') || process.env['ORRERY_LONG_RUN'] === 'true',
    ).length;
    return [
      ...(count > 0 ? [`skipped: ${module.relativeModuleId}: ${count} ${count === 1 ? 'test' : 'tests'}\n`] : []),
      ...(count < skipped.length ? ['skipped: the tests tagged `long`, which `npm run test:long` runs\n'] : []),
    ];
  });
}

/** `.ci/run` merges these lines from its parts. */
function slowestLines(modules: readonly TestModule[]): string {
  const secondsOf = (module: TestModule): number =>
    Math.round((module.diagnostic().collectDuration + module.diagnostic().duration) / 1000);
  const slowest = modules.toSorted((a, b) => secondsOf(b) - secondsOf(a)).slice(0, SLOWEST_FILES);
  return slowest.map((module) => `slow: ${secondsOf(module)} s ${module.relativeModuleId}\n`).join('');
}

export default class TallyReporter implements Reporter {
  readonly #skips = new Set<string>();
  readonly #isQuick: boolean;
  #isFilteredByName = false;

  constructor({ isQuick = false } = {}) {
    this.#isQuick = isQuick;
  }

  onInit({ config }: Vitest): void {
    this.#isFilteredByName = config.testNamePattern !== undefined;
  }

  onUserConsoleLog({ content }: { readonly content: string }): void {
    for (const [, reason] of content.matchAll(/^skipped: (.*)/gim)) this.#skips.add(`skipped: ${reason}\n`);
  }

  onTestRunEnd(modules: readonly TestModule[], errors: readonly SerializedError[]): void {
    if (!this.#isFilteredByName) for (const line of skippedLines(modules)) this.#skips.add(line);
    const failures = failureLines(modules, errors);
    const lines = [
      process.env['CI'] ? slowestLines(modules) : '',
      this.#isQuick ? OMITTED_BY_QUICK_RUN : '',
      ...[...this.#skips].sort(),
      unfinishedLines(modules),
      ...failures,
      tallyLine(modules, failures.length),
    ].join('');
    // Print the totals at exit, because vitest and other reporters keep printing until then.
    process.once('exit', () => writeSync(1, `\n${lines}\n`));
  }
}
