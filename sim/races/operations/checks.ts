// The kinds of check that a test with `operations` makes: each pair of operations runs concurrently (`pay + refund`), and an
// operation is interrupted (`pay interrupted`) or sent twice (`pay repeated`). `isAcross` sends the second one to another replica.
import { firstOf, itemAt, lastOf } from '../../../runtime/collections/lists.js';
import type { Baseline } from './baseline.js';
import type { Operation } from './definition.js';
import { effectProblem, raceProblem, type Problem, type Reference } from './outcome/problems.js';
import { lossesOf, holdsOf, stepsOf, type Rival } from './trials/interruptions.js';
import type { Lab } from './trials/lab.js';
import type { Trial, TrialRun } from './trials/trial.js';

/** A group of trials, and the serial orders with which they are compared. */
export interface Check {
  /** Also the name of its findings. */
  readonly name: string;
  readonly operations: readonly string[];
  /** Whether a half-finished write fails the test. */
  readonly isAtomic: boolean;
  orders(isAcross: boolean): readonly Trial[];
  /** @param serial The runs of `orders`. */
  trials(serial: readonly TrialRun[], isAcross: boolean): readonly Trial[];
  problemOf(run: TrialRun, serial: readonly TrialRun[]): Problem | undefined;
}

/** Holds each of two operations at its conflicts with the other, while the other runs. */
export function pairCheck(a: string, b: string, baseline: Baseline, lab: Lab): Check {
  const { idle, comparison } = baseline;
  const orders = [[a, b]];
  if (a !== b) orders.push([b, a]);
  const rivalOf = (name: string, asFirst: TrialRun, asSecond: TrialRun): Rival => {
    // Its run alone counts too, because the first run of all had to open its connections.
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
    isAtomic: false,
    orders: (isAcross) => orders.map((operations) => ({ operations, isAcross })),
    trials(serial, isAcross) {
      // In each order, the first operation is held. The other one is its *rival*, which runs during the hold.
      const held = orders.flatMap((operations, index) => {
        const heldFirst = itemAt(serial, index);
        const rivalFirst = itemAt(serial, orders.length - 1 - index);
        const rival = rivalOf(lastOf(operations), rivalFirst, heldFirst);
        const holds = holdsOf(stepsOf(heldFirst, 0, idle.polls), rival, isAcross);
        return holds.map((interruption) => ({ operations, isAcross, interruption }));
      });
      // The first trial that shows a race is reported, and one hold is easier to read than two.
      held.sort((x, y) => Number('meeting' in x.interruption) - Number('meeting' in y.interruption));
      // This one also reaches races on the servers' memory, which no statement shows.
      return [...held, { operations: [a, b], isAcross, startsTogether: true }];
    },
    problemOf(run, serial) {
      const alone = run.trial.operations.map((name) => referenceOf(baseline.aloneOf(name).runs[0]));
      return raceProblem(comparison, run, serial.map(referenceOf), alone);
    },
  };
}

/** Interrupts an operation at each write. In a `repeated` check, the client then sends it again. */
export function effectCheck(
  operation: Operation,
  kind: 'interrupted' | 'repeated',
  { idle, comparison }: Baseline,
  hasReplicas: boolean,
): Check {
  const isRepeated = kind === 'repeated';
  const { name, atomic = false } = operation;
  const operations = isRepeated ? [name, name] : [name];
  return {
    name: `${name} ${kind}`,
    operations: [name],
    isAtomic: atomic,
    orders: () => [{ operations: [name] }],
    trials(serial, isAcross) {
      const trial = { operations, isAcross: isAcross && isRepeated, waitsFully: true };
      // The losses are tried only once: across replicas if there are any.
      const triesLosses = isAcross === hasReplicas;
      const losses = triesLosses ? lossesOf(stepsOf(firstOf(serial), 0, idle.polls), atomic || isRepeated) : [];
      return [...(isRepeated ? [trial] : []), ...losses.map((interruption) => ({ ...trial, interruption }))];
    },
    problemOf: (run, serial) => effectProblem(comparison, run, serial.map(referenceOf)),
  };
}

function referenceOf({ rows, results, uncompared, trial: { operations } }: TrialRun): Reference {
  return {
    rows,
    results,
    uncompared,
    label: operations.length === 1 ? `${operations[0]} alone` : operations.join(', then '),
  };
}
