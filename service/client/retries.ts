import { plainEqual } from '../../protocols/store/index.js';
import type { Plain } from '../../runtime/schema/data.js';
import {
  isTerminal,
  PLACEHOLDER,
  stepRunId,
  withExpandedInput,
  type RunRecord,
  type TaskDefinition,
} from '../../scheduler/model/index.js';
import { isRememberedKey } from '../../scheduler/retention/index.js';
import {
  correctedTask,
  freshRetryId,
  freshSubmissionId,
  resumedCompensationId,
  lacksInput,
  startsAfresh,
  whyNotRetriable,
} from '../../scheduler/retries/index.js';
import { isNamed, isObject, refusalOf, repeatedSteps, withUndoneSteps } from '../../scheduler/workflows/index.js';
import { findRetry, whySuperseded } from './find-retry.js';
import { mapInBatches } from './map-in-batches.js';
import {
  orFailure,
  resultOf,
  resultOrThrow,
  runFinder,
  type AskScheduler,
  type RequestFailure,
  type SchedulerReply,
} from './replies.js';
import { previewOf, type RetryPreview } from './retry-preview.js';
import { prepareJournal, type RetryRequest } from './step-retry.js';

/*
 * Every interface retries a run through this file, so that asking twice has one effect. The API actor creates the new
 * run. It cannot tell whether there is an earlier one, because that run may be in the archive.
 */

type SendRetry = (request: RetryRequest) => Promise<SchedulerReply>;

/**
 * @param ask Covers archived runs.
 * @param send Passes the request to the API actor.
 */
export async function retryOnce(ask: AskScheduler, send: SendRetry, request: RetryRequest): Promise<SchedulerReply> {
  const sendWithJournal: SendRetry = async (sent) => {
    const first = await send(sent);
    const needed = resultOf(first, 'journal-needed');
    if (needed === undefined) return first;
    const steps = await prepareJournal(ask, sent, needed);
    return typeof steps === 'string' ? refused(sent, steps) : send({ ...sent, hasJournal: true });
  };
  const reply = await orFailure(() => sendIfAllowed(ask, sendWithJournal, request));
  const accepted = resultOf(reply, 'accepted');
  return accepted === undefined ? reply : { ok: true, result: { ...accepted, submissionId: request.submissionId } };
}

/** Takes the path of `retryOnce` up to the journal. Without its journal, the API actor creates no durable retry. */
export function previewRetry(
  ask: AskScheduler,
  send: SendRetry,
  executionId: string,
  repeat?: readonly string[],
): Promise<RetryPreview | RequestFailure> {
  return orFailure(async () => {
    const run = await runFinder(ask)(executionId);
    if (run === null) return previewOf('there is no such run, or its history has been deleted');
    if (run.task.durable !== true || run.task.executor.kind === 'workflow')
      return previewOf('only a durable run has a preview');
    if (resumedCompensationId(run) !== undefined)
      return previewOf('a retry only resumes the compensation of this run, so it has no steps to preview');
    const request = { type: 'retry-run', executionId, submissionId: 'preview', ...(repeat && { repeat }) } as const;
    const reply = await sendIfAllowed(ask, send, request);
    const result = resultOrThrow(reply.ok ? reply : { ...reply, mayHaveHappened: false });
    if (result.type === 'journal-needed') return previewOf(await prepareJournal(ask, request, result, true));
    return previewOf(
      'reason' in result ? result.reason : `it was already retried as ${resultOf(reply, 'accepted')?.executionId}`,
    );
  });
}

async function sendIfAllowed(ask: AskScheduler, send: SendRetry, request: RetryRequest): Promise<SchedulerReply> {
  const run = await runFinder(ask)(request.executionId);
  if (run === null || isRememberedKey(run)) return send(request);
  // The run can end before the API actor reads it, and its retry would then skip the checks below.
  if (!isTerminal(run.state)) return refused(request, `it is still ${run.state}; wait for it to end, or cancel it`);
  const reason = whyNotRetriable(run, request.fresh);
  if (reason !== undefined) return refused(request, reason);
  if (!startsAfresh(run, request)) return createOrFind(ask, send, request, run);
  const task = correctedTask(run, request);
  // A definitions file seldom has the input that an application has submitted, so that is no request for new work.
  if (request.fresh !== true && request.input === undefined && lacksInput(task))
    return refused(request, 'the definition has no input, but the run had one; add that input, or pass fresh');
  // The stored input has its schema's defaults. So the caller's original input can look like a new one.
  if (request.fresh !== true && mayBeSameInput(run.task, task))
    return refused(request, 'the input only adds or omits fields, so it may be the same work; omit it, or pass fresh');
  // The API actor refuses these, even if there is an earlier retry.
  if (request.fromFailedStep === true || request.repeat !== undefined) return send(request);
  return createOrFind(ask, send, { ...request, submissionId: freshSubmissionId(run) }, run);
}

/** A run has at most one retry, because that retry may have undone or repeated its work. */
async function createOrFind(
  ask: AskScheduler,
  send: SendRetry,
  request: RetryRequest,
  run: RunRecord,
): Promise<SchedulerReply> {
  const find = runFinder(ask);
  let earlier = await findRetry(find, run);
  if (earlier === null) {
    const superseded = request.fresh === true ? undefined : await whySuperseded(ask, run);
    const reason = superseded ?? (await findDurableSteps(ask, request, run));
    const reply = reason === undefined ? await send(request) : refused(request, reason);
    // A concurrent request may have won, and its run has the same key.
    if (superseded !== undefined || resultOf(reply, 'accepted')?.isDuplicate === true)
      earlier = await findRetry(find, run);
    if (earlier === null) return reply;
  }
  return isAnsweredBy(earlier, request, run)
    ? duplicate(earlier)
    : refused(request, `it was already retried as ${earlier.executionId}; if that run fails too, retry it instead`);
}

/** Whether the request asks for nothing that the earlier retry does not do. */
function isAnsweredBy(earlier: RunRecord, request: RetryRequest, run: RunRecord): boolean {
  const asksForNewKeys = request.fresh === true || startsAfresh(run, request);
  if (asksForNewKeys && earlier.executionId !== freshRetryId(run)) return false;
  // `continueAsNew` replaces the input that the earlier request gave.
  if ((request.task ?? request.input) === undefined && (!asksForNewKeys || earlier.continued !== undefined))
    return true;
  return hasSameWork(earlier.task, correctedTask(run, request));
}

function mayBeSameInput(left: TaskDefinition, right: TaskDefinition): boolean {
  const [before, now] = [withExpandedInput(left).executor, withExpandedInput(right).executor];
  return before.kind === 'function' && now.kind === 'function' && haveSameValues(before.input, now.input);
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

/**
 * A durable function that is a workflow's step would start with an empty journal, and repeat its own steps. That is
 * safe only for new work, and only if the function's own compensation has not failed.
 */
async function findDurableSteps(ask: AskScheduler, request: RetryRequest, run: RunRecord): Promise<string | undefined> {
  if (resumedCompensationId(run) !== undefined || startsAfresh(run, request)) return undefined;
  const functions = repeatedSteps(withUndoneSteps(run, request.repeat), correctedTask(run, request)).filter(
    (step) => step.definition.executor.kind === 'function' && !isNamed(step, request.repeat ?? []),
  );
  const runs = await mapInBatches(functions, ({ path }) => runFinder(ask)(stepRunId(run.executionId, path)));
  const durable = functions.filter(({ isNewWork }, index) => {
    const { task, undo } = runs[index] ?? {};
    return task?.durable === true && (!isNewWork || undo?.state === 'UNDO_FAILED');
  });
  return durable.length === 0 ? undefined : refusalOf(durable, 'would start a durable function again from the top');
}

function hasSameWork(left: TaskDefinition, right: TaskDefinition): boolean {
  return plainEqual(withExpandedInput(left).executor, withExpandedInput(right).executor);
}

function duplicate({ executionId, task }: RunRecord): SchedulerReply {
  const ids = { submissionId: '', taskId: task.id, executionId };
  return { ok: true, result: { type: 'accepted', ...ids, generation: 0, isDuplicate: true } };
}

function refused({ executionId }: RetryRequest, reason: string): SchedulerReply {
  return { ok: true, result: { type: 'not-retried', executionId, reason } };
}
