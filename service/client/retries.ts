import { plainEqual } from '../../protocols/store/index.js';
import type { Plain } from '../../runtime/schema/data.js';
import {
  isRememberedKey,
  mapBranches,
  PLACEHOLDER,
  stepRetryId,
  stepRunId,
  withExpandedInput,
  type RunRecord,
} from '../../scheduler/model/index.js';
import {
  correctedTask,
  freshRetryId,
  freshSubmissionId,
  lacksInput,
  hasUsedKey,
  KEEP_OTHERS,
  isWithin,
  listOf,
  namedSteps,
  OR_FRESH,
  resumesCompensation,
  startsAfresh,
  whyInvalid,
  whyRefused,
  type PlannedStep,
} from '../../scheduler/retries/index.js';
import { isObject, outlastingSteps, planWorkflow } from '../../scheduler/workflows/index.js';
import type { JournalRecord } from '../journal/records.js';
import { findRetry, NO_RUN_TO_RETRY, whyRejected, whySuperseded } from './find-retry.js';
import { mapInBatches } from './map-in-batches.js';
import {
  failure,
  orFailure,
  resultOf,
  resultOrThrow,
  runFinder,
  type AskScheduler,
  type RequestFailure,
  type SchedulerReply,
} from './replies.js';
import { previewOf, type RetryPreview } from './retry-preview.js';
import { reasonOf, Refusal, RetryJournals, type RetryRequest } from './step-retry.js';

/*
 * Every interface retries a run through this file. `planOf` decides everything before anything is written, and a preview
 * shows that plan. The API actor creates the new run. It cannot plan by itself, because it does not read the archive.
 */

type SendRetry = (request: RetryRequest) => Promise<SchedulerReply>;

interface Plan {
  readonly steps: readonly PlannedStep[];
  /** See `whyRefused`. */
  readonly doubts?: readonly string[];
  /** The request that creates the retry. */
  readonly request: RetryRequest;
  /** Stores the journals that a durable run starts with. */
  readonly prepare?: () => Promise<void>;
}

/**
 * @param ask Covers archived runs.
 * @param send Passes the request to the API actor.
 */
export async function retryOnce(ask: AskScheduler, send: SendRetry, request: RetryRequest): Promise<SchedulerReply> {
  const { executionId, submissionId } = request;
  const retry = async (): Promise<SchedulerReply> => {
    const run = await runFinder(ask)(executionId);
    if (run === null || isRememberedKey(run)) {
      // The API actor or the archive says why the run is missing.
      const reply = await send(request);
      return resultOf(reply, 'journal-needed') ? failure('the archive has only just got the run; try again') : reply;
    }
    const plan = await planOf(ask, send, run, request);
    if ('executionId' in plan) return duplicate(plan);
    await plan.prepare?.();
    const reply = await send(plan.request);
    // A concurrent request may have won, and asked for something else.
    const winner = resultOf(reply, 'accepted')?.isDuplicate === true ? await earlierRetry(ask, run, request) : null;
    return winner === null ? reply : duplicate(winner);
  };
  const reply = await orFailure(() => retry().catch((error: unknown) => refused(request, reasonOf(error))));
  const accepted = resultOf(reply, 'accepted');
  return accepted === undefined ? reply : { ok: true, result: { ...accepted, submissionId } };
}

export function previewRetry(
  ask: AskScheduler,
  send: SendRetry,
  request: RetryRequest,
): Promise<RetryPreview | RequestFailure> {
  const steps = async (): Promise<readonly PlannedStep[] | string> => {
    const run = await runFinder(ask)(request.executionId);
    if (run === null || isRememberedKey(run)) return NO_RUN_TO_RETRY;
    const plan = await planOf(ask, send, run, request);
    return 'executionId' in plan ? `it was already retried as ${plan.executionId}` : plan.steps;
  };
  return orFailure(() => steps().catch(reasonOf).then(previewOf));
}

/** Resolves with the earlier retry instead, if there is one. Throws `Refusal`. */
async function planOf(
  ask: AskScheduler,
  send: SendRetry,
  run: RunRecord,
  request: RetryRequest,
): Promise<Plan | RunRecord> {
  refuseIf(whyInvalid(run, request));
  const isAfresh = startsAfresh(run, request);
  const hasNewInput = isAfresh && request.fresh !== true;
  if (hasNewInput) refuseIf(whyNoNewInput(run, request));
  // A concurrent retry has the same key too. So look for it afterwards, and before refusing.
  const superseded = request.fresh === true ? undefined : await whySuperseded(ask, run);
  const earlier = await earlierRetry(ask, run, request);
  if (earlier !== null) return earlier;
  const rejected = request.fresh === true ? [] : await whyRejected(ask, run);
  if (isAfresh) {
    refuseIf(whyRefused([], request, rejected));
    refuseIf(superseded && `${superseded}; check that run, or ${OR_FRESH}`);
    const hasJournal = hasNewInput && run.task.durable === true;
    const left = hasJournal ? (await new RetryJournals(ask, stepRetryId(run), request).plan(run)).effects : [];
    if (left.length > 0) throw new Refusal(`a new input would repeat or drop ${listOf(left)}; omit it, or ${OR_FRESH}`);
    const submissionId = freshSubmissionId(run);
    return { steps: wholeRun(run, 'repeat-with-new-key'), request: { ...request, submissionId } };
  }
  const plan: Plan =
    run.task.durable === true
      ? await planDurable(ask, send, request)
      : { steps: await stepsOf(ask, run, request), doubts: whyOutlasted(outlastingSteps(run.steps ?? [])), request };
  const doubts = [...(plan.doubts ?? []), ...rejected];
  if (superseded !== undefined) doubts.push(`${superseded}. If that was other work, ${KEEP_OTHERS}`);
  // Like a step in a `catch` block, the task may be an alert or a refund.
  const hasReacted = run.state === 'FAILED' && run.task.onFailure?.executor.kind === 'function';
  if (hasReacted && plan.steps.some((step) => step.isReliedOn))
    doubts.push(`its onFailure task may have reversed an effect. If it has not, ${KEEP_OTHERS}. Or ${OR_FRESH}`);
  refuseIf(whyRefused(plan.steps, request, doubts));
  return plan;
}

async function planDurable(ask: AskScheduler, send: SendRetry, request: RetryRequest): Promise<Plan> {
  // Without a journal, this request creates nothing. It checks that the archive has caught up.
  const reply = await send(request);
  const answer = resultOrThrow(reply.ok ? reply : { ...reply, mayHaveHappened: false });
  if (answer.type !== 'journal-needed') throw new Refusal('reason' in answer ? answer.reason : answer.type);
  const { run, retryId } = answer;
  const journals = new RetryJournals(ask, retryId, request);
  const resumed = resumesCompensation(run) && (await journals.resumed(run));
  const plan = resumed
    ? { steps: wholeRun(run, 'continue'), doubts: whyOutlasted(resumed.outlasting), journals: [resumed] as const }
    : await journals.plan(run);
  return { ...plan, request: { ...request, hasJournal: true }, prepare: () => journals.write(plan.journals) };
}

/** The plan of a plain run or a workflow. */
async function stepsOf(ask: AskScheduler, run: RunRecord, request: RetryRequest): Promise<readonly PlannedStep[]> {
  if (resumesCompensation(run)) return wholeRun(run, 'continue');
  if (run.task.executor.kind !== 'workflow') return wholeRun(run, 'repeat');
  const plan = planWorkflow(run, correctedTask(run, request), request);
  // A durable function that is a step would start with an empty journal, and repeat its own steps. That is safe only
  // for new work, and only if the function's own compensation has not failed.
  return mapInBatches(plan.steps, async ({ functionStep, ...step }): Promise<PlannedStep> => {
    if (functionStep === undefined) return step;
    const own = await runFinder(ask)(stepRunId(run.executionId, functionStep.path));
    const isUnsafe = own?.task.durable === true && (!functionStep.isNewWork || own.undo?.state === 'UNDO_FAILED');
    return isUnsafe ? { ...step, obstacle: 'durableStep' } : step;
  });
}

/** A compensation that came before its step's effect has used up its key. */
function whyOutlasted(steps: readonly string[]): string[] {
  const reason = `${listOf(steps)} was still running after its compensation. The retry compensates it again with the same key, which a service may ignore. Check that the effect is reversed, and ${KEEP_OTHERS}`;
  return steps.length === 0 ? [] : [reason];
}

/** A plan that treats the run, or its compensation, as one step. */
function wholeRun(run: RunRecord, action: PlannedStep['action']): PlannedStep[] {
  const isReliedOn = action === 'repeat' && hasUsedKey(run);
  return [{ path: [run.task.id], kind: resumesCompensation(run) ? 'undo' : 'step', action, isReliedOn }];
}

/** A run has at most one retry, because that retry may have undone or repeated its work. */
async function earlierRetry(ask: AskScheduler, run: RunRecord, request: RetryRequest): Promise<RunRecord | null> {
  const earlier = await findRetry(runFinder(ask), run);
  if (earlier === null) return null;
  if (isAnsweredBy(earlier, request, run) && (await repeatsAll(ask, earlier, request, run))) return earlier;
  throw new Refusal(`it was already retried as ${earlier.executionId}; if that run fails too, retry it instead`);
}

/** Whether the request asks for nothing that the earlier retry does not do. */
function isAnsweredBy(earlier: RunRecord, request: RetryRequest, run: RunRecord): boolean {
  const asksForNewKeys = startsAfresh(run, request);
  if (asksForNewKeys && earlier.executionId !== freshRetryId(run)) return false;
  // `continueAsNew` replaces the input that the earlier request gave.
  if ((request.task ?? request.input) === undefined && (!asksForNewKeys || earlier.continued !== undefined))
    return true;
  return plainEqual(withExpandedInput(earlier.task).executor, withExpandedInput(correctedTask(run, request)).executor);
}

/** Whether the earlier retry runs the steps again that the request names. Their effects may have been reversed by hand. */
async function repeatsAll(
  ask: AskScheduler,
  earlier: RunRecord,
  request: RetryRequest,
  run: RunRecord,
): Promise<boolean> {
  const named = namedSteps(request);
  if (named.length === 0 || earlier.executionId === freshRetryId(run)) return true;
  if (run.steps !== undefined) {
    const [before, now] = [succeededSteps(run), succeededSteps(earlier)];
    return !before.entries().some(([path, id]) => isWithin(path, named) && now.get(path) === id);
  }
  const journal = resultOf(await ask({ type: 'read-journal', executionId: earlier.executionId }), 'journal');
  const retried = (journal?.records as readonly JournalRecord[] | undefined)?.find((one) => one.type === 'retried');
  return new Set(named).isSubsetOf(new Set(retried?.repeat));
}

/** Maps the path of each step of a workflow that has succeeded to the id of its run. A retry keeps both. */
function succeededSteps({ steps = [] }: RunRecord): Map<string, unknown> {
  const ids = new Map<string, unknown>();
  mapBranches('', steps, (branch, id) => {
    if (branch.state === 'SUCCEEDED' && 'executionId' in branch) ids.set(id.slice(1), branch.executionId);
    return branch;
  });
  return ids;
}

/** An input that only looks new must not get new keys. */
function whyNoNewInput(run: RunRecord, request: RetryRequest): string | undefined {
  const task = correctedTask(run, request);
  // A definitions file seldom has the input that an application has submitted.
  if (request.input === undefined && lacksInput(task))
    return `the definition has no input, but the run had one; add that input, or ${OR_FRESH}`;
  // The stored input has its schema's defaults, unlike the caller's original one.
  const [before, now] = [withExpandedInput(run.task).executor, withExpandedInput(task).executor];
  return before.kind === 'function' && now.kind === 'function' && haveSameValues(before.input, now.input)
    ? `the input only adds or omits fields, so it may be the same work; omit it, or ${OR_FRESH}`
    : undefined;
}

/** Whether the fields that both inputs have are equal. A worker's schema may have added or removed the others. */
function haveSameValues(left: Plain, right: Plain): boolean {
  if (Array.isArray(left) && Array.isArray(right))
    return (
      left.length === right.length && left.every((item, index) => haveSameValues(item as Plain, right[index] as Plain))
    );
  if (!isObject(left) || !isObject(right)) return left === PLACEHOLDER || plainEqual(left, right);
  return Object.entries(left).every(
    ([name, value]) => !Object.hasOwn(right, name) || haveSameValues(value ?? null, right[name] ?? null),
  );
}

function refuseIf(reason: string | undefined): void {
  if (reason !== undefined) throw new Refusal(reason);
}

function duplicate({ executionId, task }: RunRecord): SchedulerReply {
  const ids = { submissionId: '', taskId: task.id, executionId };
  return { ok: true, result: { type: 'accepted', ...ids, generation: 0, isDuplicate: true } };
}

function refused({ executionId }: RetryRequest, reason: string): SchedulerReply {
  return { ok: true, result: { type: 'not-retried', executionId, reason } };
}
