// What the runs did to the outside world.
import { expectedOf } from '../application/expected.js';
import type { Effect } from '../application/observations.js';
import { groupBy, type History } from './history.js';
import type { Excuses } from '../../exemptions.js';
import { isUndo, isWithin, parsePath, undoOf } from '../application/path.js';

function compensationsOf(effects: readonly Effect[], path: string): Effect[] {
  const step = parsePath(path).compensates ?? path;
  return effects.filter((effect) => {
    const { compensates } = parsePath(effect.path);
    return compensates !== undefined && isWithin(step, compensates);
  });
}

export function* effectsHappenOnce(history: History, excuses: Excuses): Iterable<string> {
  for (const [path, effects] of groupBy(history.effects, (effect) => effect.path)) {
    const isWorkflow = history.taskOf(path).kind === 'workflow';
    const isRetried = history.isRetried(path);
    // A retry repeats what was compensated. The retry of a workflow also repeats the steps that had not succeeded.
    const isRepeated =
      isRetried &&
      (isWorkflow ||
        (history.jobOf(path).story.kind === 'repair' && compensationsOf(history.effects, path).length > 0));
    // After a restore, a run may take the other branch of a patch.
    const count = excuses('effect before a restore', history.isRewound(path))
      ? new Set(effects.map(({ key }) => key.replace('%20new', ''))).size
      : effects.length;
    if (count > 1 + (excuses('effect before a retry', isRepeated) ? history.jobOf(path).program.repairs : 0))
      yield `${path} had its effect under the keys ${effects.map(({ key }) => key).join(' and ')}`;
    if (history.jobOf(path).via === 'rollback') yield `${path} ran, although its transaction was rolled back`;
  }
  for (const [key, attempts] of groupBy(history.attempts, (attempt) => attempt.key)) {
    const other = attempts.find(({ path }) => path !== attempts[0]!.path);
    if (other !== undefined) yield `${attempts[0]!.path} and ${other.path} share the idempotency key ${key}`;
  }
}

export function* successesHaveTheirEffects(history: History, excuses: Excuses): Iterable<string> {
  for (const { path: run, value } of history.succeeded('result')) {
    const job = history.jobOf(run);
    if (value.state !== 'SUCCEEDED' || job.story.kind === 'duplicates') continue;
    for (const path of expectedOf(history.application, job, run, true).effects) {
      const token = Math.max(...history.effects.flatMap((effect) => (effect.path === path ? effect.token : [])));
      if (token === -Infinity) yield `${run} succeeded without the effect of ${path}`;
      else if (
        !excuses('success after a restore', history.isRewound(run)) &&
        compensationsOf(history.attempts, path).some((undo) => undo.token >= token)
      )
        yield `${run} succeeded, although ${path} was compensated`;
    }
  }
}

export function* failuresAreCompensated(history: History, excuses: Excuses): Iterable<string> {
  const done = new Set(history.effects.map(({ path }) => path));
  for (const [run, results] of groupBy(history.succeeded('result'), ({ path }) => path)) {
    const { story } = history.jobOf(run);
    const isForced = story.kind === 'cancel' && story.force;
    const isStillBroken = story.kind === 'repair-undo' && history.succeeded('retry', run).length === 0;
    if (
      !['FAILED', 'CANCELLED'].includes(results[0]!.value.state) ||
      excuses('forced, broken or restored', isForced || isStillBroken || history.isRewound(run))
    )
      continue;
    const retryMs = story.kind === 'repair' ? results[0]!.atMs : Infinity;
    const own = history.attempts.filter((attempt) => attempt.run === run && attempt.atMs < retryMs);
    for (const { path, hasUndo, token } of own) {
      const hasEffect = history.effects.some((effect) => effect.path === path && effect.token === token);
      if (hasUndo && hasEffect && !done.has(undoOf(path)))
        yield `${run} did not succeed, but ${path} was not compensated`;
    }
    // The statements of a durable function are numbered. A step that lost a race has no compensation.
    const undone = [
      ...new Set(own.filter(({ path }) => isUndo(path)).map(({ path }) => parseInt(parsePath(path).steps[0]!))),
    ];
    if (undone.some((statement, index) => statement > undone[index - 1]!))
      yield `${run} compensated its statements in the order ${undone.join(', ')}`;
  }
}

/** Without faults, no work is repeated at all, and attempts are counted exactly. */
export function* workIsNotRepeated(history: History, excuses: Excuses): Iterable<string> {
  for (const attempts of groupBy(history.attempts, ({ key }) => key).values()) {
    for (const [index, { path, run, task, attempt, token, atMs }] of attempts.entries()) {
      const before = attempts[index - 1];
      const { options, kind } = history.application.tasks.find(({ name }) => name === task)!;
      if (
        before === undefined ||
        excuses('repeat after a retry or restore', history.isRewound(path) || history.isRetried(run))
      )
        continue;
      if (kind !== 'durable' && token === before.token) yield `two attempts of ${path} have the fencing token ${token}`;
      if (options.retry?.maxAttempts === 1 && before.outcome !== 'postponed')
        yield `${path} has one attempt, but started twice`;
      if (excuses('repeat during a fault', !history.isCalm(before.atMs, atMs))) continue;
      if (before.outcome === 'returned') yield `${path} ran again after it had returned`;
      if (token < before.token) yield `the fencing token of ${path} fell from ${before.token} to ${token}`;
      // A prefetched attempt that is handed back has used its number.
      const maySkip = history.application.prefetch > 0 && kind !== 'durable';
      if (before.outcome === 'threw' && (maySkip ? attempt <= before.attempt : attempt !== before.attempt + 1))
        yield `attempt ${attempt} of ${path} followed attempt ${before.attempt}`;
    }
  }
}

/** A plain handler that neither hangs nor is cancelled runs to its end. */
export function* abortsAreJustified(history: History, excuses: Excuses): Iterable<string> {
  for (const { path, behaviour, outcome, atMs, endMs } of history.attempts) {
    const mayBeCancelled = ['cancel', 'schedule', 'shards'].includes(history.jobOf(path).story.kind);
    if (history.taskOf(path).kind !== 'handler' || behaviour === 'hangs' || mayBeCancelled) continue;
    if (excuses('abort during a fault', !history.isCalm(atMs, endMs) || history.isRewound(path))) continue;
    if (outcome === 'aborted') yield `${path} was aborted after ${Math.round(endMs - atMs)} ms without a reason`;
  }
}
