import { lostAttemptOf, observed } from '../../observations.js';
import { transact, type Transaction } from '../../../protocols/recipes/client/client.js';
import { workerLost } from '../../model/execution/execution.js';
import { claimKey, lastPartOf, openKey } from '../../store/keys.js';
import { entriesOf } from '../../../protocols/recipes/client/mirror.js';
import { reapExecution } from '../../store/operations.js';
import { claimType, decode, type Execution, type Stored } from '../../model/execution/records.js';
import { clusterMs } from '../../clock/cluster-time-user.js';
import { decodeExecution } from '../../store/stored-execution.js';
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
  for (const executionId of state.orphans.keys()) {
    if (!open.has(openKey(executionId))) state.orphans.delete(executionId);
  }
  for (const entry of open.values()) {
    const executionId = lastPartOf(entry.key);
    // Most open runs are pending, which can be seen without validating the whole record.
    const mayRun = (entry.value as Partial<Execution> | null)?.state !== 'PENDING';
    const execution = mayRun ? decodeExecution(entry) : undefined;
    if (execution?.value.state !== 'RUNNING' || isClaimed(state, execution.value)) {
      state.orphans.delete(executionId);
      continue;
    }
    const sinceMs = state.orphans.get(executionId) ?? context.nowMs();
    state.orphans.set(executionId, sinceMs);
    const isOverdue = context.nowMs() - sinceMs >= state.options.reapGraceMs;
    if (isOverdue && !state.reaping.has(executionId)) reapOne(context, state, execution);
  }
}

/** Whether the claim for this particular attempt still exists. */
function isClaimed(state: PlannerState, { executionId, claim }: Execution): boolean {
  const entry = entriesOf(state.store, MIRRORS.claims).get(claimKey(executionId));
  return entry !== undefined && decode(claimType, entry)?.value.session === claim?.session;
}

function reapOne(context: PlannerContext, state: LeaderState, before: Stored<Execution>): void {
  const { executionId } = before.value;
  const after = workerLost(before.value, clusterMs(context, state), context.random('retry-jitter'));
  const otherClaim = entriesOf(state.store, MIRRORS.claims).get(claimKey(executionId))?.modRevision ?? 0;
  const reap = reapExecution(before, after, otherClaim);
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
  if (doneRevision !== undefined) context.observe(observed.executionReaped(state.leadership.token, doneRevision, lost));
}
