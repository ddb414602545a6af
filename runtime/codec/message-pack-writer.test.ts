import * as fc from 'fast-check';
import { Packr } from 'msgpackr';
import { expect, it } from 'vitest';
import type { Plain } from '../schema/data.js';
import { MessagePackWriter, NotWritable } from './message-pack-writer.js';

const packr = new Packr({ useRecords: false, useToJSON: false });

/**
 * Compares the output with msgpackr's. Logs and network messages have used msgpackr's format since the first release.
 */
function expectAsEver(writer: MessagePackWriter, value: Plain): void {
  const [written, wanted] = [writer.encode(value), packr.pack(value)];
  // `toEqual` is slow even on equal arrays, so call it only to show a difference.
  if (Buffer.compare(written, wanted) !== 0) expect(Uint8Array.from(written)).toEqual(Uint8Array.from(wanted));
}

it('writes the same bytes as msgpackr for any plain data', async () => {
  const writer = new MessagePackWriter();
  const { value } = fc.letrec<{ value: Plain }>((tie) => ({
    value: fc.oneof(
      { maxDepth: 5 },
      fc.oneof(fc.string({ unit: 'grapheme' }), fc.string({ maxLength: 700 })),
      fc.oneof(fc.integer(), fc.maxSafeInteger(), fc.double({ noNaN: true, noDefaultInfinity: true })),
      fc.oneof(fc.constantFrom(null, true, false), fc.uint8Array({ maxLength: 300 })),
      fc.array(tie('value'), { maxLength: 20 }),
      fc.dictionary(fc.string({ unit: 'grapheme' }), tie('value')),
    ),
  }));
  await fc.assert(
    fc.property(value, (one) => expectAsEver(writer, one)),
    { numRuns: 1000 },
  );
});

it('writes the same bytes as msgpackr around each length boundary', () => {
  const writer = new MessagePackWriter();
  for (const edge of [0x10, 0x20, 0x80, 0x100, 512, 0x8000, 0x10000, 0x80000000, 0x100000000]) {
    for (const near of [edge - 1, edge, edge + 1]) {
      for (const number of [near, -near]) expectAsEver(writer, number);
      if (near > 0x10001) continue;
      expectAsEver(writer, 'x'.repeat(near));
      expectAsEver(writer, 'é'.repeat(near));
      for (const last of ['é', '😀']) expectAsEver(writer, `${'x'.repeat(near - 2)}${last}`);
      expectAsEver(writer, new Uint8Array(near).fill(7));
      expectAsEver(writer, new Array<null>(near).fill(null));
    }
  }
});

it('does not overwrite earlier results, and wastes little buffer space', async () => {
  const text = fc.tuple(fc.constantFrom('a', 'b', 'é'), fc.nat(100_000)).map(([unit, count]) => unit.repeat(count));
  await fc.assert(
    fc.property(fc.array(text, { maxLength: 6 }), (texts) => {
      const writer = new MessagePackWriter();
      for (const [place, bytes] of texts.map((one) => writer.encode(one)).entries()) {
        expect(Buffer.compare(bytes, packr.pack(texts[place]))).toBe(0);
        expect(bytes.buffer.byteLength).toBeLessThan(1.04 * bytes.length);
      }
    }),
  );
});

it('rejects unsupported values and remains usable', () => {
  const writer = new MessagePackWriter();
  const wide = Object.fromEntries(Array.from({ length: 0x10000 }, (_, n) => [`f${n}`, n]));
  for (const value of [wide, [1n], { a: undefined }]) expect(() => writer.encode(value as never)).toThrow(NotWritable);
  expectAsEver(writer, { a: 1 });
});
