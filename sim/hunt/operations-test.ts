import type { OperationsDefinition } from '../races/operations/definition.js';
import { printable } from '../races/operations/report/finding.js';
import { reportLines } from '../races/operations/report/report.js';
import { operationsScenario } from '../races/operations/scenario.js';
import { OperationSearch } from '../races/operations/search.js';
import type { TestPlace } from '../process/inline-client/servers-scenario.js';
import { progressPrinter } from './servers-test.js';
import type { FailedTest } from './test-artifact.js';

/** The search stops before the test's timeout, which would discard the report. */
const SHARE_OF_TIMEOUT = 0.95;
const ESTIMATE_FROM_SHARE = 0.1;

/**
 * Runs a `simulateServers` test that has operations.
 * @param keep Saves an artifact, and returns the lines that say how to open it.
 */
export async function testOperations(
  place: TestPlace,
  definition: OperationsDefinition,
  timeoutMs: number,
  keep: (failed: FailedTest) => Promise<readonly string[]>,
): Promise<{ readonly hasPassed: boolean; readonly report: string }> {
  const scenario = operationsScenario(place, definition);
  const showProgress = progressPrinter(scenario.name);
  const startMs = performance.now();
  const deadlineMs = startMs + (timeoutMs || Infinity) * SHARE_OF_TIMEOUT;
  let timeout: Error | undefined;
  const search = new OperationSearch(scenario, definition, {
    announce: (line) => process.stderr.write(`${scenario.name}: ${printable(line)}\n`),
    onProgress(status, shareDone) {
      if (performance.now() > deadlineMs)
        throw (timeout = new Error(`The test ran out of time at ${status}. Raise timeoutMs, which is ${timeoutMs}.`));
      const leftMs = ((performance.now() - startMs) * (1 - shareDone)) / shareDone;
      showProgress(
        shareDone < ESTIMATE_FROM_SHARE ? status : `${status}, about ${Math.ceil(leftMs / 60_000)} min left`,
      );
    },
    keep(finding, result, cause) {
      const failure = { result, escapes: [] };
      return keep({
        ...place,
        scenario,
        failure,
        finding,
        cause,
        reference: undefined,
        shrunk: undefined,
        isGuarded: true,
      });
    },
  });
  await search.run().catch((error: unknown) => {
    if (error !== timeout) throw error;
  });
  const hasFailures = search.gaps.size > 0 || search.findings.length > 0;
  const problem =
    timeout?.message ??
    (hasFailures || (search.tested.size > 0 && search.coverage.size > 0) ? undefined : 'No operation tested anything.');
  return {
    hasPassed: !hasFailures && problem === undefined,
    report: [problem ?? [], reportLines(search)].flat().join('\n'),
  };
}
