import type { ReplyTo } from '../../runtime/actor/context.js';
import type { Plain } from '../../runtime/schema/data.js';
import type { AttemptResult } from '../model/executors/work.js';
import { LIMITS } from '../model/limits.js';
import { jsonLength, storedValue, type StoredValue } from '../model/values/value-types.js';
import { SESSION_LIMITS } from '../remote-client/limits.js';
import type { RemoteProgress, RemoteResult, WorkerRequest } from '../remote-client/protocol.js';
import { isStorable } from '../store/progress.js';
import { release } from '../worker/assigned/reports.js';
import { attemptHandlers, finishAttempt } from '../worker/assigned/runner.js';
import type { AssignedAttempt, RunnerContext } from '../worker/assigned/state.js';
import { findAttempt } from '../worker/attempt/state.js';
import { sessionContext } from './session-context.js';
import { refuse, respond, type Session, type SessionsContext } from './state.js';
import { VERSION_13 } from '../model/cluster-versions.js';
import { hasReached } from '../upgrade/cluster-version.js';
import { bytesOfValue, expandedValue, formOf, opaqueValue } from '../model/values/opaque.js';

/** Passes a worker's progress and results to its attempts. Results for other attempts are ignored. */
export function report(
  context: SessionsContext,
  session: Session,
  replyTo: ReplyTo,
  { results, progress = [] }: Extract<WorkerRequest, { type: 'report' }>,
): void {
  const { runner, reports, holds } = session;
  if (reports.length > runner.slots + SESSION_LIMITS.reportsWaiting) {
    return refuse(
      context,
      replyTo,
      'unavailable',
      `${reports.length} reports of this session are waiting for the store`,
    );
  }
  const worker = sessionContext(context, session);
  for (const one of progress) takeProgress(worker, session, one);
  const attempts: AssignedAttempt[] = [];
  for (const result of results) {
    const { executionId, fencingToken: token } = result;
    session.progressSequences.delete(token);
    const hold = holds.get(token);
    if (hold !== undefined) release(worker, runner, hold, result.isStillRunning === true);
    holds.delete(token);
    const attempt = runner.attempts.get(executionId);
    if (attempt?.token !== token) continue;
    if (attempt.phase === 'running')
      finishAttempt(worker, runner, attempt, attemptResultOf(result, hasReached(runner.store, VERSION_13)));
    if (attempt.phase !== 'reporting') continue;
    attempts.push(attempt);
    session.stored.set(token, null);
  }
  if (attempts.length === 0) respond(context, replyTo, { type: 'reported', stored: [] });
  else reports.push({ replyTo, attempts });
}

/** Below cluster version 14, the member that holds the session may not know opaque results. */
export function withExpandedResults(request: WorkerRequest): WorkerRequest {
  if (request.type !== 'report') return request;
  const results = request.results.map((result) => {
    const { value = null, types, ...rest } = result;
    return formOf(types) === undefined ? result : { ...rest, ...expandedValue(storedValue(value, types)) };
  });
  return { ...request, results };
}

/** The worker forgets an attempt when it gets the response, so the response must wait until the result is stored. */
export function answerReports(context: SessionsContext, { reports, stored }: Session): void {
  for (const pending of reports.splice(0)) {
    if (pending.attempts.some(({ phase }) => phase !== 'over')) {
      reports.push(pending);
      continue;
    }
    respond(context, pending.replyTo, {
      type: 'reported',
      stored: pending.attempts.flatMap(({ token }) => stored.get(token) ?? []),
    });
    for (const { token } of pending.attempts) stored.delete(token);
  }
}

function takeProgress(context: RunnerContext, session: Session, progress: RemoteProgress): void {
  const { runner, progressSequences } = session;
  const { executionId, fencingToken: token, sequence } = progress;
  const isNew = sequence > (progressSequences.get(token) ?? -Infinity);
  if (!isNew || findAttempt(runner, { executionId, token }, 'running') === undefined) return;
  progressSequences.set(token, sequence);
  const value = withinLimit(progress.value, progress.types, SESSION_LIMITS.progressLength);
  if (value !== undefined)
    attemptHandlers.progress(context, runner, { type: 'progress', executionId, token, ...value });
}

/** A worker in another language may not enforce the limits that the executors do. */
function attemptResultOf(result: RemoteResult, keepsLargeValues: boolean): AttemptResult {
  const {
    executionId: _id,
    fencingToken: _token,
    ok,
    value = null,
    types,
    progress,
    progressTypes,
    isStillRunning,
    ...rest
  } = result;
  const last = withinLimit(progress, progressTypes, SESSION_LIMITS.progressLength);
  const common = {
    ...rest,
    // The member's clock includes the time on the network, so only the worker can say that an attempt timed out.
    stalledMs: Infinity,
    ...(isStillRunning === true && { isStillRunning }),
    ...(last !== undefined && { progress: last.value }),
    ...(last?.types !== undefined && { progressTypes: last.types }),
  };
  if (!ok) return { ok, error: 'the worker gave no reason', mayHaveHappened: true, ...common };
  const kept = keepsLargeValues ? opaqueResult(value, types) : withinLimit(value, types, LIMITS.shortValueLength);
  const limit = keepsLargeValues ? `${LIMITS.valueBytes} bytes` : `${LIMITS.shortValueLength} characters of JSON`;
  const notKept = `the result has more than ${limit}, or more than ${LIMITS.storedDepth} levels`;
  return { ok, ...common, ...(kept ?? { value: { notKept } }) };
}

function opaqueResult(value: Plain, types: Plain | undefined): StoredValue | undefined {
  const form = formOf(types);
  const isKnownForm = form === undefined || (form === 'json' && typeof value === 'string');
  const result = storedValue(value, isKnownForm ? types : undefined);
  const isValid = isStorable(value) && isStorable(types ?? null) && bytesOfValue(result) <= LIMITS.valueBytes;
  return isValid ? opaqueValue(result) : undefined;
}

function withinLimit(value: Plain | undefined, types: Plain | undefined, length: number): StoredValue | undefined {
  if (!isStorable(value) || jsonLength(value) > length) return undefined;
  // The types of a value can be longer than the value.
  const areTypesValid = types === undefined || (isStorable(types) && jsonLength(types) <= 8 * length);
  return areTypesValid ? storedValue(value, types) : undefined;
}
