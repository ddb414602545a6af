import type { Plain } from '../../../runtime/schema/data.js';
import type { Compare, KeyValue } from '../../coordinator/index.js';
import { entriesWithin, entryOf } from '../data/entries.js';
import { comparePlain, plainEqual } from '../../../runtime/schema/plain-value.js';
import type { Span } from '../data/sorted-keys.js';
import type { Store } from '../store.js';

/**
 * Whether a comparison holds. For a range, it must hold for every key in the range. An empty range is treated like a
 * missing key.
 */
export function compareHolds(store: Store, compare: Compare): boolean {
  const span = spanOfCompare(compare);
  if (span === undefined) return entryMeets(entryOf(store, compare.key), compare);
  const entries = entriesWithin(store, span);
  if (entries.length === 0) return entryMeets(undefined, compare);
  return entries.every((entry) => entryMeets(entry, compare));
}

export function spanOfCompare({ key, end, prefix }: Compare): Span | undefined {
  if (prefix === true) return { prefix: key };
  return end === undefined ? undefined : { prefix: '', from: key, end };
}

/** As in etcd, a value comparison on a missing key is false for every operator. */
function entryMeets(entry: KeyValue | undefined, { target, operator, operand }: Compare): boolean {
  switch (target) {
    case 'create':
      return relates(entry?.createRevision ?? 0, operator, operand);
    case 'mod':
      return relates(entry?.modRevision ?? 0, operator, operand);
    case 'version':
      return relates(entry?.version ?? 0, operator, operand);
    case 'lease':
      return relates(entry?.leaseId ?? '', operator, operand);
    case 'value':
      return entry !== undefined && relates(entry.value, operator, operand);
  }
}

/** Only two numbers, two strings or two byte strings are ordered. For other values `<` and `>` are false. */
function relates(actual: Plain, operator: Compare['operator'], operand: Plain): boolean {
  if (operator === '=') return plainEqual(actual, operand);
  if (operator === '!=') return !plainEqual(actual, operand);
  const ordered =
    (typeof actual === 'number' && typeof operand === 'number') ||
    (typeof actual === 'string' && typeof operand === 'string') ||
    (actual instanceof Uint8Array && operand instanceof Uint8Array);
  if (!ordered) return false;
  const order = comparePlain(actual, operand);
  return operator === '<' ? order < 0 : order > 0;
}
