import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { Operation, OperationResult } from '../../protocols/coordinator/index.js';
import { EtcdFailure } from './errors.js';
import { CoalescedReads } from './coalesced-reads.js';
import type { CountedReading } from './long-ranges.js';

const FORBIDDEN = 'forbidden';

const gets = (keys: readonly string[]): readonly Operation[] => keys.map((key) => ({ kind: 'get', key }));

/** Returns each operation as its own result, so that results can be traced to their reads. */
function echo(operations: readonly Operation[]): Promise<CountedReading> {
  if (operations.some((operation) => 'key' in operation && operation.key === FORBIDDEN))
    return Promise.reject(new EtcdFailure('invalid', 'permission denied'));
  const results = operations as unknown as readonly OperationResult[];
  return Promise.resolve({ revision: 7, results, counts: operations.map((one) => JSON.stringify(one).length) });
}

test('each read has the same outcome as it would alone', async () => {
  const key = fc.oneof({ weight: 200, arbitrary: fc.string() }, fc.constant(FORBIDDEN));
  const reads = fc.array(fc.array(key, { maxLength: 80, size: 'medium' }).map(gets));
  await fc.assert(
    fc.property(reads, async (all) => {
      const joined = new CoalescedReads(echo);
      const together = await Promise.allSettled(all.map((operations) => joined.read(operations)));
      expect(together).toEqual(await Promise.allSettled(all.map(echo)));
    }),
  );
});

test('combines concurrent gets into few requests, and sends a range separately', async () => {
  const lengths: number[] = [];
  const joined = new CoalescedReads((operations) => {
    lengths.push(operations.length);
    return echo(operations);
  });
  const pairs = Array.from({ length: 50 }, (_, n) => gets([`a${n}`, `b${n}`]));
  await Promise.all([[{ kind: 'range', prefix: 'a', limit: 1 } as const], ...pairs].map((one) => joined.read(one)));
  expect(lengths).toEqual([1, 64, 36]);
});
