// Shares the planned seeds of a block among its trials. The orders with one interruption come first. The best of them are
// *fixed*: they have the same seeds in every block. The others *rotate*, which means that each block takes the next few. *Extra*
// trials, such as those with two interruptions, rotate too, together with the spares. They have a reserve at the end, and get
// every second seed that is left over. The other leftover seeds stay random.
import { itemAt } from '../../../runtime/collections/lists.js';
import { TIER } from './candidate.js';
import type { Trial } from './trials.js';

/** The share of the seeds that goes to rotating trials, if not all trials fit. */
const ROTATING_SHARE = 0.25;
/** The reserve for extra trials. It is larger after the first block, because a fixed trial only varies the timing there. */
const EXTRA_SHARE = Object.freeze({ firstBlock: 0.25, laterBlocks: 0.5 });
const EXTRAS_PER_SPARE = 4;

type Counts = Readonly<Record<'fixed' | 'rotating' | 'random' | 'extras', number>>;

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
  const mixed = [
    ...extras.flatMap((extra, n) => ((n + 1) % EXTRAS_PER_SPARE === 0 ? [extra, ...spares.splice(0, 1)] : [extra])),
    ...spares,
  ];
  const countsWith = (extraShare: number): Counts => {
    const room = seedCount - Math.min(extras.length, Math.floor(extraShare * seedCount));
    if (counted.length > room) {
      // The promising trials are those whose rank is still within the third tier.
      const promising = counted.filter(({ rank }) => rank < TIER.third + 1);
      const fixed = Math.min(room - ROTATING_SHARE * seedCount, promising.length);
      return { fixed, rotating: room - fixed, random: 0, extras: seedCount - room };
    }
    const random = Math.ceil((room - counted.length) / 2);
    return {
      fixed: counted.length,
      rotating: 0,
      random,
      extras: Math.min(mixed.length, seedCount - counted.length - random),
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
  const ownExtras = shareOf(mixed, 'extras').flatMap((one, n) => (n < own.random ? [undefined, one] : [one]));
  return [...counted.slice(0, own.fixed), ...rotating, ...ownExtras];
}
