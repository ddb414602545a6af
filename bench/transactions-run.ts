// Checks one generated transaction history in a separate process, to measure its peak memory. Arguments: WORKLOAD
// COUNT.
import { checkTransactions, WORKLOADS } from '../sim/checkers/transactions/index.js';
import { simulateTransactions } from '../sim/checkers/transactions/simulated-store.fixture.js';
import { wholeNumbers } from './generated-history.js';
import { usedCpuMs } from './usage.js';

/** What the process writes to its standard output. */
export interface TransactionRun {
  /** CPU time, which other load on the machine does not affect. */
  readonly cpuMs: number;
  readonly unknown: number;
  readonly peakMegabytes: number;
}

const [, , name, count] = process.argv;
const workload = WORKLOADS.find((one) => one === name);
if (workload === undefined) throw new Error(`unknown workload ${String(name)}; use one of ${WORKLOADS.join(', ')}`);
const { operations, failed } = simulateTransactions({
  workload,
  isolation: 'strict-serializable',
  transactions: Number(count),
  processes: 20,
  keys: 10,
  writesPerKey: 32,
  stepsMax: 4,
  unknownEvery: 250,
  abortedEvery: 50,
  draw: wholeNumbers(),
});
const beforeMs = usedCpuMs();
const { verdict, openOperations } = checkTransactions(workload, operations, { failed });
const cpuMs = usedCpuMs() - beforeMs;
if (verdict !== 'legal') throw new Error(`a generated history got the wrong verdict: ${verdict}`);
const run: TransactionRun = {
  cpuMs,
  unknown: openOperations,
  peakMegabytes: process.resourceUsage().maxRSS / 1024,
};
process.stdout.write(JSON.stringify(run));
