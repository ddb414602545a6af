import { transact, type Outcome } from '../../../protocols/recipes/client/client.js';
import { entriesOf } from '../../../protocols/recipes/client/mirror.js';
import { plainEqual } from '../../../protocols/store/index.js';
import { clusterMs } from '../../clock/cluster-time-user.js';
import { claimed, withoutDetails } from '../../model/run/run.js';
import type { RunRecord, Stored } from '../../model/run/records.js';
import { attemptClaimed } from '../../observations.js';
import { doneKey, openKey } from '../../store/keys.js';
import { claimRun, endAttempt, forgetOpen, foundIn, isAbsent } from '../../store/operations.js';
import { runIn } from '../../store/stored-run.js';
import { dropLease, isLeaseAlive, leaseFor, type WorkerLease } from '../attempt/leases.js';
import { abandon, AttemptMachine, preempted } from '../attempt/machine.js';
import { findAttempt, newAttempt, type AttemptId } from '../attempt/state.js';
import { OPEN_MIRROR, type ClaimedAttempt, type WorkerContext, type WorkerMessage, type WorkerState } from './state.js';
import { withScheduleResult } from '../../store/schedule-results.js';

/** The delay before trying to claim a run again, so that the worker's watch cache can catch up. */
const CLAIM_RETRY_MS = 100;
const STORE_FULL_RETRY_MS = 1_000;

/** The state machine for claimed attempts. The store accepts a result only while the claim's lease is alive. */
export const machine = new AttemptMachine<WorkerMessage, WorkerState, ClaimedAttempt>({
  overdueTimer: { type: 'attempt-overdue' },
  sendReport(context, state, attempt, after, continuation) {
    const { token, ttlMs, leaseId } = attempt;
    if (!isLeaseAlive(context, state, ttlMs, leaseId))
      return preempt(context, state, attempt, 'the lease ended before the report');
    const report = endAttempt(after, token, leaseId);
    const { compare, ...ending } = withScheduleResult(report, after);
    // Gossip replicas merge key by key, so they can hold both a claim and a concurrent cancellation.
    const notEnded = isAbsent(doneKey(after.executionId));
    transact(context, state.store, { ...ending, compare: [...compare, notEnded] }, continuation);
  },
  findRun(results) {
    const [open, done] = results.map(foundIn);
    const entry = done ?? open;
    return entry && runIn(entry);
  },
});

/** Tries to claim a run that is PENDING according to the worker's watch cache. */
export function claim(context: WorkerContext, state: WorkerState, before: Stored<RunRecord>, lease: WorkerLease): void {
  const { executionId } = before.value;
  const { leaseId } = lease;
  const claim = { worker: context.node, session: state.session, leaseId, claimedMs: clusterMs(context, state) };
  const { execution } = addAttempt(state, claimed(before.value, claim), lease);
  transact(context, state.store, claimRun(before, execution, leaseId), { kind: 'claim', executionId });
}

/** This worker's claim may succeed while the response is lost. If that happened to `found`, this starts the attempt. */
export function adoptOwnClaim(context: WorkerContext, state: WorkerState, found: Stored<RunRecord>): void {
  const { claim: own, task } = found.value;
  if (own?.session !== state.session) return;
  const lease = leaseFor(context, state, task.leaseMs);
  if (lease?.leaseId === own.leaseId)
    startClaimed(context, state, addAttempt(state, found.value, lease), found.revision);
}

function addAttempt(state: WorkerState, run: RunRecord, { leaseId, ttlMs }: WorkerLease): ClaimedAttempt {
  const attempt = { ...newAttempt(run, 0), leaseId, ttlMs };
  state.attempts.set(run.executionId, attempt);
  return attempt;
}

/** @param token The revision at which the claim was written. */
function startClaimed(context: WorkerContext, state: WorkerState, attempt: ClaimedAttempt, token: number): void {
  const { execution: run, ttlMs, leaseId } = attempt;
  attempt.token = token;
  context.observe(attemptClaimed(run, token));
  if (!isLeaseAlive(context, state, ttlMs, leaseId))
    preempt(context, state, attempt, 'the lease ended while the claim was in flight');
  else if (state.isDraining)
    machine.fail(context, state, attempt, { ok: false, error: '', mayHaveHappened: false, outcome: 'handed-over' });
  else machine.start(context, state, attempt);
}

export function claimSettled(context: WorkerContext, state: WorkerState, executionId: string, outcome: Outcome): void {
  const attempt = findAttempt(state, { executionId, token: 0 }, 'acquiring');
  if (attempt === undefined) return;
  const token = tokenIfClaimed(attempt, outcome);
  if (token !== undefined) return startClaimed(context, state, attempt, token);
  state.attempts.delete(executionId);
  if (outcome.kind === 'failed' && outcome.error === 'lease-not-found') leaseLost(context, state, attempt.leaseId);
  deleteIfAlsoDone(context, state, executionId, outcome);
  const attempts = attempt.execution.attempt - 1;
  state.plans.set(executionId, { atMs: context.nowMs() + CLAIM_RETRY_MS, penaltyMs: 0, attempts });
}

/** The store rejects a resent claim if the original succeeded. The worker then uses the original claim's token. */
function tokenIfClaimed({ execution }: ClaimedAttempt, outcome: Outcome): number | undefined {
  if (outcome.kind !== 'lost') return outcome.kind === 'done' ? outcome.revision : undefined;
  const [open, done] = outcome.results.map(foundIn);
  const found = done === undefined ? open && runIn(open) : undefined;
  if (found?.value.state !== 'RUNNING' || found.value.attempt !== execution.attempt) return undefined;
  return found.value.claim?.session === execution.claim?.session ? found.revision : undefined;
}

export function reportSettled(context: WorkerContext, state: WorkerState, id: AttemptId, outcome: Outcome): void {
  const { executionId } = id;
  const after = findAttempt(state, id, 'reporting')?.after;
  // If the store refuses a result that cannot be shortened any further, the store is full.
  if (after && outcome.kind === 'failed' && outcome.error === 'invalid' && plainEqual(withoutDetails(after), after))
    return context.setTimer(`report/${executionId}`, STORE_FULL_RETRY_MS, { type: 'report-again', executionId });
  if (machine.reportSettled(context, state, id, outcome)) deleteIfAlsoDone(context, state, executionId, outcome);
}

/** After gossip replicas merge, a run can be both open and done. It counts as done, so its open record is deleted. */
function deleteIfAlsoDone(context: WorkerContext, state: WorkerState, executionId: string, outcome: Outcome): void {
  const [open, done] = outcome.kind === 'lost' ? outcome.results.map(foundIn) : [];
  if (open && done) transact(context, state.store, forgetOpen(executionId), { kind: 'forget', executionId });
}

/**
 * Abandons the attempts that depend on a lost lease. A pending claim checks the lease later, when the store responds.
 */
export function leaseLost(context: WorkerContext, state: WorkerState, leaseId: string): void {
  dropLease(state, leaseId);
  for (const attempt of state.attempts.values()) {
    if (attempt.leaseId !== leaseId || attempt.phase === 'acquiring' || attempt.phase === 'over') continue;
    preempt(context, state, attempt, 'the lease could not be renewed');
  }
}

/**
 * Finds attempts whose run has changed in the watch cache. Aborts those still running, and forgets the finished ones.
 */
export function compareWithMirror(context: WorkerContext, state: WorkerState): void {
  const open = entriesOf(state.store, OPEN_MIRROR);
  for (const [runId, attempt] of state.attempts) {
    const entry = open.get(openKey(runId));
    if (entry !== undefined && entry.modRevision <= attempt.token) continue;
    if (attempt.phase === 'running') preempt(context, state, attempt, 'the run no longer belongs to this attempt');
    if (attempt.phase === 'over') state.attempts.delete(runId);
  }
}

function preempt(context: WorkerContext, state: WorkerState, attempt: ClaimedAttempt, reason: string): void {
  abandon(context, state, attempt);
  context.observe(preempted(attempt, reason));
}
