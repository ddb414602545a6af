import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { findLostDigits } from './decimal.js';

describe('a decimal literal', () => {
  it.each([
    '0',
    '-0.0',
    '0.1',
    '1.50',
    '00.5',
    '1e23',
    '-1E-7',
    '5e-324',
    '9007199254740992',
    '+42',
    '.5',
    '7.',
    '0.10000000000000001',
    '1e308',
    '100000000000000000000',
    '123456789012345.6',
    '-1032837134555278.2',
    '0e999',
    '0.1000000000000000055511151231257827021181583404541015625',
  ])('%s is representable', (text) => expect(findLostDigits(text)).toBeUndefined());

  it.each([
    ['9007199254740993', '9007199254740992'],
    ['-1768913364476147350', '-1768913364476147500'],
    ['9223372036854775808', '9223372036854776000'],
    ['1768913364.476147350', '1768913364.4761474'],
    ['12345678901234567.8', '12345678901234568'],
    ['1e400', 'Infinity'],
    ['-1e-400', '0'],
    ['1.23456789e-320', '1.2347e-320'],
  ])('%s is rejected because it would become %s', (text, becomes) => {
    expect(findLostDigits(text)).toBe(
      `${text} would become ${becomes}, the nearest representable number; put it in quotes`,
    );
  });

  it('is representable however a program prints a double', async () => {
    await fc.assert(
      fc.property(
        fc.double({ noDefaultInfinity: true, noNaN: true }),
        fc.integer({ min: 17, max: 100 }),
        (value, digits) => {
          const texts = [String(value), value.toExponential()];
          if (!Number.isInteger(value)) texts.push(value.toPrecision(digits));
          for (const text of texts) expect(findLostDigits(text)).toBeUndefined();
        },
      ),
      { numRuns: 2000 },
    );
  });

  it('that is an integer is representable if its digits round-trip', async () => {
    // JavaScript prints all the digits of an integer below 10^21.
    await fc.assert(
      fc.property(fc.bigInt({ min: -(2n ** 69n), max: 2n ** 69n }), (integer) => {
        const isHeld = BigInt(String(Number(integer))) === integer;
        expect(findLostDigits(String(integer)) === undefined).toBe(isHeld);
      }),
      { numRuns: 2000, examples: [[-6706869097946087000n], [11208489463781177000n]] },
    );
  });
});
