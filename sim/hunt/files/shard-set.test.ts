import { expect, test } from 'vitest';
import { requireWholeHunt } from './shard-set.js';

test.each([
  ['sources', 'the source files of the test or its servers changed between 1.json and 2.json'],
  ['build', "Orrery's build changed between 1.json and 2.json"],
])('shards that differ in %s are refused without their hashes', (setting, reason) => {
  const parts = [1, 2].map((index) => ({
    file: `${index}.json`,
    name: 'shop',
    shard: { index, of: 2 },
    settings: { [setting]: `hash${index}` },
  }));
  expect(() => requireWholeHunt(parts)).toThrow(`shop: ${reason}; run all shards again`);
});
