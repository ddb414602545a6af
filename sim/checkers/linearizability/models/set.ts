import type { Plain } from '../../../../runtime/schema/data.js';
import { untagged } from '../../histories/edn-values.js';
import type { Operation } from '../../histories/index.js';
import { decideSet } from '../decisions/set-reads.js';
import { textOf, type Model } from '../model.js';
import { withShortcuts } from './shortcuts.js';
import { classByResult, plainKey, validateName } from './values.js';

/**
 * A model of grow-only sets, one per key. `add(element)` adds an element, and `read` returns all elements as a set or a
 * list. A read is invalid if it lacks an added element (lost or stale), has one that was never added, or has a
 * duplicate.
 */
export function growingSet(initial: Plain = []): Model<ReadonlySet<string | number>> {
  const initialValue = initial as readonly Plain[];
  const model: Model<ReadonlySet<string | number>> = {
    name: 'set',
    initial: () => new Set(initialValue.map(plainKey)),
    step: stepSet,
    stateKey: (elements) =>
      [...elements]
        .map((element) => JSON.stringify(element))
        .sort()
        .join(),
    partition: ({ key }) => key,
    classOf: classByResult,
    isRead: ({ f }) => f !== 'add',
    fault: (operation) => validateName(operation, ['add', 'read']) ?? validateSetRead(operation),
    describeState: (elements) => textOf([...elements]),
  };
  return withShortcuts(model, { decide: (operations) => decideSet(operations, initialValue) });
}

function stepSet(
  elements: ReadonlySet<string | number>,
  { f, argument, result }: Operation,
): ReadonlySet<string | number> | undefined {
  if (f === 'add') {
    const key = plainKey(argument);
    return elements.has(key) ? elements : new Set([...elements, key]);
  }
  if (result === undefined) return elements;
  const read = untagged(result) as readonly Plain[];
  const isExact = read.length === elements.size && elements.isSubsetOf(new Set(read.map(plainKey)));
  return isExact ? elements : undefined;
}

function validateSetRead({ f, result }: Operation): string | undefined {
  if (f === 'add' || result === undefined || Array.isArray(untagged(result))) return undefined;
  return `read must return all elements as a set or a list, got ${textOf(result)}`;
}
