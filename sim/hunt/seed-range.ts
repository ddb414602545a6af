import { BadInputError } from '../artifact/bad-input.js';

/** The seeds from `first` to `last`, inclusive. */
export interface SeedRange {
  readonly first: number;
  readonly last: number;
}

const SEEDS_MAX = 10_000_000;
const NUMBER = /^\d{1,16}$/;

/**
 * Parses `A..B`, or `N` for the seeds 1 to N.
 * @throws BadInputError describing the problem and the expected syntax.
 */
export function parseSeedRange(text: string): SeedRange {
  const parts = text.trim().split('..');
  const numbers = parts.map(parseSeed);
  const [first, last] = numbers.length === 1 ? [1, numbers[0]] : numbers;
  if (parts.length > 2 || first === undefined || last === undefined) {
    throw new BadInputError(`seeds ${JSON.stringify(text)}: expected A..B, such as 1..200, or a count such as 200`);
  }
  if (last < first) {
    const hint = parts.length === 1 ? 'the count must be at least 1' : `write ${last}..${first}`;
    throw new BadInputError(`seeds ${JSON.stringify(text)}: the range is empty; ${hint}`);
  }
  if (last - first >= SEEDS_MAX) {
    throw new BadInputError(
      `seeds ${JSON.stringify(text)}: more than ${SEEDS_MAX} seeds; split the hunt into several ranges`,
    );
  }
  return { first, last };
}

export function parseSeed(text: string): number | undefined {
  if (!NUMBER.test(text.trim())) return undefined;
  const seed = Number(text);
  return Number.isSafeInteger(seed) ? seed : undefined;
}

export function countSeeds({ first, last }: SeedRange): number {
  return last - first + 1;
}
