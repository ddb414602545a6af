import type { OperationsDefinition } from '../races/operations/definition.js';
import { printable } from '../races/operations/report/finding.js';
import { reportLines } from '../races/operations/report/report.js';
import { hasPassed, type SearchResult } from '../races/operations/report/result.js';
import { operationsScenario } from '../races/operations/scenario.js';
import { OperationSearch } from '../races/operations/search.js';
import type { Selection } from '../races/operations/selection.js';
import type { TestPlace } from '../process/inline-client/servers-scenario.js';
import { progressPrinter } from './servers-test.js';
import type { FailedTest } from './test-artifact.js';

/** The search stops before the test's timeout, which would discard the report. */
const SHARE_OF_TIMEOUT = 0.95;
const ESTIMATE_FROM_SHARE = 0.1;

/** Saves an artifact, and returns the lines that say how to open it. */
type Keep = (failed: FailedTest) => Promise<readonly string[]>;

interface SearchOptions extends Selection {
  readonly keep: Keep;
  /** Called before each trial. */
  readonly shouldStop: () => boolean;
}

/** Runs the selected checks of a test that has operations, and prints its progress to stderr. */
export function searchOperations(
  place: TestPlace,
  definition: OperationsDefinition,
  { keep, shouldStop, ...selection }: SearchOptions,
): Promise<SearchResult> {
  const scenario = operationsScenario(place, definition);
  const showProgress = progressPrinter(scenario.name);
  const startMs = performance.now();
  return new OperationSearch(scenario, definition, {
    selection,
    shouldStop,
    announce: (line) => process.stderr.write(`${scenario.name}: ${printable(line)}\n`),
    onProgress(status, shareDone) {
      const leftMs = ((performance.now() - startMs) * (1 - shareDone)) / shareDone;
      showProgress(
        shareDone < ESTIMATE_FROM_SHARE ? status : `${status}, about ${Math.ceil(leftMs / 60_000)} min left`,
      );
    },
    keep(finding, result, cause) {
      const failure = { result, escapes: [] };
      const unused = { reference: undefined, shrunk: undefined };
      return keep({ ...place, ...unused, scenario, failure, finding, cause, isGuarded: true });
    },
  }).run();
}

/** Runs a `simulateServers` test that has operations. */
export async function testOperations(
  place: TestPlace,
  definition: OperationsDefinition,
  timeoutMs: number,
  keep: Keep,
): Promise<{ readonly hasPassed: boolean; readonly report: string; readonly result: SearchResult }> {
  const deadlineMs = performance.now() + (timeoutMs || Infinity) * SHARE_OF_TIMEOUT;
  const result = await searchOperations(place, definition, { keep, shouldStop: () => performance.now() > deadlineMs });
  const { stoppedAt } = result;
  const timeout = stoppedAt && `The test ran out of time at ${stoppedAt}. Raise timeoutMs, which is ${timeoutMs}.`;
  return { hasPassed: hasPassed(result), report: [timeout ?? [], reportLines(result)].flat().join('\n'), result };
}
