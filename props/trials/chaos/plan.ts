import type { Random } from '../../../runtime/ports.js';
import { randomStream } from '../../../runtime/random.js';
import { itemAt } from '../../required.js';
import type { FaultKind } from './options.js';

export interface DrawnFault {
  readonly kind: FaultKind;
  /**
   * Selects the target node, counting from the current leader. 0 is the leader, and 1 is the next node in the list. The
   * count wraps around at the end of the list.
   */
  readonly rank: number;
  /** A number from 0 to 999 that selects the form and severity of the fault. */
  readonly variant: number;
}

/**
 * One stage of a chaos test. After a quiet period, one or two faults are injected into different nodes at the same
 * time, and later undone together.
 */
export interface Episode {
  readonly quietMs: number;
  readonly faults: readonly DrawnFault[];
  readonly forMs: number;
}

/**
 * Generates an endless sequence of fault episodes from a seed. Fault kinds are sampled without replacement, so even a
 * short test includes every kind.
 */
export function* drawEpisodes(seed: number, kinds: readonly FaultKind[], nodeCount: number): Generator<Episode, never> {
  const random = randomStream(`chaos/${seed}`);
  for (;;) {
    const deck = [...new Set(kinds)];
    while (deck.length > 0) {
      // Half of the episodes hit the leader, and a third have a second fault on another node.
      const rank = random.between(0, 1) === 0 ? 0 : random.between(1, nodeCount - 1);
      const faults = [deal(random, deck, rank)];
      if (deck.length > 0 && random.between(0, 2) === 0) {
        faults.push(deal(random, deck, (rank + random.between(1, nodeCount - 1)) % nodeCount));
      }
      // The duration varies, so some faults outlast the election timeout and the leases, and others do not.
      yield { quietMs: random.between(500, 3000), faults, forMs: random.between(500, 10_000) };
    }
  }
}

function deal(random: Random, deck: FaultKind[], rank: number): DrawnFault {
  const kind = itemAt(deck.splice(random.between(0, deck.length - 1), 1), 0);
  return { kind, rank, variant: random.between(0, 999) };
}
