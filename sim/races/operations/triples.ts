// The checks of three concurrent operations, such as `pay + pay + refund`. A test has too many triples to try them all, so they
// share a budget of trials. The choice depends only on how each operation runs alone, so every shard makes the same one.
import { firstOf, itemAt, uniqueBy } from '../../../runtime/collections/lists.js';
import type { Baseline } from './baseline.js';
import { problemOfRace, rivalOf, type Check } from './checks.js';
import { permutationsOf, triplesOf } from './outcome/check-names.js';
import { cachedReadsOf } from './trials/cached-reads.js';
import { best, deepTrials } from './trials/deep-orders.js';
import { conflictingSteps, stepsOf, type Step } from './trials/interruptions.js';

/** The triples that conflict, most promising first. */
export function conflictingTriples(names: readonly string[], baseline: Baseline): readonly (readonly string[])[] {
  // A periodic job can run between any two operations, which gives more outcomes than the serial orders show.
  const usable = names.filter((name) => baseline.idle.polls.size === 0 || !baseline.hasBackgroundWork(name));
  const all = usable.map((name) => stepsOf(baseline.aloneOf(name).runs[0], 0, baseline.idle.polls));
  const shapeOf = ({ accesses, place }: Step): string => accesses[0]?.shape ?? place.subject;
  const shapes = all.map((steps) => new Set(steps.map(shapeOf)));
  const isRoutine = (step: Step): boolean => shapes.every((own) => own.has(shapeOf(step)));
  // A conflict counts for less if it is only between the statements that every operation sends, such as those of a session.
  const weights = all.map((steps) =>
    all.map((others) => {
      const conflicting = [...conflictingSteps(steps, others), ...conflictingSteps(others, steps)];
      return conflicting.length === 0 ? 0 : conflicting.every(isRoutine) ? 1 : 4;
    }),
  );
  const ranked = triplesOf([...usable.keys()]).flatMap(([a, b, c]) => {
    const edges = [weights[a]![b]!, weights[a]![c]!, weights[b]![c]!];
    if (edges.filter((weight) => weight > 0).length < 2) return [];
    // Three of a kind have a single serial order, so they cost least.
    const rank = -edges.reduce<number>((sum, weight) => sum + weight, Number(a === c));
    return { operations: [a, b, c].map((index) => itemAt(usable, index)), rank };
  });
  return best(ranked, Infinity, ({ operations }) => operations).map(({ operations }) => operations);
}

/** @param budget Returns how many trials the check may run with one choice of replicas. */
export function tripleCheck(operations: readonly string[], baseline: Baseline, budget: () => number): Check {
  const { polls } = baseline.idle;
  const orders = permutationsOf(operations);
  // The orders of two are allowed if the third operation is refused.
  const shorter = uniqueBy(
    orders.map((order) => order.slice(0, 2)),
    (order) => JSON.stringify(order),
  );
  return {
    name: operations.join(' + '),
    operations,
    kind: 'triple',
    orders: (isAcross) => [...orders, ...shorter].map((order) => ({ operations: order, isAcross })),
    trials(serial, isAcross) {
      const runs = serial.slice(0, orders.length);
      const starts = runs.map((run) => {
        const order = run.trial.operations;
        const rivals = [1, 2].map((slot) => {
          const asFirst = runs.filter(({ trial }) => firstOf(trial.operations) === order[slot]);
          return rivalOf(firstOf(asFirst), run, slot, baseline);
        });
        const cached = cachedReadsOf(baseline.aloneOf(firstOf(order)).runs, polls);
        return { operations: order, steps: stepsOf(run, 0, polls), cached, rivals };
      });
      return deepTrials(starts, isAcross, budget());
    },
    problemOf: (run, serial) => problemOfRace(run, serial, baseline),
  };
}
