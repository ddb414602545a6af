import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { RecordCodec } from './record-codec.js';
import { inPartsOf, payloadInPieces } from './snapshot-payload.js';

it("matches the codec's output, and does not copy large byte arrays in fields or lists", () => {
  const [field, item] = [new Uint8Array(70_000).fill(1), new Uint8Array(8_000).fill(2)];
  const value = { index: 3, field, pages: [item, Uint8Array.of(3), 'text'] };
  const codec = new RecordCodec();
  const pieces = payloadInPieces(codec, 'store', value);
  expect(Buffer.concat(pieces).equals(codec.encodePlain(['store', value]))).toBe(true);
  expect(pieces.includes(field) && pieces.includes(item)).toBe(true);
});

it('regroups pieces of any length into equal parts', async () => {
  await fc.assert(
    fc.property(fc.array(fc.uint8Array()), fc.integer({ min: 1, max: 12 }), (pieces, partBytes) => {
      const parts = [...inPartsOf(partBytes, pieces)].map((part) => Buffer.concat(part));
      expect(Buffer.concat(parts)).toEqual(Buffer.concat(pieces));
      expect(parts.slice(0, -1).filter(({ length }) => length !== partBytes)).toEqual([]);
    }),
  );
});
