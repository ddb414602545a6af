import type { Operation, OperationResult } from '../../../protocols/coordinator/index.js';
import {
  readStore,
  transact,
  type Completed,
  type Transaction,
  type Settled,
} from '../../../protocols/recipes/client/client.js';
import { clusterMs } from '../../clock/cluster-time-user.js';
import { newRun } from '../../model/run/run.js';
import { scheduleKey, lastPartOf, openTickRunsPrefix, WAITING_PLACES } from '../../store/keys.js';
import { submittedRunId, tickGenerationOf } from '../../model/run/ids.js';
import { foundIn, isUnchanged, put } from '../../store/operations.js';
import { decodeCursor, type Cursor, type Stored } from '../../model/run/records.js';
import {
  endedSchedule,
  isEnded,
  isPaused,
  pausedSchedule,
  resumedSchedule,
  stoppedGenerations,
  type StoppedGenerations,
} from '../../store/schedule.js';
import type { RequestOf, SchedulerAnswer } from '../../requests/messages.js';
import type { ApiContext, ApiState } from '../state.js';
import { askToRetry, callerOf, respond, fail } from '../../requests/responses.js';
import { createManualRun } from '../submit/capacity.js';
import { scheduleToStore, validateSubmissionId } from '../submit/create.js';
import type { ChangeContinuation, RunNowContinuation, WaitingRun, Reply, SweepContinuation } from '../continuations.js';
import { hasStarted } from '../../model/run/attempt-effect.js';
import { findRun, LOOKUPS_MAX, lookupOperations } from '../../store/find-run.js';
import { hasMessage, readAnyMessage } from '../../store/inbox.js';
import { startScan, nextPage, consumePage, withoutPages } from '../../store/pages.js';
import { placeIn } from '../../store/places.js';
import { cancellation } from '../runs.js';

const CHANGES = Object.freeze({ pause: pausedSchedule, resume: resumedSchedule, remove: endedSchedule });

export function readSchedule(taskId: string): readonly Operation[] {
  return [{ kind: 'get', key: scheduleKey(taskId) }];
}

export function scheduleIn(results: readonly OperationResult[]): Stored<Cursor> | undefined {
  const [entry] = results.map(foundIn);
  return entry && decodeCursor(entry);
}

/** Replaces a schedule if it is still at `revision`, and otherwise reads it again. */
export function replaceSchedule(taskId: string, revision: number, cursor: Cursor): Transaction {
  const key = scheduleKey(taskId);
  return { compare: [isUnchanged(key, revision)], then: [put(key, cursor)], else: readSchedule(taskId) };
}

export function changeSchedule(context: ApiContext, { store }: ApiState, request: RequestOf<'change-schedule'>): void {
  const { taskId, change } = request;
  const continuation = { kind: 'change-read', taskId, change, triesLeft: 10, replyTo: context.replyTo() } as const;
  readStore(context, store, readSchedule(taskId), continuation);
}

/** Continues a schedule change after a store read or write. A conflicting write returns the current schedule. */
export function changeSettled(context: ApiContext, state: ApiState, settled: Completed<ChangeContinuation>): void {
  const { continuation: request } = settled;
  const { taskId, change, triesLeft, replyTo } = request;
  // Acknowledge a pause or removal only after the schedule's waiting runs have been cancelled.
  const finish = (message: SchedulerAnswer, stopped: StoppedGenerations | undefined): void => {
    if (change === 'resume' || stopped === undefined) respond(context, request, message);
    else cancelUnstartedRuns(context, state, stopped, { replyTo, message });
  };
  const changed = { type: 'schedule-changed', taskId, change, isDuplicate: false } as const;
  if (request.kind === 'change' && settled.kind === 'done') return finish(changed, request.stopped);
  const found = scheduleIn(settled.results);
  if (found === undefined || isEnded(found.value)) {
    const isRemovedAgain = found !== undefined && change === 'remove';
    return finish({ type: 'no-schedule', taskId }, isRemovedAgain ? stoppedGenerations(found.value) : undefined);
  }
  const isDuplicate = change !== 'remove' && isPaused(found.value) === (change === 'pause');
  if (isDuplicate) return finish({ ...changed, isDuplicate }, stoppedGenerations(found.value));
  const after = CHANGES[change](found.value, clusterMs(context, state));
  // The planner is still applying the previous schedule change, or this write has conflicted too often.
  if (after === undefined || triesLeft === 0) return askToRetry(context, request);
  const next = { ...request, kind: 'change', stopped: stoppedGenerations(after), triesLeft: triesLeft - 1 } as const;
  const stored = scheduleToStore(context, state, after);
  transact(context, state.store, replaceSchedule(taskId, found.revision, stored), next);
}

/** Runs the task of a schedule once, with its current definition. The run id is derived from the submission id. */
export function runSchedule(context: ApiContext, { store }: ApiState, request: RequestOf<'run-schedule'>): void {
  const { taskId, submissionId } = request;
  const reason = validateSubmissionId(submissionId);
  if (reason !== undefined) return context.reply({ type: 'rejected', submissionId, reason });
  readStore(context, store, readSchedule(taskId), { kind: 'run-read', taskId, submissionId, ...callerOf(context) });
}

export function runNowSettled(context: ApiContext, state: ApiState, settled: Completed<RunNowContinuation>): void {
  const { continuation, results } = settled;
  const { taskId, submissionId } = continuation;
  const cursor = scheduleIn(results)?.value;
  if (cursor === undefined || isEnded(cursor)) return respond(context, continuation, { type: 'no-schedule', taskId });
  const { task } = cursor;
  const createdMs = clusterMs(context, state);
  const executionId = submittedRunId(task.id, submissionId);
  const times = { nominalMs: 0, createdMs, notBeforeMs: createdMs };
  createManualRun(context, state, continuation, newRun({ executionId, task, generation: 0, ...times }));
}

/**
 * A backfill can leave thousands of pending runs. The API actor cancels this many, oldest first, before it responds. It
 * cancels the rest in the background.
 */
const RUNS_BEFORE_REPLY = 100;

/**
 * Cancels all unstarted runs of a removed or paused schedule, then sends `reply`. This is idempotent. If a crash
 * interrupts it, the caller's retry finishes the job.
 */
function cancelUnstartedRuns(
  context: ApiContext,
  state: ApiState,
  generations: StoppedGenerations,
  reply: Reply,
): void {
  const reading = startScan([openTickRunsPrefix(generations.taskId)]);
  const progress = { reading, runs: [], checkedCount: 0, triesLeft: LOOKUPS_MAX };
  proceed(context, state, { kind: 'unstarted-runs', step: 'page', generations, ...progress, reply });
}

export function sweepSettled(context: ApiContext, state: ApiState, settled: Settled<SweepContinuation>): void {
  const { continuation: sweep } = settled;
  const { step, reading, runs, triesLeft, reply } = sweep;
  if (settled.kind === 'failed') {
    const whole = step === 'page' && settled.error === 'invalid' && reading !== null && withoutPages(reading);
    if (whole) proceed(context, state, { ...sweep, reading: whole });
    else if (reply !== null) fail(context, reply, { ...settled, mayHaveHappened: true });
    return;
  }
  if (step === 'page') return proceed(context, state, withPage(settled));
  const next = { ...sweep, runs: runs.slice(1), checkedCount: sweep.checkedCount + 1, triesLeft: LOOKUPS_MAX };
  const retry = triesLeft === 0 ? next : { ...sweep, triesLeft: triesLeft - 1 };
  if (step === 'cancel') return proceed(context, state, settled.kind === 'done' ? next : retry);
  const found = findRun(settled.results.slice(1));
  if (found.movedTo !== undefined && triesLeft > 0) {
    return proceed(context, state, { ...retry, runs: runs.with(0, { ...runs[0]!, at: found.movedTo }) });
  }
  const isUnstarted = found.execution?.state === 'PENDING' && !hasStarted(found.execution);
  const isSignalled = hasMessage(runs[0]!.executionId, settled.results);
  const transaction = isUnstarted ? cancellation(context, state, found, { isSignalled })?.transaction : undefined;
  if (transaction === undefined) proceed(context, state, next);
  else transact(context, state.store, transaction, { ...sweep, step: 'cancel' });
}

function withPage({ continuation, results }: Completed<SweepContinuation>): SweepContinuation {
  const { from, to } = continuation.generations;
  const { entries, rest = null } = consumePage(continuation.reading!, results);
  const runs = entries.flatMap((entry): readonly WaitingRun[] => {
    const [executionId, at] = [lastPartOf(entry.key), placeIn(entry)];
    const generation = tickGenerationOf(executionId);
    if (generation === undefined || generation < from || generation > to) return [];
    if (at === undefined) return [{ executionId }];
    return WAITING_PLACES.some((prefix) => at.startsWith(prefix)) ? [{ executionId, at }] : [];
  });
  return { ...continuation, runs, reading: rest };
}

function proceed(context: ApiContext, { store }: ApiState, sweep: SweepContinuation): void {
  const { reading, checkedCount, reply } = sweep;
  const [run] = sweep.runs;
  const mayReply = (run === undefined && reading === null) || checkedCount >= RUNS_BEFORE_REPLY;
  if (mayReply && reply !== null) respond(context, reply, reply.message);
  const next = mayReply ? { ...sweep, reply: null } : sweep;
  if (run !== undefined)
    readStore(context, store, [readAnyMessage(run.executionId), ...lookupOperations(run.executionId, run.at)], {
      ...next,
      step: 'read',
    });
  else if (reading !== null) readStore(context, store, nextPage(reading), { ...next, step: 'page' });
}
