import { plainEqual } from '../../runtime/schema/plain-value.js';
import type { PlainObject } from '../../runtime/schema/data.js';
import { messages, t, type MessageOf } from '../../runtime/schema/schema.js';
import { runIdOfSubmission, taskDefinitionType, type TaskDefinition } from '../model/task.js';
import type { SchedulerAnswer, SchedulerRequest } from './messages.js';
import { withInput, withOpaqueInput } from '../model/values/opaque.js';
import { storedValue } from '../model/values/value-types.js';

/*
 * A client on the API actor's node can send submissions that differ only in their input and their keys as
 * one request. The definition is then copied and validated once. Each submission still has its own id and response.
 */

export const BATCH_MAX = 1_000;

export const batchRequests = messages('batch-request', {
  /**
   * Stands for one `submit` per run, of `task` with the run's input. If `task` has keys, the run's keys replace them.
   * Response: `submitted-many`.
   */
  'submit-many': {
    task: taskDefinitionType,
    keepsSchedule: t.bool,
    runs: t.array(
      t.object({
        submissionId: t.string,
        input: t.plain,
        inputTypes: t.optional(t.plain),
        dedupeKey: t.optional(t.string),
        fairnessKey: t.optional(t.string),
        orderKey: t.optional(t.string),
      }),
    ),
  },
});
export type SubmitMany = MessageOf<typeof batchRequests>;

export const batchAnswers = messages('batch-answer', {
  'submitted-many': { others: t.array(t.object({ index: t.int, answer: t.plain })) },
});

/** The responses to a batch. A submission that is not in `others` has created the run that `createdAnswer` names. */
export type SubmittedMany = {
  readonly type: 'submitted-many';
  readonly others: readonly { readonly index: number; readonly answer: SchedulerAnswer }[];
};

export type Submit = Extract<SchedulerRequest, { type: 'submit' }>;
type FunctionCall = Extract<TaskDefinition['executor'], { kind: 'function' }>;

/** Whether a task calls a function once, and has no rollout. */
export function isPlainCall({ executor, schedule, rollout }: TaskDefinition): boolean {
  return executor?.kind === 'function' && schedule?.kind !== 'cron' && rollout === undefined;
}

export function isBatchable(request: SchedulerRequest): request is Submit {
  return (
    request.type === 'submit' &&
    request.trace === undefined &&
    request.signal === undefined &&
    isPlainCall(request.task)
  );
}

const OWN_FIELDS: readonly string[] = Object.freeze(['executor', 'dedupeKey', 'fairnessKey', 'orderKey']);

/** Whether two batchable submissions differ only in their id, their input and the values of their keys. */
export function isOfSameBatch(left: Submit, right: Submit): boolean {
  if (left.keepsSchedule !== right.keepsSchedule || callOf(left).name !== callOf(right).name) return false;
  if ((left.task.dedupeKey === '') !== (right.task.dedupeKey === '')) return false;
  const [first, second]: readonly PlainObject[] = [left.task, right.task];
  const names = Object.keys(first!);
  const isSame = (name: string): boolean =>
    OWN_FIELDS.includes(name) ? name in second! : plainEqual(first![name]!, second![name]!);
  return names.length === Object.keys(second!).length && names.every(isSame);
}

export function batchOf(submissions: readonly Submit[]): SubmitMany {
  const { task, keepsSchedule = false } = submissions[0]!;
  const runs = submissions.map((one) => {
    const { submissionId } = one;
    // The request is copied on its way to the API actor, which costs nothing for an opaque input.
    const { input, inputTypes } = withOpaqueInput(one.task).executor as FunctionCall;
    return withKeysOf(
      one.task,
      inputTypes === undefined ? { submissionId, input } : { submissionId, input, inputTypes },
    );
  });
  // Each run's own key is validated separately, so the shared definition must not have the first run's.
  const shared = { ...withInput(task, { value: null }), dedupeKey: task.dedupeKey && 'key' };
  return { type: 'submit-many', task: shared, keepsSchedule, runs };
}

export function submissionsIn({ task, keepsSchedule, runs }: SubmitMany): readonly Submit[] {
  const hasKeys = (task.fairnessKey ?? task.orderKey) !== undefined || task.dedupeKey !== '';
  return runs.map((run) => {
    const own = withInput(task, storedValue(run.input, run.inputTypes));
    return {
      type: 'submit',
      submissionId: run.submissionId,
      task: hasKeys ? withKeysOf(run, own) : own,
      keepsSchedule,
    };
  });
}

/** The response to a submission that is not in its batch's `others`. */
export function createdAnswer({ submissionId, task }: Submit): SchedulerAnswer {
  const [taskId, executionId] = [task.id, runIdOfSubmission(task, submissionId)];
  return { type: 'accepted', submissionId, taskId, executionId, generation: 0, isDuplicate: false };
}

type Keys = { dedupeKey?: string; fairnessKey?: string; orderKey?: string };

/** Copies the keys, if any, into a new object. */
function withKeysOf<Target extends object>(
  { dedupeKey = '', fairnessKey, orderKey }: Keys,
  target: Target & Keys,
): Target & Keys {
  if (dedupeKey !== '') target.dedupeKey = dedupeKey;
  if (fairnessKey !== undefined) target.fairnessKey = fairnessKey;
  if (orderKey !== undefined) target.orderKey = orderKey;
  return target;
}

function callOf({ task }: Submit): FunctionCall {
  return task.executor as FunctionCall;
}
