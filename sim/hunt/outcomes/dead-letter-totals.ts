import { isMistake } from '../../../runtime/actor/dead-letter.js';
import type { DeadLetterCount } from '../../run.js';
import { WORKLOAD_ADDRESS } from '../../world/outside-work.js';

/** The maximum number of distinct kinds of undeliverable messages that a hunt counts. */
const KINDS_MAX = 64;

/**
 * Keeps the undeliverable messages (dead letters) that suggest a bug. Messages that are undeliverable because of a
 * restart or a late reply are normal.
 */
export function mistakenLetters(counts: readonly DeadLetterCount[] | undefined): readonly DeadLetterCount[] {
  return (counts ?? []).filter(({ reason, from, detail, type }) => {
    if (reason === 'unknown-peer' || reason === 'too-large') return true;
    // An unhandled message from the workload is always a mistake in the scenario.
    return (reason === 'unhandled' && from === WORKLOAD_ADDRESS) || isMistake({ reason, detail }, type);
  });
}

/** The undeliverable messages of one kind, summed over the runs of a hunt. */
export interface DeadLetterTotal extends DeadLetterCount {
  readonly seeds: number;
  /** The seed that `step` and `atMs` refer to. */
  readonly firstSeed: number;
}

export class DeadLetterTotals {
  private readonly totals = new Map<string, DeadLetterTotal>();

  add(seed: number, counts: readonly DeadLetterCount[]): void {
    const met = new Set<string>();
    for (const letter of counts) {
      const key = `${letter.reason} ${letter.to} ${letter.type}`;
      const known = this.totals.get(key);
      if (known === undefined && this.totals.size >= KINDS_MAX) continue;
      const total = known ?? { ...letter, firstSeed: seed, count: 0, seeds: 0 };
      const seeds = total.seeds + (met.has(key) ? 0 : 1);
      this.totals.set(key, { ...total, count: total.count + letter.count, seeds });
      met.add(key);
    }
  }

  /** The most frequent first. */
  all(): readonly DeadLetterTotal[] {
    return [...this.totals.values()].sort((a, b) => b.count - a.count || (a.to < b.to ? -1 : 1));
  }
}
