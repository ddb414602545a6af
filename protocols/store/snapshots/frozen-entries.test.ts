import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import {
  applyCommand,
  emptyStore,
  freezeEntries,
  imageOfStore,
  readFrozenPage,
  thawEntries,
  type Store,
} from '../index.js';
import { decodePage } from '../data/pages.js';

const KEYS = Array.from({ length: 40 }, (_, n) => `k${String(n).padStart(2, '0')}`);

const change = fc.record({ key: fc.constantFrom(...KEYS), value: fc.nat(99), isDelete: fc.boolean() });

function apply(store: Store, { key, value, isDelete }: { key: string; value: number; isDelete: boolean }): void {
  const operation = isDelete ? ({ kind: 'delete', key } as const) : ({ kind: 'put', key, value, leaseId: '' } as const);
  applyCommand(store, { kind: 'txn', requestId: '', compare: [], then: [operation], else: [] });
}

it('returns a point-in-time view in key order while the store changes', async () => {
  await fc.assert(
    fc.property(
      fc.array(change, { maxLength: 60 }),
      fc.array(fc.array(change, { maxLength: 12 }), { minLength: 1, maxLength: 30 }),
      fc.integer({ min: 1, max: 7 }),
      (before, meanwhile, most) => {
        const store = emptyStore();
        for (const one of before) apply(store, one);
        const { entries } = imageOfStore(store);
        freezeEntries(store);
        const read: unknown[] = [];
        for (let part = 0; ; part++) {
          for (const one of meanwhile[part] ?? []) apply(store, one);
          const page = readFrozenPage(store, most);
          if (page === undefined) break;
          read.push(...decodePage(page));
        }
        thawEntries(store);
        expect(read).toEqual(entries);
      },
    ),
    { numRuns: 500 },
  );
});
