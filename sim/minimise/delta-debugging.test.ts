import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { minimalItems, shortPrefix } from './delta-debugging.js';

type Oracle = (kept: readonly number[]) => boolean;

/** Runs the search with an oracle instead of real runs, and records the subsets it tried. */
function minimise(
  items: readonly number[],
  fails: Oracle,
): { result: readonly number[]; asked: (readonly number[])[] } {
  const asked: (readonly number[])[] = [];
  const search = minimalItems<number, readonly number[], boolean>(items, function* (kept) {
    return yield kept;
  });
  let step = search.next();
  while (step.done !== true) {
    asked.push(step.value);
    step = search.next(fails(step.value));
  }
  return { result: step.value, asked };
}

const range = (length: number): number[] => Array.from({ length }, (_, index) => index);
const without = (items: readonly number[], at: number): readonly number[] => items.filter((_, index) => index !== at);

describe('delta debugging', () => {
  it('finds exactly the required items, in their original order', async () => {
    const cases = fc.nat(80).chain((length) => fc.tuple(fc.constant(length), fc.subarray(range(length))));
    await fc.assert(
      fc.property(cases, ([length, needed]) => {
        const { result } = minimise(range(length), (kept) => needed.every((item) => kept.includes(item)));
        expect(result).toEqual(needed);
      }),
    );
  });

  it('returns a failing, 1-minimal result for any oracle', async () => {
    await fc.assert(
      fc.property(
        fc.integer({ min: 0, max: 14 }),
        fc.integer(),
        fc.integer({ min: 1, max: 6 }),
        (length, salt, one) => {
          const whole = range(length).join();
          // An arbitrary, non-monotone function of the kept items. Only the full list must fail.
          const fails: Oracle = (kept) => kept.join() === whole || hash(`${salt} ${kept.join()}`) % (one + 1) === 0;
          const { result } = minimise(range(length), fails);
          expect(fails(result)).toBe(true);
          expect(result.filter((_, at) => fails(without(result, at)))).toEqual([]);
        },
      ),
      { numRuns: 500 },
    );
  });

  it('needs few tests when only a few items matter', () => {
    const { result, asked } = minimise(range(1000), (kept) => kept.includes(17) && kept.includes(801));
    expect(result).toEqual([17, 801]);
    expect(asked.length).toBeLessThan(80);
  });

  it('needs one test, of the empty list, when no item matters', () => {
    const { result, asked } = minimise(range(1000), () => true);
    expect([result, asked]).toEqual([[], [[]]]);
  });
});

function hash(text: string): number {
  let value = 17;
  for (const char of text) value = (Math.imul(value ^ char.charCodeAt(0), 0x01000193) >>> 0) % 0x7fffffff;
  return value;
}

it('finds the prefix that ends with the cause in a few runs', () => {
  const items = Array.from({ length: 24 }, (_, index) => index);
  const search = shortPrefix<number, number, never>(items, function* (kept) {
    yield kept.length;
    return kept.includes(4);
  });
  expect([...search]).toEqual([12, 6, 3, 4, 5]);
});
