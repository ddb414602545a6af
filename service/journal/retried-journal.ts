import { runIdOfScope } from '../../scheduler/durable/index.js';
import { firstOf, wasMade, type Call, type FailedRun } from './failed-run.js';
import { isWork, NEWER_FORMAT, type Earlier, type JournalRecord } from './records.js';

/*
 * Two calls are provably the same work only if the function had got the same outcomes before both. So a retry goes
 * back to the cut: the first outcome that it changes. That is the failure that ended the run, or the first step that
 * was undone. Calls from before the cut keep their keys. The others get new keys, and so must have left no effect.
 *
 * After the function has caught a failure or given up on the loser of a race, any call may be a refund. Concurrent work
 * does not know of it, and must not go on in a retry. So the cut then also precedes the effects that began while other
 * calls were open.
 */

/** The key of a value from `run.uuid()` or `run.random()`. Its first number is 1 more than the turn that drew it. */
const DRAWN_KEY = /^(uuid|random) (\d+)\.(\d+)$/;

/** Returns undefined for the key of any other value. `count` numbers the method's calls in the turn, from 1. */
export function drawnKeyOf(key: string): { method: string; turn: number; count: number } | undefined {
  const [, method, number, count] = DRAWN_KEY.exec(key) ?? [];
  return method === undefined ? undefined : { method, turn: Number(number) - 1, count: Number(count) };
}

export interface Cut {
  /** Maps each turn of the old journal whose random values are kept to its number in the retry. */
  readonly replayed: ReadonlyMap<number, number>;
  /** The same for uuids. */
  readonly replayedUuids: ReadonlyMap<number, number>;
  /** The calls from before the cut that may have had an effect, and were not undone. */
  readonly effects: readonly Call[];
  /** The turn in which the function made a call. If the journal does not say, the last turn in which it can have. */
  readonly lastCallTurnOf: (call: Call) => number;
  /** What the retry knows about each call of the failed run, in the same order. */
  readonly steps: readonly Earlier[];
  /** The calls that forbid the retry. */
  readonly obstacles: readonly Call[];
}

/** @param named The ids of the calls that the operator wants to repeat. They count as undone. */
export function cutOf(run: FailedRun, named: ReadonlySet<string>): Cut {
  const { calls, failed, failureTurn, caughtTurn } = run;
  const isUndone = (call: Call): boolean => call.isUndone === true || named.has(call.id);
  const turns = new Map(calls.map((call) => [call.id, call.turn ?? Infinity])).set('', 0);
  const calledIn = ({ after }: Call): number | undefined =>
    after === undefined ? undefined : (turns.get(after) ?? Infinity);
  const precedes = (cut: number): ((call: Call) => boolean) => {
    const cutMs = calls.find((call) => call.turn === cut)?.outcome?.atMs ?? -Infinity;
    return (call) => {
      if (call.late !== undefined) return false;
      if (cut === Infinity || (call.turn ?? Infinity) <= cut) return true;
      const origin = calledIn(call);
      // A stored journal may not have the origin. In doubt, a call counts as later.
      return origin === undefined ? (call.startedMs ?? Infinity) < cutMs : origin < cut;
    };
  };
  const changedTurn = Math.min(failureTurn, firstOf(calls.filter(isUndone).map((call) => call.turn)));
  const concurrentTurn = Math.min(changedTurn, Math.max(caughtTurn, lastJoin(run, calledIn, changedTurn) + 1));
  const concurrent = new Set(calls.filter(precedes(changedTurn))).difference(
    new Set(calls.filter(precedes(concurrentTurn))),
  );
  const mayHaveReversed = concurrent.values().some((call) => !call.isUndone && mayHaveEffect(call));
  const turn = mayHaveReversed ? concurrentTurn : changedTurn;
  const isBefore = precedes(turn);
  const isKept = (call: Call): boolean => {
    const { outcome, turn: ownTurn = Infinity } = call;
    if (outcome === undefined || failed.has(call.id) || isUndone(call) || !isBefore(call)) return false;
    return ownTurn < turn || (isWork(call) && outcome.error === undefined);
  };
  const kept = calls.filter(isKept).sort((a, b) => (a.turn ?? 0) - (b.turn ?? 0));
  const keptTurns = new Map(kept.map((call, index) => [call, index + 1]));
  const lastKeptId = kept.findLast((call) => (call.turn ?? 0) < turn)?.id ?? '';
  const steps = calls.map((call): Earlier => {
    const { id, kind, outcome, undone, isLong, child, hadNoEffect } = call;
    const unused = { type: 'earlier', id, undone: (undone ?? 0) + 1, hadNoEffect: true } as const;
    if (!isBefore(call)) return { ...unused, kind };
    const after = call.after ?? ((call.turn ?? Infinity) < turn || !wasMade(call) ? undefined : lastKeptId);
    const origin = after !== undefined && { after };
    if (isUndone(call)) return { ...unused, kind, ...origin };
    const same = { type: 'earlier', id, kind, ...origin, ...(undone && { undone }), ...(child && { child }) } as const;
    const keptTurn = keptTurns.get(call);
    if (outcome === undefined || keptTurn === undefined) {
      const isOwed = kind !== 'signal' && mayHaveEffect(call);
      return { ...same, ...(hadNoEffect && { hadNoEffect }), ...(isOwed && { isOwed }) };
    }
    return { ...same, turn: keptTurn, outcome, ...(isLong && { isLong }), ...(hadNoEffect && { hadNoEffect }) };
  });
  // A signal may be about undone work if it came after that work was called, whenever the function began to wait for it.
  const undoneFrom = firstOf(calls.filter((call) => isWork(call) && isUndone(call)).map(calledIn));
  const isLost = (call: Call): boolean =>
    call.kind === 'signal' ? !isKept(call) || (call.turn ?? 0) > undoneFrom : !isBefore(call);
  const nextTurns = new Map(kept.map((call, index) => [call.turn, index + 1])).set(0, 0);
  const lastCallTurnOf = (call: Call): number => calledIn(call) ?? (call.turn ?? Infinity) - 1;
  const draws = keptDraws(run, { turn, nextTurns, isBefore, isUndone, lastCallTurnOf });
  const obstacles = calls.filter((call) => isLost(call) && !isUndone(call) && mayHaveEffect(call));
  return { ...draws, lastCallTurnOf, steps, obstacles };
}

interface CutCalls extends Pick<Cut, 'lastCallTurnOf'> {
  readonly turn: number;
  /** Maps the turns of the kept outcomes to their numbers in the retry. */
  readonly nextTurns: ReadonlyMap<number | undefined, number>;
  readonly isBefore: (call: Call) => boolean;
  readonly isUndone: (call: Call) => boolean;
}

/**
 * A service may use a random value as a key. So a value that only undone calls can have seen is drawn again. A call
 * without an effect, such as a sleep, keeps a random number, which may have decided on that call. It keeps no uuid.
 */
function keptDraws(
  { calls, renumbered }: FailedRun,
  { turn, nextTurns, isBefore, isUndone, lastCallTurnOf }: CutCalls,
): Pick<Cut, 'replayed' | 'replayedUuids' | 'effects'> {
  const lastTurnOf = (some: readonly Call[]): number =>
    some.reduce((last, call) => Math.max(last, lastCallTurnOf(call)), -1);
  const { undone = [], others = [] } = Object.groupBy(calls.filter(isBefore).filter(wasMade), (call) =>
    isUndone(call) ? 'undone' : 'others',
  );
  const effects = others.filter(mayHaveEffect);
  const valuesEnd = undone.length === 0 ? turn : Math.min(turn, lastTurnOf(others) + 1);
  const lastEffectTurn = lastTurnOf(effects);
  // A child from after the cut has undone its own work, or else the retry is refused.
  const lastUndoneTurn = lastTurnOf(calls.filter((call) => isUndone(call) || (call.child && !isBefore(call))));
  const [replayed, replayedUuids] = [new Map<number, number>(), new Map<number, number>()];
  for (const [old, own] of renumbered) {
    if (own >= valuesEnd) continue;
    const next = nextTurns.get(own) ?? own;
    replayed.set(old, next);
    if (own <= lastEffectTurn || own > lastUndoneTurn) replayedUuids.set(old, next);
  }
  return { replayed, replayedUuids, effects };
}

/** The last turn before `cut` in which the function started a call while all its earlier calls had ended. */
function lastJoin({ calls, failed }: FailedRun, calledIn: (call: Call) => number | undefined, cut: number): number {
  const spans = calls.filter(wasMade).map((call) => ({ call, start: calledIn(call) ?? 0 }));
  let [join, openUntil] = [0, 0];
  for (const { call, start } of spans.sort((a, b) => a.start - b.start)) {
    // Calls that never started may have no record. One that has started proves that the earlier ones have.
    if (openUntil <= start && start < cut && call.outcome?.attempts !== 0) join = start;
    // A step that runs again is still open, even if it has failed long before the function awaited it.
    openUntil = failed.has(call.id) ? Infinity : Math.max(openUntil, call.turn ?? Infinity);
  }
  return join;
}

/** Taking a signal is an effect, because the signal is gone. A child may have undone its effects by itself. */
export function mayHaveEffect({ kind, outcome, hadNoEffect, child }: Call): boolean {
  if (kind === 'signal') return outcome?.value !== undefined;
  return kind !== 'sleep' && (!hadNoEffect || child !== undefined);
}

/** Builds the journal of the retry from the journal of the failed run, whose keys start with `scope`. */
export function retriedJournal(
  records: readonly JournalRecord[],
  scope: string,
  { replayed, replayedUuids, steps }: Pick<Cut, 'replayed' | 'replayedUuids' | 'steps'>,
  repeat: readonly string[],
): JournalRecord[] {
  const first = records.find((record) => record.type === 'retried') ?? { runId: runIdOfScope(scope), scope };
  const kept = new Set(steps.flatMap(({ id, outcome }) => (outcome === undefined ? [] : id)));
  let isPastCut = false;
  const decisions = records.flatMap((record): JournalRecord | [] => {
    const ended = record.type === 'earlier' ? record.outcome : record;
    isPastCut ||= ended?.type === 'ended' && !kept.has(ended.step);
    // A patch is checked before any step runs, but the function gets past the cut only later.
    if (record.type === 'patch' && record.name !== NEWER_FORMAT.name)
      return isPastCut ? { ...record, isDeprecated: true } : record;
    if (record.type !== 'value') return [];
    const key = drawnKeyOf(record.key);
    if (key === undefined) return record;
    const turn = (key.method === 'uuid' ? replayedUuids : replayed).get(key.turn);
    return turn === undefined ? [] : { ...record, key: `${key.method} ${turn + 1}.${key.count}` };
  });
  const retried = { type: 'retried', runId: first.runId, scope: first.scope, turns: kept.size } as const;
  return [NEWER_FORMAT, { ...retried, ...(repeat.length > 0 && { repeat }) }, ...steps, ...decisions];
}
