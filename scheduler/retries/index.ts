import type { Plain } from '../../runtime/schema/data.js';
import { plainEqual } from '../../runtime/schema/plain-value.js';
import { hasStarted } from '../model/run/attempt-effect.js';
import type { RunRecord } from '../model/run/records.js';
import type { Executor, TaskDefinition } from '../model/task.js';
import { hashOf } from '../model/user-key.js';
import { functionCall, withExpandedInput } from '../model/values/opaque.js';
import { storedValue } from '../model/values/value-types.js';
import type { RequestOf } from '../requests/messages.js';
import { randomStream } from '../../runtime/random.js';
import { rootRunIdOf, submittedRunId } from '../model/run/ids.js';
import { firstRunIdOf, isChildRunId } from '../model/durable/durable-run.js';
import { isSameExceptRemoved } from '../model/workflow/sub-workflows.js';

/* A retry resumes a failed compensation, continues the run, or starts afresh. */

type RetryRequest = RequestOf<'retry-run'>;

/** The definition that the retry runs with. */
export function correctedTask(run: RunRecord, request: RetryRequest): TaskDefinition {
  const { task: corrected = run.task, input, inputTypes } = request;
  const { executor } = corrected;
  const task = { ...corrected, schedule: run.task.schedule };
  if (input === undefined || executor.kind !== 'function') return task;
  return { ...task, executor: functionCall(executor.name, storedValue(input, inputTypes)) };
}

/**
 * Whether the retry is new work, which starts from the top with new idempotency keys. Any other retry continues the
 * run, and keeps the keys of the work that was not undone.
 */
export function startsAfresh(run: RunRecord, request: RetryRequest): boolean {
  if (resumesCompensation(run)) return false;
  return request.fresh === true || !hasSameInput(run.task, correctedTask(run, request));
}

/** The reasons to refuse a retry that the run's record alone shows. */
export function whyNotRetriable(run: RunRecord, fresh = false): string | undefined {
  if (run.stepsBefore !== undefined)
    return `it is a workflow step; retry its workflow run, ${rootRunIdOf(run.executionId)}`;
  if (resumesCompensation(run)) return undefined;
  // The parent may have compensated the work that its child relies on, and the parent's retry runs the child again.
  if (run.parent !== undefined) return `it is a child of ${run.parent.executionId}; retry that run instead`;
  const firstId = firstRunIdOf(run);
  if (isChildRunId(firstId)) return `it continues the child ${firstId}; retry the parent of that run instead`;
  return run.state === 'SUCCEEDED' && !fresh
    ? 'it has succeeded, so there is nothing to retry; to repeat its effects, pass `fresh`'
    : undefined;
}

/**
 * Whether a plain run's handler may have been called with its idempotency key. If not, the retry needs no `retryOf`, and
 * its handler may turn out to be durable.
 */
export function hasUsedKey(run: RunRecord): boolean {
  return hasStarted(run) || run.retryOf !== undefined;
}

/** A corrected command, address or header is still the same work. */
export function hasSameInput(left: { executor: Executor }, right: { executor: Executor }): boolean {
  return isSameExceptRemoved(inputIn(withExpandedInput(left).executor), inputIn(withExpandedInput(right).executor));
}

export function lacksInput({ executor }: TaskDefinition): boolean {
  return [null, '', []].some((empty) => plainEqual(inputIn(executor), empty));
}

function inputIn(executor: Executor): Plain {
  if (executor.kind === 'function') return executor.input;
  if (executor.kind === 'http') return executor.body;
  if (executor.kind === 'grpc') return executor.request;
  return executor.kind === 'script' ? executor.args : null;
}

/** A delayed run that was cancelled before it started keeps its due time. Any other retry is due immediately. */
export function retryDueMs(run: RunRecord, nowMs: number): number {
  return run.task.schedule.kind === 'delay' && !hasStarted(run) ? Math.max(nowMs, run.notBeforeMs) : nowMs;
}

/** The submission id of the retry that starts afresh. */
export function freshSubmissionId({ createdMs, executionId }: RunRecord): string {
  return `retry-${hashOf(`${executionId} ${createdMs}`)}`;
}

export function freshRetryId(run: RunRecord): string {
  return submittedRunId(run.task.id, freshSubmissionId(run));
}

const RANDOM_MAX = 0x7fff_ffff;

/**
 * The id of the run that resumes this run's failed compensation. Undefined if a retry would not do that. It is derived,
 * so that there is only one such run: a second one could undo work that the user has rerun since.
 */
export function resumedCompensationId(run: RunRecord): string | undefined {
  if (!resumesCompensation(run)) return undefined;
  const random = randomStream(`undoing ${run.executionId}`);
  const parts = [run.finishedMs, random.between(0, RANDOM_MAX), random.between(0, RANDOM_MAX)];
  return submittedRunId(run.task.id, `undoing-${parts.map((part) => part.toString(36)).join('')}`);
}

export function resumesCompensation({ undo, resumes }: RunRecord): boolean {
  // A durable run that was to resume a compensation can be cancelled before it has done so.
  return undo === undefined ? resumes !== undefined : undo.state === 'UNDO_FAILED';
}

const NAMED_MAX = 20;

export function listOf(names: readonly string[]): string {
  const named = names.slice(0, NAMED_MAX).map((name) => JSON.stringify(name));
  return named.join(', ') + (names.length > NAMED_MAX ? ` and ${names.length - NAMED_MAX} more` : '');
}

export const NAME_IN_REPEAT =
  'check the effects. Then name in `repeat` (--repeat) the steps to run again with new keys, including any earlier step that they have reversed';

/**
 * A step in `repeat` may have been a refund, and only the operator can tell. So the operator must confirm the effects
 * that the retry relies on. `kept` names the steps that keep their results or keys.
 */
export function whyUnconfirmed({ repeat = [], keepOthers }: RetryRequest, kept: readonly string[]): string | undefined {
  if (repeat.length === 0 || kept.length === 0 || keepOthers === true) return undefined;
  return `the retry would rely on ${listOf(kept)}, but a repeated step may have reversed such an effect, as a refund does. Add each reversed step to \`repeat\`. If the others still stand, pass \`keepOthers\` (--keep-others)`;
}
