import { plainEqual } from '../../protocols/store/index.js';
import type { Plain } from '../../runtime/schema/data.js';
import {
  isTerminal,
  stepRunId,
  submittedRunId,
  withExpandedInput,
  type RunRecord,
  type TaskDefinition,
} from '../../scheduler/model/index.js';
import type { SchedulerRequest } from '../../scheduler/requests/index.js';
import { isRememberedKey } from '../../scheduler/retention/index.js';
import { correctedTask, resumedCompensationId, startsAfresh, whyNotRetriable } from '../../scheduler/retries/index.js';
import { isNamed, isObject, refusalOf, repeatedSteps } from '../../scheduler/workflows/index.js';
import { findRetry, freshSubmissionId } from './find-retry.js';
import { mapInBatches } from './map-in-batches.js';
import { orFailure, resultOf, runFinder, type AskScheduler, type SchedulerReply } from './replies.js';
import { prepareJournal } from './step-retry.js';

/*
 * Every interface retries a run through this file, so that asking twice has one effect. The API actor creates the new
 * run. It cannot tell whether there is an earlier one, because that run may be in the archive.
 */

export type RetryRequest = Extract<SchedulerRequest, { type: 'retry-run' }>;
type SendRetry = (request: RetryRequest) => Promise<SchedulerReply>;

/**
 * @param ask Covers archived runs.
 * @param send Passes the request to the API actor.
 */
export async function retryOnce(ask: AskScheduler, send: SendRetry, request: RetryRequest): Promise<SchedulerReply> {
  const reply = await orFailure(async () => {
    const run = await runFinder(ask)(request.executionId);
    if (run === null || isRememberedKey(run)) return send(request);
    // The run can end before the API actor reads it, and its retry would then skip the checks below.
    if (!isTerminal(run.state)) return refused(request, `it is still ${run.state}; wait for it to end, or cancel it`);
    const reason = whyNotRetriable(run, request.fresh);
    if (reason !== undefined) return refused(request, reason);
    const isAfresh = startsAfresh(run, request);
    // The stored input has its schema's defaults. So the caller's original input can look like a new one.
    const isNewByInput = isAfresh && request.fresh !== true;
    if (isNewByInput && mayBeSameInput(run.task, correctedTask(run, request)))
      return refused(
        request,
        'the input only adds or omits fields, so it may be the same work; omit it, or pass fresh',
      );
    const sendWithJournal: SendRetry = async (sent) => {
      const first = await send(sent);
      const needed = resultOf(first, 'journal-needed');
      if (needed === undefined) return first;
      return (await prepareJournal(ask, sent, needed)) ?? send({ ...sent, hasJournal: true });
    };
    return (isAfresh ? repeatAfresh : continueRun)(ask, sendWithJournal, request, run);
  });
  const accepted = resultOf(reply, 'accepted');
  return accepted === undefined ? reply : { ok: true, result: { ...accepted, submissionId: request.submissionId } };
}

/** A run that has any retry is never continued again, because that retry may have undone or repeated its work. */
async function continueRun(
  ask: AskScheduler,
  send: SendRetry,
  request: RetryRequest,
  run: RunRecord,
): Promise<SchedulerReply> {
  const find = runFinder(ask);
  let earlier = await findRetry(find, run);
  if (earlier === null) {
    const reason = await findDurableSteps(ask, request, run);
    const reply = reason === undefined ? await send(request) : refused(request, reason);
    // A concurrent request may have won with another definition.
    if (resultOf(reply, 'accepted')?.isDuplicate === true) earlier = await findRetry(find, run);
    if (earlier === null) return reply;
  }
  const asksForMore =
    (request.fresh ?? request.task ?? request.input) !== undefined &&
    (request.fresh === true || !hasSameWork(earlier.task, correctedTask(run, request)));
  return asksForMore
    ? refused(request, `it was already retried as ${earlier.executionId}; retry that run instead`)
    : duplicate(earlier);
}

/**
 * A run can start afresh once for each input or definition. The first such retry gets the id that `findRetry` looks
 * for. The id of a later one includes a hash of its input and definition, so that repeating that request finds it too.
 */
async function repeatAfresh(
  ask: AskScheduler,
  send: SendRetry,
  request: RetryRequest,
  run: RunRecord,
): Promise<SchedulerReply> {
  const task = correctedTask(run, request);
  const findOrCreate = async (submissionId: string): Promise<SchedulerReply | RunRecord> => {
    const find = (): Promise<RunRecord | null> => runFinder(ask)(submittedRunId(run.task.id, submissionId));
    const earlier = await find();
    if (earlier !== null) return earlier;
    const reply = await send({ ...request, submissionId });
    return (resultOf(reply, 'accepted')?.isDuplicate === true && (await find())) || reply;
  };
  // The API actor refuses these, even if there is an earlier retry.
  if (request.fromFailedStep === true || request.repeat !== undefined) return send(request);
  let found = await findOrCreate(freshSubmissionId(run));
  if (!('ok' in found) && isRememberedKey(found))
    return refused(request, `it was already retried as ${found.executionId}, which has left the history`);
  if ('ok' in found) return found;
  if (hasSameWork(found.task, task)) return duplicate(found);
  // `continueAsNew` has replaced the input that the earlier request gave.
  const hasLostInput = found.continued !== undefined;
  if (hasLostInput && (request.input ?? request.task) === undefined) return duplicate(found);
  if (hasLostInput || mayBeSameInput(found.task, task))
    return refused(
      request,
      `it was already retried as ${found.executionId}, possibly with this input; retry that run instead`,
    );
  found = await findOrCreate(freshSubmissionId(run, JSON.stringify(withExpandedInput(task).executor)));
  return 'ok' in found ? found : duplicate(found);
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
  if (!isObject(left) || !isObject(right)) return plainEqual(left, right);
  return Object.entries(left).every(
    ([name, value]) => !Object.hasOwn(right, name) || haveSameValues(value ?? null, right[name] ?? null),
  );
}

/**
 * A durable function that is a workflow's step would start with an empty journal, and repeat its own steps. That is
 * safe only for new work, and only if the function's own compensation has not failed.
 */
async function findDurableSteps(ask: AskScheduler, request: RetryRequest, run: RunRecord): Promise<string | undefined> {
  if (resumedCompensationId(run) !== undefined) return undefined;
  const functions = repeatedSteps(run, correctedTask(run, request)).filter(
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
