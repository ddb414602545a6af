import { readStore, type Settled } from '../../protocols/recipes/client/client.js';
import { clusterMs } from '../clock/cluster-time-user.js';
import { findDefinitionFault } from '../definitions/definition-fault.js';
import type { TaskDefinition } from '../definitions/task.js';
import { isTerminal, newExecution } from '../store/execution.js';
import { submittedExecutionId } from '../store/keys.js';
import { foundIn, readExecution } from '../store/operations.js';
import type { Execution } from '../store/records.js';
import { executionIn } from '../store/stored-execution.js';
import { stepsToRetry } from '../workflows/progress.js';
import { stepsToUndo } from '../workflows/undoing.js';
import { answer, type Asked } from './answers.js';
import { create } from './creating.js';
import type { ApiContext, ApiState, SchedulerRequest, SubmissionPurpose } from './messages.js';

type Wishes = Omit<Extract<SchedulerRequest, { type: 'retry-run' }>, 'type'>;

export type RetryPurpose = Asked & { readonly kind: 'retry-read'; readonly wishes: Wishes };

/**
 * Lets a run of a workflow that has not succeeded go on, as another run that takes over what was done; one that could not
 * be undone goes on with that.
 */
export function retryRun(context: ApiContext, state: ApiState, wishes: Wishes): void {
  const purpose: RetryPurpose = { kind: 'retry-read', wishes, replyTo: context.replyTo() };
  readStore(context, state.store, readExecution(wishes.executionId), purpose);
}

/** The run was read. */
export function retrySettled(
  context: ApiContext,
  state: ApiState,
  { wishes, replyTo }: RetryPurpose,
  { results }: Exclude<Settled, { kind: 'failed' }>,
): void {
  const { executionId, submissionId, task: mended } = wishes;
  const done = results.map(foundIn)[1];
  const run = done === undefined ? undefined : executionIn(done)?.value;
  const reason = findRefusal(context, run, mended);
  if (run === undefined || reason !== undefined) {
    return answer(context, { replyTo }, { type: 'not-retried', executionId, reason: reason ?? UNKNOWN });
  }
  const { nominalMs, generation } = run;
  const task = mended === undefined ? run.task : { ...mended, schedule: run.task.schedule };
  const createdMs = clusterMs(context, state);
  const times = { nominalMs, createdMs, notBeforeMs: createdMs };
  const next = newExecution({ executionId: submittedExecutionId(task.id, submissionId), task, generation, ...times });
  const { undo, steps = [] } = run;
  const execution: Execution =
    undo?.state === 'UNDO_FAILED'
      ? { ...next, steps: stepsToUndo(steps), undo: { ...undo, state: 'UNDOING' } }
      : { ...next, steps: stepsToRetry(task, steps) };
  const purpose: SubmissionPurpose = {
    kind: 'create',
    submissionId,
    execution,
    triesLeft: 0,
    slotFrom: null,
    replyTo,
  };
  create(context, state, purpose, { compare: [], then: [] });
}

const UNKNOWN = 'there is no such run that has ended, or its history is no longer kept';

function findRefusal(
  { calendar }: ApiContext,
  run: Execution | undefined,
  mended: TaskDefinition | undefined,
): string | undefined {
  if (run === undefined || !isTerminal(run.state)) return UNKNOWN;
  if (run.task.executor.kind !== 'workflow') return 'it is no run of a workflow; submit its task again';
  if (run.state === 'SUCCEEDED') return 'it has succeeded, so nothing is left to do';
  if (mended === undefined) return undefined;
  if (mended.id !== run.task.id || mended.executor.kind !== 'workflow') return `${mended.id} is another task`;
  return findLeftStep(run, mended) ?? findDefinitionFault(mended, calendar);
}

/** A step that is still to be undone, and that a mended workflow says nothing of. */
function findLeftStep({ undo, steps = [] }: Execution, { id, executor }: TaskDefinition): string | undefined {
  if (undo?.state !== 'UNDO_FAILED' || executor.kind !== 'workflow') return undefined;
  const known = new Set(executor.steps.filter((step) => step.undo !== undefined).map((step) => step.id));
  const left = steps.find((step) => step.undo !== undefined && step.undo.state !== 'SUCCEEDED' && !known.has(step.id));
  return left === undefined ? undefined : `step ${left.id} is still to be undone, and ${id} no longer says how`;
}
