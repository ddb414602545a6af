import type { Plain } from '../../../../runtime/schema/data.js';
import { isOpen, type Operation } from '../../histories/index.js';
import { textOf } from '../model.js';
import { plainKey } from '../models/values.js';
import { firstOf, getOrInsert } from '../../../../runtime/collections/lists.js';
import type { Decision, Refutation } from './decision.js';

/** The operations on one value in an unordered queue. */
interface ValueHistory {
  readonly value: Plain;
  /** The enqueue operations for this value, in invocation order. */
  readonly enqueued: Operation[];
  /** The dequeues and drains that returned it. */
  readonly taken: Operation[];
}

/**
 * Checks the history of an unordered queue without a search. Each value must be enqueued before it is dequeued, and be
 * dequeued at most as often as it was enqueued. A `drain` must remove every value that was in the queue when the drain
 * started.
 *
 * These rules are not sufficient if a dequeue found the queue empty, or a dequeue or drain completed with an unknown
 * result. If such a history breaks none of the rules, the function returns undefined and the caller must search.
 */
export function decideBag(operations: readonly Operation[], initial: readonly Plain[]): Decision {
  const entries = new Map<string | number, ValueHistory>();
  const entryOf = (value: Plain): ValueHistory =>
    getOrInsert(entries, plainKey(value), () => ({ value, enqueued: [], taken: [] }));
  for (const value of initial) entryOf(value).enqueued.push(INITIAL_ENQUEUE);
  let needsSearch = false;
  for (const operation of operations) {
    if (operation.f === 'enqueue') entryOf(operation.argument).enqueued.push(operation);
    else if (!isOpen(operation)) {
      for (const value of takenBy(operation)) entryOf(value).taken.push(operation);
      const foundEmpty = operation.f === 'dequeue' && operation.result === null;
      needsSearch ||= foundEmpty || operation.result === undefined;
    }
  }
  for (const entry of entries.values()) {
    const refutation = findUnexpected(entry);
    if (refutation !== undefined) return refutation;
  }
  const lost = findLost([...entries.values()], operations);
  return lost ?? (needsSearch ? undefined : 'legal');
}

export function takenBy({ f, result }: Operation): readonly Plain[] {
  if (result === undefined || result === null) return [];
  return f === 'drain' ? (result as readonly Plain[]) : [result];
}

/** Stands for the enqueue of a value that is in the queue from the start. It precedes every real operation. */
const INITIAL_ENQUEUE: Operation = {
  process: 'initial state',
  f: 'enqueue',
  key: null,
  argument: null,
  result: undefined,
  line: 0,
  calledAt: -Infinity,
  returnedAt: -Infinity,
};

/** Finds a dequeue that returned the value too early or too often. The nth dequeue needs the nth enqueue to have started. */
function findUnexpected({ value, enqueued, taken }: ValueHistory): Refutation | undefined {
  taken.sort((left, right) => left.returnedAt - right.returnedAt);
  const at = taken.findIndex((take, index) => {
    const enqueue = enqueued[index];
    return enqueue === undefined || enqueue.calledAt > take.returnedAt;
  });
  const take = taken[at];
  if (take === undefined) return undefined;
  const before = taken[at - 1];
  if (before === undefined) return refuted(take, [], `${textOf(value)} had not been enqueued`);
  const times = at === 1 ? 'once' : `${at} times`;
  const history = `it was enqueued ${times} and already dequeued at line ${before.line}`;
  return refuted(take, [before], `${textOf(value)} is duplicated: ${history}`);
}

/** Finds values that were enqueued before the last drain started, and that nothing invoked before its end returned. */
function findLost(entries: readonly ValueHistory[], operations: readonly Operation[]): Refutation | undefined {
  const drains = operations.filter((operation) => operation.f === 'drain' && !isOpen(operation));
  if (drains.length === 0) return undefined;
  const lastDrain = drains.reduce((latest, one) => (one.calledAt > latest.calledAt ? one : latest));
  const unknown = operations.filter(
    ({ f, result, calledAt }) => f !== 'enqueue' && result === undefined && calledAt < lastDrain.returnedAt,
  );
  // A drain with an unknown result may have removed everything.
  if (unknown.some(({ f }) => f === 'drain')) return undefined;
  const lost = entries.flatMap(({ value, enqueued, taken }) => {
    const there = enqueued.filter(({ returnedAt }) => returnedAt < lastDrain.calledAt);
    const gone = taken.filter(({ calledAt }) => calledAt < lastDrain.returnedAt);
    // With 3 enqueues of a value and 1 dequeue, 2 copies are lost.
    return there.slice(gone.length).map((enqueue) => ({ value, enqueue }));
  });
  // Each dequeue with an unknown result may have removed one of the missing values.
  if (lost.length <= unknown.length) return undefined;
  const shown = lost.slice(0, SHOWN_MAX).map(({ value }) => textOf(value));
  const names = `${shown.join(', ')}${lost.length > SHOWN_MAX ? ` and ${lost.length - SHOWN_MAX} more` : ''}`;
  return refuted(lastDrain, [firstOf(lost).enqueue], `lost: ${names} had been enqueued but never dequeued`);
}
const SHOWN_MAX = 5;

function refuted(culprit: Operation, witnesses: readonly Operation[], reason: string): Refutation {
  return { culprit, witnesses, state: 'an unordered queue', reason };
}
