import type { Plain } from '../../../../runtime/schema/data.js';
import type { Operation } from '../../histories/index.js';
import { describeOperation, textOf } from '../model.js';
import { plainKey } from '../models/values.js';
import type { Decision, Refutation } from './decision.js';

/**
 * Checks a history of appends to a list and reads of the whole list, without a search. The longest read reveals the
 * order of the appends, and the length of every other read shows where it fits between them. It only remains to check
 * that this order is consistent with real time. Returns undefined if a value is appended twice, because the order is
 * then ambiguous.
 */
export function decideList(operations: readonly Operation[], initial: readonly Plain[]): Decision {
  const appends = new Map<string | number, Operation>();
  for (const append of operations) {
    if (append.f !== 'append') continue;
    const key = plainKey(append.argument);
    if (appends.has(key)) return undefined;
    appends.set(key, append);
  }
  if (initial.some((value) => appends.has(plainKey(value)))) return undefined;
  // `reads` is sorted by length, and `keys` identifies the values of the longest read, in order.
  const reads = operations
    .filter(({ f, result }) => f !== 'append' && result !== undefined)
    .sort((left, right) => listOf(left).length - listOf(right).length);
  const longest = reads.at(-1);
  const keys = (longest === undefined ? initial : listOf(longest)).map(plainKey);
  const invalid = findInvalidRead(reads, keys, appends, initial);
  return invalid ?? placeInTime(reads, keys, appends, initial.length) ?? 'legal';
}

/** Returns the result of a read. nil means the empty list. */
function listOf({ result }: Operation): readonly Plain[] {
  return (result ?? []) as readonly Plain[];
}

/** Finds a read that is not a prefix of the longest read, or has a duplicate or a value that was never appended. */
function findInvalidRead(
  reads: readonly Operation[],
  keys: readonly (string | number)[],
  appends: ReadonlyMap<string | number, Operation>,
  initial: readonly Plain[],
): Refutation | undefined {
  const longest = reads.at(-1);
  if (longest === undefined) return undefined;
  const list = listOf(longest);
  const seen = new Set<string | number>();
  for (const [place, key] of keys.entries()) {
    const value = textOf(list[place] ?? null);
    const isInitial = place < initial.length && plainKey(initial[place] ?? null) === key;
    if (!isInitial && !appends.has(key)) return refuted(longest, [], `${value} was never appended`);
    if (seen.has(key)) return refuted(longest, [], `it contains ${value} twice, but that value was appended once`);
    seen.add(key);
  }
  for (const read of reads) {
    const place = listOf(read).findIndex((value, index) => plainKey(value) !== keys[index]);
    if (place < 0) continue;
    const [early, late] = read.returnedAt < longest.returnedAt ? [read, longest] : [longest, read];
    const [there, here] = [early, late].map((one) => textOf(listOf(one)[place] ?? null));
    const reason = `it has ${here} at position ${place + 1}, where the read at line ${early.line} has ${there}`;
    return refuted(late, [early], reason);
  }
  return initial.length > list.length ? refuted(longest, [], 'the initial elements are missing') : undefined;
}

/** Checks real time in the order that the reads imply: nothing may complete before an earlier one is invoked. */
function placeInTime(
  reads: readonly Operation[],
  keys: readonly (string | number)[],
  appends: ReadonlyMap<string | number, Operation>,
  initialLength: number,
): Refutation | undefined {
  let lastInvoked: Operation | undefined;
  const placeNext = (operation: Operation): Refutation | undefined => {
    if (lastInvoked === undefined || operation.calledAt > lastInvoked.calledAt) lastInvoked = operation;
    return lastInvoked.calledAt > operation.returnedAt ? contradiction(operation, lastInvoked) : undefined;
  };
  const readsByLength = Map.groupBy(reads, (read) => listOf(read).length);
  const tooShort = reads.find((read) => listOf(read).length < initialLength);
  if (tooShort !== undefined) return refuted(tooShort, [], 'the initial elements are missing');
  // For each length, first the reads of that length, and then the append that makes the list longer.
  for (let length = initialLength; length <= keys.length; length++) {
    for (const read of readsByLength.get(length) ?? []) {
      const refutation = placeNext(read);
      if (refutation !== undefined) return refutation;
    }
    const key = keys[length];
    const append = key === undefined ? undefined : appends.get(key);
    const refutation = append === undefined ? undefined : placeNext(append);
    if (refutation !== undefined) return refutation;
  }
  // An append that no read shows must come after all of the above.
  const seen = new Set(keys);
  for (const [key, append] of appends) {
    if (!seen.has(key) && lastInvoked !== undefined && lastInvoked.calledAt > append.returnedAt)
      return contradiction(append, lastInvoked);
  }
  return undefined;
}

/** `early` completed before `late` was invoked, but the reads show `early` after `late`, or not at all. */
function contradiction(early: Operation, late: Operation): Refutation {
  const [culprit, witness] = late.f === 'append' ? [early, late] : [late, early];
  const description = `${describeOperation(early)} (line ${early.line}) completed before ${describeOperation(late)} (line ${late.line}) started`;
  return refuted(culprit, [witness], `${description}, but the reads require the opposite order`);
}

function refuted(culprit: Operation, witnesses: readonly Operation[], reason: string): Refutation {
  return { culprit, witnesses, state: 'a list', reason };
}
