import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { isPlain, type Plain } from '../../runtime/schema/data.js';
import { comparePlain, plainEqual } from '../../runtime/schema/plain-value.js';
import { boundsOfKind, decodeValue, encodeValue } from './values.js';

const text = fc.string({ unit: 'binary' }).map((drawn) => drawn.toWellFormed());
const escaped = fc.tuple(fc.constantFrom('\0', '\0\0', ''), text).map((parts) => parts.join(''));
const number = fc.oneof(fc.integer(), fc.double({ noNaN: true, noDefaultInfinity: true })).map((drawn) => drawn + 0);
const scalar: fc.Arbitrary<Plain> = fc.oneof(
  fc.constant(null),
  fc.boolean(),
  number,
  escaped,
  fc.uint8Array({ maxLength: 6 }),
);
const plain = fc.letrec<{ value: Plain }>((tie) => ({
  value: fc.oneof(
    { maxDepth: 3 },
    scalar,
    fc.array(tie('value'), { maxLength: 4 }),
    fc.dictionary(
      escaped.filter((name) => name !== '__proto__'),
      tie('value'),
      { maxKeys: 4, noNullPrototype: true },
    ),
  ),
})).value;

/** etcd sorts by UTF-8, so exclude strings with surrogate pairs, which UTF-16 sorts differently. */
const ordered = scalar.filter((value) => typeof value !== 'string' || !/[\ud800-\udfff]/.test(value));

describe('values in etcd', () => {
  it('round-trip', async () => {
    await fc.assert(
      fc.property(plain, (value) => {
        const decoded = decodeValue(encodeValue(value));
        expect(isPlain(decoded)).toBe(true);
        expect(plainEqual(decoded, value)).toBe(true);
      }),
      { numRuns: 2000 },
    );
  });

  it('have equal bytes exactly when they are equal', async () => {
    await fc.assert(
      fc.property(plain, plain, (left, right) => {
        expect(encodeValue(left).equals(encodeValue(right))).toBe(plainEqual(left, right));
      }),
      { numRuns: 2000 },
    );
    expect(encodeValue({ b: 1, a: [2] })).toEqual(encodeValue({ a: [2], b: 1 }));
  });

  it('have bytes that sort like the values', async () => {
    await fc.assert(
      fc.property(ordered, ordered, (left, right) => {
        const order = Buffer.compare(encodeValue(left), encodeValue(right));
        expect(Math.sign(order)).toBe(Math.sign(comparePlain(left, right)));
      }),
      { numRuns: 5000 },
    );
    expect(Buffer.compare(encodeValue(new Uint8Array([255])), encodeValue([]))).toBe(-1);
  });

  it('lie within the bounds of their type, and outside those of other types', async () => {
    await fc.assert(
      fc.property(ordered, plain, (one, other) => {
        const bounds = boundsOfKind(one);
        if (bounds === undefined) return;
        const encoded = encodeValue(other);
        const isBetween = Buffer.compare(bounds.above, encoded) < 0 && Buffer.compare(encoded, bounds.below) < 0;
        const isSameKind = typeof one === typeof other && other instanceof Uint8Array === one instanceof Uint8Array;
        expect(isBetween).toBe(isSameKind && other !== null && !Array.isArray(other));
      }),
      { numRuns: 5000 },
    );
  });

  it('can be read by an operator', () => {
    const cases: readonly [Plain, string][] = [
      [null, '-'],
      [true, '1'],
      [1, '=bff0000000000000'],
      [-1, '=400fffffffffffff'],
      ['ready', '>ready'],
      [{ node: 'a', slots: [1, null] }, '{"node":"a","slots":[1,null]}'],
      [[new Uint8Array([1, 2])], String.raw`["\u0000AQI="]`],
    ];
    for (const [value, encoded] of cases) expect(encodeValue(value).toString()).toBe(encoded);
  });

  it('from other programs are returned as bytes, except for valid JSON', () => {
    const foreign = [
      '',
      'hello',
      '10',
      '=1',
      '=fff8000000000000',
      '=7fffffffffffffff',
      '{"a":',
      '{"__proto__":1}',
      '[-0]',
    ];
    for (const written of foreign)
      expect(decodeValue(Buffer.from(written))).toEqual(new Uint8Array(Buffer.from(written)));
    expect(decodeValue(Buffer.from([0x3e, 0xff]))).toEqual(new Uint8Array([0x3e, 0xff]));
    expect(decodeValue(Buffer.from('{ "a": 1 }'))).toEqual({ a: 1 });
  });
});
