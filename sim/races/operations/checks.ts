// The kinds of check that a test with `operations` makes. Each pair of operations runs concurrently (`pay + refund`). An
// operation is interrupted (`pay interrupted`), gets late replies (`pay delayed`), or is sent twice (`pay repeated`).
//
// Throughout, `isAcross` means that the second operation goes to another replica than the first.
import { ERROR_CODES } from '../access/access.js';
import { changesData } from '../access/conflicts.js';
import { firstOf, getOrInsert, itemAt, lastOf } from '../../../runtime/collections/lists.js';
import type { Baseline } from './baseline.js';
import type { Operation } from './definition.js';
import { effectProblem, raceProblem, type Problem, type Reference } from './outcome/problems.js';
import { ConflictIndex } from './trials/conflict-index.js';
import {
  holdsOf,
  lateCommitsOf,
  lateRepliesOf,
  lossesOf,
  stepsOf,
  type Plan,
  type Rival,
} from './trials/interruptions.js';
import type { Lab } from './trials/lab.js';
import { hasWritten } from './trials/periodic-jobs.js';
import type { Trial, TrialRun } from './trials/trial.js';

/** A group of trials, and the serial orders with which they are compared. */
export interface Check {
  /** For example `pay + refund`. The check's findings have this name too. */
  readonly name: string;
  readonly operations: readonly string[];
  /** A `brief` check repeats a `pair` check with shorter trials, to compare the Redis keys that expire during an ordinary trial. */
  readonly kind: 'pair' | 'brief' | EffectKind;
  /** The serial orders, as trials. */
  orders(isAcross: boolean): readonly Trial[];
  /** The concurrent or interrupted trials. `serial` has the runs of `orders`. */
  trials(serial: readonly TrialRun[], isAcross: boolean): readonly Trial[];
  /** Compares the run of one of `trials` with the serial runs. Returns undefined if its outcome is allowed. */
  problemOf(run: TrialRun, serial: readonly TrialRun[]): Problem | undefined;
}

/** The checks of a single operation, which must have its effect exactly once. */
export const EFFECT_KINDS = ['interrupted', 'delayed', 'repeated'] as const;
type EffectKind = (typeof EFFECT_KINDS)[number];

const PROBLEM_KINDS = { interrupted: 'half-finished', delayed: 'late-reply', repeated: 'repeated' } as const;
/** A slower disk would mostly test the timeouts of locks. */
const DISK_DELAY_MS_MAX = 100;

/** Holds each of two operations at its conflicts with the other, while the other runs. */
export function pairCheck(a: string, b: string, baseline: Baseline, lab: Lab): Check {
  const { idle } = baseline;
  const orders = [[a, b]];
  if (a !== b) orders.push([b, a]);
  const rivalOf = (name: string, asFirst: TrialRun, asSecond: TrialRun): Rival => {
    // The operation's run alone may have been its slowest, because the first run of all had to open the connections.
    const [alone] = baseline.aloneOf(name).runs;
    const spans = [firstOf(asFirst.spans), itemAt(asSecond.spans, 1), firstOf(alone.spans)];
    return {
      steps: [stepsOf(asFirst, 0, idle.polls), stepsOf(asSecond, 1, idle.polls)],
      durationMs: Math.max(...spans.map(({ startMs, endMs }) => endMs - startMs)),
      settleMs: lab.settleMs(name),
    };
  };
  return {
    name: `${a} + ${b}`,
    operations: [a, b],
    kind: 'pair',
    orders: (isAcross) => orders.map((operations) => ({ operations, isAcross })),
    trials(serial, isAcross) {
      // In each order, the first operation is held. The other one is its *rival*, which runs during the hold.
      const held = orders.flatMap((operations, index) => {
        const heldFirst = itemAt(serial, index);
        const rivalFirst = itemAt(serial, orders.length - 1 - index);
        const rival = rivalOf(lastOf(operations), rivalFirst, heldFirst);
        const plan = holdsOf(stepsOf(heldFirst, 0, idle.polls), rival, isAcross);
        if (plan.skipsRounds) baseline.longLoops.add(`${a} + ${b}`);
        return plan.interruptions.map((interruption) => ({ operations, isAcross, interruption }));
      });
      // The first trial that shows a race is reported, and one hold is easier to read than two.
      held.sort((x, y) => Number('meeting' in x.interruption) - Number('meeting' in y.interruption));
      // Starting both operations together can also find a race in the servers' memory, which no statement shows.
      const together = { operations: [a, b], isAcross, startsTogether: true };
      if (isAcross || !baseline.files.areCompared) return [...held, together];
      // A call on a file cannot be held. It overlaps with the other operation's calls if it lasts longer than that operation.
      const durationsMs = serial.flatMap(({ spans }) => spans.map(({ startMs, endMs }) => endMs - startMs));
      return [
        ...held,
        together,
        { ...together, diskDelayMs: Math.min(DISK_DELAY_MS_MAX, 2 * Math.max(...durationsMs)) },
      ];
    },
    problemOf: (run, serial) =>
      raceProblem(baseline, {
        outcome: run,
        serial: serial.map(referenceOf),
        alone: run.trial.operations.map((name) => referenceOf(baseline.aloneOf(name).runs[0])),
        observers: [...(observes(a, b, baseline) ? [a] : []), ...(observes(b, a, baseline) ? [b] : [])],
        wasAborted: run.accesses.some(({ reply }) => ERROR_CODES.serialization.includes(reply?.errorCode)),
      }),
  };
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
export function briefCheck(pair: Check, baseline: Baseline, lab: Lab): Check | undefined {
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
      return serial.map(withoutFleeting).some(leavesKey) ? brief(pair.trials(serial, isAcross)) : [];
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
      return [...(isRepeated ? [trial] : []), ...interruptions.map((interruption) => ({ ...trial, interruption }))];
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
