import { PassThrough } from 'node:stream';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { LineReader, LineWriter } from './lines.js';

it('reads complete lines up to the first overlong one, however the bytes are chunked', async () => {
  const line = fc.string({ unit: fc.constantFrom('a', 'ü', '€', '🪐', '\r') });
  const chunkLength = fc.integer({ min: 1, max: 60 });
  await fc.assert(
    fc.property(fc.array(line), chunkLength, fc.nat(30), (lines, chunkBytes, maxBytes) => {
      const bytes = Buffer.from(lines.map((text) => `${text}\n`).join(''));
      const read: string[] = [];
      const reader = new LineReader(maxBytes, (text) => read.push(text));
      let isWithin = true;
      for (let at = 0; at < bytes.length; at += chunkBytes) isWithin = reader.push(bytes.subarray(at, at + chunkBytes));
      const tooLong = lines.findIndex((text) => Buffer.byteLength(text) > maxBytes);
      expect(read).toEqual(tooLong < 0 ? lines : lines.slice(0, tooLong));
      expect(isWithin).toBe(tooLong < 0);
    }),
  );
});

it('rejects an overlong line before it ends', () => {
  const reader = new LineReader(4, () => expect.unreachable());
  expect(['ab', 'cd', 'e'].map((piece) => reader.push(Buffer.from(piece)))).toEqual([true, true, false]);
});

it('writes documents in one batch, when the deferred flush runs', () => {
  const socket = new PassThrough({ objectMode: true });
  const deferred: (() => void)[] = [];
  const writer = new LineWriter(socket, (flush) => deferred.push(flush));
  for (const id of [1, 2]) writer.write({ id });
  expect(socket.read()).toBeNull();
  expect(deferred).toHaveLength(1);
  deferred[0]!();
  expect(socket.read()).toBe('{"id":1}\n{"id":2}\n');
});
