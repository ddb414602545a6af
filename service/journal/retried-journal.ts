import { runIdOfScope } from '../../scheduler/durable/index.js';
import { readFailedRun, type FailedRun } from './failed-run.js';
import {
  isFailure,
  labelOf,
  nameOfStep,
  NEWER_FORMAT,
  sharedNames,
  type Earlier,
  type Ended,
  type JournalRecord,
} from './records.js';
import { itemsHash, valueHash } from './value-hash.js';

/** The key of a value from `run.uuid()` or `run.random()`. Its first number is 1 more than the turn that drew it. */
const DRAWN_KEY = /^(uuid|random) (\d+)\.(\d+)$/;

/**
 * Builds the journal of a retry from the journal of the run that failed, or returns why a retry is not safe. The retry
 * repeats the steps that were compensated, and the failures that the function has not dealt with.
 */
export function retriedJournal(records: readonly JournalRecord[], scope: string): JournalRecord[] | string {
  const first = records.find((record) => record.type === 'retried') ?? { runId: runIdOfScope(scope), scope };
  const run = readFailedRun(records);
  const deadline = missedDeadline(records);
  const shared = sharedNames(run.steps);
  const lateIds = new Set(run.steps.flatMap(({ id, late }) => (late ? id : [])));
  const undone = new Set(records.flatMap((one) => (one.type === 'ended' && one.kind === 'undo' ? one.step : [])));
  const earlier = run.steps
    .filter(({ id }) => id !== deadline)
    .map((step): Earlier => {
      const next = stepOfRetry(step, run, undone.has(step.id));
      const { late, ...unmarked } = next;
      // A sleep or a compensated step has no key to lose. A sleep starts afresh if its id may go to other work.
      if (step.kind !== 'sleep') return undone.has(step.id) && next.outcome === undefined ? unmarked : next;
      const mayMove = late !== undefined && (shared.has(nameOfStep(step.id)) || lateIds.has(late.follows ?? ''));
      return mayMove ? { type: 'earlier', id: step.id, kind: 'sleep', after: step.after ?? '' } : unmarked;
    });
  const { values, drawTurns, lateDraw } = valuesOf(records, run);
  const reason = whyAmbiguous(earlier, shared, lateDraw);
  if (reason !== undefined && run.failure !== undefined)
    return `after ${labelOf({ kind: run.failure.kind, step: run.failure.id })} failed, the function ${reason}. Finish the remaining work in a new run`;
  const retried = { ...first, type: 'retried', turns: run.turns, isChecked: true, drawTurns } as const;
  return [NEWER_FORMAT, retried, ...earlier, ...values, ...patchesOf(records, earlier)];
}

function stepOfRetry(step: Earlier, { failed }: FailedRun, isUndone: boolean): Earlier {
  const { outcome, turn, child, ...rest } = step;
  if (outcome === undefined || turn === undefined) return step;
  const again = isUndone ? { ...rest, undone: (step.undone ?? 0) + 1 } : { ...rest, ...(child && { child }) };
  if (failed.has(step.id)) return step.resultHash === undefined ? again : { ...again, turn };
  if (!isUndone) return step.late && !isFailure(outcome) ? { ...step, ...hashesOf(step, outcome) } : step;
  const { mayHaveHappened: _undone, isStillRunning: _ended, ...certain } = outcome;
  if (isFailure(outcome)) return { ...again, turn, outcome: certain };
  return { ...again, turn, ...hashesOf(step, outcome) };
}

function hashesOf(step: Earlier, outcome: Ended): Pick<Earlier, 'resultHash' | 'itemsHash'> {
  const merged = (hash: string, before = hash): string => (before === hash ? hash : '');
  return {
    resultHash: merged(valueHash(outcome), step.resultHash),
    itemsHash: merged(itemsHash(outcome), step.itemsHash),
  };
}

/** After the failure, a retry takes another path. Anything that is identified by its position could then shift. */
function whyAmbiguous(
  steps: readonly Earlier[],
  shared: ReadonlySet<string>,
  lateDraw: string | undefined,
): string | undefined {
  for (const { id, kind, outcome, late } of steps) {
    if (late === undefined) continue;
    const name = JSON.stringify(nameOfStep(id));
    if (kind === 'signal' && outcome?.value !== undefined)
      return `took the signal ${name}, which a retry could give to other work; wait for it in a child`;
    if (shared.has(nameOfStep(id)))
      return `used the name ${name} again, so a retry could give its key or outcome to other work; put the item's id in the name`;
    if (lateDraw !== undefined)
      return `called run.${lateDraw}() and started another step. A retry may make these calls in another order, so a step could get a different value than before; use the step's idempotencyKey, or call run.${lateDraw}() before the first step`;
  }
  return undefined;
}

/** The recorded values, without those that were drawn after the failure. `lateDraw` is the method of such a value. */
function valuesOf(
  records: readonly JournalRecord[],
  run: FailedRun,
): { values: JournalRecord[]; drawTurns: number[]; lateDraw: string | undefined } {
  const turns: number[] = [];
  let lateDraw: string | undefined;
  const values = records.flatMap((record) => {
    if (record.type !== 'value') return [];
    const [, method, number, count] = DRAWN_KEY.exec(record.key) ?? [];
    if (method === undefined) return record;
    const turn = run.renumbered.get(Number(number) - 1)!;
    if (turn < (run.failure?.turn ?? Infinity)) {
      turns.push(turn);
      return { ...record, key: `${method} ${turn + 1}.${count}` };
    }
    lateDraw = method;
    return [];
  });
  return { values, drawTurns: turns.sort((a, b) => b - a).slice(0, 2), lateDraw };
}

/** A patch is checked before any step runs, and the function cannot pass a step that runs again until later. */
function patchesOf(records: readonly JournalRecord[], steps: readonly Earlier[]): JournalRecord[] {
  const kept = new Set(steps.flatMap(({ id, outcome }) => (outcome === undefined ? [] : id)));
  let isBehindRepeat = false;
  return records.flatMap((record) => {
    const ended = record.type === 'earlier' ? record.outcome : record;
    isBehindRepeat ||= ended?.type === 'ended' && !kept.has(ended.step);
    if (record.type !== 'patch' || record.name === NEWER_FORMAT.name) return [];
    return isBehindRepeat ? { ...record, isDeprecated: true } : record;
  });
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
