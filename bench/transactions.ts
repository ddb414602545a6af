import { execFileSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { WORKLOADS } from '../sim/checkers/transactions/index.js';
import type { Figure } from './simulation.js';
import type { TransactionRun } from './transactions-run.js';

const COUNTS = [10_000, 100_000, 1_000_000];
const TIME_MAX_MS = 600_000;

/**
 * Measures the transaction checker on histories of 20 clients. Reports CPU time including GC, and peak process memory
 * including the history.
 */
export function measureTransactions(log: (what: string) => void): readonly Figure[] {
  const child = fileURLToPath(new URL('transactions-run.js', import.meta.url));
  return WORKLOADS.flatMap((workload) =>
    COUNTS.flatMap((count) => {
      const what = `${count.toLocaleString('en-US')} transactions, ${workload}`;
      log(what);
      const output = execFileSync(process.execPath, [child, workload, String(count)], {
        encoding: 'utf8',
        timeout: TIME_MAX_MS,
      });
      const { cpuMs, unknown, peakMegabytes } = JSON.parse(output) as TransactionRun;
      const name = `${what}, ${unknown.toLocaleString('en-US')} with unknown outcome`;
      return [
        { name, value: cpuMs, unit: 'ms' },
        { name: 'peak memory', value: peakMegabytes, unit: 'MB' },
      ];
    }),
  );
}
