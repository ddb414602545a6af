// Checks when work starts: limits, order, delays, schedules, cancellations and pauses. Each exported function yields a
// message for each violation. A paused worker may act late, so upper bounds on time apply only in calm periods.
import { POSTPONE_MS, taskOf, type Statement } from '../application/application.js';
import { type Attempt, type History } from './history.js';
import type { Excuses } from '../../exemptions.js';
import { itemAt } from '../../required.js';
import { isUndo, parsePath, rootOf } from '../application/path.js';
import { groupBy } from '../../../runtime/collections/lists.js';

/** Times are rounded to milliseconds in several places. */
const ROUNDING_MS = 5;
/** A calm scheduler acts on a change within this time. */
const REACTION_MS = 1_000;

/**
 * The attempts that certainly held their slot from start to end. An attempt that has lost its lease can keep running
 * while the scheduler gives its slot to another, and that overlap is no violation. An attempt kept its lease if its
 * period was calm, or if it was the last one of a successful run (the one with the highest fencing token).
 */
function slotHolders(history: History, excuses: Excuses): Attempt[] {
  const holders: Attempt[] = [];
  for (const attempt of history.attempts) {
    const { path, token, outcome, atMs, endMs } = attempt;
    const isInterrupted = outcome === undefined || outcome === 'aborted' || history.isRewound(path);
    const isLast = !history.attempts.some((other) => other.path === path && other.token > token);
    const isFinalSuccess = isLast && history.succeeded('result', path)[0]?.value.state === 'SUCCEEDED';
    const keptLease = isFinalSuccess || history.isCalm(atMs, endMs);
    if (!excuses('slot may be lost', isInterrupted || !keptLease)) holders.push(attempt);
  }
  return holders;
}

/** A detached run, which a step has submitted, does not inherit the namespace of its job. */
function namespaceOf(history: History, path: string): string | undefined {
  return parsePath(path).isDetached ? undefined : history.jobOf(path).options.namespace;
}

/** No task exceeds its concurrency limit, no node its slots, and no burst its rate limit. */
export function* limitsHold(history: History, excuses: Excuses): Iterable<string> {
  const { concurrency } = history.application;
  const holders = slotHolders(history, excuses);
  for (const { path, task, node, atMs } of holders) {
    const running = holders.filter((other) => other.atMs <= atMs && other.endMs > atMs);
    const sharing = running.filter(
      (other) => other.task === task && namespaceOf(history, other.path) === namespaceOf(history, path),
    );
    const countRuns = (attempts: Attempt[]): number => new Set(attempts.map(({ run }) => run)).size;
    const limit = taskOf(history.application, { task }).options.limit?.concurrency ?? Infinity;
    if (countRuns(sharing) > limit)
      yield `${sharing.map((one) => one.path).join(', ')} ran concurrently, and the limit of ${task} is ${limit}`;
    if (countRuns(running.filter((other) => other.node === node)) > concurrency)
      yield `${node} had more than ${concurrency} runs when ${path} started`;
  }
  for (const { id } of history.jobs.filter(({ story }) => story.kind === 'burst')) {
    const { starts, perMs = 0 } = history.taskOf(id).options.limit ?? {};
    const own = history.attempts.filter(({ path }) => parsePath(path).job === id);
    if (starts === undefined) continue;
    // With 2 starts per 1,000 ms, attempts 0 and 1 may start immediately, 2 and 3 after 1,000 ms, and so on.
    const earliestMs = (index: number): number => history.submittedMs(id) + Math.floor(index / starts) * perMs;
    if (own.some(({ atMs }, index) => atMs + ROUNDING_MS < earliestMs(index)))
      yield `the runs of ${id} started faster than ${starts} in ${perMs} ms`;
  }
}

/** An ordered run starts after the previous one has ended. So does a tick, if its schedule forbids overlaps. */
export function* orderHolds(history: History, excuses: Excuses): Iterable<string> {
  const holders = new Set(slotHolders(history, excuses));
  function* inOrder(first: string, second: string): Iterable<string> {
    const start = history.attempts.find(({ run }) => run === second);
    if (start === undefined) return;
    const mayOverlap =
      history.isRetried(first) || history.isRewound(second) || history.jobOf(first).story.kind === 'cancel';
    if (excuses('retried, restored or cancelled', mayOverlap)) return;
    if (history.attempts.some((attempt) => attempt.run === first && holders.has(attempt) && attempt.endMs > start.atMs))
      yield `${second} started before ${first} had ended`;
  }
  // First, runs with an order key: each comes before the rest of its batch, and before all later submissions. The
  // outbox does not keep the order.
  const ordered = history
    .succeeded('submit')
    .filter(({ path }) => history.jobOf(path).options.orderKey !== undefined && history.jobOf(path).via !== 'commit');
  for (const { path, atMs, value } of ordered) {
    // `value` has the runs of one submission, which was confirmed at `atMs`.
    const later = ordered.filter(
      (other) =>
        history.submittedMs(other.path) > atMs && namespaceOf(history, other.path) === namespaceOf(history, path),
    );
    for (const [index, run] of value.entries())
      for (const next of [...value.slice(index + 1), ...later.flatMap((other) => other.value)])
        yield* inOrder(run.path, next.path);
  }
  // Then the ordered children of a durable function, and the ticks of a schedule.
  for (const { id, program, story } of history.jobs) {
    for (const [index, statement] of program.statements.entries())
      for (let child = 1; child < countOrderedChildren(statement); child++)
        yield* inOrder(`${id}/${index}.${child - 1}`, `${id}/${index}.${child}`);
    if (story.kind !== 'schedule' || story.options.overlap === 'allow' || story.options.overlap === 'replace') continue;
    const ticks = [
      ...new Set(history.attempts.map(({ run }) => rootOf(run)).filter((run) => parsePath(run).job === id)),
    ].sort();
    for (const [index, tick] of ticks.slice(1).entries()) yield* inOrder(itemAt(ticks, index), tick);
  }
}

function countOrderedChildren(statement: Statement): number {
  return statement.kind === 'all'
    ? statement.branches.filter((branch) => branch.kind === 'call' && branch.isOrdered).length
    : 0;
}

/** No delay, sleep, timeout or backoff ends early. */
export function* delaysHold(history: History, excuses: Excuses): Iterable<string> {
  for (const { path, atMs } of history.attempts) {
    const delayMs = history.jobOf(path).options.delayMs ?? history.taskOf(path).options.debounceMs ?? 0;
    const waitedMs = Math.round(atMs - history.submittedMs(path));
    if (waitedMs + ROUNDING_MS < delayMs)
      yield `${path} has a delay of ${delayMs} ms, but started after ${waitedMs} ms`;
  }
  for (const { path, atMs, ms } of history.all('wait-elapsed')) {
    const waitedMs = Math.round(atMs - history.waitAt(path).atMs);
    if (waitedMs + ROUNDING_MS < ms) yield `${path} should wait for ${ms} ms, but continued after ${waitedMs} ms`;
  }
  for (const attempts of groupBy(history.attempts, ({ key }) => key).values()) {
    for (const [index, { path, task, atMs }] of attempts.slice(1).entries()) {
      // `index` counts from the second attempt, so `attempts[index]` is the one before this one.
      const previous = itemAt(attempts, index);
      if (excuses('backoff during a fault', !history.isCalm(previous.atMs, atMs) || history.isRetried(path))) continue;
      const waitedMs = atMs - previous.endMs;
      const backoffMs = backoffMsAfter(history, previous, task);
      if (waitedMs + ROUNDING_MS < backoffMs)
        yield `${path} was retried after ${Math.round(waitedMs)} ms instead of ${backoffMs} ms`;
    }
  }
}

/** The least time that must pass between the end of this attempt and the start of the next. */
function backoffMsAfter(history: History, { outcome, attempt }: Attempt, task: string): number {
  if (outcome === 'postponed') return POSTPONE_MS;
  const { initialMs = 0, maxMs = 0 } = taskOf(history.application, { task }).options.retry ?? {};
  return outcome === 'threw' ? Math.min(maxMs, initialMs * 2 ** (attempt - 1)) : 0;
}

/** A schedule runs at most its ticks. Without faults, it runs at least one, and all of them if they may overlap. */
export function* ticksRun(history: History, excuses: Excuses): Iterable<string> {
  for (const { path, atMs, startMs } of history.succeeded('schedule')) {
    const { story } = history.jobOf(path);
    const [read] = history.succeeded('ticks', path);
    if (story.kind !== 'schedule' || read === undefined) continue;
    // The first tick is at least 500 ms after the call. So a call that took under 400 ms was in time for it.
    const mustHaveTicked = atMs - startMs < 400 && history.isCalm(history.submittedMs(path), read.atMs);
    const owed = story.options.overlap === 'allow' ? story.ticks : 1;
    const least = excuses('ticks during a fault', !mustHaveTicked) ? 0 : owed;
    if (read.value.length < least || read.value.length > story.ticks)
      yield `${read.value.length} of the ${story.ticks} ticks of ${path} ran`;
  }
}

/** A cancelled run ends as cancelled, and starts nothing more except compensations and what was already assigned. */
export function* cancellationStopsStarts(history: History, excuses: Excuses): Iterable<string> {
  for (const { path, atMs, value: isCancelled } of history.succeeded('cancel')) {
    if (!history.isOfJob(path)) continue;
    const { story, options } = history.jobOf(path);
    const { kind } = history.taskOf(path);
    const state = itemAt(history.succeeded('result', path), 0).value.state;
    if (isCancelled && kind !== 'durable' && !['CANCELLED', 'MISSING'].includes(state))
      yield `${path} was cancelled, but is ${state}`;
    // A forced cancellation ends the run without cancelling its children, so they may go on.
    const sparesChildren = story.kind === 'cancel' && story.force;
    const late = history
      .attemptsOf(path)
      .filter((one) => one.atMs > atMs && !isUndo(one.path) && !parsePath(one.path).isDetached)
      .filter((one) => one.run === path || !sparesChildren);
    // A run that is cancelled before its delay has passed cannot have been assigned, so no fault excuses a start.
    const isBeforeDue = atMs < history.submittedMs(path) + (options.delayMs ?? 0);
    // One attempt may already have been assigned.
    if (late.filter((one) => one.path === path).length > 1) yield `${path} was retried after its cancellation`;
    // This only counts the exemption. The loop below applies it to each attempt.
    const lastStartMs = late.at(-1)?.atMs ?? atMs + REACTION_MS;
    excuses('cancellation during a fault', !isBeforeDue && !history.isCalm(atMs, lastStartMs));
    for (const one of late)
      if (isBeforeDue || (one.atMs > atMs + REACTION_MS && history.isCalm(atMs, one.atMs)))
        yield `${one.path} started ${Math.round(one.atMs - atMs)} ms after ${path} was cancelled`;
  }
}

/** A run that is submitted during its task's pause does not start before the resume. */
export function* pausesHold(history: History): Iterable<string> {
  for (const { path: name, atMs: pausedMs } of history.succeeded('pause')) {
    const resumedMs = itemAt(history.calls('resume', name), 0).startMs;
    for (const { task, path, atMs } of history.attempts) {
      if (task !== name || atMs > resumedMs) continue;
      // The name of a workflow does not cover its schedules.
      if (history.taskOf(path).kind === 'workflow' && history.jobOf(path).story.kind === 'schedule') continue;
      if (history.submittedMs(path) > pausedMs) yield `${path} started while ${name} was paused`;
    }
  }
}
