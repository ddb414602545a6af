import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { crc32c, joinedCrc32c } from './crc32c.js';

const ascii = (text: string): Uint8Array => new TextEncoder().encode(text);

describe('CRC-32C', () => {
  test('gives the values of RFC 3720, B.4', () => {
    expect(crc32c(new Uint8Array(32))).toBe(0x8a9136aa);
    expect(crc32c(new Uint8Array(32).fill(0xff))).toBe(0x62a8ab43);
    expect(crc32c(Uint8Array.from({ length: 32 }, (_, i) => i))).toBe(0x46dd794e);
    expect(crc32c(Uint8Array.from({ length: 32 }, (_, i) => 31 - i))).toBe(0x113fdb5c);
    expect(crc32c(ascii('123456789'))).toBe(0xe3069283);
    expect(crc32c(new Uint8Array(0))).toBe(0);
  });

  test('gives the same result for a long range as byte by byte', async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ minLength: 90, maxLength: 300 }), fc.nat(9), fc.nat(9), (buffer, offset, start) => {
        const bytes = buffer.subarray(offset);
        const oneByOne = bytes.subarray(start).reduce((crc, byte) => crc32c(Uint8Array.of(byte), 0, 1, crc), 0);
        expect(crc32c(bytes, start)).toBe(oneByOne);
      }),
    );
  });

  test('of a concatenation can be computed from the CRCs of its parts', async () => {
    const stretch = fc.uint8Array({ maxLength: 70_000, size: 'large' });
    await fc.assert(
      fc.property(stretch, stretch, (first, second) => {
        const whole = Buffer.concat([first, second]);
        expect(joinedCrc32c(crc32c(first), crc32c(second), second.length)).toBe(crc32c(whole));
      }),
    );
  });

  test('continues from a seed at any offset', async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 64 }), fc.nat(64), fc.nat(64), (bytes, first, second) => {
        const start = Math.min(first, second, bytes.length);
        const middle = Math.min(Math.max(first, second), bytes.length);
        const seed = crc32c(bytes, start, middle);
        expect(crc32c(bytes, middle, bytes.length, seed)).toBe(crc32c(bytes.slice(start)));
      }),
      { seed: 1 },
    );
  });
});
