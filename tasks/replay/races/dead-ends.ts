import { promiseHooks } from 'node:v8';
import { ownerOfRunningCode } from '../../../service/process/user-code.js';
import { readersOf, type Readers } from './readers.js';

/** Returns whether no code has asked for the result of some async functions since they ended. */
export type IsIgnored = () => boolean;

/**
 * Follows the code that the outcome of `wait` resumes, to tell an async listener from a helper that is awaited later.
 * Only V8's hooks reveal the promise of an async function. They slow down all promises, so use this only if needed.
 *
 * Call the returned function when the turn has ended. It returns undefined if that code now awaits something else.
 */
export function followToDeadEnd(wait: Readers, owner: object | undefined): () => IsIgnored | undefined {
  const pending = new Set<Promise<unknown>>();
  const settled: Promise<unknown>[] = [];
  const stop = promiseHooks.createHook({
    init(promise) {
      if (ownerOfRunningCode() === owner) pending.add(promise);
    },
    settled(promise) {
      pending.delete(promise);
      if (ownerOfRunningCode() === owner) settled.push(promise);
    },
  }) as () => void;
  return () => {
    stop();
    if (pending.size > 0) return undefined;
    const ends = [wait, ...settled.flatMap((promise) => readersOf(promise) ?? [])];
    const counts = ends.map(({ readCount }) => readCount);
    return () => ends.every(({ readCount }, index) => readCount === counts[index]);
  };
}
