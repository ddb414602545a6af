// `orrery hunt` for a test that has operations instead of seeds. Its checks are shared among shards and threads.
import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import type { NonEmpty } from '../../../../runtime/collections/lists.js';
import { hashBuild } from '../../../../sim/artifact/build-hash.js';
import { parseShard } from '../../../../sim/hunt/shard.js';
import type { OperationsTest } from '../../../../sim/loading/operations-test.js';
import { readOperations } from '../../../../sim/races/operations/definition.js';
import { mergeResults, type SearchResult } from '../../../../sim/races/operations/report/result.js';
import { operationsScenario } from '../../../../sim/races/operations/scenario.js';
import { operationsIn } from '../../../../sim/races/operations/outcome/check-names.js';
import { possibleChecks, select } from '../../../../sim/races/operations/selection.js';
import { interruptible } from '../../../../terminal/interruptible.js';
import type { Output } from '../../../../terminal/output.js';
import { UsageError } from '../../../../terminal/usage-error.js';
import { OutputFiles } from '../../../files/output-files.js';
import { defaultWorkers, type HuntFlags } from '../flags.js';
import { loadOperations } from './load-operations.js';
import { reportOperations, requireOperationsOptions } from './report.js';
import type { SearchOrder } from './worker.js';

const OPTIONS = [
  '--workers',
  '--json',
  '--out',
  '--shard',
  '--only',
  '--accept',
  '--time-budget',
  '--fail-on-warnings',
];
/** Each thread first runs every operation alone, which pays only if it then gets this many pairs. */
const PAIRS_PER_WORKER = 10;

/**
 * @param text The argument that selects the test.
 * @returns The exit code.
 */
export async function huntOperations(
  text: string,
  test: OperationsTest,
  flags: HuntFlags,
  output: Output,
): Promise<number> {
  const { only, accept = [], out, timeBudget } = flags;
  requireOperationsOptions(flags, OPTIONS);
  const operations = await validOperations(text, test);
  const named = select(possibleChecks(operations), { only });
  if (named.length === 0)
    throw new UsageError(
      `--only ${only}: expected a name such as "A", "A + B" or "A interrupted"; the operations are ${operations.join(', ')}`,
    );
  const shard = flags.shard === undefined ? undefined : parseShard(flags.shard);
  const pairs = Math.max(1, named.filter((name) => operationsIn(name).length === 2).length / (shard?.of ?? 1));
  const workers = Math.ceil(
    Math.min(pairs, flags.workers ?? Math.min(defaultWorkers(false), pairs / PAIRS_PER_WORKER)),
  );
  return interruptible(async (signal) => {
    const stop = new Int32Array(new SharedArrayBuffer(4));
    const stopAll = (): void => void Atomics.store(stop, 0, 1);
    signal.addEventListener('abort', stopAll);
    const timer = timeBudget === undefined ? undefined : setTimeout(stopAll, timeBudget);
    const searches = Array.from({ length: workers }, (_, at) => {
      const shares = [...(shard === undefined ? [] : [shard]), { index: at + 1, of: workers }];
      return searchInThread({ test, out, accept, stop, only, shares });
    });
    const results = await Promise.all(searches).finally(() => (stopAll(), clearTimeout(timer)));
    const frame = {
      schemaVersion: 1,
      test: text,
      name: test.place.test,
      hash: test.hash,
      build: hashBuild(),
      shard,
      only,
    } as const;
    const document = { ...frame, ...mergeResults(results as NonEmpty<SearchResult>) };
    return reportOperations(document, flags, { output, files: new OutputFiles(output) }, signal.aborted);
  });
}

/** Returns the names of the operations. */
async function validOperations(text: string, test: OperationsTest): Promise<readonly string[]> {
  const definition = await loadOperations(test);
  try {
    const operations = readOperations(definition);
    operationsScenario(test.place, definition);
    return operations.map(({ name }) => name);
  } catch (error) {
    throw error instanceof TypeError ? new UsageError(`${text}: ${error.message}`) : error;
  }
}

async function searchInThread(workerData: SearchOrder): Promise<SearchResult> {
  const worker = new Worker(new URL('./worker.js', import.meta.url), { workerData });
  let result: SearchResult | undefined;
  worker.on('message', (posted: SearchResult) => (result = posted));
  // Only a thread that exits by itself removes its databases' files.
  await once(worker, 'exit');
  if (result === undefined) throw new UsageError(`${workerData.test.place.file} must not call process.exit()`);
  return result;
}
