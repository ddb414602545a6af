// Checks that lists, searches, statistics and logs agree with what happened. Each exported function yields a message
// for each violation. Most of the data comes from the *audit*, in which the user reads the history after all jobs have
// ended.
import type { StepList } from '../../../service/http/api/durable-routes.js';
import type { Series, TaskStatsList } from '../../../service/http/api/history-routes.js';
import { NO_FAILURE } from '../application/observations.js';
import type { Search } from '../programs/host/calls.js';
import type { ValueOf } from '../programs/user/hosts.js';
import { type Attempt, type History } from './history.js';
import type { RunRecord } from '../../../scheduler/model/index.js';
import type { Excuses } from '../../exemptions.js';
import { itemAt, lastOf, required } from '../../required.js';
import { groupBy } from '../../../runtime/collections/lists.js';

type Status = { capacity: { used: number; limit: number }; archiveStall?: { reason: string } };
type Listed = ValueOf<'list'>['runs'][number];

/** An attempt keeps a log of this many characters in full. */
const LOG_LENGTH = 900_000;
/** The cluster time lags by the delay of the clock readings. */
const CLOCK_ERROR_MS = 1_000;
/** The most that an idle store may hold: dedupe keys, schedules and the cluster's own records. */
const IDLE_STORE_BYTES = 60_000;

/** The responses to the audit's calls of `list`, in the order of their arrival. */
function auditedLists(history: History): ValueOf<'list'>[] {
  return history.succeeded('list').flatMap(({ atMs, value }) => (atMs > history.phaseMs('audit') ? value : []));
}

/** Whether a search should find a run. Undefined if the user cannot know. */
function matches(history: History, search: Search, run: Listed): boolean | undefined {
  const { namespace, task } = search;
  // With a namespace, a task's plain name means the task in that namespace.
  const filters = namespace && task?.includes(':') === false ? { ...search, task: `${namespace}:${task}` } : search;
  const verdicts = Object.entries(filters).map(([name, value]) => matchesFilter(history, { [name]: value }, run));
  if (verdicts.includes(false)) return false;
  return verdicts.includes(undefined) ? undefined : true;
}

/** Like `matches`, for a search with one filter. */
function matchesFilter(
  history: History,
  search: Search,
  { runId, task, reason, endedMs }: Listed,
): boolean | undefined {
  if (search.namespace !== undefined) return runId.startsWith(`${search.namespace}:`);
  if (search.name !== undefined) return task.includes(search.name.toLowerCase());
  if (search.task !== undefined) return task === search.task;
  if (search.sinceMs !== undefined) return endedMs >= search.sinceMs;
  if (search.untilMs !== undefined) return endedMs < search.untilMs;
  const state = history.succeeded('result').find(({ value }) => value.runId === runId && value.state !== 'MISSING')
    ?.value.state;
  if (search.state !== undefined) return state === undefined ? undefined : state === search.state;
  // The filter applies to the last attempt's error, and the list shows only the run's `reason`. So a run whose reason
  // does not match may still be found, unless it succeeded.
  if (search.error !== undefined)
    return reason.includes(search.error.toLowerCase()) || (state === 'SUCCEEDED' ? false : undefined);
  // The remaining filters are `key` and `attributes`. The only attribute that jobs have is `plan`.
  const submission = history.succeeded('submit').find(({ value }) => value.some((run) => run.runId === runId));
  if (submission === undefined) return undefined;
  const { key, attributes } = history.jobOf(submission.path).options;
  return search.key === undefined ? attributes?.['plan'] === search.attributes?.['plan'] : key === search.key;
}

function hasEnded({ endedMs }: Listed): boolean {
  return endedMs > 0;
}

/** Whether the finished runs are sorted by their end, newest first. Open runs have no end, and are skipped. */
function isNewestFirst(runs: readonly Listed[]): boolean {
  return runs.every(({ endedMs }, index) => {
    const previous = runs[index - 1];
    return previous === undefined || !hasEnded(previous) || endedMs <= previous.endedMs;
  });
}

/** The full list has every run once, or reports a gap. Each search is sorted, and finds exactly the runs that match. */
export function* listsAreTrue(history: History, excuses: Excuses): Iterable<string> {
  // The audit first lists all runs, and then tries the searches.
  const [first, ...searches] = auditedLists(history);
  const all = required(first, "the audit's list of all runs");

  const listed = groupBy(all.runs, ({ runId }) => runId);
  for (const [runId, rows] of listed) if (rows.length > 1) yield `${runId} is listed ${rows.length} times`;
  for (const { value } of history.succeeded('result')) {
    if (excuses('list with a gap', all.hasGap || history.hasLogged('archive-not-loaded'))) continue;
    if (!listed.has(value.runId)) yield `${value.runId} is not listed, and no gap is reported`;
  }
  for (const { search, runs, hasGap } of searches) {
    if (!isNewestFirst(runs)) yield `the search ${JSON.stringify(search)} is not sorted`;
    for (const run of all.runs.filter(hasEnded)) {
      const isFound = runs.some(({ runId, endedMs }) => runId === run.runId && endedMs === run.endedMs);
      const isMatch = matches(history, search, run);
      if (excuses('unknown match', isMatch === undefined || (hasGap && !isFound))) continue;
      if (isMatch !== isFound)
        yield `the search ${JSON.stringify(search)} ${isFound ? 'finds' : 'misses'} ${run.runId}`;
    }
  }
  // Last, a reported gap needs a cause: both a disturbance and a way to lose runs.
  const isDisturbed = !history.isCalm(0, Infinity) || history.hasArchiveOutage;
  // Only these remove runs from the store or the archive within a seed.
  const mayLoseRuns =
    history.application.capacityBytes !== undefined ||
    history.application.outlivesHistory ||
    history.hasPhase('archive-deleted') ||
    history.hasPhase('backup') ||
    history.hasArchiveOutage ||
    history.hasLogged('archive-not-loaded');
  if (excuses('gap after a fault', isDisturbed && mayLoseRuns)) return;
  if (all.hasGap) yield 'the history has a gap, although no run can have been lost';
}

/** The bodies of the successful responses of the HTTP API. */
function bodiesOf<Body>(history: History, path: string, call: 'http' | 'record' | 'steps' = 'http'): Body[] {
  return history.succeeded(call, path).flatMap(({ value }) => (value.status === 200 ? [value.body as Body] : []));
}

/** The statistics count as many runs in each state as the list has. */
export function* statisticsAreTrue(history: History, excuses: Excuses): Iterable<string> {
  const rows = [
    ...bodiesOf<TaskStatsList>(history, 'history/tasks').map(({ tasks }) => tasks),
    ...bodiesOf<Series>(history, 'history/series').map(({ buckets }) => buckets),
  ];
  if (excuses('statistics with a gap', history.hasGap)) return;
  for (const { search, runs } of auditedLists(history)) {
    if (search.state === undefined || Object.keys(search).length > 1) continue;
    const field = search.state.toLowerCase() as 'succeeded' | 'failed' | 'cancelled';
    for (const count of rows.map((some) => some.reduce((sum, row) => sum + row[field], 0)))
      if (count !== runs.length) yield `the statistics count ${count} ${field} runs, and the list has ${runs.length}`;
  }
}

/**
 * Checks each run's record. The run must not be older than the first submission that succeeded or had an unknown
 * outcome, because the other submissions promised to have had no effect. A run from the outbox must not wait twice:
 * with a delay of 5 s and 2 s spent in the outbox, at most 3 s may remain.
 */
export function* creationsAreTrue(history: History): Iterable<string> {
  for (const { id, options } of history.jobs) {
    const calls = history.calls('submit', id).filter(({ failure }) => failure === NO_FAILURE || failure === 'unknown');
    for (const { executionId, createdMs, task } of bodiesOf<RunRecord>(history, id, 'record')) {
      // `createdMs` is 0 if the scheduler has kept only a receipt of the run, and not its whole record.
      if (createdMs > 0 && history.fromWallMs(createdMs) + CLOCK_ERROR_MS < itemAt(calls, 0).startMs)
        yield `${id} was created by a call that promised to have had no effect`;
      const reads = history.all('rows-read').filter(({ runIds }) => runIds.includes(executionId));
      if (reads.length === 0 || task.schedule.kind !== 'delay' || options.delayMs === undefined) continue;
      // The row has waited at least from the end of the last submission to the start of the relay's first read.
      const waitedMs = Math.min(...reads.map(({ atMs, tookMs }) => atMs - tookMs)) - lastOf(calls).atMs;
      if (task.schedule.delayMs > Math.ceil(options.delayMs - waitedMs))
        yield `${id} waited ${Math.round(waitedMs)} ms in the outbox, and then ${task.schedule.delayMs} ms of its ${options.delayMs} ms`;
    }
  }
}

/** A durable run that succeeded lists its steps, children and sleeps since its last `continueAsNew` as succeeded. */
export function* stepsAreListed(history: History, excuses: Excuses): Iterable<string> {
  for (const { id, program, story } of history.jobs) {
    if (history.succeeded('result', id)[0]?.value.state !== 'SUCCEEDED') continue;
    if (excuses('steps with a gap or retry', history.hasGap || story.kind === 'repair')) continue;
    const continueIndex = program.statements.findIndex(({ kind }) => kind === 'continue');
    for (const { steps } of bodiesOf<StepList>(history, id, 'steps')) {
      for (const [index, { kind }] of program.statements.entries()) {
        const state = steps.find((step) => step.name === `${id}/${index}` && step.kind === kind)?.state;
        if (index > continueIndex && ['step', 'call', 'sleep'].includes(kind) && state !== 'SUCCEEDED')
          yield `the ${kind} ${id}/${index} succeeded, but is listed as ${state}`;
      }
    }
  }
}

/**
 * Whether an attempt's log may be incomplete. Lines wait in the worker's memory for a moment, and in a member's memory
 * while it has no working archive. So a crash or a lost archive can lose them.
 */
function mayLoseLines(history: History, { node, atMs, endMs }: Attempt): boolean {
  const { archive, cluster, members } = history.application;
  if (history.hasGap || history.hasLogged('run-logs-lost')) return true;
  if (history.hasPhase('backup') && atMs < history.phaseMs('restored')) return true;
  if (cluster === undefined && history.hasPhase('archive-deleted')) return true;
  // The SQLite archive of a sole member has no copy.
  if (members.length === 1 && archive === 'sqlite') {
    // The deletion is complete when the operator's next `configure` call has returned.
    const emptied = history.succeeded('configure').find((call) => call.atMs > history.phaseMs('archive-deleted'));
    if (emptied !== undefined && atMs < emptied.atMs) return true;
  }

  // Members refuse lines from an attempt that they do not know. Some attempts, such as one that snoozed, are known only
  // in the members' memory, so a member's crash or restart can make it refuse their late lines.
  const isMemberRestarted = history.calls('configure').some(({ path }) => members.includes(path));
  const mayBeForgotten = isMemberRestarted || history.hasCrash(atMs, Infinity, members);
  if (mayBeForgotten && history.hasLogged('logs-refused')) return true;
  // Otherwise, lines are lost only with the memory of a process. Without an archive they stay there, so any later crash
  // counts. With one, a fault must also have held them up, during the attempt or in the 3 s allowed for sending them.
  const hasExited = history.all('process-exited').some((exit) => exit.node === node && exit.atMs >= atMs);
  if (history.hasLogged('archive-not-loaded')) return hasExited || history.hasCrash(atMs, Infinity);
  return history.hasFault(atMs, endMs + 3_000) && (hasExited || history.hasCrash(atMs, Infinity, [node, ...members]));
}

/**
 * A member must accept log lines from every attempt in the run's record. The record omits attempts that snoozed, and
 * the steps of durable functions, so this checks only runs of plain handlers that were never postponed.
 */
export function* recordedAttemptsMayLog(history: History, excuses: Excuses): Iterable<string> {
  if (excuses('refusal after a restore', history.hasPhase('backup'))) return;
  const refusals = history.all('logged').filter(({ message }) => message === 'logs-refused');
  // The idempotency key of a plain handler is the id of its run.
  for (const [runId, attempts] of groupBy(history.attempts, ({ key }) => key)) {
    if (attempts.some(({ outcome }) => outcome === 'postponed')) continue;
    if (refusals.some(({ fields }) => fields.includes(runId))) yield `a member refused the log of ${attempts[0].path}`;
  }
}

/** A run's log has only its own lines, once and in order. An unfiltered log has them all, or reports a loss. */
export function* logsAreTrue(history: History, excuses: Excuses): Iterable<string> {
  for (const { path, value } of history.succeeded('logs')) {
    const { options, ranges, omitted, hasGap } = value;
    if (!history.isOfJob(path) || history.jobOf(path).story.kind === 'duplicates') continue;
    // `ranges` summarises the log. Each range is `count` consecutive lines of the attempt `id`, starting at line
    // `from`.
    const own = history.attempts.filter(({ run }) => run === path);
    const read = groupBy(ranges, ({ id }) => id);
    for (const [id, parts] of read) {
      const writer = own.find((attempt) => attempt.id === id);
      if (writer === undefined) yield `the log of ${path} has lines of another run`;
      if (parts.some(({ from, count }, index) => from + count > (parts[index + 1]?.from ?? Infinity)))
        yield `the log of ${path} repeats or reorders lines`;
      // The only attempt that the audit filters by is the first.
      if (writer?.path === path && options.attempt !== undefined && options.attempt !== writer.attempt)
        yield `the log of the first attempt of ${path} has lines of attempt ${writer.attempt}`;
    }
    if (ranges.reduce((sum, { count }) => sum + count, 0) > (options.tail ?? Infinity))
      yield `the tail of the log of ${path} is too long`;
    // The rest checks that an unfiltered log is complete. A log that exceeds the limit may omit lines if it says so. A
    // stored line has about 50 characters of overhead.
    const isTooLong = own.reduce((sum, { lines, lineLength }) => sum + lines * (lineLength + 50), 0) > LOG_LENGTH;
    if (options.tail !== undefined || options.attempt !== undefined) continue;
    if (excuses('retried or too long', history.isRetried(path) || (isTooLong && omitted > 0))) continue;
    for (const attempt of own) {
      const parts: typeof ranges = read.get(attempt.id) ?? [];
      const count = parts.reduce((sum, part) => sum + part.count, 0);
      const isWhole =
        count === attempt.lines && parts.reduce((sum, part) => sum + part.length, 0) >= count * attempt.lineLength;
      // A follower stops soon after the run has ended, and can miss lines that a fault has delayed.
      const isLate = options.follow === true && (hasGap || !history.isCalm(attempt.atMs, attempt.endMs + 3_000));
      // During an outage of the archive, a member keeps lines to itself. The reader is told if that member is gone.
      const isReported = hasGap && history.hasArchiveOutage;
      if (excuses('lines may be lost', isLate || isReported || mayLoseLines(history, attempt))) continue;
      if (!isWhole)
        yield `${attempt.path} logged ${attempt.lines} lines at ${Math.round(attempt.atMs)} ms, but logs(${JSON.stringify(options)}) has ${count}`;
    }
  }
}

/** When no run is open, the store has room again and the archive has caught up. */
export function* storeShrinks(history: History, excuses: Excuses): Iterable<string> {
  for (const { capacity, archiveStall } of bodiesOf<Status>(history, 'status')) {
    // Finished runs may stay until the store is 70 % full, unless they have expired.
    const maxBytes = history.application.outlivesHistory ? IDLE_STORE_BYTES : 0.7 * capacity.limit;
    if (capacity.used > maxBytes)
      yield `no run is open, but the store uses ${capacity.used} of ${capacity.limit} bytes`;
    // After a failed write to PostgreSQL, the archive backs off, so a fault in the 20 s before the audit can leave it
    // stalled. A SQLite archive is on the member's own disk, and has no long backoff.
    const mayBackOff =
      history.application.archive === 'postgres' &&
      (history.hasArchiveOutage || !history.isCalm(history.phaseMs('audit') - 20_000, Infinity));
    if (excuses('archive in backoff', mayBackOff)) continue;
    if (archiveStall !== undefined) yield `the archive is still stalled: ${archiveStall.reason}`;
  }
}
