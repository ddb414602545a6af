import { describeOperation } from '../../../sim/checkers/linearizability/index.js';
import { formatCount, formatDuration, formatNumber, printTable, type Output } from '../../../terminal/output.js';
import type { CheckedHistory } from './checked-history.js';
import { anomaliesInShort, printAnomalies } from './print-transactions.js';

/** The maximum number of failed histories to explain in detail. The table still lists every history. */
const SHOWN_MAX = 3;
const REASONS_MAX = 4;

const HEADS = ['history', 'verdict', 'operations', 'pending', 'partitions', 'search steps', 'time', 'problem'];
const NUMBERS = [2, 3, 4, 5, 6];

/** Prints a table of all histories, details of the first few that failed the check, and a summary line. */
export function printChecked(output: Output, checked: readonly CheckedHistory[]): void {
  printTable(
    output,
    HEADS,
    checked.map((one) => rowOf(output, one)),
    NUMBERS,
  );
  const illegal = checked.filter(({ result }) => result.verdict === 'illegal');
  for (const one of illegal.slice(0, SHOWN_MAX)) printExplanation(output, one);
  if (illegal.length > SHOWN_MAX)
    output.print(`… and ${illegal.length - SHOWN_MAX} more illegal histories. Use --json or --picture to see all.`);
  output.print(sum(checked));
}

function rowOf({ colours }: Output, { file, result, wallMs, transactions }: CheckedHistory): readonly string[] {
  const { verdict, operations, openOperations, parts, steps, counterexample, unknownBecause } = result;
  const colour = { legal: colours.green, illegal: colours.red, unknown: colours.yellow }[verdict];
  const { culprit } = counterexample ?? {};
  const found = transactions === undefined ? '' : anomaliesInShort(transactions);
  const text = culprit === undefined ? found : `line ${culprit.line}: ${describeOperation(culprit)}`;
  return [
    file,
    colour(verdict),
    ...[operations, openOperations, parts.length, steps].map(formatNumber),
    formatDuration(wallMs),
    unknownBecause === undefined ? text : `out of ${unknownBecause}`,
  ];
}

function printExplanation(output: Output, { file, result, transactions }: CheckedHistory): void {
  if (transactions !== undefined) return printAnomalies(output, file, transactions);
  const { counterexample, explanation } = result;
  if (explanation !== undefined) output.print(`\n${file}: ${explanation}`);
  if (counterexample === undefined) return;
  const { culprit, prefix, states, refusals, key, isArgued = false } = counterexample;
  output.print('');
  output.print(
    `${file}:${culprit.line}: not linearizable: no valid order` +
      (key === null ? '' : ` of the operations on ${key}`) +
      ` includes ${output.colours.red(describeOperation(culprit))} (process ${culprit.process})`,
  );
  const ends = states.length === 1 ? 'state' : 'states';
  const ordered = `the longest valid order before it returns has ${formatCount(prefix.length, 'operation')}`;
  if (!isArgued) output.print(`  ${ordered}; possible ${ends} after that: ${states.join(' | ')}`);
  for (const { reason } of refusals.slice(0, REASONS_MAX)) output.print(`  ${reason}`);
  if (refusals.length > REASONS_MAX) output.print(`  … ${refusals.length - REASONS_MAX} more`);
}

function sum(checked: readonly CheckedHistory[]): string {
  const count = (verdict: string): number => checked.filter(({ result }) => result.verdict === verdict).length;
  const [legal, illegal, unknown] = [count('legal'), count('illegal'), count('unknown')];
  const wallMs = checked.reduce((total, one) => total + one.wallMs, 0);
  const text = [`${legal} legal`, `${illegal} illegal`, ...(unknown > 0 ? [`${unknown} undecided`] : [])];
  return `${checked.length === 1 ? '1 history' : `${checked.length} histories`}: ${text.join(', ')}, in ${formatDuration(wallMs)}`;
}
