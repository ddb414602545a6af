import { readStore, transact, type Completed, type Settled } from '../../../protocols/recipes/client/client.js';
import { hasStarted } from '../../model/run/attempt-effect.js';
import { findRun, LOOKUPS_MAX, lookupOperations } from '../../store/find-run.js';
import { lastPartOf, openTickRunsPrefix, WAITING_PLACES } from '../../store/keys.js';
import { tickGenerationOf } from '../../model/run/ids.js';
import { startScan, nextPage, consumePage, withoutPages } from '../../store/pages.js';
import { placeIn } from '../../store/places.js';
import type { StoppedGenerations } from '../../store/schedule.js';
import { cancellation } from '../runs.js';
import type { ApiContext, ApiState } from '../state.js';
import { fail, respond } from '../../requests/responses.js';
import type { WaitingRun, Reply, SweepContinuation } from '../continuations.js';

/**
 * A backfill can leave thousands of pending runs. The API actor cancels this many, oldest first, before it responds. It
 * cancels the rest in the background.
 */
const RUNS_BEFORE_REPLY = 100;

/**
 * Cancels all unstarted runs of a removed or paused schedule, then sends `reply`. This is idempotent. If a crash
 * interrupts it, the caller's retry finishes the job.
 */
export function cancelUnstartedRuns(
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
  const found = findRun(settled.results);
  if (found.movedTo !== undefined && triesLeft > 0) {
    return proceed(context, state, { ...retry, runs: runs.with(0, { ...runs[0]!, at: found.movedTo }) });
  }
  const isUnstarted = found.execution?.state === 'PENDING' && !hasStarted(found.execution);
  const transaction = isUnstarted ? cancellation(context, state, found) : undefined;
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
    readStore(context, store, lookupOperations(run.executionId, run.at), { ...next, step: 'read' });
  else if (reading !== null) readStore(context, store, nextPage(reading), { ...next, step: 'page' });
}
