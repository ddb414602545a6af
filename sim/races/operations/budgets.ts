// How many deep trials a test runs (`trials/deep-orders.ts`). Together they cost less than the ordinary trials of the pairs. A
// small test gets a few more, because most of its time goes into starting the servers.
import type { Baseline } from './baseline.js';

/** A pair gets this share of its ordinary holds. The pairs of a small test also share a minimum. */
const PAIR = Object.freeze({ share: 1 / 3, minPerTest: 24 });
/** All triples share `base` trials, plus `perPair` for each pair. There is a place for one triple in every `perPlace` of them. */
const TRIPLES = Object.freeze({ base: 36, perPair: 2, perPlace: 12 });
/** If each trial needs a boot, a check gets at most this many from the budgets of the whole test. */
const WITH_BOOTS_MAX = 6;
/** A check that the user has selected by its name gets this many times its budget. */
const SELECTED_FACTOR = 10;

/** How many triples a test with this many operations checks, before mixed ones are added. */
export function placesForTriples(operations: number): number {
  return Math.floor(trialsForTriples(operations) / TRIPLES.perPlace);
}

function trialsForTriples(operations: number): number {
  return TRIPLES.base + TRIPLES.perPair * pairsOf(operations);
}

function pairsOf(operations: number): number {
  return (operations * (operations + 1)) / 2;
}

export class Budgets {
  private readonly pairs: number;
  private readonly ofTriple: number;

  /**
   * @param triples The triples share their budget equally, after `extraOrders` have been paid from it.
   * @param isSelected Whether the search runs only one check.
   */
  constructor(
    operations: number,
    triples: { readonly chosen: readonly unknown[]; readonly extraOrders: number },
    private readonly hasReplicas: boolean,
    private readonly isSelected: boolean,
    private readonly baseline: Baseline,
  ) {
    this.pairs = pairsOf(operations);
    this.ofTriple = (trialsForTriples(operations) - triples.extraOrders) / Math.max(1, triples.chosen.length);
  }

  /** @param holds How many ordinary holds the pair has, with one choice of replicas. */
  forPair(operations: readonly string[], holds: number): number {
    // With replicas, a pair runs its trials twice: on one replica, and across two.
    const minimum = this.capped(PAIR.minPerTest / this.pairs, operations) / (this.hasReplicas ? 2 : 1);
    return this.scaled(Math.max(PAIR.share * holds, minimum));
  }

  forTriple(operations: readonly string[]): number {
    return this.scaled(this.capped(this.ofTriple, operations));
  }

  private capped(trials: number, operations: readonly string[]): number {
    const { baseline } = this;
    const needsBoots = baseline.files.needingFreshBoots.length > 0 || baseline.requireFreshBoots(operations);
    return Math.min(trials, needsBoots ? WITH_BOOTS_MAX : Infinity);
  }

  private scaled(trials: number): number {
    return this.isSelected ? SELECTED_FACTOR * Math.ceil(trials) : Math.round(trials);
  }
}
