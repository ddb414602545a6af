import type { Plain } from '../../../../runtime/schema/data.js';
import { wholeNumberOf, type Operation } from '../../histories/index.js';
import { decideCounter, isReading } from '../decisions/counter-reads.js';
import { textOf, type Model } from '../model.js';
import { withShortcuts } from './shortcuts.js';
import { validateName } from './values.js';

const FUNCTIONS = ['add', 'increment', 'decrement', 'read', 'get'] as const;

/**
 * A model of counters, one per key. `add(amount)` and `increment(amount)` add, and `decrement(amount)` subtracts. The
 * amount defaults to 1, and their results are ignored. `read` and `get` return the value. Integers can be arbitrarily
 * large.
 */
export function counter(initial: Plain = 0): Model<bigint> {
  const initialValue = wholeNumberOf(initial) ?? 0n;
  const model: Model<bigint> = {
    name: 'counter',
    initial: () => initialValue,
    step: (count, operation) => {
      if (isReading(operation))
        return operation.result === undefined || wholeNumberOf(operation.result) === count ? count : undefined;
      return count + amountOf(operation);
    },
    stateKey: String,
    partition: ({ key }) => key,
    classOf: (operation) =>
      isReading(operation) ? `read ${textOf(operation.result ?? null)}` : `add ${amountOf(operation)}`,
    isRead: isReading,
    fault: (operation) => validateName(operation, FUNCTIONS) ?? validateCounterOperation(operation),
  };
  return withShortcuts(model, { decide: (operations) => decideCounter(operations, initialValue, amountOf) });
}

function amountOf({ f, argument }: Operation): bigint {
  const amount = argument === null ? 1n : (wholeNumberOf(argument) ?? 0n);
  return f === 'decrement' ? -amount : amount;
}

function validateCounterOperation(operation: Operation): string | undefined {
  const { f, argument, result } = operation;
  if (isReading(operation)) {
    const isValid = result === undefined || wholeNumberOf(result) !== undefined;
    return isValid ? undefined : `${f} must return an integer, got ${textOf(result)}`;
  }
  const isValid = argument === null || wholeNumberOf(argument) !== undefined;
  return isValid ? undefined : `${f} takes an integer, got ${textOf(argument)}`;
}
