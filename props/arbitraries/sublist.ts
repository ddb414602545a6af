import * as fc from 'fast-check';

/**
 * Generates order-preserving sublists of a list. Shrinking removes halves first, then smaller and smaller chunks, so it
 * is fast when only a few entries of a long list matter.
 */
class SublistArbitrary<T> extends fc.Arbitrary<readonly T[]> {
  constructor(private readonly items: readonly T[]) {
    super();
  }

  generate(random: fc.Random): fc.Value<readonly T[]> {
    return new fc.Value(
      this.items.filter(() => random.nextInt(0, 1) === 1),
      undefined,
    );
  }

  /** Any sublist can be shrunk, even one that this arbitrary did not generate. */
  canShrinkWithoutContext(value: unknown): value is readonly T[] {
    return Array.isArray(value) && value.every((item) => this.items.includes(item as T));
  }

  shrink(value: readonly T[]): IteratorObject<fc.Value<readonly T[]>> {
    return smallerLists(value).map((list) => new fc.Value(list, undefined));
  }
}

function* smallerLists<T>(list: readonly T[]): Generator<readonly T[]> {
  for (let size = list.length; size >= 1; size = size > 1 ? Math.ceil(size / 2) : 0) {
    for (let from = 0; from < list.length; from += size) {
      yield [...list.slice(0, from), ...list.slice(from + size)];
    }
  }
}

export function sublists<T>(items: readonly T[]): fc.Arbitrary<readonly T[]> {
  return new SublistArbitrary(items);
}
