import { HistoryError, type History } from '../../../sim/checkers/histories/index.js';
import {
  checkLinearizable,
  type AnyModel,
  type CheckProgress,
  type CheckResult,
} from '../../../sim/checkers/linearizability/index.js';
import { BadInputError } from '../../../sim/artifact/bad-input.js';
import type { CheckFlags } from './flags.js';
import { SearchProgress } from './check-progress.js';
import { checkWeaker } from './check-weaker.js';
import type { CheckedHistory } from './checked-history.js';
import { checkTransactionHistory } from './check-transactions.js';
import type { OpenedHistory } from './open-history.js';

/** Checks a history within the time and memory that are left in its budget. */
export function checkHistory(
  { file, format, budget, toCheck, transactions }: OpenedHistory,
  flags: CheckFlags,
  label: string,
): CheckedHistory {
  if (transactions !== undefined) return checkTransactionHistory({ file, format, budget }, transactions, flags, label);
  const progress = new SearchProgress(label, budget.totalMs);
  const goesOn = (state: CheckProgress): boolean => {
    progress.show(state, budget.elapsedMs);
    return budget.goesOn();
  };
  const result = budget.spend(() =>
    toCheck === undefined ? UNREAD : checkGuarantee(flags, file, toCheck.model, toCheck.history, goesOn),
  );
  progress.clear();
  const { algorithm, model: named = '' } = flags;
  return {
    file,
    format,
    algorithm,
    model: toCheck?.model.name ?? named,
    wallMs: budget.elapsedMs,
    result: result.verdict === 'unknown' && budget.endedBy ? { ...result, unknownBecause: budget.endedBy } : result,
  };
}

function checkGuarantee(
  { algorithm, guarantee, model: named = '' }: CheckFlags,
  file: string,
  model: AnyModel,
  { operations }: History,
  goesOn: (state: CheckProgress) => boolean,
): CheckResult {
  try {
    if (guarantee === 'linearizable') return checkLinearizable(model, operations, { algorithm, goesOn });
    return checkWeaker(guarantee, file, model, operations, goesOn);
  } catch (error) {
    if (!/[./\\]/.test(named) || error instanceof HistoryError) throw error;
    const { stack, message } = error as Error;
    throw new BadInputError(`${named}: the model threw an error on ${file}: ${stack ?? message}`);
  }
}

/** The result when the budget ran out before the file was fully read. */
const UNREAD: CheckResult = { verdict: 'unknown', operations: 0, openOperations: 0, steps: 0, parts: [] };
