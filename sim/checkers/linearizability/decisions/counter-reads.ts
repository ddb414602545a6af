import { required } from '../../../../runtime/assert.js';
import { wholeNumberOf, type Operation } from '../../histories/index.js';
import type { Decision, Refutation } from './decision.js';
import { UnequalAdds } from './unequal-adds.js';
import { findUnplaced } from './add-tracker.js';
import { eventsOf } from './events.js';
import { EqualAdds } from './equal-adds.js';

type AmountOf = (add: Operation) => bigint;

/** Running totals of the adds that have been invoked and that have completed, split into positive and negative ones. */
interface Sums {
  raisedByCall: bigint;
  loweredByCall: bigint;
  raisedByReturn: bigint;
  loweredByReturn: bigint;
}

/**
 * Checks the history of a counter without a search. It starts with a range check. For example, if the completed adds
 * sum to 10, and `add(3)` and `add(-2)` are concurrent with a read, the read must return between 8 and 13. It then
 * looks for a linearization, which is exact if all adds have the same amount and a heuristic otherwise. Returns
 * undefined if the heuristic fails, and the caller must then run the general search.
 * @param amountOf Returns the amount of an add.
 */
export function decideCounter(operations: readonly Operation[], initial: bigint, amountOf: AmountOf): Decision {
  const adds = operations.filter((operation) => !isReading(operation) && amountOf(operation) !== 0n);
  const reads = operations.filter((operation) => isReading(operation) && operation.result !== undefined);
  const outside = findOutOfBounds(adds, reads, initial, amountOf);
  if (outside !== undefined) return outside;
  return placeReads(adds, reads, initial, amountOf);
}

export function isReading({ f }: Operation): boolean {
  return f === 'read' || f === 'get';
}

function valueOf({ result }: Operation): bigint {
  return wholeNumberOf(result) ?? 0n;
}

function findOutOfBounds(
  adds: readonly Operation[],
  reads: readonly Operation[],
  initial: bigint,
  amountOf: AmountOf,
): Refutation | undefined {
  const sums: Sums = { raisedByCall: 0n, loweredByCall: 0n, raisedByReturn: 0n, loweredByReturn: 0n };
  const atCall = new Map<Operation, Sums>();
  for (const { operation, isCall } of eventsOf([...adds, ...reads])) {
    if (!isReading(operation)) {
      const amount = amountOf(operation);
      if (amount > 0n) sums[isCall ? 'raisedByCall' : 'raisedByReturn'] += amount;
      else sums[isCall ? 'loweredByCall' : 'loweredByReturn'] += amount;
    } else if (isCall) {
      atCall.set(operation, { ...sums });
    } else {
      const before = required(atCall.get(operation), 'the invocation of a read');
      // The adds that completed before the read started are certain. Any other add invoked by now is concurrent.
      const known = initial + before.raisedByReturn + before.loweredByReturn;
      // The extremes are that only the concurrent negative adds took effect, or only the concurrent positive ones.
      const least = known + sums.loweredByCall - before.loweredByReturn;
      const most = known + sums.raisedByCall - before.raisedByReturn;
      const value = valueOf(operation);
      if (value >= least && value <= most) continue;
      const reason = `the counter must be between ${least} and ${most}: the completed adds bring it to ${known}, and the others were concurrent`;
      return refuted(operation, known, reason);
    }
  }
  return undefined;
}

/** Tries to linearize the reads. If all adds have the same amount, only the number of adds matters. */
function placeReads(
  adds: readonly Operation[],
  reads: readonly Operation[],
  initial: bigint,
  amountOf: AmountOf,
): Decision {
  const [first] = adds;
  const unit = first === undefined ? 1n : amountOf(first);
  const areAlike = adds.every((add) => amountOf(add) === unit);
  const goesBothWays = adds.some((add) => amountOf(add) > 0n) && adds.some((add) => amountOf(add) < 0n);
  if (goesBothWays) return undefined;
  // Normalise the amounts so that the counter only increases. If every add is -5, for example, dividing by -5 turns
  // each add into +1.
  const sign = unit > 0n ? 1n : -1n;
  const divisor = areAlike ? unit : sign;
  const sums = new Map<Operation, number>();
  for (const read of reads) {
    const sum = (valueOf(read) - initial) / divisor;
    if (sum * divisor !== valueOf(read) - initial)
      return refuted(read, initial, `every add changes the counter by ${unit}, so it never has that value`);
    sums.set(read, Number(sum));
  }
  if (areAlike) {
    const tracker = new EqualAdds(adds);
    const read = findUnplaced(tracker, adds, sums);
    if (read === undefined) return 'legal';
    const certain = initial + BigInt(tracker.certain) * unit;
    const reason = `other reads and the completed adds show that the counter had reached ${certain} by then`;
    return refuted(read, certain, reason);
  }
  const amounts = new Map(adds.map((add) => [add, Number(amountOf(add) / divisor)]));
  return findUnplaced(new UnequalAdds(amounts), adds, sums) === undefined ? 'legal' : undefined;
}

function refuted(culprit: Operation, state: bigint, reason: string): Refutation {
  return { culprit, witnesses: [], state: String(state), reason };
}
