import type { KeyValue, Operation } from '../../protocols/coordinator/index.js';
import { entriesOf } from '../../protocols/recipes/client/mirror.js';
import { tagOf } from '../../protocols/recipes/client/tags.js';
import { addressOf } from '../../runtime/actor/address.js';
import type { Plain } from '../../runtime/schema/data.js';
import { SCHEDULER_ACTOR, type SchedulerRequest } from '../requests/messages.js';
import { lastPartOf, openKey, runKey } from '../store/keys.js';
import { isAbsent } from '../store/operations.js';
import { decode, type RunRecord } from '../model/run/records.js';
import { workflowEventType } from '../store/workflow-events.js';
import { MIRRORS, sendMove, type ConductorContext, type ConductorState, type LeaderState } from './state.js';
import { openRunsOf } from '../model/workflow/steps.js';

/** The timeout of a request to cancel a step. It is longer than the API actor's own retries take. */
const CANCEL_TIMEOUT_MS = 15_000;

const cancelTag = tagOf<{ readonly cancels: string; readonly runId: string }>('cancels');

/**
 * Handles the events of a workflow run that has ended. Unfinished steps are cancelled, and the other events are
 * deleted. If the cache is stale and the run has not really ended, the transaction fails and deletes nothing.
 */
export function cleanUpRun(
  context: ConductorContext,
  state: LeaderState,
  runId: string,
  events: readonly KeyValue[],
): void {
  const over: Operation[] = [];
  for (const entry of events) {
    const found = decode(workflowEventType, entry)?.value;
    const isToCancel = found?.kind === 'run-ended' && !isCancelled(context, state, runId, found.open);
    if (!isToCancel) over.push({ kind: 'delete', key: entry.key });
  }
  if (over.length === 0) return;
  const compare = [state.leadership.guard, isAbsent(openKey(runId))];
  sendMove(context, state, runId, { compare, then: over, else: [] });
}

/** Returns true once all steps are known to have ended. The first call starts cancelling them. */
function isCancelled(
  context: ConductorContext,
  { cancelling }: ConductorState,
  runId: string,
  open: readonly string[],
): boolean {
  const left = cancelling.get(runId);
  if (left !== undefined) return left.size === 0;
  cancelling.set(runId, new Set(open));
  askToCancel(context, runId, open);
  return false;
}

function askToCancel(context: ConductorContext, runId: string, open: readonly string[]): void {
  const api = addressOf<SchedulerRequest>(context.node, SCHEDULER_ACTOR);
  for (const executionId of open) {
    const tag = cancelTag.make({ cancels: executionId, runId });
    context.ask(api, { type: 'cancel', executionId }, { timeoutMs: CANCEL_TIMEOUT_MS, tag });
  }
}

/**
 * If the run is being compensated, cancels all its unfinished steps. Otherwise cancels only the steps in branches that
 * are stopping.
 */
export function cancelOpenSteps(
  context: ConductorContext,
  { stopping }: ConductorState,
  { executionId, steps = [], undo }: RunRecord,
): void {
  const open = openRunsOf(executionId, steps, undo === undefined ? 'stopping' : 'all');
  const asked = stopping.get(executionId);
  const unasked = open.filter((step) => asked?.has(step) !== true);
  askToCancel(context, executionId, unasked);
  if (open.length === 0) stopping.delete(executionId);
  else stopping.set(executionId, new Set(open));
}

/**
 * Handles the API actor's response to a cancellation, or its timeout. The request is repeated unless the step has
 * definitely ended.
 */
export function onCancelResponse(
  context: ConductorContext,
  state: ConductorState,
  tag: Plain,
  isOver: boolean,
): boolean {
  const request = cancelTag.read(tag);
  if (request === undefined) return false;
  const { cancels, runId } = request;
  const left = state.cancelling.get(runId);
  if (isOver) left?.delete(cancels);
  else if (left?.has(cancels) === true) askToCancel(context, runId, [cancels]);
  if (!isOver) state.stopping.get(runId)?.delete(cancels);
  state.runsToCheck.add(runId);
  return true;
}

export function addEvent(state: ConductorState, runId: string, entry: KeyValue): void {
  const { events, cancelling, runsToCheck, store } = state;
  const ofRun = events.get(runId) ?? new Map<string, KeyValue>();
  events.set(runId, ofRun.set(lastPartOf(entry.key), entry));
  // `moveSettled` looks for events that are left.
  if (state.unsettled.has(runId)) return;
  // If the run has ended, new events can wait until all its steps have been cancelled.
  const hasEnded = !entriesOf(store, MIRRORS.runs).has(runKey(runId));
  if (!cancelling.has(runId) || !hasEnded) runsToCheck.add(runId);
}

export function removeEvent(
  { events, cancelling, runsToCheck }: ConductorState,
  runId: string,
  senderId: string,
): void {
  const ofRun = events.get(runId);
  ofRun?.delete(senderId);
  if (senderId === runId) cancelling.delete(runId);
  if (ofRun?.size === 0) events.delete(runId);
  // Each check processes only the first few events of a run. Check again, because more may be waiting.
  else if (ofRun !== undefined) runsToCheck.add(runId);
}
