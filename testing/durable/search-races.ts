import type { Random } from '../../runtime/ports.js';
import { randomStream } from '../../runtime/random.js';
import { pickOne } from '../../sim/faults/draws.js';
import { describeRecord } from './describe-write.js';
import { requireTest, type DefineDurable, type DurableTest, type TrialOutcome } from './options.js';
import {
  awaitedSignals,
  DurableTestFailed,
  problemsOfTrial,
  requirePassing,
  requireSignals,
  requireSteps,
  shown,
} from './report.js';
import { runTrial, type Trial } from './trial.js';

/** The options of `searchRaces`. */
export interface RaceTest<Input, Result> extends DurableTest<Input, Result> {
  readonly define: DefineDurable<Input, Result>;
  /** What must be true whoever wins a race. The trial fails if it throws or returns false. */
  readonly check: (outcome: TrialOutcome<NoInfer<Result>>) => unknown;
  /** How many seeds to try, starting at 1. Default 100. */
  readonly seeds?: number;
  /** Tries only this seed. A failure's report names its seed. */
  readonly seed?: number;
}

/** What `searchRaces` has tried. */
export interface RaceReport<Result> {
  readonly trials: number;
  /** One outcome for each combination of state, result and effects that occurred. */
  readonly outcomes: readonly TrialOutcome<Result>[];
}

/**
 * The time of each signal, followed by the time of the cancellation if the test has one. Times are milliseconds after
 * the submission. Infinity means that the run is not cancelled.
 */
type Times = readonly number[];

/**
 * A *move* changes the time of a signal or of the cancellation. It can reveal new deadlines, so a seed makes several
 * moves in a row.
 */
const MOVES_PER_SEED = 3;
/** How far from the chosen instant a move lands. Half of the moves hit it exactly. */
const OFFSETS_MS = [0, 0, -1, 1];
/** Each seed picks one of these as the longest time that a write, or an attempt's start, takes. */
const DELAYS_MAX_MS = [0, 1, 5];
const TIMELINE_LINES = 40;

/**
 * Searches for a timing that breaks a durable function. Each seed moves the test's signals and its cancellation onto
 * the instants at which timeouts expire and steps end, or a millisecond beside them. It also varies how long journal
 * writes take. It runs in memory, on a virtual clock.
 *
 * @throws DurableTestFailed with the first seed for which `check` fails, or the run pauses or never ends.
 * @throws TypeError if an option is invalid.
 * @example
 * ```ts
 * await searchRaces({
 *   define: (scheduler, effect) => defineOrder(scheduler, fakePayments(effect)),
 *   input: { id: 'a' },
 *   signals: [{ name: 'review', payload: { approved: true } }],
 *   cancelAtMs: 1_000,
 *   check: ({ effects }) => !(effects.includes('shipped') && effects.includes('refunded')),
 * });
 * ```
 */
export async function searchRaces<Input, Result>(test: RaceTest<Input, Result>): Promise<RaceReport<Result>> {
  requireTest('searchRaces', test, ['define', 'check'], ['seeds', 'seed']);
  const { signals = [], cancelAtMs, seeds = 100 } = test;
  const given: Times = [...signals.map(({ atMs = 0 }) => atMs), ...(cancelAtMs === undefined ? [] : [cancelAtMs])];
  const first = await runTrial(test.define, test);
  await requirePassing('searchRaces', 'With the times of the test:', first, test);
  if (first.outcome.state !== 'CANCELLED') requireSteps('searchRaces', first, test);
  const outcomes = new Map<string, TrialOutcome<Result>>();
  const awaited = new Set(awaitedSignals(first));
  let trials = 0;
  for (let seed = test.seed ?? 1; seed <= (test.seed ?? seeds); seed++) {
    const random = randomStream(`races ${seed}`);
    // An early cancellation would hide the rest of the function, so half of the seeds start without it.
    let times: Times = given.map((ms, index) => (index === signals.length && seed % 2 === 0 ? Infinity : ms));
    for (let moves = 0; moves <= (given.length === 0 ? 0 : MOVES_PER_SEED); moves++) {
      const trial = await trialAt(test, seed, times);
      trials++;
      if ((await problemsOfTrial(trial, test)).length > 0) throw await failureOf(test, seed, times, given);
      for (const name of awaitedSignals(trial)) awaited.add(name);
      const { state, result, effects } = trial.outcome;
      outcomes.set(shown([state, result]) + JSON.stringify(effects), trial.outcome);
      if (given.length > 0) times = moved(times, trial, random);
    }
  }
  if (test.seed === undefined) requireSignals('searchRaces', first, awaited);
  return { trials, outcomes: [...outcomes.values()] };
}

function trialAt<Input, Result>(test: RaceTest<Input, Result>, seed: number, times: Times): Promise<Trial<Result>> {
  const { cancelAtMs: _cancelAtMs, signals = [], ...rest } = test;
  const cancelAtMs = times[signals.length] ?? Infinity;
  // Each trial of a seed gets the same delays, so an instant of one trial is still there in the next.
  const delays = randomStream(`delays ${seed}`);
  const maxMs = pickOne(delays, DELAYS_MAX_MS);
  return runTrial(
    test.define,
    {
      ...rest,
      signals: signals.map((signal, index) => ({ ...signal, atMs: times[index]! })),
      ...(cancelAtMs < Infinity && { cancelAtMs }),
    },
    { seed, delayMs: () => delays.between(0, maxMs) },
  );
}

/**
 * Picks an instant of the trial: a deadline, a write or the time of an event. Moves one event (a signal or the
 * cancellation) there, and each other event with a chance of one in four.
 */
function moved(times: Times, { records, startMs }: Trial, random: Random): Times {
  const deadlines = records.flatMap((record) => ('untilMs' in record ? record.untilMs - startMs : []));
  const writes = records.flatMap((record) => ('atMs' in record ? record.atMs - startMs : []));
  const groups = [deadlines, writes, [0, ...times.filter(Number.isFinite)]].filter((group) => group.length > 0);
  const instantMs = pickOne(random, pickOne(random, groups));
  const chosen = random.between(0, times.length - 1);
  return times.map((ms, index) =>
    index === chosen || random.between(0, 3) === 0 ? Math.max(0, instantMs + pickOne(random, OFFSETS_MS)) : ms,
  );
}

/**
 * Builds the error for a failing seed. It first simplifies the timing: each signal goes back to its given time, and the
 * cancellation is removed, if the trial still fails then.
 */
async function failureOf<Input, Result>(
  test: RaceTest<Input, Result>,
  seed: number,
  failing: Times,
  given: Times,
): Promise<DurableTestFailed> {
  let times = failing;
  for (const [index, ms] of given.entries()) {
    const simpler = times.with(index, index === (test.signals?.length ?? 0) ? Infinity : ms);
    if ((await problemsOfTrial(await trialAt(test, seed, simpler), test)).length > 0) times = simpler;
  }
  const trial = await trialAt(test, seed, times);
  const problems = await problemsOfTrial(trial, test);
  if (problems.length === 0) problems.push('The failure did not repeat, so the test depends on more than its seed.');
  const title = [`Seed ${seed}:`, ...timelineOf(trial, times)].join('\n');
  return new DurableTestFailed('searchRaces: found a timing that fails.', [
    { repeat: { seed }, title, problems, outcome: trial.outcome },
  ]);
}

function timelineOf({ outcome, records, startMs }: Trial, times: Times): string[] {
  const sent = times.map((ms, index) => {
    const signal = outcome.signals[index];
    if (signal === undefined) return { ms, text: 'the test cancels the run' };
    return {
      ms,
      text: `the test sends signal "${signal.name}"${signal.isDelivered ? '' : ', which is not delivered'}`,
    };
  });
  const written = records.flatMap((record) => {
    if (!('atMs' in record)) return [];
    const isTimeout = record.type === 'ended' && record.kind === 'signal' && record.value === undefined;
    const note = 'error' in record ? `: ${record.error.message}` : isTimeout ? ': timed out' : '';
    return { ms: record.atMs - startMs, text: `${record.writer.taskId} records ${describeRecord(record)}${note}` };
  });
  const events = [...sent, ...written].filter(({ ms }) => ms < Infinity).sort((a, b) => a.ms - b.ms);
  const width = String(events.at(-1)?.ms).length;
  const lines = events.map(({ ms, text }) => `  ${String(ms).padStart(width)} ms  ${text}`);
  const omitted = lines.length - TIMELINE_LINES;
  return omitted > 0 ? [`  (${omitted} earlier events)`, ...lines.slice(omitted)] : lines;
}
