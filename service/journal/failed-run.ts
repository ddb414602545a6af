import { jsonLength, PERMANENT_FAILURE } from '../../scheduler/model/index.js';
import { isFailure, isLongJournal, type Earlier, type Ended, type JournalRecord } from './records.js';

/** The key of a value from `run.uuid()` or `run.random()`. Its first number is 1 more than the turn that drew it. */
const DRAWN_KEY = /^(uuid|random) (\d+)\.(\d+)$/;

/** Returns undefined for the key of any other value. `count` numbers the method's calls in the turn, from 1. */
export function drawnKeyOf(key: string): { method: string; turn: number; count: number } | undefined {
  const [, method, number, count] = DRAWN_KEY.exec(key) ?? [];
  return method === undefined ? undefined : { method, turn: Number(number) - 1, count: Number(count) };
}

/** A step, child or wait of a failed run, or of the runs that it has retried. */
export type Call = Omit<Earlier, 'type' | 'hadNoEffect'> & {
  /** Whether nothing can have happened under its current idempotency key. */
  readonly hadNoEffect: boolean;
  /** `named` if the operator says so, and not the journal. */
  readonly isUndone?: true | 'named';
  /** The operator has named it in `repeat`. */
  readonly isNamed?: true;
  /** It neither moves the cut nor refuses the retry. It keeps its outcome if it can, and otherwise gets a new key. */
  readonly isHarmless?: true;
  /** The time of its first record. Absent if only an earlier run has made the call. */
  readonly startedMs?: number;
  /** The turn in which the function made the call, if the journal says. */
  readonly calledIn?: number | undefined;
};

export interface FailedRun {
  /** Their turns are numbered in the order in which the function got the outcomes. */
  readonly calls: readonly Call[];
  /** Maps a turn of the journal to that number. */
  readonly renumbered: ReadonlyMap<number, number>;
  /** The turns in which the function drew a uuid or a random number. */
  readonly drawTurns: readonly number[];
  /** The ids of the failures that the function has thrown or not dealt with. */
  readonly failed: ReadonlySet<string>;
  /** The first turn in which the function saw one of them. Infinity if there is none. */
  readonly failureTurn: number;
  /** The first turn in which the function caught a failure, or gave up on the rest of a race. Infinity if it never did. */
  readonly caughtTurn: number;
}

/** @param hasThrown Whether the function has ended the run, and not a cancellation or the loss of its workers. */
export function readFailedRun(records: readonly JournalRecord[], hasThrown: boolean): FailedRun {
  const stop = records.find((record) => record.type === 'stopped');
  const { calls, turns } = callsIn(records);
  const [handled, delivered] = [new Set(stop?.handled), new Set(stop?.order)];
  const deadline = missedDeadline(records);
  const hasEndedRun = ({ id, outcome, turn = 0, startedMs, isUndone, hadNoEffect }: Call): boolean => {
    if (outcome === undefined || !isFailure(outcome)) return id === deadline;
    // The function may go on after such a failure only once it is compensated, and the run has stopped before that.
    if (outcome.owesUndo && !outcome.isHarmless && !isUndone && !hadNoEffect && startedMs !== undefined) return true;
    // Without the list, an interrupted function may have been dealing with any failure.
    if (stop?.handled === undefined || stop.cause === 'finished') return hasThrown;
    // A retry that did not get as far as a kept failure has not changed it.
    return !handled.has(turn) && (startedMs !== undefined || delivered.has(turn));
  };
  const order = new Set([0, ...delivered, ...Array.from({ length: turns }, (_, index) => index + 1)]);
  const renumbered = new Map([...order].map((turn, index) => [turn, index]));
  const readIn = new Map(stop?.awaitedLater?.map((one) => [one.turn, one.readIn ?? Infinity]));
  const failed = calls.filter(hasEndedRun);
  const caught = calls.filter((call) => call.outcome !== undefined && isFailure(call.outcome) && !hasEndedRun(call));
  const firstSeen = (failures: readonly Call[]): number =>
    firstOf(failures.map(({ turn = Infinity }) => renumbered.get(readIn.get(turn) ?? turn)));
  const numbered = calls.map((call) =>
    call.turn === undefined ? call : { ...call, turn: renumbered.get(call.turn) ?? call.turn },
  );
  const turnOf = new Map(numbered.map(({ id, turn }) => [id, turn])).set('', 0);
  return {
    calls: numbered.map((call) =>
      call.after === undefined ? call : { ...call, calledIn: turnOf.get(call.after) ?? Infinity },
    ),
    renumbered,
    drawTurns: records.flatMap((one) =>
      one.type === 'value' ? (renumbered.get(drawnKeyOf(one.key)?.turn ?? -1) ?? []) : [],
    ),
    failed: new Set(failed.map(({ id }) => id)),
    failureTurn: firstSeen(failed),
    caughtTurn: firstOf([firstSeen(caught), renumbered.get(stop?.rejectedIn ?? Infinity)]),
  };
}

/**
 * The compensation of a harmless step has changed nothing, so a retry need not go back to it. That is true only if no
 * other work was undone, because the step's result may have been that work's key.
 */
export function withHarmlessMarks(calls: readonly Call[]): readonly Call[] {
  if (calls.some(({ isUndone, outcome }) => isUndone && outcome?.isHarmless !== true)) return calls;
  return calls.map(({ isUndone: _isUndone, ...call }) =>
    call.outcome?.isHarmless ? { ...call, isHarmless: true } : call,
  );
}

/** False if an earlier retry has cut the call off, and the function has not made it since. */
export function wasMade({ hadNoEffect, startedMs, after, turn }: Call): boolean {
  return !hadNoEffect || (startedMs ?? after ?? turn) !== undefined;
}

export function firstOf(turns: readonly (number | undefined)[]): number {
  return turns.reduce((first: number, turn = Infinity) => Math.min(first, turn), Infinity);
}

/** Numbers the outcomes as `Deliveries` does. */
function callsIn(records: readonly JournalRecord[]): { calls: Call[]; turns: number } {
  const calls = new Map<string, Call>();
  const retried = records.find((record) => record.type === 'retried');
  let turns = retried?.turns ?? 0;
  let length = 0;
  const unended = new Map<string, boolean>();
  /** The points of no return that have started, and have no outcome. */
  const finalIds = new Set<string>();
  records.forEach((record, index) => {
    length += jsonLength(record);
    if (record.type === 'earlier')
      calls.set(record.id, {
        ...(record.outcome?.after !== undefined && { after: record.outcome.after }),
        ...record,
        hadNoEffect: record.hadNoEffect === true && retried?.isChecked !== true,
      });
    if (!('step' in record)) return;
    const { step: id, kind, atMs } = record;
    const known = calls.get(id);
    if (kind === 'undo') {
      if (known && record.type === 'ended' && record.error === undefined) calls.set(id, undoneBy(known, record));
      return;
    }
    const { late: _late, ...before }: Call =
      known?.kind === kind ? known : { id, kind, hadNoEffect: true, ...(known?.undone && { undone: known.undone }) };
    const startedMs = before.startedMs ?? ('startedMs' in record ? record.startedMs : undefined) ?? atMs;
    const origin = record.type !== 'retrying' && record.after !== undefined && { after: record.after };
    const wasUnused = unended.get(id) ?? before.hadNoEffect;
    if (record.type === 'ended') {
      const isLong = before.turn === undefined && isLongJournal(index + 1, length);
      finalIds.delete(id);
      const ended = { turn: before.turn ?? ++turns, outcome: record, ...(isLong && { isLong }) };
      calls.set(id, { ...before, ...origin, ...ended, startedMs, hadNoEffect: wasUnused && provesNoEffect(record) });
    } else {
      const { runId, taskId } = record.type === 'started' ? record : {};
      const child = runId !== undefined && taskId !== undefined && { child: { runId, taskId } };
      if (record.type === 'started' && record.isFinal) finalIds.add(id);
      unended.set(id, wasUnused);
      calls.set(id, { ...before, ...origin, ...child, startedMs, hadNoEffect: false });
    }
  });
  const marked = (call: Call): Call => (finalIds.has(call.id) ? { ...call, keepsEffects: true } : call);
  return { calls: [...calls.values()].map(marked), turns };
}

function undoneBy(call: Call, compensation: Ended): Call {
  if (call.outcome === undefined || compensation.hasReversed !== true) return { ...call, isUndone: true };
  const { isHarmless: _isHarmless, ...outcome } = call.outcome;
  return { ...call, outcome, isUndone: true };
}

/** A stored failure may have neither mark. Its step had no effect if it never started, or gave up immediately. */
function provesNoEffect({ kind, error, attempts = 0, ...marks }: Ended): boolean {
  if (error === undefined || marks.mayHaveHappened) return false;
  const isPermanent = attempts === 1 && error.name === PERMANENT_FAILURE;
  return marks.hadNoEffect ?? (kind === 'step' && (attempts === 0 || isPermanent));
}

/** The id of the sleep that made the function fail by winning a race, if there is one. */
function missedDeadline(records: readonly JournalRecord[]): string | undefined {
  const stop = records.find((record) => record.type === 'stopped');
  if (stop?.cause !== 'failed') return undefined;
  const outcomes = records.slice(0, records.indexOf(stop)).filter((record) => record.type === 'ended');
  const ended = new Set(outcomes.map(({ step }) => step));
  const wasRace = records.some((record) => 'step' in record && record.kind !== 'undo' && !ended.has(record.step));
  const last = outcomes.at(-1);
  return wasRace && last?.kind === 'sleep' ? last.step : undefined;
}
