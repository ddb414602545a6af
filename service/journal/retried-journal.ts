import { runIdOfScope } from '../../scheduler/durable/index.js';
import { jsonLength } from '../../scheduler/model/index.js';
import { isFailure, isLongJournal, NEWER_FORMAT, type Earlier, type JournalRecord, type StepKind } from './records.js';

/**
 * Builds the journal of a retry from the journal of the run that failed. The retry repeats the steps that were
 * compensated, and the failures that the function has not dealt with. It keeps every other outcome.
 */
export function retriedJournal(records: readonly JournalRecord[], scope: string): JournalRecord[] {
  const first = records.find((record) => record.type === 'retried') ?? { runId: runIdOfScope(scope), scope, turns: 0 };
  const { steps, turns } = stepsIn(records, first.turns);
  const handled = handledTurns(records, steps);
  const undone = new Set(records.flatMap((one) => (one.type === 'ended' && one.kind === 'undo' ? one.step : [])));
  const deadline = missedDeadline(records);
  const earlier = steps
    .filter(({ id }) => id !== deadline)
    .map((step) => stepOfRetry(step, handled, undone.has(step.id)));
  // A patch is checked before any step runs, and the function cannot pass a step that runs again until later.
  const repeated = new Set(earlier.flatMap(({ id, outcome }) => (outcome === undefined ? id : [])));
  if (deadline !== undefined) repeated.add(deadline);
  const firstRepeated = records.findIndex((record) => record.type === 'ended' && repeated.has(record.step));
  const decisions = records.flatMap((record, index): JournalRecord[] => {
    if (record.type === 'value') return [record];
    if (record.type !== 'patch' || record.name === NEWER_FORMAT.name) return [];
    return [firstRepeated >= 0 && index > firstRepeated ? { ...record, isDeprecated: true } : record];
  });
  return [NEWER_FORMAT, { ...first, type: 'retried', turns }, ...earlier, ...decisions];
}

/** Numbers the outcomes as `Deliveries` does. */
function stepsIn(records: readonly JournalRecord[], earlierTurns: number): { steps: Earlier[]; turns: number } {
  const steps = new Map<string, Earlier>();
  const stepOf = (id: string, kind: StepKind): Earlier =>
    steps.get(id)?.kind === kind ? steps.get(id)! : { type: 'earlier', id, kind };
  let turns = earlierTurns;
  let length = 0;
  records.forEach((record, index) => {
    length += jsonLength(record);
    if (record.type === 'earlier') steps.set(record.id, record);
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

/** The id of the sleep that made the function fail by winning a race, if there is one. It starts afresh. */
function missedDeadline(records: readonly JournalRecord[]): string | undefined {
  const stop = records.find((record) => record.type === 'stopped');
  const last = records.slice(0, records.indexOf(stop!)).findLast((record) => record.type === 'ended');
  if (stop?.cause !== 'failed' || last?.kind !== 'sleep') return undefined;
  const before = records.slice(0, records.indexOf(last) + 1);
  const ended = new Set(before.flatMap((record) => (record.type === 'ended' ? record.step : [])));
  return records.some((record) => 'step' in record && record.kind !== 'undo' && !ended.has(record.step))
    ? last.step
    : undefined;
}

/** Released workers do not list the handled failures. A failure then counts as handled if a later step has started. */
function handledTurns(records: readonly JournalRecord[], steps: readonly Earlier[]): ReadonlySet<number> {
  const listed = records.find((record) => record.type === 'stopped')?.handled;
  if (listed !== undefined) return new Set(listed);
  const handled = new Set<string>();
  let laterStartMs = -Infinity;
  for (const record of records.toReversed()) {
    if (record.type === 'earlier' && record.outcome !== undefined) handled.add(record.id);
    if (!('step' in record) || record.kind === 'undo') continue;
    if (record.type === 'ended' && record.atMs <= laterStartMs) handled.add(record.step);
    laterStartMs = Math.max(laterStartMs, record.type === 'started' ? record.atMs : (record.startedMs ?? -Infinity));
  }
  return new Set(steps.flatMap(({ id, turn }) => (handled.has(id) ? turn! : [])));
}

function stepOfRetry(step: Earlier, handled: ReadonlySet<number>, isUndone: boolean): Earlier {
  const { outcome, turn, child, ...rest } = step;
  if (outcome === undefined || turn === undefined) return step;
  const again = isUndone ? { ...rest, undone: (step.undone ?? 0) + 1 } : { ...rest, ...(child && { child }) };
  if (!isFailure(outcome)) return isUndone ? { ...again, turn } : step;
  if (!handled.has(turn)) return again;
  const { mayHaveHappened: _undone, isStillRunning: _ended, ...certain } = outcome;
  return isUndone ? { ...again, turn, outcome: certain } : step;
}
