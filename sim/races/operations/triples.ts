// The checks of three concurrent operations, such as `pay + pay + refund`. A test has too many triples to try them all, so they
// share a budget of trials. The choice depends only on how each operation runs alone, so every shard makes the same one.
import { firstOf, itemAt, uniqueBy } from '../../../runtime/collections/lists.js';
import type { Baseline } from './baseline.js';
import type { Budgets } from './budgets.js';
import { problemOfRace, rivalOf, type Check } from './checks.js';
import { permutationsOf, triplesOf } from './outcome/check-names.js';
import { best, deepTrials } from './trials/deep-orders.js';
import { conflictingSteps, stepsOf, type Step } from './trials/interruptions.js';

/** The triples that conflict, most promising first. */
export function conflictingTriples(names: readonly string[], baseline: Baseline): readonly (readonly string[])[] {
  const usable = names.filter((name) => !waitsForPoller(name, baseline));
  const all = usable.map((name) => stepsOf(baseline.aloneOf(name).runs[0], 0, baseline.idle.polls));
  const shapeOf = ({ accesses, place }: Step): string => accesses[0]?.shape ?? place.subject;
  const shapes = all.map((steps) => new Set(steps.map(shapeOf)));
  const isRoutine = (step: Step): boolean => shapes.every((own) => own.has(shapeOf(step)));
  // A conflict counts for less if it is only between the statements that every operation sends, such as those of a session.
  const weights = all.map((steps) =>
    all.map((others) => {
      const conflicting = [...conflictingSteps(steps, others, true), ...conflictingSteps(others, steps, true)];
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

/** All three go to one replica. Otherwise a serial order would also change which replica's memory each of them sees. */
export function tripleCheck(operations: readonly string[], baseline: Baseline, budgets: Budgets): Check {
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
    orders: () => [...orders, ...shorter].map((order) => ({ operations: order })),
    trials(serial, isAcross) {
      // Only the serial orders may have shown that an operation leaves work for a poller, as a second approval does.
      if (isAcross || operations.some((name) => waitsForPoller(name, baseline))) return { trials: [], untried: 0 };
      const runs = serial.slice(0, orders.length);
      const starts = runs.map((run) => {
        const order = run.trial.operations;
        const rivals = [1, 2].map((slot) => {
          const asFirst = runs.filter(({ trial }) => firstOf(trial.operations) === order[slot]);
          return rivalOf(firstOf(asFirst), run, slot, baseline);
        });
        const cached = baseline.cachedReads.get(firstOf(order)) ?? [];
        const { polls } = baseline.idle;
        const asSecond = runs.filter(({ trial }) => trial.operations[1] === firstOf(order));
        const laterSteps = stepsOf(firstOf(asSecond), 1, polls);
        return { operations: order, steps: stepsOf(run, 0, polls), laterSteps, cached, rivals };
      });
      return deepTrials(starts, false, budgets.forTriple(operations));
    },
    problemOf: (run, serial) => problemOfRace(run, serial, baseline),
  };
}

/** A poller can run between any two requests, which gives more outcomes than the serial orders of a triple show. */
function waitsForPoller(name: string, baseline: Baseline): boolean {
  return baseline.idle.polls.size > 0 && baseline.hasBackgroundWork(name);
}
