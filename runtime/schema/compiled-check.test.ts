import * as fc from 'fast-check';
import { afterEach, expect, it, vi } from 'vitest';
import { t, USES_BEFORE_COMPILING, type Type } from './schema.js';

const ODD_NAME = '"]; throw 1; //\u2028`${0}\\';

function declared(): Type<unknown> {
  const inner = t.variants({ one: { count: t.int }, other: {} });
  return t.object({ [ODD_NAME]: t.string, inner, flag: t.optional(t.bool) });
}

function muchUsed(): Type<unknown> {
  const type = declared();
  for (let n = 0; n < USES_BEFORE_COMPILING; n++) type.check({ [ODD_NAME]: '', inner: { kind: 'one', count: n } }, '');
  return type;
}

const mostly = (right: fc.Arbitrary<unknown>): fc.Arbitrary<unknown> =>
  fc.oneof({ arbitrary: right, weight: 5 }, fc.anything({ maxDepth: 1 }));
const some = (fields: Record<string, fc.Arbitrary<unknown>>): fc.Arbitrary<unknown> =>
  mostly(fc.oneof(fc.record(fields), fc.record({ ...fields, more: fc.constant(1) }, { requiredKeys: [] })));

afterEach(() => void vi.unstubAllGlobals());

it('gives the same results after compilation', async () => {
  const made = vi.fn(Function);
  vi.stubGlobal('Function', made);
  const type = muchUsed();
  vi.unstubAllGlobals();
  expect(made).toHaveReturnedTimes(2);
  const inner = some({ kind: fc.constantFrom('one', 'other'), count: mostly(fc.integer()) });
  await fc.assert(
    fc.property(some({ [ODD_NAME]: mostly(fc.string()), inner, flag: mostly(fc.boolean()) }), (value) => {
      expect(type.check(value, 'it')).toBe(declared().check(value, 'it'));
    }),
    { numRuns: 2_000 },
  );
});

it('keeps working if code generation is disabled', () => {
  vi.stubGlobal('Function', undefined);
  const type = muchUsed();
  vi.unstubAllGlobals();
  expect(type.check({ [ODD_NAME]: '' }, 'it')).toBe('it.inner: missing');
});
