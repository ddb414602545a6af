// What the runs did to the outside world. The path of a compensation is the path of its step, followed by `!`.
import { rootOf } from '../application/application.js';
import { expectedOf } from '../application/expected.js';
import type { Effect } from '../application/observations.js';
import { groupBy, isWithin, type History } from './history.js';

function compensationsOf(effects: readonly Effect[], path: string): Effect[] {
  return effects.filter(
    (effect) => effect.path.endsWith('!') && isWithin(path.replace('!', ''), effect.path.slice(0, -1)),
  );
}

export function* effectsHappenOnce(history: History): Iterable<string> {
  for (const [path, effects] of groupBy(history.effects, (effect) => effect.path)) {
    const isWorkflow = history.taskOf(path).kind === 'workflow';
    const isRetried = history.calls('retry', rootOf(path)).length > 0;
    // A retry repeats what was compensated. The retry of a workflow also repeats the steps that had not succeeded.
    const isRepeated =
      isRetried &&
      (isWorkflow ||
        (history.jobOf(path).story.kind === 'repair' && compensationsOf(history.effects, path).length > 0));
    // After a restore, a run may take the other branch of a patch.
    const count = history.isRewound(path)
      ? new Set(effects.map(({ key }) => key.replace('%20new', ''))).size
      : effects.length;
    if (count > 1 + (isRepeated ? history.jobOf(path).program.repairs : 0))
      yield `${path} had its effect under the keys ${effects.map(({ key }) => key).join(' and ')}`;
    if (history.jobOf(path).via === 'rollback') yield `${path} ran, although its transaction was rolled back`;
  }
  for (const [key, attempts] of groupBy(history.attempts, (attempt) => attempt.key)) {
    const other = attempts.find(({ path }) => path !== attempts[0]!.path);
    if (other !== undefined) yield `${attempts[0]!.path} and ${other.path} share the idempotency key ${key}`;
  }
}

export function* successesHaveTheirEffects(history: History): Iterable<string> {
  for (const { path: run, value } of history.told('result')) {
    const job = history.jobOf(run);
    if (value.state !== 'SUCCEEDED' || job.story.kind === 'duplicates') continue;
    for (const path of expectedOf(history.application, job, run, true).effects) {
      const token = Math.max(...history.effects.flatMap((effect) => (effect.path === path ? effect.token : [])));
      if (token === -Infinity) yield `${run} succeeded without the effect of ${path}`;
      else if (compensationsOf(history.attempts, path).some((undo) => undo.token >= token) && !history.isRewound(run))
        yield `${run} succeeded, although ${path} was compensated`;
    }
  }
}

export function* failuresAreCompensated(history: History): Iterable<string> {
  const done = new Set(history.effects.map(({ path }) => path));
  for (const [run, results] of groupBy(history.told('result'), ({ path }) => path)) {
    const { story } = history.jobOf(run);
    const isForced = story.kind === 'cancel' && story.force;
    const isStillBroken = story.kind === 'repair-undo' && history.told('retry', run).length === 0;
    if (
      !['FAILED', 'CANCELLED'].includes(results[0]!.value.state) ||
      isForced ||
      isStillBroken ||
      history.isRewound(run)
    )
      continue;
    const retryMs = story.kind === 'repair' ? results[0]!.atMs : Infinity;
    const own = history.attempts.filter((attempt) => attempt.run === run && attempt.atMs < retryMs);
    for (const { path, hasUndo, token } of own) {
      const hasEffect = history.effects.some((effect) => effect.path === path && effect.token === token);
      if (hasUndo && hasEffect && !done.has(`${path}!`))
        yield `${run} did not succeed, but ${path} was not compensated`;
    }
    // The statements of a durable function are numbered. A step that lost a race has no compensation.
    const undone = [
      ...new Set(own.filter(({ path }) => path.endsWith('!')).map(({ path }) => parseInt(path.slice(run.length + 1)))),
    ];
    if (undone.some((statement, index) => statement > undone[index - 1]!))
      yield `${run} compensated its statements in the order ${undone.join(', ')}`;
  }
}

/** Without faults, no work is repeated at all, and attempts are counted exactly. */
export function* workIsNotRepeated(history: History): Iterable<string> {
  for (const attempts of groupBy(history.attempts, ({ key }) => key).values()) {
    for (const [index, { path, run, task, attempt, token, atMs }] of attempts.entries()) {
      const before = attempts[index - 1];
      const { options, kind } = history.application.tasks.find(({ name }) => name === task)!;
      if (before === undefined || history.isRewound(path) || history.calls('retry', rootOf(run)).length > 0) continue;
      if (kind !== 'durable' && token === before.token) yield `two attempts of ${path} have the fencing token ${token}`;
      if (options.retry?.maxAttempts === 1 && before.outcome !== 'postponed')
        yield `${path} has one attempt, but started twice`;
      if (!history.isCalm(before.atMs, atMs)) continue;
      if (before.outcome === 'returned') yield `${path} ran again after it had returned`;
      if (token < before.token) yield `the fencing token of ${path} fell from ${before.token} to ${token}`;
      // A prefetched attempt that is handed back has used its number.
      const maySkip = history.application.prefetch > 0 && kind !== 'durable';
      if (before.outcome === 'threw' && (maySkip ? attempt <= before.attempt : attempt !== before.attempt + 1))
        yield `attempt ${attempt} of ${path} followed attempt ${before.attempt}`;
    }
  }
}
