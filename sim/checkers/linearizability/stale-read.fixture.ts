import type { Plain } from '../../../runtime/schema/data.js';
import type { Operation } from '../histories/index.js';
import { samePlain } from './models/values.js';

/** The effect of an operation on a register or key, as far as the history shows it. */
interface Touch {
  readonly operation: Operation;
  /** The register or key. */
  readonly part: string;
  /** The value that the operation may write, or undefined if it writes nothing. */
  readonly sets: Plain | undefined;
  /** The value that the register definitely holds right after the operation takes effect. */
  readonly shows: Plain | undefined;
}

/**
 * Makes a history non-linearizable by adding a stale read. It finds an operation that proves that an old value has been
 * overwritten, and inserts a read of that old value right after it, from a new process. It avoids positions where a
 * concurrent write could restore the old value. Returns undefined if there is no suitable position.
 */
export function withStaleRead(
  operations: readonly Operation[],
  initial: Plain,
): { readonly operations: readonly Operation[]; readonly stale: Operation } | undefined {
  const touches = operations.flatMap(touchesOf);
  for (const later of touches.toReversed()) {
    if (later.shows === undefined || later.operation.returnedAt === Infinity) continue;
    const values = touches
      .filter(({ part, operation }) => part === later.part && operation.returnedAt < later.operation.calledAt)
      .flatMap(({ sets }) => (sets === undefined ? [] : [sets]));
    for (const value of [initial, ...values]) {
      if (samePlain(value, later.shows)) continue;
      if (touches.some((touch) => canSetAgain(touch, later.part, value, later.operation))) continue;
      const stale = staleRead(later.operation, later.part, value);
      return { operations: [...operations, stale], stale };
    }
  }
  return undefined;
}

/**
 * Returns true if the operation could restore `value` right after `shown`. A read at that point would then not be
 * stale.
 */
function canSetAgain({ operation, part, sets }: Touch, own: string, value: Plain, shown: Operation): boolean {
  if (part !== own || sets === undefined || operation === shown) return false;
  const mayBe = samePlain(sets, value) || (operation.f === 'append' && operation.returnedAt === Infinity);
  return mayBe && operation.returnedAt > shown.calledAt && operation.calledAt < shown.returnedAt;
}

/** Creates a read between the completion of `shown` and the next event. */
function staleRead(shown: Operation, part: string, value: Plain): Operation {
  const [calledAt, returnedAt] = [shown.returnedAt + 0.25, shown.returnedAt + 0.5];
  const by = { process: 'late reader', calledAt, returnedAt, line: 0 };
  if (shown.f === 'txn') {
    return { ...by, f: 'txn', key: null, argument: [['read', part, null]], result: [['read', part, value]] };
  }
  const isKeyed = shown.key !== null;
  return { ...by, f: isKeyed ? 'get' : 'read', key: isKeyed ? part : null, argument: null, result: value };
}

function touchesOf(operation: Operation): readonly Touch[] {
  const { f, key, argument, result } = operation;
  const isKnown = operation.returnedAt !== Infinity;
  const touch = (part: string, sets: Plain | undefined, shows: Plain | undefined): Touch => ({
    operation,
    part,
    sets,
    shows,
  });
  const part = key ?? '';
  switch (f) {
    case 'write':
    case 'put':
      return [touch(part, argument, isKnown ? argument : undefined)];
    case 'cas': {
      const [, after = null] = argument as readonly Plain[];
      return result === false ? [] : [touch(part, after, isKnown ? after : undefined)];
    }
    case 'read':
      return [touch(part, undefined, result)];
    // Strings only grow, so a value is known to be overwritten once a longer one has been read.
    case 'get':
      return [touch(part, result, result)];
    case 'append':
      return [];
    case 'txn':
      return stepsTouch(operation, touch);
    default:
      return [];
  }
}

function stepsTouch(
  { argument, result, returnedAt }: Operation,
  touch: (part: string, sets: Plain | undefined, shows: Plain | undefined) => Touch,
): readonly Touch[] {
  const steps = (result ?? argument) as readonly (readonly Plain[])[];
  return steps.map(([kind, name, value]) => {
    const isWrite = kind === 'write';
    return touch(String(name), isWrite ? value : undefined, returnedAt === Infinity ? undefined : value);
  });
}
