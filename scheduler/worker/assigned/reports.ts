import type { OperationResult } from '../../../protocols/coordinator/index.js';
import { transact, type Outcome, type Transaction } from '../../../protocols/recipes/client/client.js';
import { isLaneFree, transactTogether } from '../../../protocols/recipes/client/lanes.js';
import { entriesOf } from '../../../protocols/recipes/client/mirror.js';
import { addressOf } from '../../../runtime/actor/address.js';
import { bytesPutBy } from '../../capacity/gate.js';
import { CONDUCTOR_ACTOR, type StepHint } from '../../model/worker-messages.js';
import { reportsNoResponse } from '../../model/run/attempt-effect.js';
import { isTerminal, succeeded } from '../../model/run/run.js';
import type { RunRecord, Stored } from '../../model/run/records.js';
import type { AttemptResult } from '../../model/executors/work.js';
import { observe } from '../../observations.js';
import { freeSlot } from '../../dispatcher/reservation/worker-side.js';
import {
  releaseHold,
  withCutOff,
  withLateRefusal,
  withLateSuccess,
  type StoredHold,
} from '../../store/cancellation-hold.js';
import { hasCancellation, hasMessage, unlessMessageCame, unlessCancelled } from '../../store/inbox.js';
import { detachInput } from '../../store/inputs.js';
import { lastPartOf, workflowEventKey } from '../../store/keys.js';
import { foundIn } from '../../store/operations.js';
import { decodePlaced, moveOn, placeOf } from '../../store/places.js';
import { runIn } from '../../store/stored-run.js';
import { AttemptMachine } from '../attempt/machine.js';
import { findAttempt, setPhase, type AttemptId } from '../attempt/state.js';
import { withProgressKeyDeleted } from './progress.js';
import {
  fenced,
  WORK_MIRROR,
  type AssignedAttempt,
  type ReleaseContinuation,
  type RunnerContext,
  type RunnerMessage,
  type RunnerState,
} from './state.js';
import { MERGE_ENDS } from '../../store/ended-runs.js';
import { withEffect } from '../../model/run/attempt-effect.js';
import { requeued } from '../../model/durable/durable-run.js';
import { holdSignalKeys, operationsOnReport } from '../../durable/attempt-end.js';
import { isTooLarge, settleLoans, withGrowth, withSignalNoted } from './room.js';
import { listingEnd } from '../../store/end-run.js';

/** The conductor repeats a hinted event in its own transaction, so a large one would cost more than it saves. */
const HINT_BYTES_MAX = 4 * 1024;

/** The state machine for assigned attempts. The store accepts a result unless the run was reclaimed or cancelled. */
export const machine = new AttemptMachine<RunnerMessage, RunnerState, AssignedAttempt>({
  overdueTimer: { type: 'end-overdue' },
  workStopped(context, state, attempt, result) {
    if (attempt.hold === undefined) {
      freeSlot(context, state, attempt);
      return 'report';
    }
    setPhase(state, attempt, 'reporting');
    release(
      context,
      state,
      settledHold(attempt, attempt.hold, result, context.nowMs()),
      result.isStillRunning === true,
    );
    return 'released';
  },
  sendReport(context, state, attempt, ended, continuation) {
    // A stripped input can still be large. The index of finished runs must list it as detached.
    const detached = attempt.strippedInput && isTerminal(ended.state) ? detachInput(ended) : undefined;
    const grown = withGrowth(state.store, attempt, detached?.run ?? ended);
    const after = withLastRead(withSignalNoted(state, attempt, grown), attempt);
    const move = listingEnd(after, moveOn(attempt.assignment, after));
    const { compare, then, else: reads } = withProgressKeyDeleted(move, attempt);
    const otherwise = isTerminal(after.state) ? reads : [...reads, { kind: 'get', key: placeOf(after) } as const];
    const { execution, seenSequence = 0, token } = attempt;
    const finalSequence = finalSequenceOf(attempt, after);
    const writes =
      after.task.durable === true
        ? [
            ...then,
            ...operationsOnReport(execution, after, seenSequence, token, finalSequence === 0),
            ...holdSignalKeys(after, state.options.dedupeKeyMs),
          ]
        : then;
    const always = fenced(state, {
      compare,
      then: writes.concat(settleLoans(state.store, attempt, after), detached?.write ?? []),
      else: otherwise,
    });
    const mayBeCancelled =
      after.state === 'FAILED' &&
      after.undo?.outcome !== 'cancelled' &&
      after.task.durable === true &&
      !isTooLarge(state.store, attempt);
    let report = mayBeCancelled ? unlessCancelled(after.executionId, always) : always;
    if (finalSequence !== undefined) report = unlessMessageCame(after.executionId, finalSequence, report);
    // A batch could also delete the loan that this report passes on, and etcd rejects that.
    if (execution.room?.loan !== undefined) return transact(context, state.store, report, continuation);
    const leavesNow = isLaneFree(state.store, 'reports');
    transactTogether(context, state.store, 'reports', report, continuation, MERGE_ENDS);
    if (leavesNow && after.stepsBefore !== undefined && after.state === 'SUCCEEDED' && !state.isDraining)
      hintConductor(context, after.executionId, report);
  },
  findRun,
});

/** Lets the conductor send its update right behind the report, so that they share a disk write (decision 0181). */
function hintConductor(context: RunnerContext, executionId: string, report: Transaction): void {
  const key = workflowEventKey(executionId);
  const write = report.then.find((operation) => operation.kind === 'put' && operation.key === key);
  if (write?.kind !== 'put' || bytesPutBy([write]) > HINT_BYTES_MAX) return;
  const conductor = addressOf<StepHint>(context.node, CONDUCTOR_ACTOR);
  context.send(conductor, { type: 'step-ending', executionId, event: write.value });
}

/** The last message that the function has considered, if a later one must prevent this end of its run. */
function finalSequenceOf(attempt: AssignedAttempt, after: RunRecord): number | undefined {
  const { readSequence, isReadLast, execution } = attempt;
  if (after.state !== 'SUCCEEDED') return isReadLast === true && isTerminal(after.state) ? readSequence : undefined;
  // A worker that never reads its inbox must not start the run again and again.
  return readSequence ?? (after.task.durable === true && execution.snooze === undefined ? 0 : undefined);
}

/** Adds to a cancelled attempt's placeholder how its handler has ended. */
function settledHold(attempt: AssignedAttempt, hold: StoredHold, result: AttemptResult, nowMs: number): StoredHold {
  const { execution, abortedMs, startedMs, timeoutMs } = attempt;
  if (result.ok && abortedMs === undefined)
    return withLateSuccess(hold, succeeded(execution, 0, result.value, result.types));
  if (!result.ok && !result.mayHaveHappened && abortedMs === undefined) return withLateRefusal(hold, execution);
  const wasStopped = (!result.ok && (result.outcome ?? abortedMs) !== undefined) || nowMs - startedMs >= timeoutMs;
  const lacksResponse = !result.ok && result.mayHaveHappened && (result.isCutOff ?? reportsNoResponse(result.error));
  return wasStopped || lacksResponse ? withCutOff(hold) : hold;
}

function findRun(results: readonly OperationResult[]): Stored<RunRecord> | undefined {
  const [, done, placed] = results.map(foundIn);
  const waiting = placed && decodePlaced(placed);
  return (done && runIn(done)) ?? (waiting && { value: waiting.value.execution, revision: waiting.revision });
}

/**
 * The attempt has still failed. But the cancellation was accepted, so no retry of failed runs may continue the run.
 * After a failed compensation, such a retry only resumes the compensation, and then ends as cancelled.
 */
function withCancellation(failed: RunRecord): RunRecord {
  const { undo } = failed;
  return undo?.state === 'UNDO_FAILED'
    ? { ...failed, undo: { ...undo, outcome: 'cancelled' } }
    : { ...failed, state: 'CANCELLED' };
}

export function reportSettled(context: RunnerContext, state: RunnerState, id: AttemptId, outcome: Outcome): void {
  const refused = outcome.kind === 'lost' ? findAttempt(state, id, 'reporting') : undefined;
  if (outcome.kind === 'lost' && refused?.after) {
    const { execution, after } = refused;
    // Only the function knows whether the new message matters, so it is replayed.
    if (finalSequenceOf(refused, after) !== undefined && hasMessage(id.executionId, outcome.results.slice(-1)))
      refused.after = requeued(execution, after.finishedMs);
    else if (after.state === 'FAILED' && hasCancellation(id.executionId, outcome.results))
      refused.after = withCancellation(after);
    if (refused.after !== after) return machine.report(context, state, refused);
  }
  const attempt = machine.reportSettled(context, state, id, outcome);
  if (attempt !== undefined) forgetIfDeleted(state, attempt.key);
}

/** Deletes a cancelled attempt's placeholder, which frees its slot and limits and lets its workflow continue. */
export function release(context: RunnerContext, state: RunnerState, hold: StoredHold, isStillRunning: boolean): void {
  const transaction = fenced(state, releaseHold(hold, isStillRunning));
  transactTogether(context, state.store, 'reports', transaction, { kind: 'release', hold, isStillRunning });
}

export function releaseSettled(
  context: RunnerContext,
  state: RunnerState,
  { hold, isStillRunning }: ReleaseContinuation,
  outcome: Outcome,
): void {
  if (outcome.kind === 'failed') return release(context, state, hold, isStillRunning);
  const executionId = lastPartOf(hold.key);
  if (outcome.kind === 'done') observe(context, { type: 'hold-released', executionId, token: hold.heldToken });
  const attempt = state.attempts.get(executionId);
  if (attempt?.hold?.revision !== hold.revision || attempt.phase !== 'reporting') return;
  setPhase(state, attempt, 'over');
  forgetIfDeleted(state, hold.key);
}

/** The watch can report a deleted assignment before the worker's write returns. If it did, this forgets the attempt. */
function forgetIfDeleted(state: RunnerState, key: string): void {
  if (!entriesOf(state.store, WORK_MIRROR).has(key)) state.attempts.delete(lastPartOf(key));
}

/** Adds what a durable run has said about its effects. */
function withLastRead(run: RunRecord, { hasUndo, leftEffects }: AssignedAttempt): RunRecord {
  const marked = hasUndo && run.state === 'SUCCEEDED' ? withEffect(run, true) : run;
  return leftEffects !== undefined && isTerminal(run.state) ? { ...marked, leftEffects } : marked;
}
