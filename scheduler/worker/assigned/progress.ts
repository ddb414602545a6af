import type { Compare } from '../../../protocols/coordinator/index.js';
import type { Outcome, Transaction } from '../../../protocols/recipes/client/client.js';
import { transactTogether } from '../../../protocols/recipes/client/lanes.js';
import { observe } from '../../observations.js';
import { openKey, progressKey } from '../../store/keys.js';
import { isUnchanged, put } from '../../store/operations.js';
import { findAttempt } from '../attempt/state.js';
import {
  fenced,
  type AssignedAttempt,
  type ProgressContinuation,
  type RunnerContext,
  type RunnerState,
} from './state.js';

const RETRY_MS = 1_000;

/** Stores the attempt's latest progress. Each attempt has at most one write in flight, so a slow store gets fewer writes. */
export function writeProgress(context: RunnerContext, state: RunnerState, attempt: AssignedAttempt): void {
  const { assignment, token, progress, progressRevision = assignment.revision } = attempt;
  if (progress === undefined || attempt.isWritingProgress === true || attempt.hold !== undefined) return;
  attempt.isWritingProgress = true;
  const { executionId, attempt: number } = attempt.execution;
  const key = progressKey(executionId);
  const isStillOurs = isUnchanged(openKey(executionId), assignment.revision);
  // A delayed duplicate of this write must not overwrite the next one.
  const isNotOvertaken: Compare = { key, target: 'mod', operator: '<', operand: progressRevision + 1 };
  const write = { compare: [isStillOurs, isNotOvertaken], then: [put(key, progress)], else: [] };
  const continuation = { kind: 'progress', executionId, attempt: number, token, sequence: progress.sequence } as const;
  transactTogether(context, state.store, 'progress', fenced(state, write), continuation);
}

export function progressSettled(
  context: RunnerContext,
  state: RunnerState,
  { kind: _kind, ...write }: ProgressContinuation,
  outcome: Outcome,
): void {
  if (outcome.kind === 'done') observe(context, { type: 'progress-stored', ...write, revision: outcome.revision });
  const attempt = findAttempt(state, write, 'running');
  if (attempt === undefined) return;
  attempt.isWritingProgress = false;
  if (outcome.kind !== 'failed') attempt.progressRevision = outcome.revision;
  const { executionId, token, sequence } = write;
  if (outcome.kind !== 'done') {
    context.setTimer(`progress/${executionId}`, RETRY_MS, { type: 'write-progress', executionId, token });
  } else if (attempt.progress?.sequence !== sequence) writeProgress(context, state, attempt);
}

/** Extends an attempt's final write to delete the progress key. That write saves the progress in the run's record. */
export function withProgressKeyDeleted(report: Transaction, { execution, progress }: AssignedAttempt): Transaction {
  if (progress === undefined) return report;
  const key = progressKey(execution.executionId);
  // etcd rejects a transaction that changes the same key twice.
  if (report.then.some((operation) => 'key' in operation && operation.key === key)) return report;
  return { ...report, then: [...report.then, { kind: 'delete', key }] };
}
