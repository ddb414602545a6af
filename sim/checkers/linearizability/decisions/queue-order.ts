// Decides a FIFO queue with unique values without a search. Such a history is linearizable unless a value was dequeued too
// early or twice, a value overtook another, or a dequeue found the queue empty while it held a value (Henzinger, Sezgin and
// Vafeiadis, "Aspect-Oriented Linearizability Proofs", 2013).
import { countLeading } from '../../../../runtime/collections/binary-search.js';
import type { Plain } from '../../../../runtime/schema/data.js';
import { isOpen, type Operation } from '../../histories/index.js';
import { textOf } from '../model.js';
import { plainKey } from '../models/values.js';
import type { Decision, Refutation } from './decision.js';

/** One value's stay in the queue. The value is certainly there after `enqueue` has completed, and before `leavesFrom`. */
interface Stay {
  readonly enqueue: Operation;
  readonly leavesFrom: number;
}

type ValueKey = ReturnType<typeof plainKey>;
/** Of the values whose enqueues completed before `time`, the one that leaves last. */
type HolderAt = (time: number) => Stay | undefined;

const INITIAL = 'initial state';
const WITNESSES_MAX = 5;

/** Returns undefined, so that the caller searches, if a value is enqueued twice or a dequeue has only one of a completion and a result. */
export function decideQueue(operations: readonly Operation[], initial: readonly Plain[]): Decision {
  const enqueues = [...initialEnqueues(operations, initial), ...operations.filter(({ f }) => f === 'enqueue')];
  const dequeues = operations.filter(({ f }) => f !== 'enqueue');
  if (new Set(enqueues.map(valueOf)).size < enqueues.length) return undefined;
  if (dequeues.some((dequeue) => (dequeue.result === undefined) !== isOpen(dequeue))) return undefined;
  const takes = dequeues.filter(({ result }) => (result ?? null) !== null).sort(byCompletion);
  const firstTakes = new Map(takes.toReversed().map((take) => [valueOf(take), take]));
  const stays = staysOf(enqueues, firstTakes, dequeues.filter(isOpen));
  const holderAt = lastToLeave(stays);
  const found = [
    findWrongValue(takes, firstTakes, enqueues, holderAt),
    findWronglyEmpty(
      dequeues.filter(({ result }) => result === null),
      holderAt,
    ),
  ].filter((refutation) => refutation !== undefined);
  return found.sort((a, b) => byCompletion(a.culprit, b.culprit))[0] ?? 'legal';
}

function valueOf({ f, argument, result }: Operation): ValueKey {
  return plainKey(f === 'enqueue' ? argument : (result ?? null));
}

function byCompletion(a: Operation, b: Operation): number {
  return a.returnedAt === b.returnedAt ? 0 : a.returnedAt - b.returnedAt;
}

/** Stands for the initial values, as enqueues that follow each other before the history starts. */
function initialEnqueues(operations: readonly Operation[], initial: readonly Plain[]): readonly Operation[] {
  // Counting back from a time in nanoseconds would lose precision.
  const start = Math.min(0, operations[0]?.calledAt ?? 0) - initial.length;
  const common = { process: INITIAL, f: 'enqueue', key: null, result: null, line: 0 };
  return initial.map((argument, index) => ({
    ...common,
    argument,
    calledAt: start + index,
    returnedAt: start + index,
  }));
}

/**
 * Lists the stays by the completion of their enqueues. A pending dequeue may have removed a value that nobody received.
 * The earliest such values get the earliest pending dequeues, which is the choice that permits most.
 */
function staysOf(
  enqueues: readonly Operation[],
  firstTakes: ReadonlyMap<ValueKey, Operation>,
  pendingDequeues: readonly Operation[],
): readonly Stay[] {
  const unused = pendingDequeues.values();
  return enqueues.toSorted(byCompletion).map((enqueue) => {
    const dequeue = firstTakes.get(valueOf(enqueue)) ?? unused.next().value;
    return { enqueue, leavesFrom: dequeue?.calledAt ?? Infinity };
  });
}

function lastToLeave(stays: readonly Stay[]): HolderAt {
  let last: Stay | undefined;
  const lastSoFar = stays.map(
    (stay) => (last = last !== undefined && last.leavesFrom >= stay.leavesFrom ? last : stay),
  );
  return (time) => lastSoFar[countLeading(stays, ({ enqueue }) => enqueue.returnedAt < time) - 1];
}

/** @param takes The dequeues that returned a value, by completion. */
function findWrongValue(
  takes: readonly Operation[],
  firstTakes: ReadonlyMap<ValueKey, Operation>,
  enqueues: readonly Operation[],
  holderAt: HolderAt,
): Refutation | undefined {
  const byValue = new Map(enqueues.map((enqueue) => [valueOf(enqueue), enqueue]));
  for (const take of takes) {
    const [enqueue, first = take] = [byValue.get(valueOf(take)), firstTakes.get(valueOf(take))];
    if (enqueue === undefined || enqueue.calledAt > take.returnedAt)
      return refuted(take, [], 'it had not been enqueued');
    if (first !== take)
      return refuted(take, [first], `it was enqueued once, and already dequeued at line ${first.line}`);
    const ahead = holderAt(enqueue.calledAt);
    if (ahead === undefined || ahead.leavesFrom <= take.returnedAt) continue;
    const reason = `${textOf(ahead.enqueue.argument)} was enqueued before it, and was still in the queue`;
    return refuted(take, [ahead.enqueue, enqueue], reason);
  }
  return undefined;
}

/** @param empties The dequeues that returned nil, by invocation. */
function findWronglyEmpty(empties: readonly Operation[], holderAt: HolderAt): Refutation | undefined {
  const holders: Stay[] = [];
  // The next moment at which the queue can be empty. It only moves forward, so each stay is visited once.
  let emptyAt = -Infinity;
  const wrong = empties.filter(({ calledAt, returnedAt }) => {
    emptyAt = Math.max(emptyAt, calledAt);
    for (let stay = holderAt(emptyAt); stay !== undefined && stay.leavesFrom > emptyAt; stay = holderAt(emptyAt)) {
      holders.push(stay);
      emptyAt = stay.leavesFrom;
    }
    return emptyAt > returnedAt;
  });
  const [first] = wrong.sort(byCompletion);
  if (first === undefined) return undefined;
  const held = holders
    .filter(({ enqueue, leavesFrom }) => leavesFrom > first.calledAt && enqueue.returnedAt < first.returnedAt)
    .map(({ enqueue }) => enqueue);
  const shown = held.slice(0, WITNESSES_MAX);
  const values = shown.map(({ argument }) => textOf(argument)).join(', then ');
  return refuted(first, shown, `the queue always held a value: ${values}${held.length > shown.length ? ', …' : ''}`);
}

function refuted(culprit: Operation, witnesses: readonly Operation[], reason: string): Refutation {
  const real = witnesses.filter(({ process }) => process !== INITIAL);
  return { culprit, witnesses: real, state: 'a queue', reason, isFirst: true };
}
