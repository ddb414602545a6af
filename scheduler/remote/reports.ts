import { readStore, type Outcome } from '../../protocols/recipes/client/client.js';
import type { ReplyTo } from '../../runtime/actor/context.js';
import type { Plain } from '../../runtime/schema/data.js';
import { attemptsSpent } from '../model/run/hand-over.js';
import type { RunRecord } from '../model/run/records.js';
import type { AttemptResult } from '../model/executors/work.js';
import type { Amendment } from '../model/handler-options.js';
import { LIMITS } from '../model/limits.js';
import { allowsRetry } from '../model/retry/backoff.js';
import { jsonLength, storedValue, type StoredValue } from '../model/values/value-types.js';
import { SESSION_LIMITS } from '../remote-client/limits.js';
import type { RemoteProgress, RemoteResult, StoredResult, WorkerRequest } from '../remote-client/protocol.js';
import { findRun, LOOKUPS_MAX, lookupOperations } from '../store/find-run.js';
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
  type OutcomeLookups,
  type PendingReport,
  type Session,
  type SessionsContext,
  type SessionsState,
} from './state.js';
import { bytesOfValue, formOf, opaqueValue } from '../model/values/opaque.js';

/** Passes a worker's progress and results to its attempts. Results for other attempts change nothing. */
export function report(
  context: SessionsContext,
  state: SessionsState,
  session: Session,
  replyTo: ReplyTo,
  { results, progress = [], wantsOutcomes = false }: Extract<WorkerRequest, { type: 'report' }>,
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
  const stored = new Map<number, null>();
  const repeated: OutcomeLookup[] = [];
  for (const result of results) {
    const { executionId, fencingToken: token } = result;
    session.progressSequences.delete(token);
    const hold = holds.get(token);
    if (hold !== undefined) release(worker, runner, hold, result.isStillRunning === true);
    holds.delete(token);
    const attempt = runner.attempts.get(executionId);
    if (attempt?.token !== token || attempt.phase === 'over') {
      const lookup = wantsOutcomes && hold === undefined ? lookupFor(result) : undefined;
      if (lookup !== undefined) repeated.push(lookup);
      continue;
    }
    if (attempt.phase === 'running' && !session.deferredResults.has(token)) {
      if (mustDefer(session, attempt, result)) session.deferredResults.set(token, result);
      else takeResult(worker, session, attempt, result);
    }
    if (attempt.phase !== 'reporting' && !session.deferredResults.has(token)) continue;
    attempts.push(attempt);
    if (wantsOutcomes || !reports.some((earlier) => earlier.stored.has(token))) stored.set(token, null);
  }
  const lookups = repeated.length === 0 ? null : startLookups(context, state, session, repeated);
  if (attempts.length === 0 && lookups === null) respond(context, replyTo, { type: 'reported', stored: [] });
  else reports.push({ replyTo, attempts, stored, lookups });
}

/**
 * Whether a result must wait for the cluster time. A backoff or a snooze is counted from the time of its result.
 * Without the cluster time, `attemptTimeMs` estimates that time from the assignment, which may be much older than this
 * member's start. A worker that is stopping cannot wait.
 */
function mustDefer({ runner, closing }: Session, { hold, execution }: AssignedAttempt, result: RemoteResult): boolean {
  if (runner.epochMs !== null || runner.isDraining || closing !== null || hold !== undefined) return false;
  const { ok, snoozeMs, durable, outcome, classes = [] } = result;
  if (durable !== undefined) return durable.kind === 'paused';
  // A lost durable run has a backoff even after its last attempt.
  if (snoozeMs !== undefined || outcome === 'lost') return true;
  // A failure that the policy does not retry must not wait. If the worker died meanwhile, the attempt would count as
  // lost, and could be retried.
  return !ok && allowsRetry(execution.task.retry, attemptsSpent(execution), classes);
}

/** Finishes the attempts whose results no longer need to wait. */
export function takeDeferredResults(context: SessionsContext, session: Session): void {
  for (const [token, result] of session.deferredResults) {
    const attempt = findAttempt(session.runner, { executionId: result.executionId, token }, 'running');
    if (attempt !== undefined && mustDefer(session, attempt, result)) continue;
    session.deferredResults.delete(token);
    if (attempt !== undefined) takeResult(sessionContext(context, session), session, attempt, result);
  }
}

function takeResult(context: RunnerContext, { runner }: Session, attempt: AssignedAttempt, result: RemoteResult): void {
  finishAttempt(context, runner, attempt, attemptResultOf(result));
}

/** The worker forgets an attempt when it gets the response, so the response must wait until the result is stored. */
export function answerReports(context: SessionsContext, { reports }: Session): void {
  const unanswered: OutcomeLookups[] = [];
  // The event of a retry must not overtake the event of the failure before it.
  const isAwaited = (runId: string): boolean => unanswered.some(({ runIds }) => runIds.has(runId));
  for (const pending of reports.splice(0)) {
    const { replyTo, attempts, lookups } = pending;
    const mustWait = attempts.some(({ phase, execution }) => phase !== 'over' || isAwaited(execution.executionId));
    if (mustWait || (lookups !== null && (lookups.inFlight > 0 || [...lookups.runIds].some(isAwaited)))) {
      reports.push(pending);
      if (lookups !== null) unanswered.push(lookups);
    } else respond(context, replyTo, { type: 'reported', stored: outcomesOf(pending) });
  }
}

function takeProgress(context: RunnerContext, session: Session, progress: RemoteProgress): void {
  const { runner, progressSequences, deferredResults } = session;
  const { executionId, fencingToken: token, sequence } = progress;
  const isNew = sequence > (progressSequences.get(token) ?? -Infinity) && !deferredResults.has(token);
  if (!isNew || findAttempt(runner, { executionId, token }, 'running') === undefined) return;
  progressSequences.set(token, sequence);
  const value = withinLimit(progress.value, progress.types, SESSION_LIMITS.progressLength);
  if (value !== undefined)
    attemptHandlers.progress(context, runner, { type: 'progress', executionId, token, ...value });
}

/** A worker in another language may not enforce the limits that the executors do. */
function attemptResultOf(result: RemoteResult): AttemptResult {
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
  // The attempt machine validates the amendment.
  const amendment = rest.snoozeMs !== undefined && value !== null && { amendment: value as Amendment };
  if (!ok) return { ok, error: 'the worker gave no reason', mayHaveHappened: true, ...common, ...amendment };
  const kept = opaqueResult(value, types);
  const notKept = `the result has more than ${LIMITS.valueBytes} bytes, or more than ${LIMITS.storedDepth} levels`;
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

const LOOKUPS_IN_FLIGHT = 16;
const LOOKUP_TIMEOUT_MS = 5_000;

/** Undefined for a snooze or a durable run's wait. They add nothing to the history, and their attempt number is reused. */
function lookupFor({ executionId, error = '', snoozeMs, durable }: RemoteResult): OutcomeLookup | undefined {
  const isCancellation = durable?.kind === 'cancelled';
  const hasOutcome = snoozeMs === undefined && (durable === undefined || durable.kind === 'failed' || isCancellation);
  return hasOutcome ? { executionId, error, isCancellation, tries: 0 } : undefined;
}

function startLookups(
  context: SessionsContext,
  state: SessionsState,
  session: Session,
  unsent: OutcomeLookup[],
): OutcomeLookups {
  const runIds = new Set(unsent.map(({ executionId }) => executionId));
  const lookups = { id: context.uniqueId(), runIds, unsent, inFlight: 0, found: [] };
  // The worker would abandon a slow report and repeat it for ever. It is better to miss some events.
  const timeoutMs = Math.min(LOOKUP_TIMEOUT_MS, Math.floor(session.record.leaseMs / 2));
  context.setTimer(timerOf(lookups), timeoutMs, { type: 'lookups-expired', ...refOf(session), lookupsId: lookups.id });
  sendLookups(context, state, session, lookups);
  return lookups;
}

function timerOf({ id }: OutcomeLookups): string {
  return `lookups/${id}`;
}

function sendLookups(
  context: SessionsContext,
  { store }: SessionsState,
  session: Session,
  lookups: OutcomeLookups,
): void {
  for (const lookup of lookups.unsent.splice(0, LOOKUPS_IN_FLIGHT - lookups.inFlight)) {
    lookups.inFlight++;
    const continuation = { kind: 'read-outcome', ...refOf(session), lookupsId: lookups.id, lookup } as const;
    readStore(context, store, lookupOperations(lookup.executionId, lookup.place), continuation);
  }
  if (lookups.inFlight === 0) context.cancelTimer(timerOf(lookups));
}

function unfinishedLookups({ reports }: Session, id: string): OutcomeLookups | undefined {
  return reports.find(({ lookups }) => lookups?.id === id && lookups.inFlight > 0)?.lookups ?? undefined;
}

export function lookupsExpired(session: Session, lookupsId: string): void {
  const lookups = unfinishedLookups(session, lookupsId);
  if (lookups !== undefined) lookups.inFlight = 0;
}

export function outcomeRead(
  context: SessionsContext,
  state: SessionsState,
  session: Session,
  { lookupsId, lookup }: { readonly lookupsId: string; readonly lookup: OutcomeLookup },
  outcome: Outcome,
): void {
  const lookups = unfinishedLookups(session, lookupsId);
  if (lookups === undefined) return;
  lookups.inFlight--;
  const found = outcome.kind === 'failed' ? undefined : findRun(outcome.results);
  if (found === undefined || found.movedTo !== undefined) {
    const next = { ...lookup, tries: lookup.tries + 1, ...(found?.movedTo !== undefined && { place: found.movedTo }) };
    if (next.tries < LOOKUPS_MAX) lookups.unsent.push(next);
  } else if (found.execution !== undefined) lookups.found.push(...outcomesIn(found.execution, session, lookup));
  sendLookups(context, state, session, lookups);
}

/** The history has no fencing tokens, so this lists all of the session's attempts. The worker picks one by number. */
function outcomesIn(run: RunRecord, { session }: Session, { error, isCancellation }: OutcomeLookup): StoredResult[] {
  const { executionId, history, state } = run;
  return history.flatMap(({ attempt, worker, outcome, detail }) => {
    // The worker's result was not stored if a member had already reclaimed or cancelled the attempt.
    const isEndedByMember = (outcome === 'lost' && detail !== error) || (outcome === 'cancelled' && !isCancellation);
    if (worker !== session || isEndedByMember) return [];
    const endsRun =
      attempt === history.length && (state === 'SUCCEEDED' || state === 'FAILED' || outcome === 'cancelled');
    return { executionId, attempt, outcome, state: endsRun ? state : 'PENDING' };
  });
}

/** The outcomes for the response to a report. Earlier ones come first, and none is listed twice. */
function outcomesOf({ lookups, stored }: PendingReport): StoredResult[] {
  const written = [...stored.values()].filter((result) => result !== null);
  if (lookups === null) return written;
  return [...new Map([...lookups.found, ...written].map((one) => [`${one.attempt} ${one.executionId}`, one])).values()];
}
