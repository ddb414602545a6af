// The kinds of check that a test with `operations` makes. Each pair of operations runs concurrently (`pay + refund`). An
// operation is interrupted (`pay interrupted`), gets late replies (`pay delayed`), or is sent twice (`pay repeated`).
// `triples.ts` has the checks of three operations.
//
// Throughout, `isAcross` means that the second operation goes to another replica than the first.
import { ERROR_CODES } from '../access/access.js';
import { changesData } from '../access/conflicts.js';
import { firstOf, getOrInsert, itemAt } from '../../../runtime/collections/lists.js';
import type { Baseline } from './baseline.js';
import type { Budgets } from './budgets.js';
import type { Operation } from './definition.js';
import { permutationsOf } from './outcome/check-names.js';
import { effectProblem, raceProblem, type Problem, type Reference } from './outcome/problems.js';
import { ConflictIndex } from './trials/conflict-index.js';
import { deepTrials } from './trials/deep-orders.js';
import {
  holdsOf,
  lateCommitsOf,
  lateRepliesOf,
  lossesOf,
  stepsOf,
  type Plan,
  type Rival,
} from './trials/interruptions.js';
import { hasWritten } from './trials/periodic-jobs.js';
import type { Trial, TrialRun } from './trials/trial.js';

/** A group of trials, and the serial orders with which they are compared. */
export interface Check {
  /** For example `pay + refund`. The check's findings have this name too. */
  readonly name: string;
  readonly operations: readonly string[];
  /** A `brief` check repeats a `pair` check with shorter trials, to compare the Redis keys that expire during an ordinary trial. */
  readonly kind: 'pair' | 'triple' | 'brief' | EffectKind;
  /** The serial orders, as trials. */
  orders(isAcross: boolean): readonly Trial[];
  /** The concurrent or interrupted trials. `serial` has the runs of `orders`. */
  trials(serial: readonly TrialRun[], isAcross: boolean): Trials;
  /** Compares the run of one of `trials` with the serial runs. Returns undefined if its outcome is allowed. */
  problemOf(run: TrialRun, serial: readonly TrialRun[]): Problem | undefined;
}

export interface Trials {
  readonly trials: readonly Trial[];
  /** Counts the deep orders beyond the budget. */
  readonly untried: number;
  /** Returns further trials for what a run has revealed. */
  readonly followUp?: (run: TrialRun) => Trials;
}

/** The checks of a single operation, which must have its effect exactly once. */
export const EFFECT_KINDS = ['interrupted', 'delayed', 'repeated'] as const;
type EffectKind = (typeof EFFECT_KINDS)[number];

const PROBLEM_KINDS = { interrupted: 'half-finished', delayed: 'late-reply', repeated: 'repeated' } as const;

/** Holds each of two operations at its conflicts with the other, while the other runs. */
export function pairCheck(a: string, b: string, baseline: Baseline, budgets: Budgets): Check {
  const orders = permutationsOf([a, b]);
  return {
    name: `${a} + ${b}`,
    operations: [a, b],
    kind: 'pair',
    orders: (isAcross) => orders.map((operations) => ({ operations, isAcross })),
    trials(serial, isAcross) {
      // In each order, the first operation is held. The other one is its *rival*, which runs during the hold.
      const starts = orders.map((operations, index) => {
        const [heldFirst, rivalFirst] = [itemAt(serial, index), itemAt(serial, orders.length - 1 - index)];
        const rival = rivalOf(rivalFirst, heldFirst, 1, baseline);
        const { polls } = baseline.idle;
        const laterSteps = stepsOf(rivalFirst, 1, polls);
        return { operations, steps: stepsOf(heldFirst, 0, polls), laterSteps, rivals: [rival] };
      });
      const held = starts.flatMap(({ operations, steps, rivals }) => {
        const plan = holdsOf(steps, firstOf(rivals), isAcross);
        if (plan.skipsRounds) baseline.longLoops.add(`${a} + ${b}`);
        return plan.interruptions.map((interruption) => ({ operations, isAcross, interruption }));
      });
      // The first trial that shows a race is reported, and one hold is easier to read than two.
      held.sort((x, y) => Number('meeting' in x.interruption) - Number('meeting' in y.interruption));
      // Starting both operations together can also find a race in the servers' memory, which no statement shows.
      const together = { operations: [a, b], isAcross, startsTogether: true };
      const deep = deepTrials(starts, isAcross, budgets.forPair([a, b], held.length));
      return { trials: [...held, together, ...deep.trials], untried: deep.untried };
    },
    problemOf: (run, serial) => problemOfRace(run, serial, baseline),
  };
}

/** Describes the operation that `asFirst` runs first, and that `asLater` runs at `slot`. */
export function rivalOf(asFirst: TrialRun, asLater: TrialRun, slot: number, baseline: Baseline): Rival {
  const name = firstOf(asFirst.trial.operations);
  // The operation's run alone may have been its slowest, because the first run of all had to open the connections.
  const [alone] = baseline.aloneOf(name).runs;
  const spans = [firstOf(asFirst.spans), itemAt(asLater.spans, slot), firstOf(alone.spans)];
  return {
    steps: [stepsOf(asFirst, 0, baseline.idle.polls), stepsOf(asLater, slot, baseline.idle.polls)],
    durationMs: Math.max(...spans.map(({ startMs, endMs }) => endMs - startMs)),
    settleMs: baseline.lab.settleMs(name),
  };
}

/** @param serial The orders of all operations of the run, and those of two if it has three. */
export function problemOfRace(run: TrialRun, serial: readonly TrialRun[], baseline: Baseline): Problem | undefined {
  const { operations } = run.trial;
  const names = [...new Set(operations)];
  const isWhole = ({ trial }: TrialRun): boolean => trial.operations.length === operations.length;
  return raceProblem(baseline, {
    outcome: run,
    serial: serial.filter(isWhole).map(referenceOf),
    shorter: serial.filter((order) => !isWhole(order)).map(referenceOf),
    alone: operations.map((name) => referenceOf(baseline.aloneOf(name).runs[0])),
    observers: names.filter((reader) => names.some((writer) => observes(reader, writer, baseline))),
    // The third operation may have overtaken background work.
    wasThirdLast: run.wasThirdLast === true && !operations.some((name) => baseline.hasBackgroundWork(name)),
    wasAborted: run.accesses.some(({ reply }) => ERROR_CODES.serialization.includes(reply?.errorCode)),
  });
}

/** Whether `reader` has no effect, and reads data that the background work of `writer` writes after its response. */
function observes(reader: string, writer: string, baseline: Baseline): boolean {
  const [read] = baseline.aloneOf(reader).runs;
  const [{ accesses, spans }] = baseline.aloneOf(writer).runs;
  if (!baseline.effects.onlyReads(read.rows)) return false;
  const lateWrites = accesses.filter((access) => access.sent.atUs > firstOf(spans).endMs * 1000 && hasWritten(access));
  const index = new ConflictIndex(lateWrites);
  return read.accesses.some(
    ({ database, touches, sent }) =>
      sent.atUs <= firstOf(read.spans).endMs * 1000 &&
      index.conflictsWith({ database, touches: touches.filter((touch) => !changesData(touch)) }),
  );
}

/**
 * Repeats a pair with trials that end early. Returns undefined unless the pair sets a key that expires during an ordinary
 * trial, such as a rate limit.
 */
export function briefCheck(pair: Check, baseline: Baseline): Check | undefined {
  const { lab } = baseline;
  const shortLifetimesMs = ({ accesses }: TrialRun): number[] =>
    accesses.flatMap(({ expiry }) => expiry?.afterMs ?? []).filter((afterMs) => afterMs <= lab.period.lengthMs);
  if (!pair.operations.some((name) => shortLifetimesMs(baseline.aloneOf(name).runs[0]).length > 0)) return undefined;
  /**
   * Keys with at most this lifetime are left out. If one expired during a serial order, that order would differ from the
   * concurrent runs without any race. No lifetime lies just above the limit, so each key stays on its side throughout a trial.
   */
  const fleetingMs = (serial: readonly TrialRun[]): number => {
    const marginMs = 2 * Math.max(...serial.map(({ startMs, endMs }) => endMs - startMs));
    const lifetimesMs = serial.flatMap(shortLifetimesMs).sort((a, b) => a - b);
    return lifetimesMs.reduce((limitMs, lifetimeMs) => (lifetimeMs <= limitMs + marginMs ? lifetimeMs : limitMs), 0);
  };
  let limitMs = 0;
  // `withLaterReads` recognises a serial order by the identity of its rows.
  const filtered = new WeakMap<TrialRun, TrialRun>();
  const withoutFleeting = (run: TrialRun): TrialRun =>
    getOrInsert(filtered, run, () => ({ ...run, rows: run.rows.filter(({ ttlMs = Infinity }) => ttlMs > limitMs) }));
  const leavesKey = ({ rows }: TrialRun): boolean => rows.some(({ ttlMs = Infinity }) => ttlMs <= lab.period.lengthMs);
  const brief = (trials: readonly Trial[]): Trial[] => trials.map((trial) => ({ ...trial, isBrief: true }));
  return {
    ...pair,
    kind: 'brief',
    orders: (isAcross) => brief(pair.orders(isAcross)),
    trials(serial, isAcross) {
      limitMs = fleetingMs(serial);
      const trials = serial.map(withoutFleeting).some(leavesKey) ? pair.trials(serial, isAcross).trials : [];
      return { trials: brief(trials), untried: 0 };
    },
    problemOf(run, serial) {
      // Other data may differ only because background work was cut short.
      const problem = pair.problemOf(withoutFleeting(run), serial.map(withoutFleeting));
      return problem?.cacheMatches?.length ? problem : undefined;
    },
  };
}

/** Interrupts an operation at each write, or delays each reply to it. In a `repeated` check, the client then sends it again. */
export function effectCheck(operation: Operation, kind: EffectKind, baseline: Baseline, hasReplicas: boolean): Check {
  const isRepeated = kind === 'repeated';
  const { name, atomic = false } = operation;
  // A strict check also compares traces, such as timestamps (see `effectProblem`), and always tries crashes.
  const isStrict = atomic || isRepeated;
  const operations = isRepeated ? [name, name] : [name];
  const interruptionsOf = (alone: TrialRun): Plan['interruptions'] => {
    // A statement later than `healMs` belongs to a periodic job. If it were interrupted, the job could not run again in time.
    const steps = stepsOf(alone, 0, baseline.idle.polls, baseline.lab.healMs);
    const plan = kind === 'delayed' ? lateRepliesOf(steps) : lossesOf(steps, isStrict);
    if (plan.skipsRounds) baseline.longLoops.add(`${name} ${kind}`);
    if (kind !== 'interrupted') return plan.interruptions;
    // Nothing shows whether background work has given up, so only the commits before the response are held.
    return [...plan.interruptions, ...lateCommitsOf(stepsOf(alone, 0, baseline.idle.polls, 0)).interruptions];
  };
  return {
    name: `${name} ${kind}`,
    operations: [name],
    kind,
    orders: () => [{ operations: [name] }],
    trials(serial, isAcross) {
      const trial = { operations, isAcross: isAcross && isRepeated, waitsFully: true };
      // With replicas, this method is called for both values of `isAcross`, and only one call needs the interruptions.
      const interruptions = isAcross === hasReplicas ? interruptionsOf(firstOf(serial)) : [];
      const interrupted = interruptions.map((interruption) => ({ ...trial, interruption }));
      return { trials: [...(isRepeated ? [trial] : []), ...interrupted], untried: 0 };
    },
    problemOf(run, serial) {
      if (run.wasOnlyPaused) return undefined;
      const match = effectProblem(baseline, run, serial.map(referenceOf), isStrict);
      return match && { kind: PROBLEM_KINDS[kind], ...match };
    },
  };
}

function referenceOf({ rows, results, trial: { operations } }: TrialRun): Reference {
  return { rows, results, label: operations.length === 1 ? `${operations[0]} alone` : operations.join(', then ') };
}
