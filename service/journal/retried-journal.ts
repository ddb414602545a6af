import { runIdOfScope } from '../../scheduler/durable/index.js';
import { SAME_SIGNALS, SAME_VALUES, type Obstacle, type RetryRequest } from '../../scheduler/retries/index.js';
import { drawnKeyOf, firstOf, wasMade, type Call, type FailedRun } from './failed-run.js';
import {
  hasHarmlessResult,
  isFormatMark,
  isWork,
  nameInStepId,
  NEWER_FORMAT,
  signalsStepOf,
  stepIdOf,
  type Earlier,
  type JournalRecord,
} from './records.js';

/*
 * Two calls are provably the same work only if the function had got the same outcomes before both. So a retry goes
 * back to the cut: the first outcome that it changes. That is the failure that ended the run, or the first step that
 * was undone. Calls from before the cut keep their keys. The others get new keys, and so must have left no effect.
 * Only the operator can say that one of them is the same work as before. It then keeps its key.
 *
 * A compensated failure is no cut if the function has caught it, and later work stands. That work may have replaced the
 * step, as a backup card does. So the retry keeps the failure. After the cut it cannot, so that work then refuses it.
 *
 * After the function has caught a failure or given up on the loser of a race, any call may be a refund. Concurrent work
 * does not know of it, and must not go on in a retry. So the cut then also precedes the effects that began while other
 * calls were open, unless the operator confirms that none was a refund.
 *
 * A service may use a random value as a key, and any later call may have seen that value. So the retry draws it again
 * if work after it was undone. That changes an outcome too, so the cut moves back to the draw. The result of a
 * harmless step may be such a key as well.
 *
 * A signal may report a payment, which has no `undo` of its own. So any undone work may have reversed it, unless
 * the function has left that to `undoSignal`.
 */

export interface Cut {
  /** Maps each turn of the old journal whose random values are kept to its number in the retry. */
  readonly replayed: ReadonlyMap<number, number>;
  /** Whether work was undone and nothing is kept, so that the retry needs nothing from the start of the failed run. */
  readonly startsOver: boolean;
  /** What the retry knows about each call of the failed run, in the same order. */
  readonly steps: readonly Earlier[];
  /** Maps the id of each call that may have left an effect to the reason why it forbids the retry, if it does. */
  readonly effects: ReadonlyMap<string, Obstacle | undefined>;
}

/** Maps the id of each child that did not succeed to what its own steps have done. */
type Children = ReadonlyMap<string, { readonly hasUndone?: boolean; readonly effects: readonly string[] }>;

export function cutOf(
  given: FailedRun,
  request: Pick<RetryRequest, 'repeat' | 'keepOthers'> = {},
  children: Children = new Map(),
): Cut {
  const { repeat = [], keepOthers = false } = request;
  const run = keepOthers ? withUsedResultsStanding(given) : given;
  const { calls, failed, failureTurn } = run;
  const left = calls.filter((call) => stands(call) && children.get(call.id)?.effects.length !== 0);
  const [isRepeated, hasOwnUndo] = [repeatsUndone(run, lastOf(left.filter(isWork))), awaitsUndoSignal(left)];
  const changedTurn = Math.min(failureTurn, firstOf(calls.filter(isRepeated).map((call) => call.turn)));
  const turn = keepOthers ? changedTurn : beforeConcurrentEffects(run, changedTurn);
  const precedesOutcome = precedes(calls, turn);
  const undoneUntil = lastOf(
    calls.filter((call) => isWork(call) && (call.isUndone ?? children.get(call.id)?.hasUndone)),
  );
  const standing = calls.filter((call) => stands(call) && (keepOthers || precedesOutcome(call)));
  const repeated = calls.filter((call) => isWork(call) && (isRepeated(call) || children.get(call.id)?.hasUndone));
  const keeping = repeat.includes(SAME_VALUES) ? standing : [];
  const drawTurn = firstOf(drawsToRepeat(run, keeping, repeated, Math.min(undoneUntil, turn - 1)));
  const followsDraw = (call: Call): boolean => drawTurn !== Infinity && calledBy(call) >= drawTurn;
  const isBefore = (call: Call): boolean => precedesOutcome(call) && !followsDraw(call);
  const isKept = (call: Call): boolean => {
    const { outcome, turn: ownTurn = Infinity } = call;
    if (outcome === undefined || failed.has(call.id) || isRepeated(call) || !isBefore(call)) return false;
    return ownTurn < turn || (isWork(call) && outcome.error === undefined);
  };
  // A signal may be about undone work if it came after that work was called, whenever the function began to wait for it.
  const undoneFrom = firstOf(calls.filter((call) => isWork(call) && call.isUndone).map((call) => call.calledIn));
  const mayConfirmChild = confirmsReversedChild(calls);
  const mayBeRefund = refundsOfNamed(run, undoneUntil);
  const isExpected = mustRecur(run);
  const caught = calls.flatMap((call) => (wasCaught(run, call) && !isKept(call) ? (call.turn ?? []) : []));
  const obstacleOf = (call: Call): Obstacle | undefined => {
    if (followsDraw(call) && (precedesOutcome(call) || (keepOthers && isWork(call)))) return 'draw';
    if (call.kind === 'signal') {
      // Only concurrent work has moved the cut before this signal, so `keepOthers` is enough.
      if (!isKept(call) && !keepOthers && undoneUntil < 0 && (call.turn ?? Infinity) < changedTurn) return 'effect';
      if (!isKept(call) || (call.turn ?? 0) > undoneFrom || mayConfirmChild(call)) return 'signal';
      return undoneUntil >= 0 && !hasOwnUndo(call) && !repeat.includes(SAME_SIGNALS) ? 'earlySignal' : undefined;
    }
    if (isBefore(call)) return undefined;
    if (!keepOthers) return 'effect';
    if (mayBeRefund(call) || run.drawTurns.some((own) => own >= turn && own <= calledBy(call))) return 'newKey';
    return isExpected(call) && caught.some((own) => own <= calledBy(call)) ? 'fallback' : undefined;
  };
  const lasting = left.filter((call) => !(call.outcome?.isHarmless === true && followsDraw(call)));
  const effects = new Map(lasting.map((call) => [call.id, obstacleOf(call)]));
  const kept = calls.filter(isKept).sort((a, b) => (a.turn ?? 0) - (b.turn ?? 0));
  const keptTurns = new Map(kept.map((call, index) => [call.turn, index + 1]));
  const lastKeptId = kept.findLast((call) => (call.turn ?? 0) < turn)?.id ?? '';
  const steps = calls.map((call): Earlier => {
    const { id, kind, outcome, undone, isLong, child, hadNoEffect } = call;
    const unused = { type: 'earlier', id, kind, undone: (undone ?? 0) + 1, hadNoEffect: true } as const;
    const same = { type: 'earlier', id, kind, ...(undone && { undone }), ...(child && { child }) } as const;
    const keepsEffects = outcome?.isFinal ?? (outcome?.innerEffects === undefined ? call : outcome).keepsEffects;
    const final = keepsEffects && { keepsEffects };
    const late = { ...same, ...final, late: true, ...(isExpected(call) && { isExpected: true as const }) };
    if (!isBefore(call)) return keepOthers && effects.has(id) && isWork(call) ? late : unused;
    const after = call.after ?? ((call.turn ?? Infinity) < turn || !wasMade(call) ? undefined : lastKeptId);
    const origin = after !== undefined && { after };
    const isUnused = call.isUndone !== undefined || (call.isHarmless && !isKept(call));
    const step = { ...(isUnused ? unused : same), ...origin, ...(hadNoEffect && { hadNoEffect }) };
    const keptTurn = isKept(call) ? keptTurns.get(call.turn) : undefined;
    if (outcome && keptTurn) return { ...step, turn: keptTurn, outcome, ...(isLong && { isLong }) };
    return !isUnused && kind !== 'signal' && mayHaveEffect(call) ? { ...step, ...final, isOwed: true } : step;
  });
  const drawn = [...run.renumbered].filter(([, own]) => own < Math.min(turn, drawTurn));
  const replayed = new Map(drawn.map(([old, own]) => [old, keptTurns.get(own) ?? own]));
  const startsOver = undoneUntil >= 0 && steps.every((step) => !step.outcome && !step.isOwed && !step.late);
  return { replayed, startsOver, steps, effects };
}

/**
 * Treats a compensated harmless step as not undone if the next step or child still has its effect. That work may have
 * used the harmless step's result as its idempotency key, so the retry must produce the same result.
 */
function withUsedResultsStanding(run: FailedRun): FailedRun {
  const work = run.calls.filter((call) => isWork(call) && !call.outcome?.isHarmless && (call.isUndone ?? stands(call)));
  const workByTurn = Map.groupBy(work, calledBy);
  const turns = new Set([...workByTurn.keys(), ...run.calls.map(({ turn = Infinity }) => turn)]);
  const usedTurns = new Set<number>();
  let isNextStanding = false;
  for (const turn of [...turns].sort((left, right) => right - left)) {
    isNextStanding = workByTurn.get(turn)?.some(stands) ?? isNextStanding;
    if (isNextStanding) usedTurns.add(turn);
  }
  const isUsed = ({ turn = Infinity }: Call): boolean => usedTurns.has(turn);
  const calls = run.calls.map((call): Call => {
    const { isUndone, ...standing } = call;
    return isUndone && hasHarmlessResult(call.outcome) && !call.isNamed && isUsed(call) ? standing : call;
  });
  return { ...run, calls };
}

/** Returns a test for the signals that may be about a step which a child has compensated by itself. */
function confirmsReversedChild(calls: readonly Call[]): (wait: Call) => boolean {
  const children = calls.filter(isReversedChild);
  return ({ turn = 0, outcome: { sentMs = -Infinity } = {} }) =>
    children.some(({ calledIn = 0, outcome }) => turn > calledIn && sentMs <= (outcome?.atMs ?? Infinity));
}

export function isReversedChild({ kind, outcome }: Call): boolean {
  return kind === 'call' && outcome?.hasReversed === true;
}

function stands(call: Call): boolean {
  return !call.isUndone && !call.isHarmless && mayHaveEffect(call);
}

/** If the operator names a charge but nothing that followed a failure, its refund would keep a used key. Tests for that refund. */
function refundsOfNamed({ calls, failureTurn, caughtTurn }: FailedRun, undoneUntil: number): (call: Call) => boolean {
  const precedesFailure = precedes(calls, Math.min(failureTurn, caughtTurn));
  const named = calls.filter((call) => call.isUndone === 'named');
  const mayLackRefund = named.some((call) => isWork(call) || undoneUntil < 0) && named.every(precedesFailure);
  return (call) => mayLackRefund && !precedesFailure(call);
}

/** Whether the function has dealt with the call's failure, and the operator has not asked to repeat that call. */
function wasCaught({ failed }: FailedRun, { id, outcome, isNamed }: Call): boolean {
  return outcome?.error !== undefined && outcome.attempts !== 0 && !failed.has(id) && isNamed === undefined;
}

/** Moves the cut from `changedTurn` to the last join or caught failure, if a call since then may have been a refund. */
function beforeConcurrentEffects(run: FailedRun, changedTurn: number): number {
  const { calls, caughtTurn } = run;
  const concurrentTurn = Math.min(changedTurn, Math.max(caughtTurn, lastJoin(run, changedTurn) + 1));
  const [precedesChange, precedesJoin] = [precedes(calls, changedTurn), precedes(calls, concurrentTurn)];
  const concurrent = calls.filter((call) => precedesChange(call) && !precedesJoin(call));
  const mayHaveReversed = concurrent.some((call) => call.isUndone !== true && !call.isHarmless && mayHaveEffect(call));
  return mayHaveReversed ? concurrentTurn : changedTurn;
}

/**
 * The turns that drew a value which undone work may have used as its key. The result of a harmless step is such a value
 * if that work is `repeated`. The values that the calls in `keeping` may have used stay.
 */
function drawsToRepeat(
  { calls, drawTurns }: FailedRun,
  keeping: readonly Call[],
  repeated: readonly Call[],
  undoneUntil: number,
): number[] {
  const [keptUntil, repeatedUntil] = [lastOf(keeping), lastOf(repeated)];
  const usedUntil = lastOf(keeping.filter((call) => call.outcome?.isHarmless !== true));
  const isBetween = ({ turn = Infinity }: Call): boolean => turn > usedUntil && turn <= repeatedUntil;
  const mayBeKey = (call: Call): boolean => hasHarmlessResult(call.outcome) && !call.isUndone && isBetween(call);
  return [...drawTurns.filter((own) => own > keptUntil && own <= undoneUntil), ...calls.filter(mayBeKey).map(calledBy)];
}

/** Returns a test for the undone calls that run again. Standing work, called until `standsUntil`, may have replaced the others. */
function repeatsUndone({ failed }: FailedRun, standsUntil: number): (call: Call) => boolean {
  return ({ id, outcome, isUndone, isNamed, turn = Infinity }) =>
    isUndone !== undefined && (isNamed ?? (outcome?.error === undefined || failed.has(id) || turn > standsUntil));
}

/** Returns a test for the waits whose signals an `undoSignal` has yet to reverse. */
function awaitsUndoSignal(standing: readonly Call[]): (wait: Call) => boolean {
  const ids = new Set(standing.map(({ id }) => id));
  return ({ id }) => ids.has(stepIdOf(signalsStepOf(nameInStepId(id)), 1));
}

/**
 * Returns a test for the calls that a retry must make again. The calls of a `catch` block are among them only if they
 * have an `undo`, because the others may be alerts.
 */
function mustRecur({ calls, failureTurn }: FailedRun): (call: Call) => boolean {
  const lastTurn = calls.reduce((last, { outcome, turn = 0 }) => (outcome?.error ? Math.max(last, turn) : last), 0);
  const isEarlier = precedes(calls, Math.min(failureTurn, lastTurn || Infinity));
  const hasUndo = ({ outcome }: Call): boolean => outcome?.owesUndo === true && !outcome.isHarmless;
  return (call) => (call.late === undefined ? isEarlier(call) || hasUndo(call) : call.isExpected === true);
}

/** The last turn in which the function may have made the call. */
function calledBy({ calledIn, turn = Infinity }: Call): number {
  return calledIn ?? turn - 1;
}

function lastOf(calls: readonly Call[]): number {
  return calls.reduce((last, call) => Math.max(last, calledBy(call)), -1);
}

/** Returns a test for the calls that the function made before it got the outcome of the turn `cut`. */
function precedes(calls: readonly Call[], cut: number): (call: Call) => boolean {
  const cutMs = calls.find((call) => call.turn === cut)?.outcome?.atMs ?? -Infinity;
  return ({ late, turn = Infinity, calledIn, startedMs = Infinity }) =>
    // A stored journal may not have the origin. In doubt, a call counts as later.
    late === undefined && (turn <= cut || (calledIn === undefined ? startedMs < cutMs : calledIn < cut));
}

/** The last turn before `cut` in which the function started a call while all its earlier calls had ended. */
function lastJoin({ calls, failed }: FailedRun, cut: number): number {
  const spans = calls.filter(wasMade).map((call) => ({ call, start: call.calledIn ?? 0 }));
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
  { replayed, startsOver, steps }: Cut,
  repeat: readonly string[],
): JournalRecord[] {
  const first = records.find((record) => record.type === 'retried') ?? { runId: runIdOfScope(scope), scope };
  const kept = new Set(steps.flatMap(({ id, outcome }) => (outcome === undefined ? [] : id)));
  let isPastCut = false;
  const decisions = records.flatMap((record): JournalRecord | [] => {
    const ended = record.type === 'earlier' ? record.outcome : record;
    isPastCut ||= ended?.type === 'ended' && !kept.has(ended.step);
    // A patch is checked before any step runs, but the function gets past the cut only later.
    if (record.type === 'patch' && !isFormatMark(record)) return isPastCut ? { ...record, isDeprecated: true } : record;
    if (record.type !== 'value') return [];
    const key = drawnKeyOf(record.key);
    if (key === undefined) return startsOver && record.key.startsWith('now ') ? [] : record;
    const turn = replayed.get(key.turn);
    return turn === undefined ? [] : { ...record, key: `${key.method} ${turn + 1}.${key.count}` };
  });
  const retried = { type: 'retried', runId: first.runId, scope: first.scope, turns: kept.size } as const;
  return [NEWER_FORMAT, { ...retried, ...(repeat.length > 0 && { repeat }) }, ...steps, ...decisions];
}
