// Lists the checks of a test in the order in which they run: each pair, the pairs again with shorter trials, some triples, and
// then single operations.
import type { Baseline } from './baseline.js';
import { Budgets } from './budgets.js';
import { briefCheck, effectCheck, pairCheck, type Check } from './checks.js';
import type { Operation } from './definition.js';
import { isTriple, operationsIn, spellingsOf } from './outcome/check-names.js';
import { chooseTriples, tripleCheck } from './triples.js';

interface PlanOptions {
  readonly hasFaults: boolean;
  readonly hasReplicas: boolean;
  /** See `Selection.only`. A triple that it names is checked even if the budget would leave it out. */
  readonly only: string | undefined;
}

interface Plan {
  readonly checks: readonly Check[];
  readonly conflictingTriples: number;
  readonly untriedTriples: readonly string[];
}

/** A large test leaves out thousands of triples. */
const UNTRIED_TRIPLES_MAX = 100;

export function planChecks(
  operations: readonly Operation[],
  baseline: Baseline,
  { hasFaults, hasReplicas, only = '' }: PlanOptions,
): Plan {
  const names = operations.map(({ name }) => name);
  const choice = chooseTriples(names, baseline);
  const { conflicting } = choice;
  const budgets = new Budgets(names.length, choice, hasReplicas, operationsIn(only).length > 1, baseline);
  const pairs = names.flatMap((a, index) => names.slice(index).map((b) => pairCheck(a, b, baseline, budgets)));
  const selected = new Set(spellingsOf(only));
  const triples = isTriple(only) ? conflicting.filter((triple) => selected.has(triple.join(' + '))) : choice.chosen;
  const checks = [
    ...pairs,
    ...pairs.flatMap((pair) => briefCheck(pair, baseline) ?? []),
    ...triples.map((triple) => tripleCheck(triple, baseline, budgets)),
    ...operations.flatMap((operation) => [
      ...(hasFaults || operation.atomic ? [effectCheck(operation, 'interrupted', baseline, hasReplicas)] : []),
      ...(operation.idempotent ? [effectCheck(operation, 'repeated', baseline, hasReplicas)] : []),
    ]),
    // These come last, because they can make all later trials on fresh boots longer.
    ...(hasFaults ? operations.map((operation) => effectCheck(operation, 'delayed', baseline, hasReplicas)) : []),
  ];
  const planned = new Set(triples);
  const untried = conflicting.filter((triple) => !planned.has(triple)).slice(0, UNTRIED_TRIPLES_MAX);
  return {
    checks,
    conflictingTriples: conflicting.length,
    untriedTriples: untried.map((triple) => triple.join(' + ')),
  };
}
