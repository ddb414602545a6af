import { readStore, transact, type Completed } from '../../protocols/recipes/client/client.js';
import { clusterMs } from '../clock/cluster-time-user.js';
import { OLDEST_VERSION } from '../model/cluster-versions.js';
import { CANCELLED_BY_REQUEST, cancelled, KEPT_EFFECTS } from '../model/run/run.js';
import { expiringKeyIn, readSuccessor } from '../store/expiring-key.js';
import { findRun, LOOKUPS_MAX, lookupOperations, type Found } from '../store/find-run.js';
import { isOrderQueue, orderLockOf, queueOf } from '../store/keys.js';
import { cancelRun, foundIn } from '../store/operations.js';
import { decodePlaced } from '../store/places.js';
import type { RunRecord } from '../model/run/records.js';
import { runIn } from '../store/stored-run.js';
import type { ApiContext, ApiState } from './state.js';
import { progressIn, readProgress, withProgress } from '../store/progress.js';
import { askToRetry, fail, respond } from '../requests/responses.js';
import type { RequestOf } from '../requests/messages.js';
import type { RunContinuation } from './continuations.js';
import { cancelsItself } from '../model/durable/durable-run.js';
import { attachInput, inputAmong, readInput } from '../store/inputs.js';
import { expandedRun } from '../model/values/opaque.js';
import { hasMessage, readAnyMessage } from '../store/inbox.js';
import { cancelPlaced, cancelWithSignals, type Cancellation } from '../store/end-run.js';

export const NO_SUCH_RUN = 'there is no such execution';

export function show(context: ApiContext, state: ApiState, { executionId }: RequestOf<'show'>): void {
  readRun(context, state, { kind: 'show', executionId, triesLeft: LOOKUPS_MAX, replyTo: context.replyTo() });
}

export function cancel(context: ApiContext, state: ApiState, { executionId, force }: RequestOf<'cancel'>): void {
  const request = { kind: 'cancel', executionId, triesLeft: LOOKUPS_MAX, replyTo: context.replyTo() } as const;
  readRun(context, state, force === true ? { ...request, force } : request);
}

function readRun(context: ApiContext, state: ApiState, request: RunContinuation, at?: string): void {
  const reads = [...lookupOperations(request.executionId, at)];
  if (request.kind === 'show' && at !== undefined) {
    reads.push(readProgress(request.executionId));
    if (isOrderQueue(at)) reads.push({ kind: 'get', key: orderLockOf(queueOf(at)) });
  }
  if (request.kind === 'show') reads.unshift(readInput(request.executionId));
  else reads.unshift(readSuccessor(request.executionId), readAnyMessage(request.executionId));
  readStore(context, state.store, reads, request);
}

export function runSettled(context: ApiContext, state: ApiState, settled: Completed<RunContinuation>): void {
  const { kind, continuation: request } = settled;
  const results = settled.results.slice(request.kind === 'show' ? 1 : 2);
  const { executionId, triesLeft } = request;
  const again: RunContinuation = { ...request, triesLeft: triesLeft - 1 };
  if (request.kind === 'cancelled') {
    const { isRequested } = request;
    if (kind === 'done')
      return respond(context, request, {
        type: 'cancelled',
        executionId,
        ...(isRequested && { isRequested }),
      });
    return readRun(context, state, { ...again, kind: 'cancel' });
  }
  const found = findRun(results);
  if (found.movedTo !== undefined && triesLeft > 0) return readRun(context, state, again, found.movedTo);
  const retry = request.kind === 'cancel' && found.open === undefined && expiringKeyIn(foundIn(settled.results[0]!));
  if (retry) return readRun(context, state, { ...request, executionId: retry.executionId });
  if (request.kind === 'cancel')
    return cancelFound(context, state, request, found, hasMessage(executionId, settled.results));
  const keepsMoving = found.execution === undefined && found.movedTo !== undefined;
  if (keepsMoving) return askToRetry(context, request);
  const [, , , progress, lock] = results.map(foundIn);
  const run = found.execution && expandedRun(attachInput(found.execution, inputAmong(settled.results)));
  const shown = run && withProgress(run, progressIn(progress));
  const waitsFor = found.placed && typeof lock?.value === 'string' && { waitsFor: lock.value };
  respond(context, request, { type: 'shown', execution: shown ?? null, ...waitsFor });
}

/** Cancels the `found` run, or responds with the reason why it cannot be cancelled. */
function cancelFound(
  context: ApiContext,
  state: ApiState,
  request: RunContinuation,
  found: Found,
  isSignalled: boolean,
): void {
  const { executionId, triesLeft, force = false } = request;
  const planned = triesLeft > 0 ? cancellation(context, state, found, { force, isSignalled }) : undefined;
  if (planned !== undefined) {
    const { transaction, isRequested } = planned;
    return transact(context, state.store, transaction, { ...request, kind: 'cancelled', isRequested });
  }
  const isOpen = found.open !== undefined && found.done === undefined;
  // One of the conflicts may have been with an earlier copy of the same transaction.
  if (isOpen && triesLeft <= 0) return fail(context, request, { error: 'unavailable', mayHaveHappened: true });
  const reason = whyNotCancellable(found);
  respond(context, request, { type: 'not-cancelled', executionId, reason, ...(isOpen ? { isOpen } : {}) });
}

function whyNotCancellable({ open, done, execution }: Found): string {
  if (done !== undefined)
    return `it has already ended: ${execution?.state ?? 'its record was written by another release'}`;
  if (open === undefined) return NO_SUCH_RUN;
  if ((execution?.undo ?? execution?.resumes) === undefined) return 'its record was written by another release';
  return 'it did not succeed and is being compensated; it ends when its undo steps finish';
}

/** Returns the transaction that cancels an open run, or undefined if the run cannot be cancelled. */
export function cancellation(
  context: ApiContext,
  state: ApiState,
  { open, done, placed }: Found,
  { force = false, isSignalled }: { readonly force?: boolean; readonly isSignalled: boolean },
): Cancellation | undefined {
  if (open === undefined || done !== undefined) return undefined;
  const reason = `${CANCELLED_BY_REQUEST} ${context.node}`;
  const after = (run: RunRecord): RunRecord => cancelled(run, clusterMs(context, state), reason);
  const before = placed && decodePlaced(placed);
  if (before === undefined) {
    const claimable = runIn(open);
    return claimable && { transaction: cancelRun(claimable, after(claimable.value)), isRequested: false };
  }
  const run = before.value.execution;
  if (run.undo !== undefined || (run.resumes !== undefined && !force)) return undefined;
  if (!force) return cancelWithSignals(state, before, after(run), reason, isSignalled);
  // Only its function could say whether the run is past a point of no return.
  const isKept = cancelsItself(run) && state.clusterVersion !== OLDEST_VERSION;
  const ended = isKept ? { ...after(run), leftEffects: { ...KEPT_EFFECTS, wasForced: true } } : after(run);
  return { transaction: cancelPlaced(state, before, ended, { reason, force }), isRequested: false };
}
