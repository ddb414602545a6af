import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { randomStream } from '../../../runtime/random.js';
import { FileData } from './file-data.js';

const change = fc.oneof(
  fc.record({ offset: fc.nat(2000), length: fc.integer({ min: 1, max: 1200 }) }),
  fc.record({ offset: fc.nat(2000) }),
);
const bias = fc.constantFrom({}, {}, {}, { bytes: 'none' }, { bytes: 'all' }, { bytes: 'part' }, { sectorBytes: 512 });

/** Each write has its own byte value, so a byte tells which write it came from. */
function apply(data: FileData, { offset, length }: { offset: number; length?: number }): Buffer {
  data.change(length === undefined ? { offset } : { offset, bytes: Buffer.alloc(length, data.version + 1) });
  return Buffer.from(data.view());
}

test('after a power loss, every byte and the size are as they were at the last sync or at a later moment', async () => {
  const changes = fc.array(change, { maxLength: 5 });
  await fc.assert(
    fc.property(changes, changes, bias, fc.nat(), (synced, unsynced, crashBias, seed) => {
      const data = new FileData(Buffer.from('initial'));
      for (const each of synced) apply(data, each);
      const versions = [Buffer.from(data.view()), ...unsynced.map((each) => apply(data, each))];
      data.sync(synced.length);
      const hasLost = data.losePower(randomStream(String(seed)), crashBias as never);
      const left = data.view();
      const sizes = versions.map(({ length }) => length);
      expect(left.length).toBeGreaterThanOrEqual(Math.min(...sizes));
      expect(left.length).toBeLessThanOrEqual(Math.max(...sizes));
      expect(left.findIndex((byte, at) => !versions.some((version) => (version[at] ?? 0) === byte))).toBe(-1);
      expect(hasLost).toBe(!left.equals(versions.at(-1)!));
      if ('bytes' in crashBias && crashBias.bytes !== 'part')
        expect(left.equals(versions.at(crashBias.bytes === 'none' ? 0 : -1)!)).toBe(true);
    }),
    { numRuns: 300 },
  );
});

function outcomes(initial: string, offset: number, text: string): string[] {
  const results = Array.from({ length: 60 }, (_, seed) => {
    const data = new FileData(Buffer.from(initial));
    data.change({ offset, bytes: Buffer.from(text) });
    data.losePower(randomStream(String(seed)), {});
    return data.view().toString();
  });
  return [...new Set(results)].sort();
}

test('an unsynced append can be lost, kept, cut short or read as zeros', () => {
  expect(outcomes('old', 3, 'new')).toEqual(['old', 'old\0\0\0', 'oldn', 'oldne', 'oldnew']);
});

test('an overwrite within one sector is atomic', () => {
  expect(outcomes('old', 0, 'new')).toEqual(['new', 'old']);
});

test('reverting changes in reverse order restores the contents', async () => {
  await fc.assert(
    fc.property(fc.array(change, { maxLength: 5 }), (changes) => {
      const data = new FileData(Buffer.alloc(1000, 99));
      const reverts = changes.map(({ offset, length }: { offset: number; length?: number }) => {
        const next = length === undefined ? { offset } : { offset, bytes: Buffer.alloc(length, 1) };
        const revert = data.reverter(next);
        data.change(next);
        return revert;
      });
      for (const revert of reverts.reverse()) revert();
      expect([data.version, data.view().equals(Buffer.alloc(1000, 99))]).toEqual([0, true]);
    }),
  );
});
