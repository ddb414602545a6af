import type { Plain } from '../../runtime/schema/data.js';
import { plainEqual } from '../../runtime/schema/plain-value.js';
import { hasStarted } from '../model/run/attempt-effect.js';
import { isTerminal } from '../model/run/run.js';
import type { RunRecord } from '../model/run/records.js';
import type { Executor, TaskDefinition } from '../model/task.js';
import { hashOf } from '../model/user-key.js';
import { functionCall, withExpandedInput } from '../model/values/opaque.js';
import { storedValue } from '../model/values/value-types.js';
import type { RequestOf } from '../requests/messages.js';
import { randomStream } from '../../runtime/random.js';
import { rootRunIdOf, submittedRunId } from '../model/run/ids.js';
import { firstRunIdOf, isChildRunId, runIdOfScope } from '../model/durable/durable-run.js';
import { isSameExceptRemoved } from '../model/workflow/sub-workflows.js';

/*
 * A retry resumes a failed compensation, continues the run, or starts afresh. Its plan says what becomes of each step.
 * A step either keeps its result or key, or must have left no effect. Any other step is an obstacle, and refuses the
 * retry until the operator confirms it with `keepOthers`, or declares it undone in `repeat`.
 */

export type RetryRequest = RequestOf<'retry-run'>;

/** The remedies in a refusal say what they do to the keys. */
export const KEEP_OTHERS = 'pass `keepOthers` (--keep-others) to go on with the same keys';
export const OR_FRESH = 'pass `fresh`, which repeats every effect with new keys';

export function supersededReason(laterId: string): string {
  return `the later run ${laterId} has the same key, so it may do or have done this work`;
}

/** The function may know of a payment without its signal, for example from its input. */
export function rejectedSignalReason(runId: string): string {
  return `${runId} has rejected a signal for itself or a child, whose sender may have refunded a payment. If the run does not rely on that payment, ${KEEP_OTHERS}`;
}

/** The runs whose rejected signals concern the retry of `run`. Signals do not go to a run that resumes a compensation. */
export function signalledIdsOf({ executionId, resumes }: RunRecord): string[] {
  return [...new Set([executionId, ...(resumes ? [resumes.executionId, runIdOfScope(resumes.scope)] : [])])];
}

/** Whether a run with the same key came after `run`, and may do or have done its work. */
export function isLaterWork(other: RunRecord, run: Pick<RunRecord, 'createdMs'>): boolean {
  const mayHaveEffect = !isTerminal(other.state) || other.state === 'SUCCEEDED' || hasStarted(other);
  return other.createdMs > run.createdMs && mayHaveEffect;
}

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

/** The reasons to refuse a request that do not depend on the run's steps. */
export function whyInvalid(run: RunRecord, request: RetryRequest): string | undefined {
  return whyNotRetriable(run, request) ?? validateChanges(run, request) ?? validateOptions(run, request);
}

function whyNotRetriable(run: RunRecord, { fresh }: RetryRequest): string | undefined {
  if (!isTerminal(run.state)) return `it is still ${run.state}; wait for it to end, or cancel it`;
  if (run.stepsBefore !== undefined)
    return `it is a workflow step; retry its workflow run, ${rootRunIdOf(run.executionId)}`;
  if (resumesCompensation(run)) return undefined;
  // The parent may have compensated the work that its child relies on, and the parent's retry runs the child again.
  if (run.parent !== undefined) return `it is a child of ${run.parent.executionId}; retry that run instead`;
  const firstId = firstRunIdOf(run);
  if (isChildRunId(firstId)) return `it continues the child ${firstId}; retry the parent of that run instead`;
  return run.state === 'SUCCEEDED' && fresh !== true
    ? 'it has succeeded, so there is nothing to retry; to repeat its effects, pass `fresh`'
    : undefined;
}

function validateChanges(run: RunRecord, { task = run.task, input }: RetryRequest): string | undefined {
  if (task.id !== run.task.id || (run.task.executor.kind === 'workflow') !== (task.executor.kind === 'workflow'))
    return `the definition of ${task.id} must have the same id and kind (task or workflow) as the run's task, ${run.task.id}`;
  if (input === undefined) return undefined;
  if (task.executor.kind !== 'function')
    return 'only a function takes a new input; omit it, or submit a new run, which repeats every effect with new keys';
  const version = task.rollout?.versions.find(
    ({ executor }) => executor.kind !== 'function' || executor.input !== null,
  );
  return version && `version ${version.name} would not get this input; pass a corrected definition instead`;
}

function validateOptions(run: RunRecord, request: RetryRequest): string | undefined {
  const { task, fresh, input, repeat, fromFailedStep } = request;
  const isWorkflow = run.task.executor.kind === 'workflow';
  if (startsAfresh(run, request))
    return fromFailedStep === true || repeat !== undefined
      ? `\`fresh\` or a new input starts from the top, so there is no failed step to continue from; omit \`${repeat ? 'repeat' : 'fromFailedStep'}\``
      : undefined;
  if (repeat !== undefined && !isWorkflow && run.task.durable !== true)
    return 'only a durable function or a workflow has steps to repeat; omit `repeat`, or pass `fresh` to repeat its effect with a new key';
  if (resumesCompensation(run))
    return fresh === true || input !== undefined || repeat !== undefined || (fromFailedStep === true && !isWorkflow)
      ? 'a retry only resumes the compensation of this run; retry it without options, and then retry the new run'
      : undefined;
  return run.task.durable === true && task !== undefined
    ? `its recorded results belong to its definition, so that cannot change; omit the definition, or ${OR_FRESH}`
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

/** In `repeat`, this keeps the random values that preceded undone work. */
export const SAME_VALUES = 'same:values';
/** In `repeat`, this keeps the signals that preceded undone work. */
export const SAME_SIGNALS = 'same:signals';

const LATE = 'came after the failure, a compensated step or unfinished concurrent work';
const NEW_KEY =
  'Check the effects. If they should happen again with new keys, name those steps in `repeat` (--repeat), and any earlier step that they have reversed';
const SEND_AGAIN =
  'Name each such signal in repeat, and send it again to the new run, with another key, if it still applies. Otherwise that run neither reads nor refunds it, even if the failed run was not compensated';
const OBSTACLES = {
  effect: `${LATE}, and may have had an effect that was not undone. Check the effects. If one has reversed an earlier step, as a refund does, name both in \`repeat\` (--repeat): both then happen again, with new keys. If a step will do the same work as before, pass \`keepOthers\` (--keep-others): it is then called again with the same key`,
  newKey: `may have had an effect that was not undone, and cannot keep its key. ${NEW_KEY}`,
  fallback: `may have replaced a step whose failure the function has caught, as a backup card does, and the retry would run that step again. Reverse the replacement, and name it in \`repeat\` (--repeat). If both may have their effect, name the failed step instead`,
  childEffects: `was compensated, but its child has steps without an undo, or an unread signal, which that may not have reversed. Check them. If the whole child should run again with new keys, name the call in \`repeat\` (--repeat)`,
  durableStep: `would start a durable function again from the top. ${NEW_KEY}`,
  signal: `${LATE}, and a signal from that time may be about work that was undone. Check whether its payment was refunded. ${SEND_AGAIN}`,
  earlySignal: `came before work that was undone, and that may have reversed what a signal reports, such as a payment. To wait for a signal again, name it in repeat. If the others still apply, add "${SAME_SIGNALS}" to repeat`,
  omittedSignal: `did not fit in the archive. ${SEND_AGAIN}`,
  draw: `came after a call of run.uuid() or run.random(), or after the result of a harmless step, and so did work that was undone. If no service takes that value as the key of the undone work, add "${SAME_VALUES}" to repeat. ${NEW_KEY}`,
};
export type Obstacle = keyof typeof OBSTACLES;

/** What a retry does with a step, a child, a wait or an unread signal. */
export interface PlannedStep {
  /** The ids of the calls that lead to the step's run, and then the step's id. */
  readonly path: string[];
  readonly kind: 'step' | 'sleep' | 'signal' | 'call' | 'undo';
  readonly action: 'keep' | 'keep-failure' | 'repeat' | 'repeat-with-new-key' | 'wait' | 'continue';
  readonly obstacle?: Obstacle | undefined;
  /** It may have had an effect, and keeps its result or key. */
  readonly isReliedOn?: boolean;
}

/** The step's name in `repeat` and in refusals. */
export function nameOf({ path }: Pick<PlannedStep, 'path'>): string {
  return path.join(' > ');
}

/**
 * Checks the plan of any kind of run. It gives all reasons together, because `keepOthers` answers several.
 * @param doubts The reasons that concern the whole run, and that `keepOthers` overrides.
 */
export function whyRefused(
  steps: readonly PlannedStep[],
  request: RetryRequest,
  doubts: readonly string[] = [],
): string | undefined {
  const unknown = namedSteps(request).filter((name) => !steps.some((step) => isWithin(nameOf(step), [name])));
  if (unknown.length > 0)
    return `repeat names ${listOf(unknown)}, but the retry has no such step; a dry run lists them`;
  const reasons = [...Map.groupBy(steps, ({ obstacle }) => obstacle)].flatMap(([obstacle, some]) =>
    obstacle === undefined ? [] : `${listOf(some.map(nameOf))} ${OBSTACLES[obstacle]}`,
  );
  const reliedOn = steps.filter(({ isReliedOn }) => isReliedOn === true).map(nameOf);
  const repeatsWork = steps.some((step) => step.kind !== 'signal' && isWithin(nameOf(step), namedSteps(request)));
  const mayBeReversed = `the retry would rely on ${listOf(reliedOn)}, but a repeated step may have reversed such an effect, as a refund does. Add each reversed step to \`repeat\`. If the others still stand, ${KEEP_OTHERS}`;
  if (request.keepOthers !== true)
    reasons.push(...doubts, ...(repeatsWork && reliedOn.length > 0 ? [mayBeReversed] : []));
  return reasons.length === 0 ? undefined : reasons.join('. Also, ');
}

export function namedSteps({ repeat = [] }: Pick<RetryRequest, 'repeat'>): string[] {
  return repeat.filter((name) => name !== SAME_VALUES && name !== SAME_SIGNALS);
}

/** The name of a sub-workflow or a fan-out covers all its parts. */
export function isWithin(path: string, names: readonly string[]): boolean {
  return names.some((name) => `${path}+`.startsWith(`${name}+`));
}
