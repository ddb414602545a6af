import { assert } from '../../runtime/assert.js';
import { isChildRunId, unreadSignalReason, type UnreadSignal } from '../../scheduler/durable/index.js';
import {
  KEPT_EFFECTS,
  keptEffectsNote,
  remainingEffectsNote,
  rootRunIdOf,
  uncoveredEffectsNote,
  unreachedEffectsNote,
  unreadSignalsNote,
  whyNotKept,
} from '../../scheduler/model/index.js';
import { resultOfReturnValue } from '../../service/executors/function/function-result.js';
import { FORMAT_15, labelOf, type JournalRecord, type Stopped } from '../../service/journal/records.js';
import type { AcceptedSignals } from './accepted-signals.js';
import type { Compensations, Extent } from './compensations.js';
import type { Deliveries } from './deliveries.js';
import type { Operation } from './operation.js';
import type { DurablePort, LastRead, Outcome } from './port.js';
import {
  droppedWorkReason,
  failureReason,
  limitReason,
  staleFailureReason,
  unclaimedReason,
  unsettledChildrenNote,
} from './reasons.js';
import type { ReplayedFunction } from './replayed-function.js';
import type { Waits } from './waits.js';

/**
 * The decision to stop a run. `isMistake` marks an error in the function's code, such as a step that it never awaited,
 * which the worker also logs.
 */
type Stop = Pick<Stopped, 'cause' | 'reason' | 'keepsEffects'> & { readonly isMistake?: true };

/** The error message of the steps that a stop aborts. */
export const STOP_MESSAGES = {
  finished: 'the run has finished',
  failed: 'the run has failed',
  cancelled: 'the run was cancelled',
};

const UNWANTED_EFFECT = 'a step that failed or lost a race may have had its effect';
const UNREACHED =
  'the function ended without a call whose effect the retry has kept, and may have done that work twice. Reverse the effect if it is unwanted, and retry with keepOthers and its name in repeat';
const UNSETTLED_CHILD = 'the function ended, but a child that it had stopped has left something to settle by hand';
const CHILD_REVERSED = '; a child has compensated its own steps';
/** A child names this many of its effects to its parent. */
const LABELS_MAX = 5;
const LABEL_LENGTH = 200;

export interface RunStatus {
  readonly waits: Pick<Waits, 'cancelReason' | 'dropped' | 'isInboxEmpty' | 'signals'>;
  /** The operations that have no recorded outcome, by step id. */
  readonly open: ReadonlyMap<string, Operation>;
  readonly compensations: Compensations;
  readonly deliveries: Deliveries;
  readonly accepted: AcceptedSignals;
  /** A signal that the function should have seen before it ended. */
  readonly unread: UnreadSignal | undefined;
}

/**
 * Decides whether a run must write a `stopped` record now, after which its function is never resumed.
 *
 * A run stops if it has to end before its function does, as after a cancellation. If the function has ended, the run
 * needs the record only if there is work to abort or compensate, or if a step has failed: a retry reads from it which
 * failures the function had dealt with. For example, a function that returns the winner of a race stops with
 * `finished`, so that the loser is aborted.
 */
export function stopOf(durable: ReplayedFunction, status: RunStatus, runId: string): Stop | undefined {
  const { end, exceededLimit } = durable;
  const { retried, recordedFailure } = status.deliveries;
  const { compensations } = status;
  const { cancelReason } = status.waits;
  // First the reasons to stop whatever the function does, then its mistakes, and last the ways in which it can end.
  if (compensations.isResumed) return { cause: 'failed', reason: 'an earlier run ended before it could compensate' };
  // The next call may be another `undoSignal`, whose signals a cancellation must reverse too.
  const isDeclaring = status.open.size > 0 && status.open.values().every(({ request }) => request.isAlwaysOwed);
  if ((end === undefined ? !isDeclaring : compensations.owesUnwanted) && cancelReason !== undefined)
    return { cause: 'cancelled', reason: cancelReason };
  if (compensations.hasFailed || (compensations.hasUncompensatedChild && end?.type !== 'threw'))
    return { cause: 'failed', reason: UNWANTED_EFFECT };
  const mistake = durable.mistake(status.open);
  if (mistake !== undefined) return { cause: 'failed', ...mistake, isMistake: true };
  if (end === undefined)
    return exceededLimit === undefined ? undefined : { cause: 'failed', reason: limitReason(exceededLimit) };
  // If a child's result cannot be stored, its parent gets a failure, and may then do the work in another way. So the
  // child must fail, which stops the parent.
  const mustDeliver = !compensations.isEmpty && isChildRunId(runId);
  const unstorable = mustDeliver && end.type === 'returned' ? whyUnstorable(end.value) : undefined;
  if (unstorable !== undefined) return { cause: 'failed', reason: unstorable, keepsEffects: true };
  if (end.type !== 'threw') return finish(durable, status);
  if (durable.hasThrownForSuccess) return { cause: 'failed', reason: failureReason(end.error), keepsEffects: true };
  // In a retry, the function got a failure of the earlier run and threw without a new one. The reason says so.
  if (recordedFailure !== undefined && !durable.isNewFailure(end.error))
    return { cause: 'failed', reason: staleFailureReason(end.error, recordedFailure) };
  const hasWorkLeft = status.open.size > 0 || !compensations.isEmpty;
  const hasFailedStep = durable.handledPositions !== undefined;
  const concernsRetry = retried !== undefined || hasFailedStep;
  return hasWorkLeft || concernsRetry ? { cause: 'failed', reason: failureReason(end.error) } : undefined;
}

/** How to stop a function that has returned or continued as new. Wanted steps that are in flight may end first. */
function finish(durable: ReplayedFunction, { open, deliveries }: RunStatus): Stop | undefined {
  const wanted = [...open.values()].filter(({ isStillWanted }) => isStillWanted);
  if (wanted.some(({ isInFlight }) => isInFlight)) return undefined;
  if (wanted.length > 0)
    return { cause: 'failed', reason: droppedWorkReason(wanted), keepsEffects: true, isMistake: true };
  if (deliveries.unmade !== undefined || deliveries.lacksFinalCall)
    return { cause: 'failed', reason: UNREACHED, keepsEffects: true };
  return open.size + durable.effects.succeeded.length > 0 ? { cause: 'finished', reason: '' } : undefined;
}

/** Builds the `stopped` record, with the facts that a retry needs. */
export function stopRecordsOf(
  { cause, reason, keepsEffects }: Stop,
  nowMs: number,
  durable: ReplayedFunction,
  status: RunStatus,
): JournalRecord[] {
  const { deliveries, compensations } = status;
  const handled = cause === 'finished' ? [] : (durable.handledPositions ?? []);
  const { awaitedLater, rejectedIn } = durable;
  // Only its end says whether a child has passed a point of no return.
  const mayBeFinal = isFinal(status) || status.open.values().some(({ kind }) => kind === 'call');
  const forRetry = {
    handled,
    ...(keepsEffects && { keepsEffects }),
    ...(mayBeFinal && { mayBeFinal }),
    ...(cause === 'cancelled' && { owesUndo: !compensations.isEmpty }),
    ...(cause === 'finished' && durable.effects.succeeded.length > 0 && { owesUndo: true }),
    ...(awaitedLater.length > 0 && { awaitedLater }),
    ...(rejectedIn !== undefined && { rejectedIn }),
    ...(deliveries.retried && { order: [...deliveries.delivered] }),
  };
  const stopped: Stopped = { type: 'stopped', atMs: Math.ceil(nowMs), cause, reason, ...forRetry };
  // A worker of 0.5.0 would compensate the run.
  return (keepsEffects ?? isFinal(status)) ? [FORMAT_15, stopped] : [stopped];
}

/** Whether the run may be past a point of no return, or has a child that has kept its effects. */
function isFinal({ compensations, deliveries, open }: RunStatus): boolean {
  return (
    compensations.isFinal || deliveries.lacksFinalCall || open.values().some(({ forbidsRollback }) => forbidsRollback)
  );
}

/** @param recorded The step whose compensation the journal has next. A replay must repeat that. */
export function whichToCompensate(stopped: Stopped | undefined, status: RunStatus, recorded?: string): Extent {
  const { isResumed } = status.compensations;
  if (!isResumed && (stopped === undefined || stopped.cause === 'finished')) return 'unwanted';
  if (recorded !== undefined) return 'all';
  // Even a step that has failed in doubt stays, because it may be the payment for the shipment.
  if (isFinal(status)) return isResumed ? 'unwanted' : 'none';
  // A cancellation overrides a suspicion. So does a resumed compensation, because others have seen the run fail.
  return stopped?.keepsEffects && !isResumed && status.waits.cancelReason === undefined ? 'unwanted' : 'all';
}

function whyUnstorable(value: unknown): string | undefined {
  const result = resultOfReturnValue(value);
  return result.ok ? whyNotKept(result.value) : undefined;
}

/**
 * The read of the inbox that must precede `outcome`: to name the unread signals, to confirm that the function has
 * considered its messages, or to tell a parent what the run leaves behind.
 */
export function lastReadOf(
  durable: ReplayedFunction,
  outcome: Outcome,
  stopped: Stopped | undefined,
  status: RunStatus,
  { runId, isInSaga }: Pick<DurablePort, 'runId' | 'isInSaga'>,
): LastRead | undefined {
  const hasFailed = 'reason' in outcome;
  if (!hasFailed && outcome.type !== 'returned') return undefined;
  const bare = hasFailed || !status.waits.isInboxEmpty ? {} : undefined;
  const areKept = hasFailed ? keepsEffects(durable, stopped, status) : status.compensations.isFinal;
  // After a success, only a parent or a workflow could compensate.
  const matters = hasFailed || rootRunIdOf(runId) !== runId;
  if (!isChildRunId(runId)) return areKept && matters ? { leftEffects: KEPT_EFFECTS } : bare;
  const { irreversible, keepsReversible, lastSignal } = durable.effects;
  // A child that has only read a signal must not count as having done nothing, because the signal may be a payment.
  const named = irreversible.length > 0 || (keepsReversible && !hasFailed) ? irreversible : lastSignal;
  const labels = named.slice(0, LABELS_MAX).map((label) => label.slice(0, LABEL_LENGTH).toWellFormed());
  const hasReversed = status.compensations.hasReversed || status.compensations.hasChildReversed;
  const leftEffects = { labels, ...(areKept && { areKept }), ...(hasReversed && { hasReversed }) };
  if (hasFailed) return { leftEffects: { ...leftEffects, ...(durable.effects.hasChildSaga && { hasUndo: true }) } };
  if (keepsReversible) return { hasUndo: true, leftEffects };
  // A parent assumes that a success has had one effect. Further ones matter only to an `undo` of the call.
  const isUsual = labels.length === 1 || (labels.length > 1 && isInSaga !== true);
  return areKept || hasReversed || !isUsual ? { leftEffects } : bare;
}

/** Whether an unsuccessful run is not compensated: it has failed on a suspicion, or is past a point of no return. */
function keepsEffects(durable: ReplayedFunction, stopped: Stopped | undefined, status: RunStatus): boolean {
  if (isFinal(status)) return true;
  const hasThrown = stopped === undefined && durable.end?.type === 'threw';
  if (hasThrown || status.compensations.result?.state === 'UNDO_FAILED') return false;
  return whichToCompensate(stopped, status) !== 'all';
}

/**
 * How a run ends once it has no work and no compensation left. Unless it succeeds, it names the effects that remain, and
 * the signals that no code will read.
 */
export function finalOutcome(durable: ReplayedFunction, stopped: Stopped | undefined, status: RunStatus): Outcome {
  const outcome = bareOutcome(durable, stopped, status);
  if (outcome.type === 'continued') {
    const past = { hasSignals: durable.mayHaveReadSignal, hasUndo: durable.effects.keepsReversible };
    const { isFinal: hasPassed, hasReversed, hasChildReversed } = status.compensations;
    const marks = {
      ...(hasPassed && { isFinal: true }),
      ...(durable.hasValues && { hasValues: true }),
      ...((hasReversed || hasChildReversed) && { hasReversed: true }),
    };
    return { ...outcome, past: { ...past, ...marks } };
  }
  if (outcome.type !== 'failed' && outcome.type !== 'cancelled') return outcome;
  const { effects, lostSignals } = durable;
  const { standing, hasReversed, hasChildReversed } = status.compensations;
  const unstarted = [...status.open.values()].filter(({ ended, earlier }) => !ended && earlier?.keepsEffects);
  const { retried, irreversible, unreached } = status.deliveries;
  const mayHaveKept = standing.length > 0 || hasChildReversed || retried !== undefined || isFinal(status);
  const remaining =
    mayHaveKept && keepsEffects(durable, stopped, status)
      ? (hasChildReversed ? CHILD_REVERSED : '') +
        keptEffectsNote([
          ...new Set([...[...standing, ...unstarted].map(labelOf), ...effects.remaining(true), ...irreversible]),
        ])
      : remainingEffectsNote([...new Set([...effects.remaining(hasReversed), ...irreversible])]);
  const unread = new Set([
    ...status.waits.dropped,
    ...lostSignals.map(({ name }) => name),
    ...durable.interruptedSignals(status.open),
  ]);
  const unsettled = [...unread].filter((name) => !status.accepted.areReversed(name));
  const own =
    remaining +
    unreachedEffectsNote(unreached) +
    uncoveredEffectsNote(effects.uncovered) +
    unreadSignalsNote(unsettled);
  // After a failed compensation, only the start of the reason is kept.
  const shown = outcome.undo?.state === 'UNDO_FAILED' ? '' : (outcome.reason.split('\n', 1)[0] ?? '');
  const note = own + unsettledChildrenNote(effects.unsettled, shown + own);
  return note === '' ? outcome : { ...outcome, note };
}

function bareOutcome(
  durable: ReplayedFunction,
  stopped: Stopped | undefined,
  { compensations, unread, open, waits }: RunStatus,
): Outcome {
  const { cause = 'finished', reason = '' } = stopped ?? {};
  const { result: undo, hasFailed, hasUncompensatedChild, isResumed } = compensations;
  if (cause !== 'finished') return { type: cause, reason, ...(undo && { undo }) };
  if (hasFailed || hasUncompensatedChild || isResumed)
    return { type: 'failed', reason: UNWANTED_EFFECT, ...(undo && { undo }) };
  const { end, effects } = durable;
  assert(end !== undefined, 'a function that awaits nothing has ended');
  if (end.type === 'threw') return { type: 'failed', reason: failureReason(end.error) };
  // The children that the end of the function has stopped have now said what they leave behind.
  const unclaimed = effects.unclaimed.find(open);
  if (unclaimed !== undefined) return { type: 'failed', reason: unclaimedReason(unclaimed) };
  const why = effects.hidesUnsettled ? UNSETTLED_CHILD : unread && unreadSignalReason(unread);
  const stale = durable.whyStale(waits.signals);
  if (stale !== undefined) return { type: 'failed', reason: stale };
  return why === undefined ? end : { type: 'failed', reason: why };
}
