import { readFileSync, statSync } from 'node:fs';
import { readText } from '../../../runtime/node/read-text.js';
import {
  HistoryError,
  readHistory,
  ReadingStopped,
  recogniseFormat,
  type History,
  type HistoryFormat,
} from '../../../sim/checkers/histories/index.js';
import type { AnyModel } from '../../../sim/checkers/linearizability/index.js';
import { BadInputError } from '../../../sim/artifact/bad-input.js';
import type { CheckFlags } from './flags.js';
import { UsageError } from '../../../terminal/usage-error.js';
import { CheckBudget } from './check-budget.js';
import { chooseModel, knownModels } from './choose-model.js';
import { asTransactions, type TransactionsToCheck } from './check-transactions.js';

const FILE_BYTES_MAX = 256 * 1024 * 1024;

export interface OpenedHistory {
  readonly file: string;
  readonly format: HistoryFormat;
  readonly budget: CheckBudget;
  /** Undefined if the history consists of transactions, or if the budget ran out before the file was fully read. */
  readonly toCheck: { readonly history: History; readonly model: AnyModel } | undefined;
  /** Set if the history consists of transactions. */
  readonly transactions?: TransactionsToCheck;
}

/** Reads a history and loads its model. Throws `BadInputError`, `HistoryError` or `UsageError` for bad input. */
export async function openHistory(file: string, flags: CheckFlags): Promise<OpenedHistory> {
  const budget = new CheckBudget(flags.budget * 1000);
  const text = budget.spend(() => readText(readBytes(file), (problem) => new HistoryError(file, 0, problem)));
  const opened = { file, format: recogniseFormat(text, file), budget };
  const history = budget.spend(() => readWithin(budget, text, file, flags));
  if (history === undefined) return { ...opened, toCheck: undefined };
  const name = flags.model ?? history.model;
  if (name === undefined) throw new UsageError(`${file} does not name a model. Use --model (${knownModels()})`);
  const transactions = asTransactions(name, history, flags);
  if (transactions !== undefined) return { ...opened, toCheck: undefined, transactions };
  const makeModel = await chooseModel(name, flags.initial);
  const model = makeModel(history.initial);
  for (const operation of history.operations) {
    const problem = model.fault?.(operation);
    if (problem !== undefined) throw new HistoryError(file, operation.line, `${problem} (model ${model.name})`);
  }
  return { ...opened, toCheck: { history, model } };
}

function readWithin(budget: CheckBudget, text: string, file: string, flags: CheckFlags): History | undefined {
  const nil = flags.nil === undefined ? {} : { nil: flags.nil };
  try {
    return readHistory(text, { file, isIndependent: flags.independent === true, ...nil, goesOn: budget.goesOn });
  } catch (error) {
    if (error instanceof ReadingStopped) return undefined;
    throw error;
  }
}

function readBytes(file: string): Uint8Array {
  const stats = statSync(file, { throwIfNoEntry: false });
  if (stats === undefined) throw new BadInputError(`${file}: no such file`);
  if (stats.isDirectory()) throw new BadInputError(`${file}: this is a directory. Specify the history files in it.`);
  if (stats.size > FILE_BYTES_MAX) {
    throw new BadInputError(
      `${file} has ${stats.size} bytes, but the limit is ${FILE_BYTES_MAX}. Split it into smaller files.`,
    );
  }
  return readFileSync(file);
}
