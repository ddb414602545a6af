import type { Plain } from '../../../runtime/schema/data.js';
import { isOpen, type Operation } from '../histories/index.js';
import { plainKey } from '../linearizability/index.js';

type State = ReadonlyMap<Plain, Plain>;

/**
 * Returns true if some serial order of the transactions produces every recorded read. Transactions with an unknown
 * outcome may be omitted. It tries all orders, so use it only for tiny histories. With `isStrict`, the order must also
 * respect real time.
 */
export function hasSerialOrder(operations: readonly Operation[], isStrict: boolean): boolean {
  const search = (left: readonly Operation[], state: State): boolean => {
    if (left.every(isOpen)) return true;
    return left.some((operation) => {
      if (isStrict && left.some((other) => other.returnedAt < operation.calledAt)) return false;
      const after = apply(operation, state);
      if (after === undefined) return false;
      return search(
        left.filter((other) => other !== operation),
        after,
      );
    });
  };
  return search(operations, new Map());
}

function apply({ argument, result }: Operation, before: State): State | undefined {
  const state = new Map(before);
  const steps = argument as readonly (readonly Plain[])[];
  const returnedSteps = result as readonly (readonly Plain[])[] | undefined;
  for (const [index, [kind, key = null, value = null]] of steps.entries()) {
    const held = state.get(key) ?? null;
    if (kind === 'append') state.set(key, [...((held ?? []) as readonly Plain[]), value]);
    else if (kind === 'w') state.set(key, value);
    else if (returnedSteps !== undefined) {
      const returned = returnedSteps[index]?.[2] ?? null;
      const isEmpty = (read: Plain): boolean => read === null || (Array.isArray(read) && read.length === 0);
      if (!(isEmpty(held) && isEmpty(returned)) && plainKey(held) !== plainKey(returned)) return undefined;
    }
  }
  return state;
}
