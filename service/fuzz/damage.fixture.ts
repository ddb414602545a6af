import * as fc from 'fast-check';

/** Strings that code often mishandles. */
export const oddText: fc.Arbitrary<string> = fc.oneof(
  fc.string({ unit: 'binary' }),
  fc.string(),
  fc.constantFrom(
    '',
    '__proto__',
    'constructor',
    '..',
    'a/b',
    'a=s+b',
    '%',
    '\0',
    '\ud800',
    '-1',
    '1e400',
    '9007199254740991',
    '1,',
  ),
  fc
    .tuple(fc.constantFrom('a', '9', '€', '* '), fc.constantFrom(65, 301, 5_000))
    .map(([piece, times]) => piece.repeat(times)),
);

const oddNumber = fc.oneof(
  fc.maxSafeInteger(),
  fc.constantFrom(0, -1, 0.5, 2 ** 31, 2 ** 53 - 1, 1 - 2 ** 53, 8.64e15 + 1, 1e308),
);
const deepList = fc
  .constantFrom(17, 65, 500)
  .map((depth): unknown => JSON.parse('['.repeat(depth) + ']'.repeat(depth)));
const oddValue: fc.Arbitrary<unknown> = fc.oneof(oddText, oddNumber, deepList, fc.jsonValue({ maxDepth: 2 }));

/**
 * A valid document with one part replaced, removed or added. Such input exercises far more code than a random document.
 */
export function damagedValue(valid: unknown): fc.Arbitrary<unknown> {
  if (typeof valid === 'number') return fc.oneof(oddNumber, oddValue);
  if (typeof valid !== 'object' || valid === null) return fc.oneof(oddText, oddValue);
  const entries = Object.entries(valid);
  const rebuilt = (parts: readonly (readonly [string, unknown])[]): unknown =>
    Array.isArray(valid) ? parts.map(([, value]) => value) : Object.fromEntries(parts);
  const within = entries.map(([name, value], place) => ({
    weight: 3 * JSON.stringify(value).split(',').length,
    arbitrary: damagedValue(value).map((damaged) => rebuilt(entries.with(place, [name, damaged]))),
  }));
  const removed = fc.nat(entries.length).map((place) => rebuilt(entries.toSpliced(place, 1)));
  const added = fc.tuple(oddText, oddValue).map((entry) => rebuilt([...entries, entry]));
  return fc.oneof(oddValue, removed, added, ...within);
}

/** Valid bytes with pieces overwritten, removed or repeated, or just noise. */
export function damagedBytes(valid: fc.Arbitrary<Uint8Array>): fc.Arbitrary<Uint8Array> {
  const edit = fc.record({
    at: fc.nat(),
    removed: fc.constantFrom(0, 1, 4, Infinity),
    put: fc.uint8Array({ minLength: 1, maxLength: 8 }),
    times: fc.constantFrom(0, 1, 1, 1, 3_000, 300_000),
  });
  const edited = fc.tuple(valid, fc.array(edit, { minLength: 1, maxLength: 3 })).map(([whole, edits]) =>
    edits.reduce((bytes, { at, removed, put, times }) => {
      const place = at % (bytes.length + 1);
      return Buffer.concat([
        bytes.subarray(0, place),
        Buffer.alloc(put.length * times, put),
        bytes.subarray(place + removed),
      ]);
    }, whole),
  );
  return fc.oneof({ weight: 5, arbitrary: edited }, fc.uint8Array({ maxLength: 2_000, size: 'max' }));
}
