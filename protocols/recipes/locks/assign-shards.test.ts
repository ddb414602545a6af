import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { shardOfKey } from './shard-of-key.js';
import { assignShards } from './assign-shards.js';

const members: fc.Arbitrary<string[]> = fc.uniqueArray(fc.constantFrom('n1', 'n2', 'n3', 'n4', 'n5', 'n6', 'n7'), {
  minLength: 1,
});

function countsOf(owners: readonly string[], among: readonly string[]): readonly number[] {
  return among.map((member) => owners.filter((owner) => owner === member).length);
}

test('shard counts differ by at most one, and adding or removing a member moves only its share', async () => {
  await fc.assert(
    fc.property(
      fc.integer({ min: 1, max: 64 }),
      fc.array(members, { minLength: 1, maxLength: 6 }),
      (shards, changes) => {
        let owners: readonly string[] = Array.from({ length: shards }, () => '');
        let before: readonly string[] = [];
        for (const present of changes) {
          // Add and remove the members one at a time.
          const steps = [
            ...present.filter((member) => !before.includes(member)).map((member) => ({ member, comes: true })),
            ...before.filter((member) => !present.includes(member)).map((member) => ({ member, comes: false })),
          ];
          for (const { member, comes } of steps) {
            const now = comes ? [...before, member] : before.filter((one) => one !== member);
            const shared = assignShards(owners, now);
            const counts = countsOf(shared, now);
            expect(Math.max(...counts) - Math.min(...counts)).toBeLessThanOrEqual(1);
            const moved = shared.filter((owner, shard) => owner !== owners[shard]).length;
            const share = comes && before.length > 0 ? Math.floor(shards / now.length) : countsOf(owners, [member])[0];
            expect(moved).toBe(before.length === 0 ? shards : share);
            owners = shared;
            before = now;
          }
        }
      },
    ),
  );
});

test('the shard of a key is stable across builds', () => {
  expect(['', 'a', 'b', 'order/1', 'order/2', 'Zürich'].map((key) => shardOfKey(key, 16))).toEqual([11, 3, 2, 5, 7, 0]);
  const counts = Array.from({ length: 16 }, () => 0);
  for (let i = 0; i < 16_000; i++) counts[shardOfKey(`order/${i}`, 16)]! += 1;
  expect(Math.min(...counts)).toBeGreaterThan(850);
  expect(Math.max(...counts)).toBeLessThan(1150);
});
