import { lostAttemptOf, observe } from '../../observations.js';
import { transact, type Transaction } from '../../../protocols/recipes/client/client.js';
import { workerLost } from '../../model/run/run.js';
import { claimKey, lastPartOf, openKey } from '../../store/keys.js';
import { entriesOf } from '../../../protocols/recipes/client/mirror.js';
import { reapRun } from '../../store/operations.js';
import { claimType, decode, type RunRecord, type Stored } from '../../model/run/records.js';
import { clusterMs } from '../../clock/cluster-time-user.js';
import { decodeRun } from '../../store/stored-run.js';
import { withScheduleResult } from '../../store/schedule-results.js';
import {
  isReady,
  MIRRORS,
  type LeaderState,
  type PlannerContext,
  type PlannerState,
  type ReapContinuation,
} from './state.js';

/**
 * Reclaims attempts from dead workers, `reapGraceMs` after the worker's claim disappears. Each run is retried or fails.
 */
export function reapAll(context: PlannerContext, state: PlannerState): void {
  context.setTimer('reap', state.options.reapEveryMs, { type: 'reap-now' });
  if (!isReady(state)) return;
  const open = entriesOf(state.store, MIRRORS.open);
  for (const runId of state.orphans.keys()) {
    if (!open.has(openKey(runId))) state.orphans.delete(runId);
  }
  for (const entry of open.values()) {
    const runId = lastPartOf(entry.key);
    // Most open runs are pending, which can be seen without validating the whole record.
    const mayRun = (entry.value as Partial<RunRecord> | null)?.state !== 'PENDING';
    const run = mayRun ? decodeRun(entry) : undefined;
    if (run?.value.state !== 'RUNNING' || isClaimed(state, run.value)) {
      state.orphans.delete(runId);
      continue;
    }
    const sinceMs = state.orphans.get(runId) ?? context.nowMs();
    state.orphans.set(runId, sinceMs);
    const isOverdue = context.nowMs() - sinceMs >= state.options.reapGraceMs;
    if (isOverdue && !state.reaping.has(runId)) reapOne(context, state, run);
  }
}

/** Whether the claim for this particular attempt still exists. */
function isClaimed(state: PlannerState, { executionId, claim }: RunRecord): boolean {
  const entry = entriesOf(state.store, MIRRORS.claims).get(claimKey(executionId));
  return entry !== undefined && decode(claimType, entry)?.value.session === claim?.session;
}

function reapOne(context: PlannerContext, state: LeaderState, before: Stored<RunRecord>): void {
  const { executionId } = before.value;
  const after = workerLost(before.value, clusterMs(context, state), context.random('retry-jitter'));
  const otherClaim = entriesOf(state.store, MIRRORS.claims).get(claimKey(executionId))?.modRevision ?? 0;
  const reap = reapRun(before, after, otherClaim);
  const transaction = withScheduleResult(reap, after);
  const guarded: Transaction = { ...transaction, compare: [state.leadership.guard, ...transaction.compare] };
  const continuation: ReapContinuation = { kind: 'reap', lost: lostAttemptOf(after) };
  state.reaping.add(executionId);
  transact(context, state.store, guarded, continuation);
}

export function reapSettled(
  context: PlannerContext,
  state: LeaderState,
  { lost }: ReapContinuation,
  doneRevision: number | undefined,
): void {
  state.reaping.delete(lost.executionId);
  state.orphans.delete(lost.executionId);
  if (doneRevision !== undefined)
    observe(context, { type: 'execution-reaped', token: state.leadership.token, revision: doneRevision, ...lost });
}
