import { readStore, type Outcome } from '../../protocols/recipes/client/client.js';
import type { ReplyTo } from '../../runtime/actor/context.js';
import type { Plain } from '../../runtime/schema/data.js';
import type { Execution } from '../model/execution/records.js';
import type { AttemptResult } from '../model/executors/work.js';
import { LIMITS } from '../model/limits.js';
import { jsonLength, storedValue, type StoredValue } from '../model/values/value-types.js';
import { SESSION_LIMITS } from '../remote-client/limits.js';
import type { RemoteProgress, RemoteResult, StoredResult, WorkerRequest } from '../remote-client/protocol.js';
import { findExecution, LOOKUPS_MAX, lookupOperations } from '../store/find-execution.js';
import { isStorable } from '../store/progress.js';
import { release } from '../worker/assigned/reports.js';
import { attemptHandlers, finishAttempt } from '../worker/assigned/runner.js';
import type { AssignedAttempt, RunnerContext } from '../worker/assigned/state.js';
import { findAttempt } from '../worker/attempt/state.js';
import { sessionContext } from './session-context.js';
import {
  refOf,
  refuse,
  respond,
  type OutcomeLookup,
  type PendingReport,
  type Session,
  type SessionsContext,
  type SessionsState,
} from './state.js';
import { VERSION_13 } from '../model/cluster-versions.js';
import { hasReached } from '../upgrade/cluster-version.js';
import { bytesOfValue, expandedValue, formOf, opaqueValue } from '../model/values/opaque.js';

const LOOKUPS_IN_FLIGHT = 16;

/** Passes a worker's progress and results to its attempts. Results for other attempts change nothing. */
export function report(
  context: SessionsContext,
  state: SessionsState,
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
  const lookups: OutcomeLookup[] = [];
  for (const result of results) {
    const { executionId, fencingToken: token } = result;
    session.progressSequences.delete(token);
    const hold = holds.get(token);
    if (hold !== undefined) release(worker, runner, hold, result.isStillRunning === true);
    holds.delete(token);
    const attempt = runner.attempts.get(executionId);
    if (attempt?.token !== token || attempt.phase === 'over') {
      if (hold === undefined && hasOutcome(result)) lookups.push({ executionId, error: result.error ?? '', tries: 0 });
      continue;
    }
    if (attempt.phase === 'running')
      finishAttempt(worker, runner, attempt, attemptResultOf(result, hasReached(runner.store, VERSION_13)));
    if (attempt.phase === 'reporting') attempts.push(attempt);
  }
  if (attempts.length + lookups.length === 0) return respond(context, replyTo, { type: 'reported', stored: [] });
  const id = (reports.at(-1)?.id ?? 0) + 1;
  const stored = new Map(attempts.map(({ token }) => [token, null]));
  const pending = { id, sinceMs: context.nowMs(), replyTo, attempts, stored, lookups, lookupsInFlight: 0, found: [] };
  reports.push(pending);
  startLookups(context, state, session, pending);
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
export function answerReports(context: SessionsContext, { reports }: Session): void {
  // Later reports wait for a lookup too, so that the event of a retry cannot overtake the event of its failure.
  let awaitsLookup = false;
  for (const pending of reports.splice(0)) {
    awaitsLookup ||= pending.lookupsInFlight > 0;
    if (awaitsLookup || pending.attempts.some(({ phase }) => phase !== 'over')) reports.push(pending);
    else respond(context, pending.replyTo, { type: 'reported', stored: outcomesOf(pending) });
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

/*
 * A worker emits its events from the response to a report. If it misses that response, it repeats the report, possibly
 * to another member. The attempt is over by then, so its outcome has to come from the run's history.
 */

/** A snooze or a durable run's wait adds nothing to the history, and the next call reuses its attempt number. */
function hasOutcome({ snoozeMs, durable }: RemoteResult): boolean {
  return snoozeMs === undefined && (durable === undefined || durable.kind === 'failed');
}

function startLookups(
  context: SessionsContext,
  { store }: SessionsState,
  session: Session,
  pending: PendingReport,
): void {
  // The worker would abandon a slow report and repeat it for ever. It is better to miss some events.
  if (context.nowMs() - pending.sinceMs > session.record.leaseMs / 2) pending.lookups.length = 0;
  for (const lookup of pending.lookups.splice(0, LOOKUPS_IN_FLIGHT - pending.lookupsInFlight)) {
    pending.lookupsInFlight++;
    const continuation = { kind: 'read-outcome', ...refOf(session), reportId: pending.id, lookup } as const;
    readStore(context, store, lookupOperations(lookup.executionId, lookup.place), continuation);
  }
}

export function outcomeRead(
  context: SessionsContext,
  state: SessionsState,
  session: Session,
  { reportId, lookup }: { readonly reportId: number; readonly lookup: OutcomeLookup },
  outcome: Outcome,
): void {
  const pending = session.reports.find(({ id }) => id === reportId)!;
  pending.lookupsInFlight--;
  const found = outcome.kind === 'failed' ? undefined : findExecution(outcome.results);
  if (found === undefined || found.movedTo !== undefined) {
    const next = { ...lookup, tries: lookup.tries + 1, ...(found?.movedTo !== undefined && { place: found.movedTo }) };
    if (next.tries < LOOKUPS_MAX) pending.lookups.push(next);
  } else if (found.execution !== undefined) pending.found.push(...outcomesIn(found.execution, session, lookup));
  startLookups(context, state, session, pending);
}

/** The history has no fencing tokens, so this lists all of the session's attempts. The worker picks one by number. */
function outcomesIn(run: Execution, { session }: Session, { error }: OutcomeLookup): StoredResult[] {
  const { executionId, history } = run;
  const lastState = run.state === 'SUCCEEDED' || run.state === 'FAILED' ? run.state : 'PENDING';
  return history.flatMap(({ attempt, worker, outcome, detail }) => {
    // The node that reclaims an attempt emits its event.
    const isReclaimed = outcome === 'lost' && detail !== error;
    if (worker !== session || outcome === 'cancelled' || isReclaimed) return [];
    return { executionId, attempt, outcome, state: attempt === history.length ? lastState : 'PENDING' };
  });
}

/** The outcomes for the response to a report. Earlier ones come first, and none is listed twice. */
function outcomesOf({ found, stored }: PendingReport): StoredResult[] {
  const written = [...stored.values()].filter((result) => result !== null);
  if (found.length === 0) return written;
  return [...new Map([...found, ...written].map((one) => [`${one.attempt} ${one.executionId}`, one])).values()];
}
