import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import {
  applyCommand,
  emptyStore,
  freezeEntries,
  imageOfStore,
  readFrozenPage,
  revisionToCompact,
  storeOfImage,
  thawEntries,
} from './index.js';

const CAPACITY_BYTES = 800_000;
const key = fc.nat(30).map((n) => `key${n}`);
const step = fc.oneof(
  {
    weight: 5,
    arbitrary: fc
      .tuple(key, fc.constantFrom(0, 100, 20_000))
      .map(([name, length]) => ({ kind: 'put', key: name, value: 'x'.repeat(length), leaseId: '' })),
  },
  { weight: 2, arbitrary: key.map((name) => ({ kind: 'delete', key: name })) },
  fc.constantFrom('snapshot', 'restart'),
);
const lengthOf = (entries) => entries.reduce((sum, { value }) => sum + (value?.length ?? 0), 0);

test('the size follows writes, snapshots and restarts, and compaction keeps the history within its share', async () => {
  const property = fc.property(fc.array(step, { minLength: 40, maxLength: 80 }), (steps) => {
    let store = emptyStore();
    const write = (operation) =>
      applyCommand(store, { kind: 'txn', requestId: '', compare: [], then: [operation], else: [] });
    for (const one of steps) {
      if (one === 'restart') store = storeOfImage(imageOfStore(store));
      else if (one === 'snapshot') {
        for (freezeEntries(store); readFrozenPage(store) !== undefined;);
        thawEntries(store);
      } else write(one);
      const revision = revisionToCompact(store, CAPACITY_BYTES);
      if (revision !== undefined) applyCommand(store, { kind: 'compact', requestId: '', revision });
      const { entries, history, past } = imageOfStore(store);
      expect(Math.abs(store.entryBytes - lengthOf(entries))).toBeLessThanOrEqual(20 * entries.length);
      const old = [...history.flatMap(({ events }) => events), ...past].map(({ entry }) => entry);
      expect(lengthOf(old)).toBeLessThanOrEqual(CAPACITY_BYTES / 8);
    }
    write({ kind: 'delete-prefix', prefix: '' });
    expect(store.entryBytes).toBe(0);
  });
  await fc.assert(property, { numRuns: 30 });
});
