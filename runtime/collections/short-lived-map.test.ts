import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { renewed, ShortLivedMap } from './short-lived-map.js';

it('a short-lived map behaves like a Map and keeps its order across copies', async () => {
  const changes = fc.array(fc.tuple(fc.boolean(), fc.nat(5)), { minLength: 600, maxLength: 900 });
  await fc.assert(
    fc.property(changes, (all) => {
      const [map, model] = [new ShortLivedMap<number, number>(), new Map<number, number>()];
      const seen = (one: typeof map | typeof model) =>
        all.map(([isSet, key], value) => {
          const returned = isSet ? void one.set(key, value) : one.delete(key);
          return [returned, one.size, one.get(key), one.has(key), ...one.keys(), ...one.values()].join();
        });
      expect(seen(map)).toEqual(seen(model));
    }),
    { numRuns: 20 },
  );
});

it('renewed copies a map in order, unless it is large and has few changes', () => {
  const map = new Map(Array.from({ length: 100 }, (_, n) => [100 - n, n]));
  expect(renewed(map, 1)).toBe(map);
  expect(renewed(map, 50)).not.toBe(map);
  expect([...renewed(map, 50)]).toEqual([...map]);
});
