import type { Plain } from '../../../../runtime/schema/data.js';
import type { Operation } from '../../histories/index.js';
import { textOf, type Model } from '../model.js';
import { withNeedlessRule } from './needless.js';
import { classByResult, samePlain, plainKey, validateName } from './values.js';

const FUNCTIONS = ['get', 'put', 'append', 'delete'] as const;

/**
 * A model of a key-value store with `get`, `put(value)`, `append(string)` and `delete`. A missing key has the value
 * `initial`, which defaults to the empty string as in Porcupine's logs. Each key is a separate partition.
 */
export function keyValue(initial: Plain = ''): Model<Plain> {
  return {
    name: 'kv',
    initial: () => initial,
    step: withNeedlessRule((value, operation) => stepKey(initial, value, operation), unseenAppends),
    stateKey: plainKey,
    partition: ({ key }) => key,
    classOf: classByResult,
    isRead: ({ f }) => f === 'get',
    fault: (operation) => validateName(operation, FUNCTIONS) ?? validateKeyValueOperation(operation),
    describeState: textOf,
  };
}

function stepKey(initial: Plain, value: Plain, { f, argument, result }: Operation): Plain | undefined {
  switch (f) {
    case 'get':
      return result === undefined || samePlain(value, result) ? value : undefined;
    case 'put':
      return argument;
    case 'append':
      return `${typeof value === 'string' ? value : ''}${String(argument)}`;
    case 'delete':
      return initial;
    default:
      return undefined;
  }
}

/** A pending append that no `get` shows is needless: if it took effect, the value was replaced before anyone read it. */
function unseenAppends(operations: readonly Operation[]): (pending: Operation) => boolean {
  const reads = operations.filter(({ f }) => f === 'get');
  const shows = ({ result, returnedAt }: Operation, append: Operation): boolean =>
    returnedAt >= append.calledAt && typeof result === 'string' && result.includes(String(append.argument));
  return (pending) => pending.f === 'append' && !reads.some((read) => shows(read, pending));
}

function validateKeyValueOperation({ f, key, argument }: Operation): string | undefined {
  if (key === null) return `${f} requires a key`;
  if (f !== 'append' || typeof argument === 'string') return undefined;
  return `append takes a string, got ${textOf(argument)}`;
}
