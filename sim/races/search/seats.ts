// Shares the planned seeds of a block among its trials. The orders with one interruption come first. The best of them are
// *fixed*: they have the same seeds in every block. The others *rotate*, which means that each block takes the next few. *Extra*
// trials, such as those with two interruptions, rotate too. They have a reserve at the end, and get the seeds that are left over.
import { itemAt } from '../../../runtime/collections/lists.js';
import { TIER } from './candidate.js';
import type { Trial } from './trials.js';

/** The share of the seeds that goes to rotating trials, if not all trials fit. */
const ROTATING_SHARE = 0.25;
/** The reserve for extra trials. It is larger after the first block, because a fixed trial only varies the timing there. */
const EXTRA_SHARE = Object.freeze({ firstBlock: 0.25, laterBlocks: 0.5 });

type Counts = Readonly<Record<'fixed' | 'rotating' | 'spares' | 'extras', number>>;

/**
 * Returns the trial of each seed. Undefined leaves a seed random.
 * @param trials Best first, as are `extras`.
 */
export function assignSeeds<T extends Trial>(
  trials: readonly T[],
  extras: readonly T[],
  seedCount: number,
  blockIndex: number,
): readonly (T | undefined)[] {
  const counted = trials.filter(({ isSpare }) => isSpare !== true);
  const spares = trials.filter(({ isSpare }) => isSpare === true);
  const countsWith = (extraShare: number): Counts => {
    const room = seedCount - Math.min(extras.length, Math.floor(extraShare * seedCount));
    if (counted.length > room) {
      // The promising trials are those whose rank is still within the third tier.
      const promising = counted.filter(({ rank }) => rank < TIER.third + 1);
      const fixed = Math.min(room - ROTATING_SHARE * seedCount, promising.length);
      return { fixed, rotating: room - fixed, spares: 0, extras: seedCount - room };
    }
    const left = seedCount - counted.length;
    const spareCount = Math.min(spares.length, Math.floor(left / 2), room - counted.length);
    return {
      fixed: counted.length,
      rotating: 0,
      spares: spareCount,
      extras: Math.min(extras.length, left - spareCount),
    };
  };
  const [first, later] = [countsWith(EXTRA_SHARE.firstBlock), countsWith(EXTRA_SHARE.laterBlocks)];
  const own = blockIndex === 0 ? first : later;
  /** Continues where the previous block stopped, and wraps around. The first block took `firstCount` items. */
  const shareOf = (list: readonly T[], kind: keyof Counts, firstCount = first[kind]): T[] => {
    const start = blockIndex === 0 ? 0 : firstCount + (Math.abs(blockIndex) - 1) * later[kind];
    return Array.from({ length: own[kind] }, (_, n) => itemAt(list, (start + n) % list.length));
  };
  const rotating = shareOf(counted.slice(own.fixed), 'rotating', first.fixed + first.rotating - own.fixed);
  const ownExtras = shareOf(extras, 'extras');
  // Every second seed that is left over goes to a spare.
  const alternating = shareOf(spares, 'spares').flatMap((spare) => [ownExtras.shift(), spare]);
  return [...counted.slice(0, own.fixed), ...rotating, ...alternating, ...ownExtras];
}
