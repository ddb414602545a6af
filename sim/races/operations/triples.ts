// The checks of three concurrent operations, such as `pay + pay + refund`. A test has too many triples to try them all, so they
// share a budget of trials. The choice depends only on how each operation runs alone, so every shard makes the same one.
import { firstOf, itemAt, uniqueBy } from '../../../runtime/collections/lists.js';
import { plainEqual } from '../../../runtime/schema/plain-value.js';
import { isWrite } from '../access/conflicts.js';
import type { Baseline } from './baseline.js';
import { placesForTriples, type Budgets } from './budgets.js';
import { problemOfRace, rivalOf, type Check, type Trials } from './checks.js';
import { permutationsOf, triplesOf } from './outcome/check-names.js';
import { best, deepTrials, type Start } from './trials/deep-orders.js';
import { conflictingSteps, stepsOf, type Step } from './trials/interruptions.js';
import { retryTrials } from './trials/retry-orders.js';
import type { Trial, TrialRun } from './trials/trial.js';

type Triple = readonly string[];

interface Candidate {
  readonly operations: Triple;
  /** Lower for more conflicts. */
  readonly rank: number;
  /** Higher if its different operations may compete for one limit, as three users who redeem a coupon do. */
  readonly rivalry: number;
}

/**
 * Chooses the triples with the most conflicts. Three of a kind would take all places, so each operation also gets into one mixed
 * triple, if partners are left for it.
 * @returns `conflicting` has the most promising first. `extraOrders` is how many serial orders the mixed triples have added.
 */
export function chooseTriples(
  names: readonly string[],
  baseline: Baseline,
): { readonly conflicting: readonly Triple[]; readonly chosen: readonly Triple[]; readonly extraOrders: number } {
  const candidates = candidatesOf(names, baseline);
  const conflicting = candidates.map(({ operations }) => operations);
  const top = conflicting.slice(0, placesForTriples(names.length));
  const required = new Set(top.filter((triple) => !isMixed(triple)));
  const taken = new Set<string>();
  for (const { operations } of candidates.toSorted((a, b) => a.rank - b.rank || b.rivalry - a.rivalry)) {
    if (!isMixed(operations) || operations.some((name) => taken.has(name))) continue;
    required.add(operations);
    for (const name of operations) taken.add(name);
  }
  const kept = new Set([...new Set([...required, ...top])].slice(0, Math.max(top.length, required.size)));
  const chosen = conflicting.filter((triple) => kept.has(triple));
  // A check also reruns each of its operations alone.
  const countOrders = (triples: readonly Triple[]): number =>
    triples.reduce((sum, triple) => sum + serialOrdersOf(triple).length + new Set(triple).size, 0);
  return { conflicting, chosen, extraOrders: Math.max(0, countOrders(chosen) - countOrders(top)) };
}

function isMixed(triple: Triple): boolean {
  return new Set(triple).size > 1;
}

/** The triples that conflict, by rank. */
function candidatesOf(names: readonly string[], baseline: Baseline): readonly Candidate[] {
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
  const writes = all.map(
    (steps) => new Set(steps.filter((step) => step.accesses.some(isWrite) && !isRoutine(step)).map(shapeOf)),
  );
  const ranked = triplesOf([...usable.keys()]).flatMap(([a, b, c]) => {
    const edges = [weights[a]![b]!, weights[a]![c]!, weights[b]![c]!];
    if (edges.filter((weight) => weight > 0).length < 2) return [];
    // Three of a kind have a single serial order, so they cost least.
    const rank = -edges.reduce<number>((sum, weight) => sum + weight, Number(a === c));
    const writers = [...new Set([a, b, c])].filter((index) => weights[index]![index]! > 0);
    const shareWrite = [...writes[a]!].some((shape) => writes[b]!.has(shape) && writes[c]!.has(shape));
    const rivalry = writers.length + Number(writers.length === 3 && shareWrite);
    return { operations: [a, b, c].map((index) => itemAt(usable, index)), rank, rivalry };
  });
  return best(ranked, Infinity, ({ operations }) => operations);
}

/** The orders of all three, and then those of two, which are allowed if the third operation is refused. */
function serialOrdersOf(triple: Triple): readonly (readonly string[])[] {
  const orders = permutationsOf(triple);
  return uniqueBy([...orders, ...orders.map((order) => order.slice(0, 2))], (order) => JSON.stringify(order));
}

/** All three go to one replica. Otherwise a serial order would also change which replica's memory each of them sees. */
export function tripleCheck(operations: readonly string[], baseline: Baseline, budgets: Budgets): Check {
  return {
    name: operations.join(' + '),
    operations,
    kind: 'triple',
    orders: () => serialOrdersOf(operations).map((order) => ({ operations: order })),
    trials(serial, isAcross) {
      // Only the serial orders may have shown that an operation leaves work for a poller, as a second approval does.
      if (isAcross || operations.some((name) => waitsForPoller(name, baseline))) return { trials: [], untried: 0 };
      const runs = serial.slice(0, permutationsOf(operations).length);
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
      const budget = budgets.forTriple(operations);
      return { ...deepTrials(starts, false, budget), followUp: retriesOf(starts, budget, baseline) };
    },
    problemOf: (run, serial) => problemOfRace(run, serial, baseline),
  };
}

/** The orders that hit a retry have a budget of their own, because only a request that reacts to a lost conflict has any. */
function retriesOf(starts: readonly Start[], budget: number, { idle }: Baseline): (run: TrialRun) => Trials {
  const known = new Set<string>();
  const keyOf = ({ operations, interruption: hold }: Trial): string =>
    JSON.stringify([operations, hold?.place, hold?.kind === 'hold' && hold.deep]);
  return (run) => {
    const start = starts.find(({ operations }) => plainEqual(operations, run.trial.operations));
    const all = start === undefined ? [] : uniqueBy(retryTrials(run, start, idle.polls), keyOf);
    const fresh = all.filter((trial) => !known.has(keyOf(trial)));
    const trials = fresh.slice(0, Math.max(0, budget - known.size));
    for (const trial of fresh) known.add(keyOf(trial));
    return { trials, untried: fresh.length - trials.length };
  };
}

/** A poller can run between any two requests, which gives more outcomes than the serial orders of a triple show. */
function waitsForPoller(name: string, baseline: Baseline): boolean {
  return baseline.idle.polls.size > 0 && baseline.hasBackgroundWork(name);
}
