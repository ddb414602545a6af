import * as fc from 'fast-check';

const AWKWARD_KEYS = Object.freeze(['$set', '$map', '$array', 'items', 'constructor', 'toJSON', 'length', '', '0']);

/** A field name, often one that an encoding could mistake for its own. It is a name in plain data unless `isAny`. */
export function anyKey(isAny: boolean): fc.Arbitrary<string> {
  const plain = fc.string({ unit: 'grapheme', maxLength: 3 });
  return fc.oneof(plain, fc.constantFrom(...AWKWARD_KEYS), ...(isAny ? [fc.constantFrom('__proto__', '\ud800')] : []));
}

function objectsOf(key: fc.Arbitrary<string>, value: fc.Arbitrary<unknown>): fc.Arbitrary<object> {
  return fc.array(fc.tuple(key, value), { maxLength: 3 }).map((entries) => Object.fromEntries(entries));
}

const plainLeaf = fc.oneof(
  fc.integer(),
  fc.string({ unit: 'grapheme' }),
  fc.boolean(),
  fc.constantFrom(null, 0.5, 'Object', 'Int32Array'),
  fc.uint8Array(),
);

/** Plain data with awkward keys. */
export const plainValue: fc.Arbitrary<unknown> = fc.letrec((self) => ({
  value: fc.oneof(
    { maxDepth: 3 },
    plainLeaf,
    fc.array(self('value'), { maxLength: 3 }),
    objectsOf(anyKey(false), self('value')),
  ),
})).value;

/** Any tree that a `stateMachine` can store. */
export const anyValue: fc.Arbitrary<unknown> = fc.letrec((self) => ({
  value: fc.oneof(
    { maxDepth: 3 },
    fc.oneof(
      plainLeaf,
      fc.constantFrom(undefined, NaN, -0, Infinity, 'half \ud83d'),
      fc.bigInt(),
      fc.date({ noInvalidDate: true }),
      fc.float32Array(),
      fc.int32Array(),
    ),
    fc.array(self('value'), { maxLength: 3 }),
    objectsOf(anyKey(true), self('value')),
    fc.array(fc.tuple(self('value'), self('value')), { maxLength: 2 }).map((entries) => new Map(entries)),
    fc.array(self('value'), { maxLength: 2 }).map((items) => new Set(items)),
  ),
})).value;
