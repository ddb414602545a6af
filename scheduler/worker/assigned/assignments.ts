import type { KeyValue } from '../../../protocols/coordinator/index.js';
import { readStore, type Outcome } from '../../../protocols/recipes/client/client.js';
import type { Change } from '../../../protocols/recipes/client/mirror.js';
import { renewed } from '../../../runtime/collections/short-lived-map.js';
import { clusterMs } from '../../clock/cluster-time-user.js';
import { requeued, requeuedWithWait } from '../../model/durable/durable-run.js';
import { wasCutOff } from '../../model/run/attempt-effect.js';
import { finishingMs } from '../../model/executors/work.js';
import { withEffect } from '../../model/run/attempt-effect.js';
import { givenBack, leaseNotRenewed, withTimeLeft } from '../../model/run/run.js';
import type { RunRecord } from '../../model/run/records.js';
import { attemptClaimed, observe } from '../../observations.js';
import { startVersion } from '../../rollouts/choice.js';
import { holdIn, withCutOff, withLateSuccess, type StoredHold } from '../../store/cancellation-hold.js';
import { lastPartOf, openKey } from '../../store/keys.js';
import { foundIn } from '../../store/operations.js';
import { decodePlaced, tokenOf, type StoredPlaced } from '../../store/places.js';
import { mayHaveLeftProgress, progressIn, readProgress, withProgress } from '../../store/progress.js';
import { abandon, attemptTimeMs, preempted } from '../attempt/machine.js';
import { findAttempt, newAttempt, setPhase } from '../attempt/state.js';
import { machine, release } from './reports.js';
import { mustRequeue } from './room.js';
import { type AssignedAttempt, type CheckpointContinuation, type RunnerContext, type RunnerState } from './state.js';
import { readStepResult, stepResultIn, stepWithoutResult, withStepResult } from './undo-results.js';
import { attachInput, detachedBytesOf, INPUT_MISSING, inputIn, readInput } from '../../store/inputs.js';

const TOO_LATE = "not started: the workflow's deadline had passed";

/** Handles changes in this worker's assignments. Accepts new assignments and abandons removed ones. */
export function applyAssignments(context: RunnerContext, state: RunnerState, changes: readonly Change[]): void {
  state.attempts = renewed(state.attempts, changes.length);
  for (const { key, after } of changes) {
    const known = state.attempts.get(lastPartOf(key));
    if (after === undefined) {
      if (known !== undefined) unassigned(context, state, known);
      continue;
    }
    const hold = holdIn(after);
    if (hold?.execution.claim.session === state.session) cancelled(context, state, known, hold);
    const assignment = decodePlaced(after);
    // The dispatcher reclaims runs that were assigned to an earlier incarnation of this worker.
    if (assignment === undefined || assignment.value.execution.claim?.session !== state.session) continue;
    if (known !== undefined && known.assignment.revision >= assignment.revision) continue;
    if (known !== undefined) unassigned(context, state, known);
    accept(context, state, key, assignment);
  }
}

function accept(context: RunnerContext, state: RunnerState, key: string, assignment: StoredPlaced): void {
  const { execution: run } = assignment.value;
  const { executionId, task, claim } = run;
  const token = tokenOf(assignment);
  if (state.epochMs === null && claim !== null)
    state.minEpochMs = Math.max(state.minEpochMs, claim.claimedMs - context.nowMs());
  context.observe(attemptClaimed(run, token));
  const attempt: AssignedAttempt = Object.assign(newAttempt(run, token), { key, assignment });
  state.attempts.set(executionId, attempt);
  state.busySlots = Math.max(state.busySlots, state.attempts.size);
  if (!state.isSole && task.leaseMs < state.ttlMs) {
    const atMs = context.nowMs();
    const recent = state.shortenings?.filter((earlier) => earlier.atMs + earlier.oldLeaseLeftMs > atMs) ?? [];
    state.shortenings = [...recent, { atMs, oldLeaseLeftMs: leaseLeftMs(state, state.ttlMs, atMs) }];
    state.ttlMs = task.leaseMs;
  }
  // If the worker has lost its lease, older assignments may have been reclaimed. The checkpoint read also checks for
  // that.
  const mayBeStale = isRejoining(state) || assignment.revision < state.rejoinedRevision;
  const lacksResult = stepWithoutResult(run) !== undefined;
  if (mayBeStale || lacksResult || mayHaveLeftProgress(run) || detachedBytesOf(run) > 0)
    readCheckpoint(context, state, attempt);
  else admit(context, state, attempt);
}

/** True if the worker has lost a lease that it may still be registered under. Its runs can be reclaimed at any time. */
export function isRejoining({ registrationLeases, leases }: RunnerState): boolean {
  return registrationLeases.some((lease) => leases.get(lease.ttlMs) !== lease);
}

/** Checks and starts the assignments that arrived while the worker was rejoining. */
export function resumeAssignments(context: RunnerContext, state: RunnerState): void {
  for (const attempt of state.attempts.values()) {
    if (attempt.phase !== 'acquiring') continue;
    attempt.rejoins = (attempt.rejoins ?? 0) + 1;
    readCheckpoint(context, state, attempt);
  }
}

/** Takes over an attempt that a remote worker started while another member held its session. */
export function adopt(
  context: RunnerContext,
  state: RunnerState,
  entry: KeyValue,
  tokens: ReadonlyMap<number, unknown>,
): AssignedAttempt | undefined {
  const assignment = decodePlaced(entry);
  if (assignment === undefined || !tokens.has(tokenOf(assignment))) return undefined;
  const { execution } = assignment.value;
  const attempt: AssignedAttempt = Object.assign(newAttempt(execution, tokenOf(assignment)), {
    key: entry.key,
    assignment,
  });
  state.attempts.set(execution.executionId, attempt);
  setPhase(state, attempt, 'running');
  attempt.startedMs = context.nowMs();
  return attempt;
}

function readCheckpoint(
  context: RunnerContext,
  state: RunnerState,
  { execution, token, rejoins = 0 }: AssignedAttempt,
): void {
  const { executionId } = execution;
  const reads = [
    { kind: 'get', key: openKey(executionId) } as const,
    readProgress(executionId),
    readInput(executionId),
    ...readStepResult(execution),
  ];
  readStore(context, state.store, reads, { kind: 'checkpoint', executionId, token, rejoins });
}

export function checkpointRead(
  context: RunnerContext,
  state: RunnerState,
  read: CheckpointContinuation,
  outcome: Outcome,
): void {
  const attempt = findAttempt(state, read, 'acquiring');
  if (attempt === undefined) return;
  // The run can be reclaimed until the worker has registered again. Only the read that was sent after that counts.
  if (read.rejoins < (attempt.rejoins ?? 0)) return;
  const mayBeReclaimed = isRejoining(state) && !state.isSole;
  // An attempt waits only once. Otherwise a worker that keeps losing its lease would hold the run forever.
  if (mayBeReclaimed && read.rejoins === 0) return;
  if (outcome.kind === 'failed') return readCheckpoint(context, state, attempt);
  const [open, left, input, step] = outcome.results.map(foundIn);
  // If the run has changed since the assignment, this attempt no longer owns the run or its progress.
  if (open?.modRevision !== attempt.assignment.revision) return abandon(context, state, attempt);
  const progress = progressIn(left);
  if (progress !== undefined) attempt.progress = progress;
  const { executionId, attempt: number } = attempt.execution;
  observe(context, { type: 'attempt-confirmed', executionId, attempt: number, token: read.token });
  attempt.input = inputIn(input);
  attempt.stepResult = stepResultIn(step);
  if (attempt.input === undefined && detachedBytesOf(attempt.execution) > 0)
    return machine.refuse(context, state, attempt, INPUT_MISSING);
  if (mayBeReclaimed) giveBack(context, state, attempt);
  else admit(context, state, attempt);
}

/**
 * Starts the attempt, or queues it until a slot is free. Even a worker that does not prefetch can be assigned too many
 * attempts, if a run is written after its slot reservation has expired. A draining worker gives back the assignments
 * that were in flight, because it may stop before they end.
 */
function admit(context: RunnerContext, state: RunnerState, attempt: AssignedAttempt): void {
  const { depthMax, queue } = state.prefetch;
  if (state.isDraining) return giveBack(context, state, attempt);
  if (mustRequeue(state, attempt.execution)) {
    const after = requeuedWithWait(attempt.execution, attemptTimeMs(context, state, attempt));
    return machine.finish(context, state, attempt, after);
  }
  const hasRoom = state.running + queue.length < state.slots;
  if (depthMax === 0 && hasRoom) return startAssigned(context, state, attempt);
  setPhase(state, attempt, 'prefetched');
  attempt.startedMs = context.nowMs();
  queue.push(attempt);
}

/** Starts the attempt. First applies the run's deadline, rollout version and checkpoint. */
export function startAssigned(
  context: RunnerContext,
  state: RunnerState,
  attempt: AssignedAttempt,
  waitedMs = 0,
): void {
  const { claim, deadlineMs = Infinity } = attempt.execution;
  const leftMs = deadlineMs - (claim?.claimedMs ?? 0) - waitedMs;
  // After an outage, the dispatcher may assign an expired step before the conductor cancels it.
  if (leftMs <= 0) return machine.fail(context, state, attempt, { ok: false, error: TOO_LATE, mayHaveHappened: false });
  const version = withProgress(startVersion(context, attempt.assignment), attempt.progress);
  const run = leftMs < attempt.timeoutMs ? withTimeLeft(version, leftMs) : version;
  attempt.timeoutMs = Math.min(attempt.timeoutMs, leftMs);
  machine.start(context, state, attempt, withStepResult(attachInput(run, attempt.input), attempt.stepResult));
  attempt.input = attempt.stepResult = undefined;
  addStartDelays(state, run, clusterMs(context, state));
}

function addStartDelays(state: RunnerState, { notBeforeMs, claim }: RunRecord, timeMs: number): void {
  const { sinceDueMs, sinceGivenMs } = state.delays;
  state.delays = {
    sinceDueMs: sinceDueMs + Math.max(0, timeMs - notBeforeMs),
    sinceGivenMs: sinceGivenMs + Math.max(0, timeMs - (claim?.claimedMs ?? timeMs)),
  };
}

/** Called when an assignment is deleted from the store. Its attempt has finished, or was reclaimed or cancelled. */
function unassigned(context: RunnerContext, state: RunnerState, attempt: AssignedAttempt): void {
  const { phase, hold, execution } = attempt;
  // The watch event can arrive before the store's response to the attempt's result, so wait for that response.
  if (phase === 'reporting') return;
  if (phase !== 'over') abandon(context, state, attempt);
  if (phase === 'running' && hold === undefined)
    context.observe(preempted(attempt, 'the run no longer belongs to this attempt'));
  state.attempts.delete(execution.executionId);
}

/** Handles a cancelled run. Its slot and limits are released as soon as the attempt has stopped. */
function cancelled(
  context: RunnerContext,
  state: RunnerState,
  known: AssignedAttempt | undefined,
  hold: StoredHold,
): void {
  const attempt = known?.token === hold.heldToken ? known : undefined;
  if (attempt?.hold !== undefined) return;
  if (attempt?.phase === 'running' && state.options.abortGraceMs !== undefined) {
    attempt.hold = hold;
    context.observe(preempted(attempt, 'the run was cancelled'));
    if (hold.mayFinish !== true) return machine.abort(context, state, attempt);
    return machine.abortLater(context, state, attempt, finishingMs(state.options.abortGraceMs));
  }
  if (known !== undefined) unassigned(context, state, known);
  // The handler may have ended just before the cancellation, and the store has then refused its report.
  const after = attempt?.after ?? undefined;
  // An unknown attempt may have been running before a restart.
  const isCutOff = attempt === undefined || (after !== undefined && wasCutOff(after));
  const settled = after?.state === 'SUCCEEDED' ? withLateSuccess(hold, after) : isCutOff ? withCutOff(hold) : hold;
  release(context, state, settled, after?.history.at(-1)?.isStillRunning === true);
}

/**
 * Stops an attempt if the lease has not been renewed within its task's `leaseMs`. The run may soon be reassigned. The
 * worker still reports the attempt as lost, in case the dispatcher has not noticed.
 */
export function endExpiredAttempts(context: RunnerContext, state: RunnerState): void {
  if (state.isSole) return;
  const nowMs = context.nowMs();
  const { checkedMs } = state;
  state.checkedMs = nowMs;
  let soonestMs = Infinity;
  for (const attempt of state.attempts.values()) {
    if (attempt.phase !== 'running' && attempt.phase !== 'prefetched') continue;
    if (attempt.hold !== undefined && attempt.abortedMs !== undefined) continue;
    const leftMs = leaseLeftMs(state, attempt.execution.task.leaseMs, nowMs);
    if (leftMs > 0) soonestMs = Math.min(soonestMs, leftMs);
    else if (attempt.hold !== undefined) machine.abort(context, state, attempt);
    else if (attempt.phase === 'prefetched') giveBack(context, state, attempt);
    else {
      context.cancelWork(attempt.workId);
      const error = leaseNotRenewed(attempt.execution, nowMs - Math.max(checkedMs, attempt.startedMs));
      observe(context, { ...preempted(attempt, error), isLeaseLost: true });
      machine.fail(context, state, attempt, { ok: false, error, mayHaveHappened: true, outcome: 'lost' });
    }
  }
  if (soonestMs < Infinity) context.setTimer('review', Math.ceil(soonestMs), { type: 'review-attempts' });
}

/**
 * How much longer an attempt with this `leaseMs` may run without a renewal. A long lease is renewed too rarely for a
 * short `leaseMs`, so the time before the worker shortened its lease does not count. The attempt must still stop when
 * the old lease expires, because the worker may still be registered under that lease.
 */
function leaseLeftMs(state: RunnerState, leaseMs: number, nowMs: number): number {
  const { confirmedMs, shortenings = [], registrationLeases } = state;
  let leftMs = leaseMs - (nowMs - confirmedMs);
  for (const { atMs, oldLeaseLeftMs } of shortenings)
    leftMs = Math.max(leftMs, Math.min(leaseMs, oldLeaseLeftMs) - (nowMs - atMs));
  // The dispatcher counts from when the registration expires, so a new lease helps only once the worker has registered.
  for (const lease of registrationLeases)
    leftMs = Math.min(leftMs, lease.confirmedMs + Math.max(leaseMs, lease.ttlMs) - nowMs);
  return leftMs;
}

/** Requeues an attempt that has not started, so that another worker can run it. */
export function giveBack(context: RunnerContext, state: RunnerState, attempt: AssignedAttempt): void {
  const { execution: run } = attempt;
  const atMs = attemptTimeMs(context, state, attempt);
  if (run.task.durable === true) return machine.finish(context, state, attempt, requeued(run, atMs));
  const after = givenBack(run, atMs, context.random('retry-jitter'));
  machine.finish(context, state, attempt, withEffect(after, false));
}
