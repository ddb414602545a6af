import type { Plain } from '../../../../runtime/schema/data.js';
import type { Operation } from '../../histories/index.js';
import { textOf, type Model } from '../model.js';
import { withShortcuts } from './shortcuts.js';
import { classByResult, samePlain, plainKey, validateName } from './values.js';

const FUNCTIONS = ['get', 'put', 'append', 'delete'] as const;

/**
 * A model of a key-value store with `get`, `put(value)`, `append(string)` and `delete`. A missing key has the value
 * `initial`, which defaults to the empty string as in Porcupine's logs. Each key is a separate partition.
 */
export function keyValue(initial: Plain = ''): Model<Plain> {
  const model: Model<Plain> = {
    name: 'kv',
    initial: () => initial,
    step: (value, operation) => stepKey(initial, value, operation),
    stateKey: plainKey,
    partition: ({ key }) => key,
    classOf: classByResult,
    isRead: ({ f }) => f === 'get',
    fault: (operation) => validateName(operation, FUNCTIONS) ?? validateKeyValueOperation(operation),
    describeState: textOf,
  };
  return withShortcuts(model, { needless: (operations) => unseenWrites(operations, initial) });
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

/**
 * A pending write of a string that no `get` shows is needless: if it took effect, the value was replaced before anyone read
 * it. A `get` shows the strings into which its result can be split, so `"112,"` does not show an append of `"12,"`.
 */
function unseenWrites(operations: readonly Operation[], initial: Plain): (pending: Operation) => boolean {
  const written = operations.filter(({ f }) => f !== 'get').map(({ argument }) => argument);
  const pieces = new Set([initial, ...written].filter((piece) => typeof piece === 'string'));
  const lengths = new Set(pieces.values().map(({ length }) => length));
  const shown = new Set<string>();
  for (const text of new Set(operations.map(({ f, result }) => (f === 'get' ? result : null)))) {
    if (typeof text !== 'string') continue;
    // The iteration also visits the offsets that it adds.
    const offsets = new Set([0]);
    for (const offset of offsets) {
      for (const length of lengths) {
        const piece = text.slice(offset, offset + length);
        if (!pieces.has(piece)) continue;
        shown.add(piece);
        offsets.add(offset + piece.length);
      }
    }
  }
  return ({ f, argument }) => (f === 'put' || f === 'append') && typeof argument === 'string' && !shown.has(argument);
}

function validateKeyValueOperation({ f, key, argument }: Operation): string | undefined {
  if (key === null) return `${f} requires a key`;
  if (f !== 'append' || typeof argument === 'string') return undefined;
  return `append takes a string, got ${textOf(argument)}`;
}
