import { inspect } from 'node:util';
import { thrownText } from '../../service/process/user-code.js';
import { stepIdOf } from '../../service/journal/records.js';
import type { CrashPoint, DurableTest, TrialOutcome } from './options.js';
import type { Trial } from './trial.js';

/** A trial that failed. */
export interface TrialFailure {
  /** The option that repeats only this trial. It is empty if the trial had no fault. */
  readonly repeat: { readonly point?: CrashPoint; readonly seed?: number };
  /** Names the trial, for example by its crash point or its seed. */
  readonly title: string;
  readonly problems: readonly string[];
  readonly outcome: TrialOutcome;
}

const FAILURES_SHOWN = 5;
const EFFECTS_SHOWN = 20;

/** Thrown by `checkCrashes`, `searchRaces` and `checkDeploy`. The message reports the first few of `failures`. */
export class DurableTestFailed extends Error {
  override readonly name = 'DurableTestFailed';
  declare readonly failures: readonly TrialFailure[];

  /** @internal */
  constructor(summary: string, failures: readonly TrialFailure[]) {
    // One mistake often fails every later trial in the same way.
    const problems = failures.map((failure) => failure.problems.join());
    const reported = failures.filter((_, at) => problems.indexOf(problems[at]!) === at).slice(0, FAILURES_SHOWN);
    const more =
      failures.length > reported.length ? [`error.failures has ${failures.length - reported.length} more.`] : [];
    super([summary, ...reported.map(formatFailure), ...more].join('\n\n'));
    // Test runners print enumerable fields, which would bury the report.
    Object.defineProperty(this, 'failures', { value: failures });
  }
}

function formatFailure({ repeat, title, problems, outcome }: TrialFailure): string {
  const { state, result, reason, undo, effects } = outcome;
  const detail = state === 'SUCCEEDED' ? `with the result ${shown(result)}` : (reason ?? '');
  const isSaid = problems.some((problem) => state === 'PENDING' && problem.includes(detail));
  const lines = [
    ...problems.flatMap((problem) => problem.trimEnd().split('\n')),
    `Run: ${state}${isSaid ? '' : `, ${detail}`}${undo ? ` (${undo})` : ''}`,
    `Effects: ${inspect(effects, { breakLength: Infinity, compact: true, maxArrayLength: EFFECTS_SHOWN })}`,
    ...Object.entries(repeat).map(([option, value]) => `To repeat only this trial, pass ${option}: ${shown(value)}.`),
  ];
  return [title, ...lines.map((line) => `  ${line}`)].join('\n');
}

export function shown(value: unknown): string {
  return inspect(value, { breakLength: Infinity, depth: 4, maxStringLength: 200 });
}

export function sentence(text: string): string {
  return `${text.charAt(0).toUpperCase()}${text.slice(1)}.`;
}

export function times(count: number): string {
  return count === 1 ? 'once' : `${count} times`;
}

export function countsOf(effects: readonly string[]): Map<string, number> {
  const counts = new Map<string, number>();
  for (const effect of effects) counts.set(effect, (counts.get(effect) ?? 0) + 1);
  return counts;
}

/** Calls one of the test's assertions, and says why it failed. */
export async function problemsOf(name: string, assertion: () => unknown): Promise<string[]> {
  try {
    return (await assertion()) === false ? [`${name} returned false.`] : [];
  } catch (error) {
    return [`${name} threw: ${thrownText(error)}`];
  }
}

/**
 * Returns the problems of a trial by itself: its own `problem` or `warning`, or else a failure of the test's `check`.
 */
export async function problemsOfTrial<Result>(
  { warning, problem = warning, outcome }: Trial<Result>,
  { check }: Pick<DurableTest<never, Result>, 'check'>,
): Promise<string[]> {
  return problem === undefined ? problemsOf('check', () => check?.(outcome)) : [sentence(problem)];
}

/** Throws unless a trial without faults passes. */
export async function requirePassing<Result>(
  tool: string,
  title: string,
  trial: Trial<Result>,
  test: Pick<DurableTest<never, Result>, 'check'>,
): Promise<void> {
  const problems = await problemsOfTrial(trial, test);
  if (problems.length === 0) return;
  const failure = { repeat: {}, title, problems, outcome: trial.outcome };
  throw new DurableTestFailed(`${tool}: the test fails without any fault.`, [failure]);
}

/**
 * Throws if the run has ended before it did anything that a fault could disturb. A pass would then mean nothing. That
 * is so if the run has no step. It is also so if the run failed without a successful step or an effect, unless the test
 * has a `check`, which may expect that failure.
 */
export function requireSteps(tool: string, { records, outcome }: Trial, { check }: { readonly check?: unknown }): void {
  const hasStep = records.some((record) => 'step' in record);
  const hasSuccess = records.some((record) => record.type === 'ended' && record.error === undefined);
  if (hasStep && (hasSuccess || outcome.state !== 'FAILED' || outcome.effects.length > 0 || check !== undefined))
    return;
  const problems = [`The run ${hasStep ? 'fails in' : 'ends before'} its first step. Pass the input that it needs.`];
  throw new DurableTestFailed(`${tool}: there is nothing to test.`, [
    { repeat: {}, title: 'Without a fault:', problems, outcome },
  ]);
}

/** The names of the test's signals that the run has waited for. */
export function awaitedSignals({ records, outcome }: Trial): string[] {
  const waits = new Set(records.flatMap((record) => ('step' in record && record.kind === 'signal' ? record.step : [])));
  return outcome.signals.map(({ name }) => name).filter((name) => waits.has(stepIdOf(name, 1)));
}

/** Throws if a signal of the test is not among the `awaited` ones. A misspelt name would test another path. */
export function requireSignals(tool: string, { outcome }: Trial, awaited: Iterable<string>): void {
  const unknown = new Set(outcome.signals.map(({ name }) => name)).difference(new Set(awaited));
  if (unknown.size === 0) return;
  const problems = [...unknown].map((name) => `The run never waits for the signal "${name}". Correct it, or omit it.`);
  throw new DurableTestFailed(`${tool}: a signal has no effect.`, [
    { repeat: {}, title: 'Without a fault:', problems, outcome },
  ]);
}
