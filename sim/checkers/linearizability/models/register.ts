import type { Plain } from '../../../../runtime/schema/data.js';
import { isOpen, type Operation } from '../../histories/index.js';
import { textOf, type Model } from '../model.js';
import { withShortcuts } from './shortcuts.js';
import { classByResult, plainKey, samePlain, validateName } from './values.js';

const FUNCTIONS = ['read', 'write', 'cas'] as const;

/**
 * A model of compare-and-set registers, one per key, with `read`, `write(value)` and `cas([expected, value])`. A `cas`
 * returns false if the comparison fails.
 */
export function casRegister(initial: Plain = null): Model<Plain> {
  return withShortcuts<Plain>({
    name: 'cas-register',
    initial: () => initial,
    step: stepRegister,
    stateKey: plainKey,
    partition: ({ key }) => key,
    classOf: classByResult,
    isRead: ({ f, result }) => f === 'read' || (f === 'cas' && result === false),
    fault: (operation) => validateName(operation, FUNCTIONS) ?? validateCas(operation),
    describeState: textOf,
  });
}

function stepRegister(value: Plain, operation: Operation): Plain | undefined {
  const { f, argument, result } = operation;
  switch (f) {
    case 'read':
      return result === undefined || samePlain(value, result) ? value : undefined;
    case 'write':
      return argument;
    case 'cas': {
      const [expected = null, after = null] = argument as readonly Plain[];
      const isEqual = samePlain(value, expected);
      if (isOpen(operation)) return isEqual ? after : value;
      if (result === false) return isEqual ? undefined : value;
      return isEqual ? after : undefined;
    }
    default:
      return undefined;
  }
}

function validateCas({ f, argument }: Operation): string | undefined {
  if (f !== 'cas' || (Array.isArray(argument) && argument.length === 2)) return undefined;
  return `cas takes [expected, value], got ${textOf(argument)}`;
}
