import type { Plain } from '../../../runtime/schema/data.js';
import type { History } from '../../../sim/checkers/histories/index.js';
import { checkTransactions, WORKLOADS, type Workload } from '../../../sim/checkers/transactions/index.js';
import type { CheckFlags } from './flags.js';
import { UsageError } from '../../../terminal/usage-error.js';
import type { CheckBudget } from './check-budget.js';
import { SearchProgress } from './check-progress.js';
import type { CheckedHistory } from './checked-history.js';
import { parseInitial } from './choose-model.js';

/** A history of list-append or register transactions. It is checked by its dependency graph, not against a model. */
export interface TransactionsToCheck {
  readonly workload: Workload;
  readonly history: History;
  readonly initial: Plain;
}

/**
 * Returns the transactions to check, or undefined if `name` is not a transaction workload.
 * @throws UsageError if an option does not apply to this kind of history.
 */
export function asTransactions(name: string, history: History, flags: CheckFlags): TransactionsToCheck | undefined {
  const workload = WORKLOADS.find((one) => one === name);
  if (workload === undefined) {
    const flag = flags.consistency !== undefined ? '--consistency' : flags.keyOrder && '--key-order';
    if (flag === undefined) return undefined;
    throw new UsageError(`${flag} only applies to transactions (--model ${WORKLOADS.join(' or ')}), not to ${name}`);
  }
  if (flags.guarantee !== 'linearizable') {
    throw new UsageError('--guarantee does not apply to transactions. Use --consistency instead.');
  }
  if (flags.algorithm !== 'wgl') {
    throw new UsageError('--algorithm does not apply to transactions, which are checked by their dependency graph');
  }
  const isList = workload === 'list-append';
  if (isList && flags.keyOrder !== undefined) {
    throw new UsageError('--key-order only applies to rw-register. In list-append, the reads reveal the order.');
  }
  if (flags.initial !== undefined && isList)
    throw new UsageError('--initial does not apply to list-append, which always starts with empty lists');
  const initial = flags.initial === undefined ? history.initial : parseInitial(flags.initial);
  return { workload, history, initial: initial ?? null };
}

/** Checks a history of transactions within the time and memory that are left in its budget. */
export function checkTransactionHistory(
  opened: Pick<CheckedHistory, 'file' | 'format'> & { readonly budget: CheckBudget },
  { workload, history, initial }: TransactionsToCheck,
  { consistency, keyOrder }: CheckFlags,
  label: string,
): CheckedHistory {
  const { file, format, budget } = opened;
  const progress = new SearchProgress(label, budget.totalMs);
  const transactions = budget.spend(() =>
    checkTransactions(workload, history.operations, {
      file,
      initial,
      failed: history.failed ?? [],
      ...(consistency === undefined ? {} : { consistency }),
      ...(keyOrder === undefined ? {} : { keyOrder }),
      goesOn: (steps) => {
        progress.show({ steps, parts: 1, partsDone: 0 }, budget.elapsedMs);
        return budget.goesOn();
      },
    }),
  );
  progress.clear();
  const { verdict, operations, openOperations, steps } = transactions;
  const unknownBecause = verdict === 'unknown' ? { unknownBecause: budget.endedBy ?? 'time' } : {};
  return {
    file,
    format,
    model: workload,
    algorithm: 'cycles',
    wallMs: budget.elapsedMs,
    transactions,
    result: { verdict, operations, openOperations, steps, parts: [], ...unknownBecause },
  };
}
