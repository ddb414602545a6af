import type { Plain } from '../../../../runtime/schema/data.js';
import { HistoryError, isOpen, type Operation } from '../../histories/index.js';
import { plainKey } from '../../linearizability/index.js';
import type { Budget } from '../budget.js';
import { formatValue } from './format-value.js';

/** The kind of steps that transactions consist of: appends and reads of lists, or writes and reads of registers. */
export type Workload = 'list-append' | 'rw-register';
export const WORKLOADS: readonly Workload[] = ['list-append', 'rw-register'];

export interface Step {
  readonly isWrite: boolean;
  /** The key's index in `keyNames`. */
  readonly key: number;
  /** The value written or read. Undefined for a read with an unknown result. */
  readonly value: Plain | undefined;
}

/** An `unknown` transaction counts as committed if one of its writes was read. Otherwise it is ignored. */
export type Outcome = 'committed' | 'unknown' | 'aborted';

export interface Transaction {
  readonly operation: Operation;
  readonly outcome: Outcome;
  readonly steps: readonly Step[];
}

/** The transactions of a history, with aborted ones last, and the names of the keys. */
export interface TransactionHistory {
  readonly workload: Workload;
  readonly transactions: readonly Transaction[];
  readonly keyNames: readonly string[];
}

const READS: ReadonlySet<unknown> = new Set(['r', 'read']);
const WRITES: Readonly<Record<Workload, ReadonlySet<unknown>>> = {
  'list-append': new Set(['append']),
  'rw-register': new Set(['w', 'write']),
};
const EXPECTED: Readonly<Record<Workload, string>> = {
  'list-append': '["append", "x", 1] or ["r", "x", null]',
  'rw-register': '["w", "x", 1] or ["r", "x", null]',
};

/**
 * Parses the steps of transactions. An operation's argument is its list of steps, and its result is the same list with
 * the values read. Jepsen names the operation `txn`, but any name is accepted.
 * @throws OutOfTime
 * @throws HistoryError if a step belongs to another workload, or a result does not match its invocation.
 */
export function readTransactions(
  workload: Workload,
  operations: readonly Operation[],
  failed: readonly Operation[],
  file: string,
  budget: Budget,
): TransactionHistory {
  const reader = new TransactionReader(workload, file, budget);
  const transactions = [
    ...operations.map((operation) => reader.read(operation, outcomeOf(operation))),
    ...failed.map((operation) => reader.read(operation, 'aborted')),
  ];
  return { workload, transactions, keyNames: reader.keyNames };
}

function outcomeOf(operation: Operation): Outcome {
  if (isOpen(operation)) return 'unknown';
  return operation.result === false ? 'aborted' : 'committed';
}

class TransactionReader {
  readonly keyNames: string[] = [];
  private readonly keys = new Map<string, number>();

  constructor(
    private readonly workload: Workload,
    private readonly file: string,
    private readonly budget: Budget,
  ) {}

  read(operation: Operation, outcome: Outcome): Transaction {
    const asked = this.stepsOf(operation, operation.argument);
    this.budget.spend(asked.length);
    const { result } = operation;
    const hasResult = outcome === 'committed' && result !== undefined && result !== null;
    const returnedSteps = hasResult ? this.stepsOf(operation, result) : undefined;
    if (returnedSteps !== undefined && returnedSteps.length !== asked.length) {
      const counts = `the invocation has ${formatSteps(asked.length)}, but the result has ${formatSteps(returnedSteps.length)}`;
      throw new HistoryError(this.file, operation.line, `${counts}; expected the same steps, with the values read`);
    }
    const steps = asked.map((step, index) => this.stepOf(operation, step, returnedSteps?.[index]));
    return { operation, outcome, steps };
  }

  private stepOf(operation: Operation, asked: readonly Plain[], returned: readonly Plain[] | undefined): Step {
    const [kind, object = null, written] = asked;
    const isWrite = WRITES[this.workload].has(kind);
    if (!isWrite && !READS.has(kind)) throw this.invalidStep(operation, asked);
    if (returned !== undefined && !matchesStep(asked, returned, isWrite)) {
      throw this.invalid(
        operation,
        `the result ${JSON.stringify(returned)} does not match the step ${JSON.stringify(asked)}`,
      );
    }
    const key = this.keyOf(operation.key, object);
    if (!isWrite) return { isWrite, key, value: this.valueRead(operation, returned) };
    if (written === undefined) throw this.invalidStep(operation, asked);
    return { isWrite, key, value: written };
  }

  /** An empty list may be written as nil. */
  private valueRead(operation: Operation, returned: readonly Plain[] | undefined): Plain | undefined {
    const [, , value] = returned ?? [];
    if (this.workload === 'rw-register' || value === undefined || Array.isArray(value)) return value;
    if (value === null) return [];
    throw this.invalid(operation, `a list read must return a list or nil, got ${JSON.stringify(value)}`);
  }

  /** Numbers a list or register. `part` is the operation's own key, which separates independent histories. */
  private keyOf(part: string | null, object: Plain): number {
    const name = typeof object === 'string' ? object : formatValue(object);
    const identity = `${part === null ? '' : JSON.stringify(part)}${plainKey(object)}`;
    const known = this.keys.get(identity);
    if (known !== undefined) return known;
    const key = this.keyNames.length;
    this.keyNames.push(part === null ? name : `${part}/${name}`);
    this.keys.set(identity, key);
    return key;
  }

  private stepsOf(operation: Operation, value: Plain): readonly (readonly Plain[])[] {
    if (Array.isArray(value) && (value as readonly Plain[]).every(Array.isArray)) {
      return value as readonly (readonly Plain[])[];
    }
    throw this.invalid(operation, 'a transaction must be a list of steps');
  }

  private invalidStep(operation: Operation, step: readonly Plain[]): HistoryError {
    return this.invalid(operation, `invalid step for ${this.workload}: ${JSON.stringify(step)}`);
  }

  private invalid({ line }: Operation, message: string): HistoryError {
    const short = message.length <= 200 ? message : `${message.slice(0, 200)}…`;
    return new HistoryError(this.file, line, `${short}; expected ${EXPECTED[this.workload]}`);
  }
}

function formatSteps(count: number): string {
  return count === 1 ? '1 step' : `${count} steps`;
}

/** Whether a step of the result has the kind and key of the requested step, and for a write also its value. */
function matchesStep(
  [, key = null, value = null]: readonly Plain[],
  returned: readonly Plain[],
  isWrite: boolean,
): boolean {
  const [returnedKind, returnedKey = null, returnedValue = null] = returned;
  if (READS.has(returnedKind) === isWrite || plainKey(key) !== plainKey(returnedKey)) return false;
  return !isWrite || plainKey(value) === plainKey(returnedValue);
}
