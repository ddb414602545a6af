import { jsonLength } from '../../scheduler/model/index.js';
import {
  isFailure,
  isLongJournal,
  type Earlier,
  type JournalRecord,
  type Origin,
  type StepKind,
  type Stopped,
} from './records.js';

/** What the journal of a failed run says about its steps. Turns are renumbered in the order of their delivery. */
export interface FailedRun {
  readonly steps: readonly Earlier[];
  readonly turns: number;
  /** Maps a turn of the journal to its new number. */
  readonly renumbered: ReadonlyMap<number, number>;
  /** The ids of the failures that the function has not dealt with. */
  readonly failed: ReadonlySet<string>;
  /** The first of those failures. The function never sees the failure of a step that had succeeded, so that does not count. */
  readonly failure: Earlier | undefined;
}

export function readFailedRun(records: readonly JournalRecord[]): FailedRun {
  const stop = records.find((record) => record.type === 'stopped');
  const { steps: recorded, turns } = stepsIn(records);
  const isHandled = handledIn(records, stop);
  const failed = new Set(
    recorded.flatMap((one) => (one.outcome && isFailure(one.outcome) && !isHandled(one) ? one.id : [])),
  );
  const order = new Set([0, ...(stop?.order ?? []), ...Array.from({ length: turns }, (_, index) => index + 1)]);
  const renumbered = new Map([...order].map((turn, index) => [turn, index]));
  const steps = recorded.map((step) =>
    step.turn === undefined ? step : { ...step, turn: renumbered.get(step.turn)! },
  );
  const [failure] = steps
    .filter(({ id, resultHash }) => failed.has(id) && resultHash === undefined)
    .sort((a, b) => a.turn! - b.turn!);
  return { steps: failure ? withLateMarks(records, steps, failure) : steps, turns, renumbered, failed, failure };
}

/** Numbers the outcomes as `Deliveries` does. */
function stepsIn(records: readonly JournalRecord[]): { steps: Earlier[]; turns: number } {
  const steps = new Map<string, Earlier>();
  const stepOf = (id: string, kind: StepKind): Earlier =>
    steps.get(id)?.kind === kind ? steps.get(id)! : { type: 'earlier', id, kind };
  let turns = 0;
  let length = 0;
  records.forEach((record, index) => {
    length += jsonLength(record);
    if (record.type === 'retried') turns = record.turns;
    else if (record.type === 'earlier') steps.set(record.id, record);
    else if (record.type === 'started' && record.runId !== undefined) {
      steps.set(record.step, {
        ...stepOf(record.step, 'call'),
        child: { runId: record.runId, taskId: record.taskId! },
      });
    } else if (record.type === 'ended' && record.kind !== 'undo') {
      const step = stepOf(record.step, record.kind);
      const isLong = step.turn === undefined && isLongJournal(index + 1, length);
      steps.set(record.step, { ...step, turn: step.turn ?? ++turns, outcome: record, ...(isLong && { isLong }) });
    }
  });
  return { steps: [...steps.values()], turns };
}

/** A stored journal may not list the handled failures. A failure then counts as handled if a later step has started. */
function handledIn(records: readonly JournalRecord[], stop: Stopped | undefined): (step: Earlier) => boolean {
  const kept = new Set(records.flatMap((one) => (one.type === 'earlier' ? (one.outcome ?? []) : [])));
  if (stop?.handled !== undefined && stop.cause !== 'finished') {
    const [listed, delivered] = [new Set(stop.handled), new Set(stop.order)];
    // A retry that did not get as far as a handled failure has not changed it.
    return ({ turn, outcome }) => listed.has(turn!) || (kept.has(outcome!) && !delivered.has(turn!));
  }
  let laterStartMs = -Infinity;
  for (const record of records.toReversed()) {
    if (!('step' in record) || record.kind === 'undo') continue;
    if (record.type === 'ended' && record.atMs <= laterStartMs) kept.add(record);
    laterStartMs = Math.max(laterStartMs, record.type === 'started' ? record.atMs : (record.startedMs ?? -Infinity));
  }
  return ({ outcome }) => kept.has(outcome!);
}

/** Marks the steps that the function called after it got the failure. Drops a late step that no run has started. */
function withLateMarks(records: readonly JournalRecord[], steps: readonly Earlier[], failure: Earlier): Earlier[] {
  const turns = new Map(steps.map(({ id, turn }) => [id, turn]));
  const estimated = lateByTime(records, failure);
  const calledEarlier = new Set(records.flatMap((one) => (one.type === 'earlier' ? one.id : [])));
  return steps.flatMap((step) => {
    if (step.late !== undefined || step.turn! <= failure.turn!) return step;
    const { after, follows } = step.outcome?.after === undefined ? (estimated.get(step.id) ?? {}) : step.outcome;
    if (after === undefined || (turns.get(after) ?? 0) < failure.turn!) return step;
    if (step.outcome?.attempts === 0 && step.outcome.mayHaveHappened !== true && !calledEarlier.has(step.id)) return [];
    return { ...step, after, late: { since: failure.turn!, ...(follows !== undefined && { follows }) } };
  });
}

/** A stored journal may not record when a step was called. In doubt, a step counts as late. */
function lateByTime(records: readonly JournalRecord[], { id, outcome }: Earlier): Map<string, Origin> {
  const late = new Map<string, Origin>();
  const seen = new Set<string>();
  let hasFailed = false;
  let hasGoneOn = false;
  let follows: string | undefined;
  for (const entry of records) {
    const record = entry.type === 'earlier' ? (entry.outcome ?? entry) : entry;
    if (record.type === 'stopped' && !hasGoneOn) break;
    if (!('step' in record) || record.kind === 'undo') continue;
    const startedMs = record.type === 'started' ? record.atMs : (record.startedMs ?? record.atMs);
    if (hasFailed && !seen.has(record.step) && startedMs >= outcome!.atMs)
      late.set(record.step, follows === undefined ? { after: id } : { after: follows, follows });
    if (record.type === 'ended' && late.has(record.step)) follows = record.step;
    seen.add(record.step);
    hasGoneOn = hasFailed;
    hasFailed ||= record === outcome;
  }
  return late;
}
