import type { KeyValue, Operation } from '../../protocols/coordinator/index.js';
import type { Transaction } from '../../protocols/recipes/client/client.js';
import { t, type Infer } from '../../runtime/schema/schema.js';
import { forbidsOverlap, taskDefinitionType, type TaskDefinition } from '../model/task.js';
import { endOf, stepEndedEvent } from './workflow-events.js';
import { stepEndType } from '../model/workflow/steps.js';
import { lastPartOf, stoppingKey, workflowEventKey } from './keys.js';
import { isUnchanged, put } from './operations.js';
import { unlockOrderKey } from './order-keys.js';
import { moveOn, placeOf, tokenOf, type StoredPlaced } from './places.js';
import { claimType, decode, type RunRecord } from '../model/run/records.js';
import { storedMessageType } from '../model/durable/protocol.js';
import { whyNotKept } from '../model/values/value-types.js';
import { childEndOf, messagesOnEnd, sendChildEnd } from './inbox.js';

/*
 * Cancelling a run takes effect in the store immediately, but its handler may take a while to stop. Meanwhile a
 * placeholder (a "hold") stays under the worker's key prefix. The attempt therefore keeps its slot and still counts
 * against limits, and the run keeps its order key. A workflow step ends only when its hold is deleted, so compensation
 * never overlaps the handler (decision 0029). The planner does not know the worker, so a scheduled run also gets a marker.
 */

const holdType = t.object({
  /** The fields that the dispatcher needs to count slots and limits, at the same paths as in `Placed`. */
  execution: t.object({ task: taskDefinitionType, claim: claimType }),
  /** The fencing token of the cancelled attempt. */
  heldToken: t.int,
  /** The attempt gets `finishingMs` before it is aborted. */
  mayFinish: t.optional(t.bool),
  /** For a workflow step: the event to write once the cancelled attempt has stopped. */
  step: t.optional(t.object({ end: stepEndType, lateEnd: t.optional(stepEndType), endedMs: t.int })),
  /** For the child of a durable run: the message to send once the cancelled attempt has stopped. */
  child: t.optional(t.object({ parentId: t.string, message: storedMessageType })),
});
type Hold = Infer<typeof holdType>;

export type StoredHold = Hold & { readonly key: string; readonly revision: number };

/** Cancels a run. With `mayHold`, a running attempt leaves a placeholder, which occupies its slot until it stops. */
export function cancelInPlace(before: StoredPlaced, after: RunRecord, mayHold: boolean, force = false): Transaction {
  const move = moveOn(before, after);
  const { executionId, claim, task, stepsBefore, parent, isInSaga } = before.value.execution;
  if (!mayHold || claim === null || task.executor.kind === 'workflow') return move;
  const key = placeOf(before.value.execution);
  const hold: Hold = {
    execution: { task: withoutWork(task), claim },
    heldToken: tokenOf(before),
    ...(isInSaga === true && !force && { mayFinish: true }),
    ...(stepsBefore !== undefined && { step: { end: endOf(after), endedMs: after.finishedMs } }),
    ...(parent !== undefined && { child: { parentId: parent.executionId, message: childEndOf(after)! } }),
  };
  // A forced attempt is aborted immediately. A durable run is then not compensated at all.
  const isCutOff = isInSaga === true && force && task.durable !== true;
  const postponed = [
    key,
    workflowEventKey(executionId),
    ...[...messagesOnEnd(after), ...unlockOrderKey(task)].map(keyOf),
  ];
  const then = move.then.filter((operation) => !postponed.includes(keyOf(operation)));
  return { ...move, then: [...then, put(key, isCutOff ? markedAsCutOff(hold) : hold)] };
}

/** The marker that holds back the next tick until `releaseHold`. Empty unless the run has such a tick, and an attempt. */
export function markStopping({ executionId, claim, task }: RunRecord): readonly Operation[] {
  const isHeld = claim !== null && task.executor.kind !== 'workflow';
  return isHeld && forbidsOverlap(task) ? [put(stoppingKey(executionId), null)] : [];
}

function keyOf(operation: Operation): string | undefined {
  return 'key' in operation ? operation.key : undefined;
}

/** Drops the task's input, which may be too large to write twice in one transaction. */
function withoutWork({ rollout: _rollout, ...task }: TaskDefinition): TaskDefinition {
  return { ...task, executor: { kind: 'function', name: '', input: null } };
}

/** Decodes the placeholder of a cancelled attempt. Returns undefined if the entry is a running attempt instead. */
export function holdIn(entry: KeyValue): StoredHold | undefined {
  const { key, value, modRevision: revision } = entry;
  if (typeof value !== 'object' || value === null || !('heldToken' in value)) return undefined;
  const hold = decode(holdType, entry)?.value;
  return hold && { ...hold, key, revision };
}

/** Adds the success of a saga's step that has finished although it was cancelled, so that its `undo` gets the result. */
export function withLateSuccess(hold: StoredHold, succeeded: RunRecord): StoredHold {
  if (hold.mayFinish !== true || hold.step === undefined) return hold;
  const lateEnd = endOf(succeeded);
  // An `undo` would look for a large result in the step's own run, which is cancelled.
  return whyNotKept(lateEnd.result) === undefined ? { ...hold, step: { ...hold.step, lateEnd } } : hold;
}

/** Notes that the cancelled attempt of a saga's step has had no effect. `started` is the run as that attempt got it. */
export function withLateRefusal(hold: StoredHold, started: RunRecord): StoredHold {
  if (hold.mayFinish !== true || hold.step === undefined || endOf(started).isUncertain === true) return hold;
  const { isUncertain: _isUncertain, ...end } = hold.step.end;
  return { ...hold, step: { ...hold.step, end } };
}

/** Notes that a saga's cancelled attempt has ended without a response, so that its request may still arrive. */
export function withCutOff(hold: StoredHold): StoredHold {
  return hold.mayFinish === true ? markedAsCutOff(hold) : hold;
}

function markedAsCutOff<Given extends Hold>(hold: Given): Given {
  const { step, child } = hold;
  if (step !== undefined) return { ...hold, step: { ...step, end: { ...step.end, isCutOff: true } } };
  if (child?.message.body.kind !== 'child-ended') return hold;
  const message = { ...child.message, body: { ...child.message.body, value: 'CUT_OFF' } };
  return { ...hold, child: { ...child, message } };
}

/** Deletes a cancelled attempt's placeholder. Set `isStillRunning` if the handler outlasted the grace period. */
export function releaseHold(
  { key, revision, execution, step, child }: StoredHold,
  isStillRunning: boolean,
): Transaction {
  const end = step && (isStillRunning ? { ...step.end, isStillRunning } : step.end);
  const events = step && end ? [stepEndedEvent(lastPartOf(key), { ...step, end })] : [];
  const messages = child ? sendChildEnd(child.parentId, lastPartOf(key), child.message) : [];
  const marker: Operation[] = forbidsOverlap(execution.task)
    ? [{ kind: 'delete', key: stoppingKey(lastPartOf(key)) }]
    : [];
  return {
    compare: [isUnchanged(key, revision)],
    then: [{ kind: 'delete', key }, ...events, ...messages, ...marker, ...unlockOrderKey(execution.task)],
    else: [],
  };
}
