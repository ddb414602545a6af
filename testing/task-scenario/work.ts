import { plainEqual } from '../../protocols/store/index.js';
import { findNotPlain, type Plain } from '../../runtime/schema/data.js';
import type { Random } from '../../runtime/ports.js';
import { t } from '../../runtime/schema/schema.js';
import {
  PERMANENT_FAILURE,
  rootRunIdOf,
  workNameOf,
  type AttemptResult,
  type NamedWork,
  type WorkInput,
} from '../../scheduler/model/index.js';
import type { SimulatedWork, SimulatedWorkOutcome } from '../../sim/scenario.js';
import { OUTSIDE, type OutsideMessage } from './outside.js';

/** Describes a simulated attempt. It is passed to a `WorkBehaviour` function. */
export interface SimulatedAttempt {
  /** The attempt number, starting at 1. */
  readonly attempt: number;
  /** The input of a function task, or null for other kinds of work. */
  readonly input: Plain;
  /** The list element, if the step runs for each element of a list. Otherwise null. */
  readonly element: Plain;
  /** The results of the steps listed in `after`, keyed by step id. */
  readonly before: Readonly<Record<string, Plain>>;
  /**
   * A random number generator that is derived from the seed. A behaviour must not use any other source of randomness.
   */
  readonly random: Random;
  /** Returns true with the given probability, in percent. */
  readonly chance: (percent: number) => boolean;
}

/** The outcome of a simulated attempt. Omitted fields follow the `simulate` block of the task's definition. */
export interface WorkOutcome {
  /**
   * How long the attempt takes, in milliseconds (0 or more). If this exceeds the task's `timeout`, the attempt times
   * out and has no effect.
   */
  readonly durationMs?: number;
  /**
   * Makes the attempt fail. Pass true, or a failure class as used in `retry`: an exit code, an HTTP status or an error
   * name.
   */
  readonly fails?: boolean | number | string;
  /** If true, the attempt performs its side effect, but still fails because the response is lost. */
  readonly losesAnswer?: boolean;
  /**
   * The result of the attempt. The default is null, with two exceptions. If a later step iterates over the result, the
   * default is a list of three elements. If a later step takes its plan from the result, the default is a plan that
   * uses each step template once.
   */
  readonly result?: Plain;
}

/**
 * A fixed outcome for all attempts, or a function that computes one. The function must be synchronous and pure: no
 * state, clock or I/O.
 */
export type WorkBehaviour = WorkOutcome | ((attempt: SimulatedAttempt) => WorkOutcome);

const outcomeType = t.object({
  durationMs: t.optional(t.number),
  fails: t.optional(t.plain),
  losesAnswer: t.optional(t.bool),
  result: t.optional(t.plain),
});

/**
 * Validates an outcome that a user supplied for the named work. Returns an error message, or undefined if the outcome
 * is valid.
 */
export function validateOutcome(name: string, outcome: WorkOutcome): string | undefined {
  const place = `work.${name}`;
  const problem = findNotPlain(outcome, place) ?? outcomeType.check(outcome, place);
  if (problem !== undefined) return `${problem}; expected an object with any of durationMs, fails, losesAnswer, result`;
  return (outcome.durationMs ?? 0) < 0
    ? `${place}.durationMs: must be 0 or more milliseconds, got ${outcome.durationMs}`
    : undefined;
}

/**
 * Returns a function that simulates the executors. An attempt's outcome is the user's behaviour for that work, with the
 * omitted fields taken from the task's `simulate` block. Both maps are keyed by `task`, `task+step` or
 * `task+step+undo`.
 */
export function simulatedExecutor(
  named: ReadonlyMap<string, NamedWork>,
  behaviours: ReadonlyMap<string, WorkBehaviour>,
): (work: SimulatedWork) => SimulatedWorkOutcome {
  return ({ input, random }) => {
    const work = input as unknown as WorkInput;
    const name = nameOf(work, named);
    const behaviour = behaviours.get(name) ?? {};
    const supplied = typeof behaviour === 'function' ? behaviour(attemptOf(work, random)) : behaviour;
    const problem = validateOutcome(name, supplied);
    if (problem !== undefined) throw new TypeError(problem);
    const result = named.get(name)?.sampleResult ?? null;
    return carryOut(work, { ...asDeclared(work, random), result, ...supplied });
  };
}

/**
 * Returns the key under which the `work` option configures this attempt. A dynamically planned step uses the name of
 * its template.
 */
function nameOf({ taskId, executor }: WorkInput, named: ReadonlyMap<string, NamedWork>): string {
  const own = workNameOf(taskId, named);
  if (named.has(own)) return own;
  const isTemplate = ({ name, work }: NamedWork): boolean =>
    rootRunIdOf(name) === rootRunIdOf(own) && plainEqual(work.executor, executor);
  return [...named.values()].find(isTemplate)?.name ?? own;
}

function attemptOf(
  { attempt, executor, element = null, stepsBefore = {} }: WorkInput,
  random: Random,
): SimulatedAttempt {
  return {
    attempt,
    input: executor.kind === 'function' ? executor.input : null,
    element,
    before: Object.fromEntries(Object.entries(stepsBefore).map(([id, { result }]) => [id, result])),
    random,
    chance: (percent) => random.between(0, 9_999) < percent * 100,
  };
}

/** Draws the outcome that the `simulate` block of the task's definition describes. */
function asDeclared({ simulate, attempt }: WorkInput, random: Random): Required<Omit<WorkOutcome, 'result'>> {
  const { minDurationMs, maxDurationMs, exitCode, failFirst } = simulate;
  const fails = exitCode === 0 ? attempt <= failFirst : exitCode;
  return { durationMs: random.between(minDurationMs, maxDurationMs), fails, losesAnswer: false };
}

/**
 * Converts an outcome to the attempt's result, and to the message that tells the outside actor whether the effect
 * happened.
 */
function carryOut(work: WorkInput, outcome: Required<WorkOutcome>): SimulatedWorkOutcome {
  const { executionId, attempt, timeoutMs } = work;
  const { durationMs, fails, losesAnswer } = outcome;
  const ends = (afterMs: number, isWorkDone: boolean, result: AttemptResult): SimulatedWorkOutcome => {
    const hadEffect = isWorkDone && work.simulate.effect;
    const message: OutsideMessage = { type: 'work-ended', executionId, attempt, hadEffect };
    return { durationMs: afterMs, result, effects: [{ to: OUTSIDE, message }] };
  };
  const inDoubt = (error: string): AttemptResult => ({ ok: false, error, mayHaveHappened: true });
  if (durationMs > timeoutMs) return ends(timeoutMs + 1, false, inDoubt(`took longer than ${timeoutMs} ms`));
  if (fails !== false && fails !== 0) return ends(durationMs, false, failure(work, String(fails === true ? 1 : fails)));
  if (losesAnswer) return ends(durationMs, true, inDoubt('no answer: it was lost'));
  return ends(durationMs, true, { ok: true, value: outcome.result });
}

/** Like the real executors, this reports that failed work may have had its effect, unless it threw `PermanentFailure`. */
function failure({ executor }: WorkInput, kind: string): AttemptResult {
  if (executor.kind === 'http' && /^\d{3}$/.test(kind)) {
    return { ok: false, mayHaveHappened: true, error: `answered ${kind}`, classes: [kind, `${kind.charAt(0)}xx`] };
  }
  const isSignal = /^SIG[A-Z\d]+$/.test(kind);
  return {
    ok: false,
    mayHaveHappened: kind !== PERMANENT_FAILURE,
    error: `${isSignal ? 'ended by' : 'failed with'} ${kind}`,
    classes: [kind],
  };
}
