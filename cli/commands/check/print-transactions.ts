import type { Anomaly, AnomalyInstance, TransactionCheckResult } from '../../../sim/checkers/transactions/index.js';
import { formatNumber, type Output } from '../../../terminal/output.js';

/** The maximum printed length of a transaction, in characters. The `--json` output is not truncated. */
const TRANSACTION_LENGTH_MAX = 150;
const CYCLE_EDGES_SHOWN = 20;

export function anomaliesInShort({ anomalies }: TransactionCheckResult): string {
  return anomalies.map(({ name, isForbidden }) => (isForbidden ? name : `${name} (allowed)`)).join(', ');
}

/**
 * Prints each anomaly that violates the consistency model. Also prints the transactions in the anomaly's smallest
 * dependency cycle.
 */
export function printAnomalies(output: Output, file: string, result: TransactionCheckResult): void {
  const { anomalies, consistency, ruledOut } = result;
  output.print(`\n${file}: not ${consistency}. The history violates ${ruledOut.join(', ')} and all stronger models.`);
  for (const anomaly of anomalies.filter(({ isForbidden }) => isForbidden)) printAnomaly(output, anomaly);
  const allowed = anomalies.filter(({ isForbidden }) => !isForbidden).map(({ name }) => name);
  if (allowed.length > 0) output.print(`Also found, but allowed by ${consistency}: ${allowed.join(', ')}`);
}

function printAnomaly(output: Output, { name, meaning, count, instances }: Anomaly): void {
  const [first] = instances;
  if (first === undefined) return;
  output.print('');
  const times = count === 1 ? '' : ` (found ${formatNumber(count)} times, showing one)`;
  output.print(`${output.colours.red(name)}, ${meaning}${times}`);
  printInstance(output, first);
}

function printInstance(output: Output, { transactions, dependencies, explanation }: AnomalyInstance): void {
  for (const { name, operation, text } of transactions.slice(0, CYCLE_EDGES_SHOWN)) {
    const short = text.length <= TRANSACTION_LENGTH_MAX ? text : `${text.slice(0, TRANSACTION_LENGTH_MAX - 1)}…`;
    output.print(`  ${name}  line ${operation.line}, process ${operation.process}: ${short}`);
  }
  if (explanation !== undefined) output.print(`  ${explanation}`);
  for (const { from, to, kind, reason } of dependencies.slice(0, CYCLE_EDGES_SHOWN)) {
    output.print(`  ${from} → ${to}  ${kind}: ${reason}`);
  }
  const more = dependencies.length - CYCLE_EDGES_SHOWN;
  if (more > 0) output.print(`  … and ${formatNumber(more)} more edges back to T1. Use --json to see all.`);
}
