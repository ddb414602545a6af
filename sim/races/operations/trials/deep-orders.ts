// Derives the *deep* orders, which need a second hold, a third operation, or a hold outside two conflicts. There are far
// more of them than a test can run, so the most promising ones come first, and the rest are sampled. See decision 0157.
//
// The first operation is always held at a conflict, and the second one then starts. It may be held at a conflict of its own. A
// third one runs either while the first is still held, or after the first has finished.
import { hash } from 'node:crypto';
import { changesData, isWrite, type DataUse } from '../../access/conflicts.js';
import { firstOf, uniqueBy } from '../../../../runtime/collections/lists.js';
import { ConflictIndex } from './conflict-index.js';
import { conflictingSteps, holdLimitMs, placeBefore, type Rival, type Step } from './interruptions.js';
import type { Hold, Place, Trial } from './trial.js';

/** One order in which the operations start. */
export interface Start {
  readonly operations: readonly string[];
  /** The steps of the first operation. */
  readonly steps: readonly Step[];
  /** Its steps when it runs after another one. It may take that path once its hold ends. */
  readonly laterSteps: readonly Step[];
  /** The reads whose results the first operation keeps in memory. */
  readonly cached?: readonly Step[];
  readonly rivals: readonly Rival[];
}

/** A place at which an operation can be held. */
interface Stop {
  readonly place: Place;
  readonly rank: number;
  readonly step: Step;
  /** Whether the ordinary trials of a pair have this hold. */
  readonly isOrdinary?: boolean;
}

interface Order {
  readonly operations: readonly string[];
  readonly interruption: Hold;
  readonly rank: number;
}

/** Lower ranks are tried first. Most races need a hold between two conflicts. A cached read comes earlier, because it can go stale. */
const RANK = Object.freeze({ cachedRead: -1, betweenConflicts: 0, elsewhere: 1, secondHold: 0.5 });
/** Bounds the work of ranking. The orders of further stops count as untried. */
const STOPS_MAX = 30;

/** Returns the best `budget` trials, and how many others there are. */
export function deepTrials(
  starts: readonly Start[],
  isAcross: boolean,
  budget: number,
): { readonly trials: readonly Trial[]; readonly untried: number } {
  const all = starts.map((start) => ordersOf(start, isAcross));
  const keyOf = ({ operations, interruption: { place, deep } }: Order): unknown => [operations, place, deep];
  const orders = all.flatMap((one) => one.orders);
  const trials = best(orders, budget, keyOf).map(({ rank: _, ...trial }) => ({ ...trial, isAcross }));
  return { trials, untried: all.reduce((sum, { count }) => sum + count, 0) - trials.length };
}

/** The `count` items of the lowest rank. Among equals, the choice is random but always the same. */
export function best<Item extends { readonly rank: number }>(
  items: readonly Item[],
  count: number,
  keyOf: (item: Item) => unknown,
): Item[] {
  return items
    .map((item) => ({ item, digest: hash('sha1', JSON.stringify(keyOf(item))) }))
    .sort((a, b) => a.item.rank - b.item.rank || (a.digest < b.digest ? -1 : 1))
    .slice(0, count)
    .map(({ item }) => item);
}

function ordersOf(
  { operations, steps, laterSteps, cached = [], rivals }: Start,
  isAcross: boolean,
): { orders: Order[]; count: number } {
  const [second, third] = [firstOf(rivals), rivals[1]];
  const stepsOf = (rival: Rival | undefined): readonly Step[] => rival?.steps.flat() ?? [];
  const firsts = stopsOf(steps, rivals.flatMap(stepsOf), isAcross, cached);
  const stepsOfOthers = [...steps, ...laterSteps, ...stepsOf(third)];
  // The second operation may take either path, because it sees a part of the first one's effect.
  const ofSecond = second.steps.flatMap((path) => stopsOf(path, stepsOfOthers, isAcross));
  const seconds = uniqueBy(
    ofSecond.filter(({ place, isOrdinary }) => isOrdinary || !place.isReply),
    ({ place }) => JSON.stringify(place),
  );
  const timesFor = (others: readonly Rival[]): Pick<Hold, 'limitMs' | 'settleMs'> => ({
    // An operation can keep a lock during every turn.
    limitMs: holdLimitMs([...steps, ...stepsOf(second)], others, operations.length + 1),
    settleMs: Math.max(...others.map(({ settleMs }) => settleMs)),
  });
  // To wait for background work during an outside call would only test the call's timeout.
  const times = { usual: timesFor(rivals), ofCall: timesFor(rivals.map((rival) => ({ ...rival, settleMs: 0 }))) };
  const nestings = third === undefined ? [false] : [true, false];
  const alone = firsts.filter(({ isOrdinary }) => third !== undefined || !isOrdinary);
  const sample = (stops: readonly Stop[]): Stop[] => best(stops, STOPS_MAX, ({ place }) => place);
  const order = (one: Stop, other: Stop | undefined, isNested: boolean): Order => {
    const skips = steps
      .slice(steps.indexOf(one.step) + 1)
      .filter(({ place }) => place.subject === other?.place.subject).length;
    const deep = { isNested, ...(other && { second: { place: other.place, skips } }) };
    const interruption = {
      kind: 'hold',
      place: one.place,
      deep,
      ...times[[one, other].some((stop) => stop?.step.accesses.length === 0) ? 'ofCall' : 'usual'],
    } as const;
    if (other !== undefined) return { operations, interruption, rank: RANK.secondHold + one.rank + other.rank };
    // A third operation that comes after both others can only show what they have left in memory.
    const onlyShowsMemory = third !== undefined && !isNested && one.rank === RANK.betweenConflicts;
    return { operations, interruption, rank: onlyShowsMemory ? RANK.elsewhere : one.rank };
  };
  const [someFirsts, someSeconds] = [sample(firsts), sample(seconds)];
  const orders = nestings.flatMap((isNested) => [
    ...sample(alone).map((one) => order(one, undefined, isNested)),
    ...someFirsts.flatMap((one) => someSeconds.map((other) => order(one, other, isNested))),
  ]);
  return { orders, count: nestings.length * (alone.length + firsts.length * seconds.length) };
}

/** An operation can stop before each step that conflicts, and before the reply to each such read or outside call. */
function stopsOf(
  steps: readonly Step[],
  rivalSteps: readonly Step[],
  isAcross: boolean,
  cached: readonly Step[] = [],
): readonly Stop[] {
  const conflicting = conflictingSteps(steps, rivalSteps, !isAcross).filter(({ isLatePoll }) => !isLatePoll);
  const decisive = new Set(withReadAndWrite(conflicting, rivalSteps).slice(1));
  const stops = conflicting.flatMap((step, index): Stop[] => {
    const place = placeBefore(step, steps, isAcross);
    const rank = decisive.has(step) ? RANK.betweenConflicts : RANK.elsewhere;
    const before = place === undefined ? [] : [{ place, step, rank, isOrdinary: index > 0 }];
    if (step.accesses.some(isWrite) || step.place.isFileCall) return before;
    const isCached = cached.some(({ accesses }) => firstOf(accesses).shape === step.accesses[0]?.shape);
    return [
      ...before,
      { place: { ...step.place, isReply: true }, step, rank: isCached ? RANK.cachedRead : RANK.elsewhere },
    ];
  });
  const byRank = stops.toSorted((a, b) => a.rank - b.rank);
  return uniqueBy(byRank, ({ place }) => JSON.stringify(place));
}

/**
 * The steps that read what a rival writes, or the reverse, and those without statements. The others only overwrite the same data, as
 * an update of `last_seen` does, so no decision depends on their order.
 */
function withReadAndWrite(steps: readonly Step[], rivalSteps: readonly Step[]): readonly Step[] {
  const partOf = ({ peer, accesses }: Step, writes: boolean): DataUse => ({
    database: peer,
    touches: accesses.flatMap(({ touches }) => touches).filter((touch) => changesData(touch) === writes),
  });
  const written = new ConflictIndex(rivalSteps.map((step) => partOf(step, true)));
  const read = new ConflictIndex(rivalSteps.map((step) => partOf(step, false)));
  return steps.filter(
    (step) =>
      step.accesses.length === 0 ||
      written.conflictsWith(partOf(step, false)) ||
      read.conflictsWith(partOf(step, true)),
  );
}
