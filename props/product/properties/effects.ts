// Checks what the runs did to the outside world. Each piece of work has one *effect*, which it reports with its path,
// its idempotency key and its fencing token. Each exported function yields a message for each violation.
import { taskOf, type Program } from '../application/application.js';
import { isStorable } from '../application/values.js';
import { expectedOf } from '../application/expected.js';
import type { Effect } from '../application/observations.js';
import { type History } from './history.js';
import { mayRaceAgain } from './races.js';
import type { Excuses } from '../../exemptions.js';
import { itemAt } from '../../required.js';
import { isUndo, isWithin, parsePath, undoOf } from '../application/path.js';
import { groupBy } from '../../../runtime/collections/lists.js';

/** The compensations of the work `path`, or of a child that contains it. */
function compensationsOf(effects: readonly Effect[], path: string): Effect[] {
  const step = parsePath(path).compensates ?? path;
  return effects.filter((effect) => {
    const { compensates } = parsePath(effect.path);
    return compensates !== undefined && isWithin(step, compensates);
  });
}

/** Each piece of work has its effect under one idempotency key, which no other work shares. */
export function* effectsHappenOnce(history: History, excuses: Excuses): Iterable<string> {
  for (const [path, effects] of groupBy(history.effects, (effect) => effect.path)) {
    const isWorkflow = history.taskOf(path).kind === 'workflow';
    const { story, program, via } = history.jobOf(path);
    // A retry repeats what was compensated. The retry of a workflow also repeats the steps that had not succeeded.
    const isCompensated = story.kind === 'repair' && compensationsOf(history.effects, path).length > 0;
    const isRepeated = history.isRetried(path) && (isWorkflow || isCompensated);
    // After a restore, a run may take the other branch of a patch. That step's name, and so its key, ends in ` new`.
    const count = excuses('effect before a restore', history.isRewound(path))
      ? new Set(effects.map(({ key }) => key.replace('%20new', ''))).size
      : effects.length;
    const mayRepeat =
      excuses('effect before a retry', isRepeated) ||
      excuses('harmless effect before a retry', history.isRetried(path) && mayRaceAgain(history, path));
    const allowedRepeats = mayRepeat ? program.repairs : 0;
    if (count > 1 + allowedRepeats)
      yield `${path} had its effect under the keys ${effects.map(({ key }) => key).join(' and ')}`;
    if (via === 'rollback') yield `${path} ran, although its transaction was rolled back`;
  }
  for (const [key, [first, ...later]] of groupBy(history.attempts, (attempt) => attempt.key)) {
    const other = later.find(({ path }) => path !== first.path);
    if (other !== undefined) yield `${first.path} and ${other.path} share the idempotency key ${key}`;
  }
}

/** A run that succeeded has had every effect of its program, and none of them was compensated afterwards. */
export function* successesHaveTheirEffects(history: History, excuses: Excuses): Iterable<string> {
  for (const { path: run, value } of history.succeeded('result')) {
    const job = history.jobOf(run);
    if (value.state !== 'SUCCEEDED' || job.story.kind === 'duplicates') continue;
    // Fencing tokens give the order of an effect and a compensation.
    for (const path of expectedOf(history.application, job, run, true).effects) {
      const tokens = history.effects.filter((effect) => effect.path === path).map(({ token }) => token);
      if (tokens.length === 0) {
        yield `${run} succeeded without the effect of ${path}`;
        continue;
      }
      if (excuses('success after a restore', history.isRewound(run))) continue;
      if (compensationsOf(history.attempts, path).some((undo) => undo.token >= Math.max(...tokens)))
        yield `${run} succeeded, although ${path} was compensated`;
    }
  }
}

/**
 * Whether the function `run` or a child has caught an unstorable result of work without an `undo`, and throws before its
 * next call. Orrery cannot tell that from a rethrow, which keeps the effects. `done` has the paths of all effects.
 */
export function throwsAfterUnstorable({ statements }: Program, run: string, done: ReadonlySet<string>): boolean {
  return statements.some((statement, index) => {
    const path = `${run}/${index}`;
    const body = statement.kind === 'try' ? statement.body : statement;
    if (body.kind !== 'step' && body.kind !== 'call') return false;
    if (body.kind === 'call' && throwsAfterUnstorable(body.child, path, done)) return true;
    const next = statements[index + 1]?.kind;
    if (statement.kind !== 'try' || (next !== 'throw' && next !== 'continue-oversized')) return false;
    const work = body.kind === 'call' ? body.child.work[0] : body.work;
    return work !== undefined && !isStorable(work.result) && body.undo === undefined && done.has(path);
  });
}

/**
 * A run that failed or was cancelled compensates each effect that has a compensation, in reverse order. But one that
 * has failed for an unread or doubtful signal, or after an unstorable result, keeps them all.
 */
export function* failuresAreCompensated(history: History, excuses: Excuses): Iterable<string> {
  const done = new Set(history.effects.map(({ path }) => path));
  for (const [run, [firstResult]] of groupBy(history.succeeded('result'), ({ path }) => path)) {
    const { story, program } = history.jobOf(run);
    const isForced = story.kind === 'cancel' && story.force;
    const isStillBroken = story.kind === 'repair-undo' && history.succeeded('retry', run).length === 0;
    if (!['FAILED', 'CANCELLED'].includes(firstResult.value.state)) continue;
    if (excuses('forced, broken or restored', isForced || isStillBroken || history.isRewound(run))) continue;
    const { detail } = firstResult.value;
    const isKept = detail.includes('the run was not compensated');
    const keepsEffects =
      excuses('error after an unstorable result', isKept && throwsAfterUnstorable(program, run, done)) ||
      /returned without reading a signal|may be about work of/.test(detail);
    // Only the attempts before a retry belong to the run that failed.
    const isBeforeRetry = (atMs: number): boolean => story.kind !== 'repair' || atMs < firstResult.atMs;
    const own = history.attempts.filter((attempt) => attempt.run === run && isBeforeRetry(attempt.atMs));
    for (const { path, hasUndo, token } of own) {
      const hasEffect = history.effects.some((effect) => effect.path === path && effect.token === token);
      if (!hasUndo || !hasEffect) continue;
      const isCompensated = done.has(undoOf(path));
      if (!keepsEffects && !isCompensated) yield `${run} did not succeed, but ${path} was not compensated`;
      // A step that has failed in doubt is compensated immediately, whatever becomes of its run.
      if (keepsEffects && isCompensated && own.findLast((one) => one.path === path)?.outcome === 'returned')
        yield `${run} failed on a suspicion, but ${path} was compensated`;
    }
    // The statements of a durable function are numbered: `j3/2!` and `j3/2.1!` both compensate statement 2. The numbers
    // must not increase. A workflow's steps have names instead, so their order is not checked.
    const compensations = own.filter(({ path }) => isUndo(path));
    const statements = compensations.map(({ path }) => parseInt(parsePath(path).steps.join('/')));
    const undone = [...new Set(statements)].filter(Number.isInteger);
    if (undone.some((statement, index) => index > 0 && statement > itemAt(undone, index - 1)))
      yield `${run} compensated its statements in the order ${undone.join(', ')}`;
  }
}

/** Without faults, no work is repeated at all, and attempts are counted exactly. */
export function* workIsNotRepeated(history: History, excuses: Excuses): Iterable<string> {
  for (const attempts of groupBy(history.attempts, ({ key }) => key).values()) {
    for (const [index, { path, run, task, attempt, token, atMs }] of attempts.entries()) {
      const previous = attempts[index - 1];
      const { options, kind } = taskOf(history.application, { task });
      if (previous === undefined) continue;
      if (excuses('repeat after a retry or restore', history.isRewound(path) || history.isRetried(run))) continue;
      if (kind !== 'durable' && token === previous.token)
        yield `two attempts of ${path} have the fencing token ${token}`;
      if (options.retry?.maxAttempts === 1 && previous.outcome !== 'postponed')
        yield `${path} has one attempt, but started twice`;
      if (excuses('repeat during a fault', !history.isCalm(previous.atMs, atMs))) continue;
      if (previous.outcome === 'returned') yield `${path} ran again after it had returned`;
      if (token < previous.token) yield `the fencing token of ${path} fell from ${previous.token} to ${token}`;
      // After an attempt that threw, the next has the next number. With prefetching it may skip numbers, because an
      // attempt that a worker hands back has used one.
      const maySkip = history.application.prefetch > 0 && kind !== 'durable';
      const isInSequence = maySkip ? attempt > previous.attempt : attempt === previous.attempt + 1;
      if (previous.outcome === 'threw' && !isInSequence)
        yield `attempt ${attempt} of ${path} followed attempt ${previous.attempt}`;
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
