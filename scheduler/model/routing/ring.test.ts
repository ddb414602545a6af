import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { taskOf } from '../../single-node.fixture.js';
import { ownerOf, ringOf } from './ring.js';
import { routeClassOf } from './route-class.js';

const names = fc.uniqueArray(fc.stringMatching(/^[a-z]{1,6}\d{0,2}$/), { minLength: 2, maxLength: 8 });

test('a new worker takes about its share, and no partition moves between the other workers', async () => {
  await fc.assert(
    fc.property(names, (workers) => {
      const before = ringOf(workers.slice(1).toReversed());
      const moved = ringOf(workers).filter((owner, partition) => owner !== before[partition]);
      expect(new Set(moved)).toEqual(new Set([workers[0]]));
      expect(Math.abs((moved.length * workers.length) / before.length - 1)).toBeLessThan(0.5);
    }),
    { numRuns: 30 },
  );
});

test('similar keys are spread evenly', () => {
  const workers = ['n1', 'n2', 'n3', 'n4', 'n5'];
  const ring = ringOf(workers);
  const owners = Array.from({ length: 10_000 }, (_, n) => ownerOf(ring, `customer-${n}`));
  for (const worker of workers)
    expect(Math.abs(owners.filter((owner) => owner === worker).length - 2_000)).toBeLessThan(400);
  expect(ownerOf(ringOf([]), 'customer-1')).toBeUndefined();
});

test('the route class, which is stored in keys, never changes', () => {
  expect(
    routeClassOf({ ...taskOf('acme:report'), route: { labels: ['gpu', 'eu'], shard: 'customer-7' } }),
  ).toMatchInlineSnapshot(`"acme.1l5e4zv.113xreu.259"`);
});
