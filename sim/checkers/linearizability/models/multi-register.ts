import type { Plain } from '../../../../runtime/schema/data.js';
import type { Operation } from '../../histories/index.js';
import { textOf, type Model } from '../model.js';
import { withShortcuts } from './shortcuts.js';
import { classByResult, plainKey, samePlain, validateName } from './values.js';

type Registers = Readonly<Record<string, Plain>>;
/** `["read", name, value]` or `["write", name, value]`. A read step without a value has an unknown result. */
type Step = readonly Plain[];

const READS: ReadonlySet<unknown> = new Set(['read', 'r']);
const WRITES: ReadonlySet<unknown> = new Set(['write', 'w']);

/**
 * A model of transactions over several registers, such as `txn([["read", "x", nil], ["write", "y", 2]])`. The result
 * repeats the steps with the values read. A transaction is atomic, and each step sees the earlier steps. An unwritten
 * register has its value from `initial`, or nil.
 */
export function multiRegister(initial: Plain = {}): Model<Registers> {
  const model: Model<Registers> = {
    name: 'multi-register',
    initial: () => initial as Registers,
    step: stepTransaction,
    stateKey: plainKey,
    partition: ({ key }) => key,
    classOf: classByResult,
    isRead: ({ argument }) => stepsOf(argument).every(([kind]) => READS.has(kind)),
    fault: (operation) => validateName(operation, ['txn']) ?? validateTransaction(operation),
    describeState: textOf,
  };
  return withShortcuts(model, { needless: unseenWrites });
}

function stepTransaction(registers: Registers, { argument, result }: Operation): Registers | undefined {
  let after = registers;
  const returnedSteps = result === undefined ? undefined : stepsOf(result);
  for (const [index, [kind, name, value]] of stepsOf(argument).entries()) {
    const register = String(name);
    if (WRITES.has(kind)) {
      after = { ...after, [register]: value ?? null };
    } else {
      const [, , returned] = returnedSteps?.[index] ?? [];
      const held = Object.hasOwn(after, register) ? (after[register] ?? null) : null;
      if (returned !== undefined && !samePlain(held, returned)) return undefined;
    }
  }
  return after;
}

/** A pending transaction matters only if some transaction read one of the values that it writes. */
function unseenWrites(operations: readonly Operation[]): (pending: Operation) => boolean {
  const keyOf = ([, name, value]: Step): string | number => plainKey([String(name), value ?? null]);
  const steps = operations.flatMap(({ result }) => stepsOf(result ?? []));
  const read = new Set(steps.filter(([kind]) => !WRITES.has(kind)).map(keyOf));
  return ({ argument }) => !stepsOf(argument).some((step) => WRITES.has(step[0]) && read.has(keyOf(step)));
}

function stepsOf(value: Plain): readonly Step[] {
  return value as readonly Step[];
}

function validateTransaction({ argument, result }: Operation): string | undefined {
  const isStepList = (value: Plain): boolean => Array.isArray(value) && (value as readonly Plain[]).every(isStep);
  if (!isStepList(argument))
    return `txn takes steps such as [["read", "x", null], ["write", "y", 2]], not ${textOf(argument)}`;
  if (result === undefined) return undefined;
  if (!isStepList(result) || stepsOf(result).length !== stepsOf(argument).length) {
    return `txn must return its steps with the values read, got ${textOf(result)}`;
  }
  const asked = stepsOf(argument);
  const other = stepsOf(result).findIndex((returned, index) => !matchesStep(asked[index] ?? [], returned));
  return other < 0
    ? undefined
    : `txn result ${textOf(stepsOf(result)[other] ?? null)} does not match the step ${textOf(asked[other] ?? null)}`;
}

/** Whether a step of the result has the kind and register of the requested step, and for a write also its value. */
function matchesStep([kind, name, value]: Step, returned: Step): boolean {
  if (READS.has(kind) !== READS.has(returned[0]) || String(name) !== String(returned[1])) return false;
  return READS.has(kind) || samePlain(value ?? null, returned[2] ?? null);
}

function isStep(value: Plain): boolean {
  return Array.isArray(value) && (READS.has(value[0]) || (WRITES.has(value[0]) && value.length === 3));
}
