// When work starts. A paused worker may act late, so upper bounds on time apply only in calm periods.
import { POSTPONE_MS, type Statement } from '../application/application.js';
import { groupBy, type Attempt, type History } from './history.js';
import type { Excuses } from '../../exemptions.js';
import { isUndo, parsePath, rootOf } from '../application/path.js';

/** Times are rounded to milliseconds in several places. */
const ROUNDING_MS = 5;
/** A calm scheduler acts on a change within this time. */
const REACTION_MS = 1_000;

/** The attempts that certainly held their slot from start to end: those in calm periods, and the last ones of successful runs. */
function slotHolders(history: History, excuses: Excuses): Attempt[] {
  return history.attempts.filter(({ path, token, outcome, atMs, endMs }) => {
    const isInterrupted = outcome === undefined || outcome === 'aborted' || history.isRewound(path);
    const isLast = !history.attempts.some((other) => other.path === path && other.token > token);
    const isStored = isLast && history.succeeded('result', path)[0]?.value.state === 'SUCCEEDED';
    return !excuses('slot may be lost', isInterrupted || !(isStored || history.isCalm(atMs, endMs)));
  });
}

function namespaceOf(history: History, path: string): string {
  return parsePath(path).isDetached ? '' : (history.jobOf(path).options.namespace ?? '');
}

export function* limitsHold(history: History, excuses: Excuses): Iterable<string> {
  const { tasks, concurrency } = history.application;
  const holders = slotHolders(history, excuses);
  for (const { path, task, node, atMs } of holders) {
    const running = holders.filter((other) => other.atMs <= atMs && other.endMs > atMs);
    const sharing = running.filter(
      (other) => other.task === task && namespaceOf(history, other.path) === namespaceOf(history, path),
    );
    const countRuns = (attempts: Attempt[]): number => new Set(attempts.map(({ run }) => run)).size;
    const limit = tasks.find(({ name }) => name === task)!.options.limit?.concurrency ?? Infinity;
    if (countRuns(sharing) > limit)
      yield `${sharing.map((one) => one.path).join(', ')} ran concurrently, and the limit of ${task} is ${limit}`;
    if (countRuns(running.filter((other) => other.node === node)) > concurrency)
      yield `${node} had more than ${concurrency} runs when ${path} started`;
  }
  for (const { id } of history.jobs.filter(({ story }) => story.kind === 'burst')) {
    const { starts, perMs = 0 } = history.taskOf(id).options.limit ?? {};
    const own = history.attempts.filter(({ path }) => parsePath(path).job === id);
    if (
      starts !== undefined &&
      own.some(({ atMs }, index) => atMs + ROUNDING_MS < history.submittedMs(id) + Math.floor(index / starts) * perMs)
    )
      yield `the runs of ${id} started faster than ${starts} in ${perMs} ms`;
  }
}

export function* orderHolds(history: History, excuses: Excuses): Iterable<string> {
  const holders = new Set(slotHolders(history, excuses));
  function* inOrder(first: string, second: string): Iterable<string> {
    const start = history.attempts.find(({ run }) => run === second);
    const isRetried = history.isRetried(first);
    if (
      start === undefined ||
      excuses(
        'retried, restored or cancelled',
        isRetried || history.isRewound(second) || history.jobOf(first).story.kind === 'cancel',
      )
    )
      return;
    if (history.attempts.some((attempt) => attempt.run === first && holders.has(attempt) && attempt.endMs > start.atMs))
      yield `${second} started before ${first} had ended`;
  }
  const ordered = history
    .succeeded('submit')
    .filter(({ path }) => history.jobOf(path).options.orderKey !== undefined && history.jobOf(path).via !== 'commit');
  for (const { path, atMs, value } of ordered) {
    const later = ordered.filter(
      (other) =>
        history.submittedMs(other.path) > atMs && namespaceOf(history, other.path) === namespaceOf(history, path),
    );
    for (const [index, run] of value.entries())
      for (const next of [...value.slice(index + 1), ...later.flatMap((other) => other.value)])
        yield* inOrder(run.path, next.path);
  }
  for (const { id, program, story } of history.jobs) {
    for (const [index, statement] of program.statements.entries())
      for (let child = 1; child < countOrderedChildren(statement); child++)
        yield* inOrder(`${id}/${index}.${child - 1}`, `${id}/${index}.${child}`);
    if (story.kind !== 'schedule' || ['allow', 'replace'].includes(story.options.overlap!)) continue;
    const ticks = [
      ...new Set(history.attempts.map(({ run }) => rootOf(run)).filter((run) => parsePath(run).job === id)),
    ].sort();
    for (const [index, tick] of ticks.slice(1).entries()) yield* inOrder(ticks[index]!, tick);
  }
}

function countOrderedChildren(statement: Statement): number {
  return statement.kind === 'all'
    ? statement.branches.filter((branch) => branch.kind === 'call' && branch.isOrdered).length
    : 0;
}

export function* delaysHold(history: History, excuses: Excuses): Iterable<string> {
  for (const { path, atMs } of history.attempts) {
    const delayMs = history.jobOf(path).options.delayMs ?? history.taskOf(path).options.debounceMs ?? 0;
    const waitedMs = Math.round(atMs - history.submittedMs(path));
    if (waitedMs + ROUNDING_MS < delayMs)
      yield `${path} has a delay of ${delayMs} ms, but started after ${waitedMs} ms`;
  }
  for (const { path, atMs, ms } of history.all('wait-elapsed')) {
    const waitedMs = Math.round(atMs - history.all('wait-reached').find((reached) => reached.path === path)!.atMs);
    if (waitedMs + ROUNDING_MS < ms) yield `${path} should wait for ${ms} ms, but continued after ${waitedMs} ms`;
  }
  for (const attempts of groupBy(history.attempts, ({ key }) => key).values()) {
    for (const [index, { path, task, atMs }] of attempts.slice(1).entries()) {
      const { outcome, attempt, atMs: startMs, endMs } = attempts[index]!;
      const { initialMs = 0, maxMs = 0 } =
        history.application.tasks.find(({ name }) => name === task)!.options.retry ?? {};
      const delayMs =
        outcome === 'postponed'
          ? POSTPONE_MS
          : outcome === 'threw'
            ? Math.min(maxMs, initialMs * 2 ** (attempt - 1))
            : 0;
      if (
        !excuses('backoff during a fault', !history.isCalm(startMs, atMs) || history.isRetried(path)) &&
        atMs - endMs + ROUNDING_MS < delayMs
      )
        yield `${path} was retried after ${Math.round(atMs - endMs)} ms instead of ${delayMs} ms`;
    }
  }
}

export function* ticksRun(history: History, excuses: Excuses): Iterable<string> {
  for (const { path, atMs, startMs } of history.succeeded('schedule')) {
    const { story } = history.jobOf(path);
    const [read] = history.succeeded('ticks', path);
    if (story.kind !== 'schedule' || read === undefined) continue;
    const isOwed = atMs - startMs < 400 && history.isCalm(history.submittedMs(path), read.atMs);
    const least = excuses('ticks during a fault', !isOwed) ? 0 : story.options.overlap === 'allow' ? story.ticks : 1;
    if (read.value.length < least || read.value.length > story.ticks)
      yield `${read.value.length} of the ${story.ticks} ticks of ${path} ran`;
  }
}

export function* cancellationStopsStarts(history: History, excuses: Excuses): Iterable<string> {
  for (const { path, atMs, value: isCancelled } of history.succeeded('cancel')) {
    if (!history.isOfJob(path)) continue;
    const { story, options } = history.jobOf(path);
    const { kind } = history.taskOf(path);
    const state = history.succeeded('result', path)[0]!.value.state;
    if (isCancelled && kind !== 'durable' && !['CANCELLED', 'MISSING'].includes(state))
      yield `${path} was cancelled, but is ${state}`;
    const sparesChildren = story.kind === 'cancel' && story.force;
    const late = history
      .attemptsOf(path)
      .filter(
        (one) =>
          one.atMs > atMs &&
          !isUndo(one.path) &&
          !parsePath(one.path).isDetached &&
          (one.run === path || !sparesChildren),
      );
    const isBeforeDue = atMs < history.submittedMs(path) + (options.delayMs ?? 0);
    // One attempt may already have been assigned.
    if (late.filter((one) => one.path === path).length > 1) yield `${path} was retried after its cancellation`;
    excuses(
      'cancellation during a fault',
      !isBeforeDue && !history.isCalm(atMs, late.at(-1)?.atMs ?? atMs + REACTION_MS),
    );
    for (const one of late)
      if (isBeforeDue || (one.atMs > atMs + REACTION_MS && history.isCalm(atMs, one.atMs)))
        yield `${one.path} started ${Math.round(one.atMs - atMs)} ms after ${path} was cancelled`;
  }
}

export function* pausesHold(history: History): Iterable<string> {
  for (const { path: name, atMs: pausedMs } of history.succeeded('pause')) {
    const resumedMs = history.calls('resume', name)[0]!.startMs;
    for (const { task, path, atMs } of history.attempts) {
      // The name of a workflow does not cover its schedules.
      if (
        task !== name ||
        atMs > resumedMs ||
        (history.taskOf(path).kind === 'workflow' && history.jobOf(path).story.kind === 'schedule')
      )
        continue;
      if (history.submittedMs(path) > pausedMs) yield `${path} started while ${name} was paused`;
    }
  }
}
