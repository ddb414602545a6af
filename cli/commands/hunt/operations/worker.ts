// A thread that runs some checks of a test with `operations`, and posts their result.
import { parentPort, workerData } from 'node:worker_threads';
import { searchOperations } from '../../../../sim/hunt/operations-test.js';
import type { OperationsTest } from '../../../../sim/loading/operations-test.js';
import type { Selection } from '../../../../sim/races/operations/selection.js';
import { describeArtifact } from '../../../../testing/test-report.js';
import { loadOperations } from './load-operations.js';

export interface SearchOrder extends Selection {
  readonly test: OperationsTest;
  readonly out: string;
  /** Entries for `accept`, in addition to the test's own. */
  readonly accept: readonly string[];
  /** The search stops once its first element is 1. A message would wait while the thread is busy. */
  readonly stop: Int32Array;
}

const { test, out, accept, stop, ...selection } = workerData as SearchOrder;
const definition = await loadOperations(test);
const result = await searchOperations(
  test.place,
  { ...definition, accept: [...(definition.accept ?? []), ...accept] },
  { ...selection, keep: (failed) => describeArtifact(failed, out), shouldStop: () => Atomics.load(stop, 0) === 1 },
);
parentPort?.postMessage(result);
// The test file may have left a timer or a socket open.
process.exit();
