import { readStore, type Outcome } from '../../../protocols/recipes/client/client.js';
import type { Change } from '../../../protocols/recipes/client/mirror.js';
import { assert } from '../../../runtime/assert.js';
import { attemptsSpent } from '../../model/run/hand-over.js';
import type { RunRecord } from '../../model/run/records.js';
import { backoffMs } from '../../model/retry/backoff.js';
import type { StartLimit } from '../../model/start-limit.js';
import type { BreakerChanged } from '../../observations.js';
import { findRun, lookupOperations } from '../../store/find-run.js';
import { retriesOfLimit } from '../../store/keys.js';
import { mayHaveBreakerOrBudget } from '../../store/packed-run.js';
import { decodePlaced } from '../../store/places.js';
import { addTo } from '../base-state.js';
import { limitsIn } from '../limits/limits.js';
import type { DispatcherContext, OutcomeContinuation } from '../messages.js';
import { releaseQueues } from '../queues/heads.js';
import type { LeaderState } from '../state.js';
import { countFirstAttempt } from './budgets.js';
import { countFailure, countSuccess, type Circuits } from './circuits.js';
import { breakersChanged, knowsBreakers } from './stored-breakers.js';

/*
 * The watch cache of assigned runs shows that an attempt has ended, but not its outcome. If the attempt is subject to a
 * circuit breaker, the dispatcher reads the outcome from the store, and counts the attempt as in flight until then.
 */

/** A run can move to another key between two reads. An outcome that is not found after this many reads is ignored. */
const TRIES = 5;

export function readOutcomes(context: DispatcherContext, state: LeaderState, changes: readonly Change[]): void {
  const { circuits, unread } = state.leadership.breakers;
  for (const change of changes) {
    const { before, after } = change;
    const entry = before ?? after;
    const isIrrelevant = typeof entry?.value === 'string' && !mayHaveBreakerOrBudget(entry.value);
    if (isIrrelevant && circuits.size === 0) continue;
    for (const limit of entry === undefined ? [] : limitsIn(entry)) {
      earnRetries(state, limit, change, context.nowMs());
      if ((limit.breaker ?? circuits.get(limit.key)) === undefined) continue;
      if (!knowsBreakers(context, state, limit.key)) continue;
      const ended = before && decodePlaced(before)?.value.execution;
      if (ended === undefined) continue;
      const { executionId, attempt } = ended;
      addTo(unread, limit.key, 1);
      const outcome = { executionId, attempt, snoozes: ended.snooze?.count ?? 0, limitKey: limit.key };
      readStore(context, state.store, lookupOperations(executionId), {
        kind: 'read-outcome',
        ...outcome,
        triesLeft: TRIES,
      });
    }
  }
}

/** Adds retry credit when a first attempt reaches its worker, provided that this dispatcher assigned the attempt. */
function earnRetries(state: LeaderState, { key, retryBudget }: StartLimit, change: Change, nowMs: number): void {
  if (retryBudget === undefined || change.before !== undefined || change.after === undefined) return;
  const { budgets, queues, token } = state.leadership;
  const { attempt, claim, snooze, task } = decodePlaced(change.after)?.value.execution ?? {};
  // An amended run may have got its budget only with the amendment.
  const hasSnoozed = snooze !== undefined && (snooze.isUnstarted !== true || task?.durable === true);
  if (attempt !== 1 || hasSnoozed || claim?.dispatcherToken !== token) return;
  countFirstAttempt(budgets, key, retryBudget, nowMs);
  releaseQueues(queues, [retriesOfLimit(key)]);
}

export function outcomeRead(
  context: DispatcherContext,
  state: LeaderState,
  continuation: OutcomeContinuation,
  settled: Outcome,
): void {
  const { circuits, unread } = state.leadership.breakers;
  const { executionId, limitKey, triesLeft } = continuation;
  const { execution, movedTo } = findRun(settled.kind === 'failed' ? [] : settled.results);
  if (movedTo !== undefined && triesLeft > 0) {
    return readStore(context, state.store, lookupOperations(executionId, movedTo), {
      ...continuation,
      triesLeft: triesLeft - 1,
    });
  }
  const changes = execution === undefined ? [] : countOutcome(circuits, execution, continuation, context.nowMs());
  breakersChanged(context, state, changes);
  assert(addTo(unread, limitKey, -1) >= 0, 'an outcome is counted as unread until its read completes');
  releaseQueues(state.leadership.queues, [limitKey]);
}

/**
 * Updates the breaker with an attempt's outcome. Lost workers, cancellations, workflow deadlines and non-retryable
 * failures are ignored, because they say nothing about the health of the service that the task calls.
 */
export function countOutcome(
  circuits: Circuits,
  run: RunRecord,
  { attempt, snoozes = 0, limitKey }: Pick<OutcomeContinuation, 'attempt' | 'snoozes' | 'limitKey'>,
  nowMs: number,
): readonly BreakerChanged[] {
  const { task, history, state, snooze, lastStep, deadlineMs = Infinity } = run;
  const hasSnoozed = snooze?.attempt === attempt && snooze.count > snoozes;
  const { outcome, startedMs = 0, endedMs = 0 } = history[attempt - 1] ?? {};
  const rule = (task.outerLimit?.key === limitKey ? task.outerLimit : task.limit)?.breaker;
  // A durable function calls its services in steps, and waits or fails after them.
  if (lastStep !== undefined && (hasSnoozed ? snooze.count === snoozes + 1 : outcome === 'failed')) {
    if (lastStep === 'succeeded') return countSuccess(circuits, limitKey);
    return rule === undefined ? [] : countFailure(circuits, limitKey, rule, nowMs);
  }
  // The attempt will restart with the same number, and that outcome is counted later.
  if (hasSnoozed) return [];
  if (outcome === 'succeeded') return countSuccess(circuits, limitKey);
  const couldRetry =
    attemptsSpent(run) < task.retry.maxAttempts && endedMs + backoffMs(task.retry, attempt) < deadlineMs;
  const isPermanent = state === 'FAILED' && attempt === history.length && couldRetry;
  const hadFullTimeout = startedMs + task.timeoutMs < deadlineMs;
  const counts =
    (outcome === 'timed-out' && hadFullTimeout) || (outcome === 'failed' && !isPermanent && startedMs < deadlineMs);
  return counts && rule !== undefined ? countFailure(circuits, limitKey, rule, nowMs) : [];
}
