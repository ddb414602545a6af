// Checks what clients are told about their runs: results, duplicates, signals and events. Each exported function yields
// a message for each violation. `excuses(name, condition)` returns the condition, and counts the item as skipped if it
// holds.
import { hasFewAttempts, reusesKeys } from '../application/application.js';
import { expectedOf } from '../application/expected.js';
import { NOT_KEPT } from '../application/values.js';
import type { ValueOf } from '../programs/user/hosts.js';
import { type Call, type History } from './history.js';
import type { Excuses } from '../../exemptions.js';
import { itemAt } from '../../required.js';
import { copyOf, isUndo, isWithin, parsePath, rootOf, undoOf } from '../application/path.js';
import { groupBy } from '../../../runtime/collections/lists.js';
import { throwsAfterUnstorable } from './effects.js';

type Result = Call<ValueOf<'result'>>;

/** Each run ends as the model of its program says. */
export function* resultsAreRight(history: History, excuses: Excuses): Iterable<string> {
  for (const result of history.succeeded('result')) {
    const { runId, state, detail } = result.value;
    const job = history.jobOf(result.path);
    // Broken work succeeds only after `repairs` repairs, each followed by a retry. With 2, only the run that the second
    // retry returned is repaired.
    const isRepaired = history.succeeded('retry', job.id)[job.program.repairs - 1]?.value === runId;
    // A duplicate gets the result of the submission that created or last replaced the run.
    const paths =
      job.story.kind === 'duplicates'
        ? Array.from({ length: job.story.count }, (_, index) => copyOf(job.id, index))
        : [result.path];
    // An expected result of undefined means that the run must fail.
    const expected = paths.map((path) => expectedOf(history.application, job, path, isRepaired).result);
    const isRight =
      state === 'SUCCEEDED' ? expected.includes(detail) : state === 'FAILED' && expected.includes(undefined);
    if (excuses('cancelled, lost or out of attempts', isExplained(history, result))) continue;
    if (excuses('doubtful signal', hasDoubtfulSignal(history, result))) continue;
    if (excuses('error after an unstorable result', !isRight && hasKeptChild(history, result))) continue;
    if (!isRight && !isRefusedRightly(history, result))
      yield `${result.path} (${runId}) is ${state} with ${detail}, but its program gives ${expected[0] ?? 'a failure'}`;
  }
}

/** Whether a parent has failed although it catches errors, because its child has thrown after an unstorable result. */
function hasKeptChild(history: History, { path, value: { state, detail } }: Result): boolean {
  if (state !== 'FAILED' || !detail.includes('failed without compensating')) return false;
  return throwsAfterUnstorable(history.jobOf(path).program, path, new Set(history.effects.map((one) => one.path)));
}

/** Whether a durable run has failed because a plain handler has had it, or because a signal came too late. */
function isRefusedRightly(history: History, { path, value: { state, detail } }: Result): boolean {
  const isOwn = (one: { readonly path: string }): boolean => rootOf(one.path) === rootOf(path);
  if (state !== 'FAILED') return false;
  if (detail.includes('was not durable')) return history.all('plain-handler-called').some(isOwn);
  const isLate = ({ signal }: { readonly signal?: string }): boolean =>
    detail.includes(`without reading a signal, "${signal}"`);
  const readCount = new Set(
    history
      .all('signal-read')
      .filter(isOwn)
      .map(({ signal }) => signal),
  ).size;
  return history.all('wait-elapsed').filter(isOwn).some(isLate) && history.calls('signal', path).length > readCount;
}

/** A call starts this long before its first work at most, and ends this long after its last, unless a fault delays it. */
const CALL_MARGIN_MS = 1_000;

/** Whether the run has failed for a signal that was sent between the start of a caught call and its compensation. */
function hasDoubtfulSignal(history: History, { path, value: { state, detail } }: Result): boolean {
  const [, name, call] = /waitFor "(\w+)[^"]*" may be about work of \w+ "([^"]+)"/.exec(detail) ?? [];
  if (state !== 'FAILED' || call === undefined) return false;
  const isOfCall = (one: { readonly path: string }): boolean => isWithin(one.path, call) || one.path === undoOf(call);
  const attempts = history.attempts.filter(isOfCall);
  const compensation = attempts.findLast((attempt) => isUndo(attempt.path));
  if (compensation === undefined) return false;
  const fromMs = Math.min(...[...attempts, ...history.all('wait-reached').filter(isOfCall)].map(({ atMs }) => atMs));
  return history.succeeded('signal', path).some(({ value, startMs, atMs }) => {
    const isEarly = atMs < fromMs - CALL_MARGIN_MS && history.isCalm(atMs, fromMs);
    const isLate = startMs > compensation.endMs + CALL_MARGIN_MS && history.isCalm(compensation.endMs, startMs);
    return value.name === name && !isEarly && !isLate;
  });
}

/** Whether a cancellation, a reported gap in the history or a lost attempt can explain a different result. */
function isExplained(history: History, { path, atMs, value: { state, detail } }: Result): boolean {
  const { story } = history.jobOf(path);
  if (state === 'MISSING' || detail === NOT_KEPT) return history.hasGap;
  if (state === 'CANCELLED') {
    if (story.kind !== 'schedule') return story.kind === 'cancel';
    return story.options.overlap === 'replace' || story.options.overlap === 'cancel-running';
  }
  // What remains is a run that failed because it lost the few attempts that its task allows.
  if (state !== 'FAILED' || !hasFewAttempts(history.taskOf(path))) return false;
  const fromMs = history.submittedMs(path);
  if (history.hasFault(fromMs, atMs) || history.isRewound(path)) return true;
  // No fault occurred, but the operator may have restarted a host. That may abort an attempt that has started. In a
  // cluster or with prefetching, it can also lose an attempt that was assigned and had not started yet.
  const isAborted = history.attemptsOf(path).some(({ outcome }) => outcome !== 'returned');
  const { cluster, prefetch } = history.application;
  const mayLoseUnstarted = cluster !== undefined || prefetch > 0;
  return !history.isCalm(fromMs, atMs) && (isAborted || mayLoseUnstarted);
}

/** Every read of a run's result gives the same response. */
export function* resultsNeverChange(history: History, excuses: Excuses): Iterable<string> {
  const known = history
    .succeeded('result')
    .filter(({ value }) => value.state !== 'MISSING' && value.detail !== NOT_KEPT);
  for (const [runId, [first, ...later]] of groupBy(known, ({ value }) => value.runId)) {
    const { state, detail } = first.value;
    for (const { value } of later) {
      const isSameState = value.state === state;
      // After a gap only the state must stay, because the detail may be gone.
      if (isSameState && excuses('second result after a gap', history.hasGap)) continue;
      if (!isSameState || value.detail !== detail)
        yield `${runId} was ${state} with ${detail}, and later ${value.state} with ${value.detail}`;
    }
  }
}

/** Submissions with one key share one run, which handles one input. If they are debounced, the last input runs. */
export function* keysDeduplicate(history: History, excuses: Excuses): Iterable<string> {
  for (const { id } of history.jobs.filter(({ story }) => story.kind === 'duplicates')) {
    const isOwn = ({ path }: { path: string }): boolean => parsePath(path).job === id;
    const accepted = history
      .succeeded('submit')
      .filter(isOwn)
      .flatMap(({ value }) => value);
    // A submission with an unknown outcome may have created a run or replaced an input without the user knowing.
    const hasUnknown = history.calls('submit').some((call) => isOwn(call) && call.failure === 'unknown');
    const isCertain = !excuses('unknown outcome', hasUnknown);
    // Each submission has its own path (`j3~0`, `j3~1`, …), so the paths that started show which inputs were handled.
    const started = new Set(history.attempts.filter(isOwn).map(({ path }) => rootOf(path)));
    const runCount = new Set(accepted.map(({ runId }) => runId)).size;
    const task = history.taskOf(id);
    if (isCertain && started.size > runCount) yield `${started.size} inputs of ${id} were handled in ${runCount} runs`;
    // Unless the task's keys expire or are debounced, every submission after the first must be a duplicate and never
    // run.
    const hasMissedDuplicate = accepted.slice(1).some(({ path, isDuplicate }) => !isDuplicate || started.has(path));
    if (!reusesKeys(task) && (runCount > 1 || hasMissedDuplicate)) yield `a duplicate of ${id} was not recognised`;
    const lastPath = accepted.at(-1)?.path ?? '';
    const mustRunLast = task.options.debounceMs !== undefined && isCertain && started.size > 0 && !hasFewAttempts(task);
    if (mustRunLast && !started.has(lastPath)) yield `${lastPath} was the last debounced input, but never ran`;
  }
}

/** Every replay of a durable function sees the same values, and no plain handler takes over a run that has started. */
export function* replaysSeeTheSameValues(history: History, excuses: Excuses): Iterable<string> {
  for (const [path, all] of groupBy(history.all('value-seen'), (seen) => seen.path)) {
    // A retry may decide a race or a timeout again, but it keeps the input of the submitted run.
    const isRootInput = all[0].isInput && parsePath(path).steps.length === 1;
    const retry = isRootInput ? undefined : history.calls('retry', rootOf(path))[0];
    const isAfterRetry = (atMs: number): boolean => retry !== undefined && atMs >= retry.startMs;
    const values = new Set<string>();
    for (const { atMs, value } of all)
      if (!excuses('retry or restore', isAfterRetry(atMs) || history.isRewound(path))) values.add(value);
    if (values.size > 1) yield `${path} saw ${[...values].join(', and then ')}`;
  }
  // In the release `plain`, the task is still a plain handler. No run may get both that handler and a step.
  for (const { path, atMs } of history.all('plain-handler-called')) {
    if (excuses('plain handler after a restore', history.isRewound(path))) continue;
    if (history.attempts.some((step) => step.run === path && step.atMs < atMs))
      yield `a plain handler took the half-finished durable run ${path}`;
    else if (history.attempts.some((step) => step.run === path) && history.calls('retry', rootOf(path)).length === 0)
      yield `${path} went on as a durable function after a plain handler had taken it`;
  }
}

/** An accepted signal is read by exactly one wait, or a warning says that it stayed unread. */
export function* signalsAreReadOrReported(history: History, excuses: Excuses): Iterable<string> {
  const reads = groupBy(history.all('signal-read'), ({ signal }) => signal);
  const warnings = history.all('logged').filter(({ message }) => message === 'signals-unread');
  for (const [signal, all] of reads) {
    const places = new Set(all.map(({ path }) => path));
    if (excuses('read before a restore', history.hasPhase('backup'))) continue;
    if (places.size > 1) yield `the signal "${signal}" was read at ${[...places].join(' and ')}`;
  }
  for (const { value: item } of history.succeeded('addToCart'))
    if (!reads.has(item.id)) yield `submitWithSignal accepted "${item.id}", but no run read it`;
  for (const { value: sent, path } of history.succeeded('signal')) {
    const signal = sent.id;
    const results = history.succeeded('result', path).map(({ value }) => value);
    const isReported = warnings.some(({ runId }) => results.some((result) => result.runId === runId));
    // A cancelled function is not resumed, even for a signal that is already in its journal.
    if (excuses('cancelled run', results[0]?.state === 'CANCELLED')) continue;
    if (!reads.has(signal) && !isReported) yield `the signal "${signal}" was accepted, but neither read nor reported`;
  }
}

/** A wait that resumes late must still time out if its signal came after the deadline. */
export function* lateSignalsAreNotRead(history: History, excuses: Excuses): Iterable<string> {
  const sent = [...history.succeeded('signal'), ...history.succeeded('addToCart')];
  for (const { path, signal } of history.all('signal-read')) {
    const { atMs, ms } = history.waitAt(path);
    const call = sent.find(({ value }) => value.id === signal);
    const isRepeated = history.hasPhase('backup') || history.isRetried(path);
    if (call === undefined) continue;
    if (excuses('deadline during a fault', isRepeated || !history.isCalm(atMs, call.atMs))) continue;
    // The wait starts a little after it is reported, so 100 ms are allowed.
    if (call.startMs > atMs + ms + 100) yield `${path} read "${signal}", which was sent after its deadline`;
  }
}

/** A wait must not time out while a signal that was accepted before its deadline stays unread. */
export function* timelySignalsAreRead(history: History, excuses: Excuses): Iterable<string> {
  for (const { path, ms, signal: name } of history.all('wait-elapsed')) {
    const run = rootOf(path);
    const isSleep = name === undefined;
    if (isSleep) continue;
    if (excuses('timeout before a retry or restore', history.isRewound(path) || history.isRetried(run))) continue;
    const deadlineMs = history.waitAt(path).atMs + ms;
    for (const { value: sent, atMs } of history.succeeded('signal', run)) {
      // Paths sort in the order of their statements, so this finds a read by an earlier wait.
      const isRead = history.all('signal-read').some((read) => read.signal === sent.id && read.path < path);
      if (sent.name === name && atMs < deadlineMs && !isRead)
        yield `${path} timed out, although "${sent.id}" had been accepted`;
    }
  }
}

/** A failed run of a task with `onFailure` has exactly one notification, and any other run has none. */
export function* failuresAreNotified(history: History, excuses: Excuses): Iterable<string> {
  for (const { path, value } of history.succeeded('result')) {
    const { runId, state } = value;
    const count = new Set(history.all('alerted').flatMap((alert) => (alert.runId === runId ? alert.key : []))).size;
    const expected = state === 'FAILED' && history.taskOf(path).options.onFailure !== undefined ? 1 : 0;
    if (excuses('notification of a lost run', state === 'MISSING' || history.isRewound(path))) continue;
    if (count !== expected) yield `${runId} is ${state} and has ${count} failure notifications`;
  }
}

/** A run emits one `completed` or `failed` event, which matches its result. Only a fault may lose it. */
export function* eventsAreTrue(history: History, excuses: Excuses): Iterable<string> {
  for (const [runId, [first]] of groupBy(history.succeeded('result'), ({ value }) => value.runId)) {
    const { path, atMs } = first;
    const { state, detail } = first.value;
    // Workflows and sharded runs consist of several runs, and are not checked here.
    const hasSteps = history.taskOf(path).kind === 'workflow' || history.jobOf(path).story.kind === 'shards';
    if (hasSteps || excuses('event of a lost run', state === 'MISSING' || history.isRewound(path))) continue;
    const events = history
      .all('event-emitted')
      .filter((one) => one.runId === runId && ['completed', 'failed'].includes(one.event));
    const expected = { SUCCEEDED: 'completed', FAILED: 'failed' }[state] ?? '';
    const emitted = events.map(({ event }) => event).join();
    // The event can come after the result, so the period extends 500 ms beyond it.
    const mayBeMissed = excuses('event during a fault', !history.isCalm(history.submittedMs(path), atMs + 500));
    if (events.length === 0 && mayBeMissed) continue;
    if (emitted !== expected) yield `${runId} is ${state}, but its events are [${emitted}]`;
    if (emitted === 'completed' && ![itemAt(events, 0).result, NOT_KEPT].includes(detail))
      yield `the event of ${runId} has the result ${itemAt(events, 0).result}, not ${detail}`;
  }
}
