import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import type { Plain } from '../schema/data.js';
import { MessagePackReader } from './message-pack-reader.js';
import { PlainEncoder } from './plain-encoder.js';

const encoder = new PlainEncoder();
const ofLength = (length: number): Plain[] => [
  'x'.repeat(length),
  new Uint8Array(length),
  Array.from({ length }, (_, n) => -n),
  Object.fromEntries(Array.from({ length }, (_, n) => [n, n % 2 === 0 ? {} : n])),
];

it('finds the end of any value, and throws on truncated input', async () => {
  const examples = [0, 15, 16, 31, 32, 255, 256, 65_535, 65_536].flatMap(ofLength).map((one): [unknown] => [one]);
  await fc.assert(
    fc.property<[unknown]>(fc.oneof(fc.jsonValue(), fc.integer()), (value) => {
      const bytes = encoder.encode(value as Plain);
      expect(new MessagePackReader(Buffer.concat([bytes, bytes])).skip()).toHaveLength(bytes.length);
      expect(() => new MessagePackReader(bytes.subarray(0, -1)).skip()).toThrow(RangeError);
    }),
    { examples, numRuns: 500 },
  );
});
