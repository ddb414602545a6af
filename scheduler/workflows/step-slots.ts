import type { Settled, Transaction } from '../../protocols/recipes/client/client.js';
import { awaitSlot, backOff, claimSlot, countGiven, type Create } from '../dispatcher/reservation/api-side.js';
import { dispatcherOf } from '../dispatcher/reservation/protocol.js';
import type { RunRecord } from '../model/run/records.js';
import { idKeys } from '../store/keys.js';
import { putInPlace } from '../store/places.js';
import {
  holdRun,
  sendMove,
  type ConductorContext,
  type ConductorState,
  type LeaderState,
  type MoveContinuation,
  type SlotMove,
} from './state.js';

/*
 * An update that starts one step reserves a worker slot for it, as the API actor does for a submission. The step then
 * costs two transactions instead of three. Steps that start together already share the dispatcher's transaction.
 */

/** Adds the steps to a workflow's update, as runs that wait for the dispatcher. */
export function withQueued(move: Transaction, steps: readonly RunRecord[]): Transaction {
  return { ...move, then: [...move.then, ...steps.flatMap((step) => putInPlace(step, 1, 0))] };
}

/** Holds an update back until its step has a slot, or must be queued. Returns false if it can get no slot. */
export function awaitsSlot(
  context: ConductorContext,
  state: LeaderState,
  runId: string,
  move: Transaction,
  steps: readonly RunRecord[],
): boolean {
  const [execution] = steps;
  // A compensation is not due while the request of its step may still be on its way.
  if (execution === undefined || steps.length > 1 || execution.notBeforeMs > execution.createdMs) return false;
  const isWaiting = awaitSlot(context, state, { runId, execution, move, token: state.leadership.token });
  if (isWaiting) holdRun(state, runId);
  return isWaiting;
}

/** Returns a callback that sends an update once it has stopped waiting for a slot. */
export function moveSender(context: ConductorContext, state: ConductorState): Create<SlotMove> {
  return ({ runId, execution, move, token }, slot) => {
    const { executionId } = execution;
    if (state.leadership?.token !== token) {
      if (slot !== undefined) context.send(dispatcherOf(slot.node), { type: 'slot-unused', executionId });
      return;
    }
    if (slot === undefined) return sendMove(context, state, runId, withQueued(move, [execution]));
    const { compare, then } = claimSlot(context, state, execution, slot, idKeys(executionId));
    const assigning = { compare: [...move.compare, ...compare], then: [...move.then, ...then], else: [] };
    sendMove(context, state, runId, assigning, { execution, slotFrom: { node: slot.node, token: slot.slots.token } });
  };
}

/** Call with the result of each update. */
export function slotSettled(
  context: ConductorContext,
  state: ConductorState,
  { runId, assigned }: MoveContinuation,
  settled: Settled,
): void {
  if (assigned === undefined) return;
  countGiven(context, state, assigned, { ...settled, left: 0 });
  // The cause may last, as a pause of the task does. Only the dispatcher handles that, so the next try queues the step.
  if (settled.kind !== 'done' && state.unsettled.get(runId)?.isHinted !== true) backOff(context, state);
}
