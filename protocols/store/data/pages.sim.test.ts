import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import type { Operation } from '../../coordinator/index.js';
import {
  applyCommand,
  countEntries,
  emptyStore,
  freezeEntries,
  imageOfStore,
  readFrozenPage,
  readStore,
  storeOfImage,
  thawEntries,
  type Store,
  type StoreCommand,
} from '../index.js';
import { entryOf } from './entries.js';
import { addPage, decodePage, PAGE_BYTES, pageOf } from './pages.js';
import type { Page } from '../store.js';

const KEYS = 200;
/** A value so large that eight of them fill a page. */
const HEAVY = 'x'.repeat(PAGE_BYTES / 16);

const keyOf = (n: number): string => String(n).padStart(3, '0');
const put = (key: string, value: string, leaseId = ''): Operation => ({ kind: 'put', key, value, leaseId });
const txn = (...then: Operation[]): StoreCommand => ({ kind: 'txn', requestId: '', compare: [], then, else: [] });

/** A store with every other key, created in an order shuffled by `stride`. Some keys have a lease. */
function filled(stride: number): Store {
  const store = emptyStore();
  applyCommand(store, { kind: 'lease-grant', requestId: '', ttlMs: 1_000 });
  const [leaseId] = store.leases.keys();
  for (let n = 0; n < KEYS; n += 2) {
    applyCommand(store, txn(put(keyOf((n * stride) % KEYS), HEAVY, n % 30 === 0 ? leaseId : '')));
  }
  return store;
}

function takeSnapshot(store: Store, meanwhile = (): void => undefined): Page[] {
  const read: Page[] = [];
  freezeEntries(store);
  for (let page = readFrozenPage(store); page !== undefined; page = readFrozenPage(store)) {
    read.push(page);
    meanwhile();
  }
  thawEntries(store);
  return read;
}

const key = fc.nat(KEYS).map(keyOf);
const prefix = fc.tuple(key, fc.nat(2)).map(([text, length]) => text.slice(0, length));
const range = { kind: fc.constant('range' as const), prefix, limit: fc.nat(20) };
const revision = fc.nat(KEYS / 2 + 10);
const newestFirst = fc.constant({ by: 'create', order: 'descending' } as const);
const operation: fc.Arbitrary<Operation> = fc.oneof(
  fc.tuple(key, fc.constantFrom('light', HEAVY)).map(([name, value]) => put(name, value)),
  fc.record({ kind: fc.constantFrom('get' as const, 'delete' as const), key }),
  key.map((name) => ({ kind: 'delete-prefix' as const, prefix: name.slice(0, 2) })),
  fc.record({ ...range, sort: newestFirst, maxCreateRevision: revision }),
  fc.record({ ...range, count: fc.boolean() }),
  fc.record({ ...range, from: key, end: key, revision }, { requiredKeys: ['kind', 'prefix', 'limit'] }),
);
const compare = fc.record({
  key: key.map((name) => name.slice(0, 2)),
  prefix: fc.constant(true),
  target: fc.constant('mod' as const),
  operator: fc.constant('<' as const),
  operand: revision,
});
const command: fc.Arbitrary<StoreCommand> = fc.oneof(
  { arbitrary: operation.map((one) => txn(one)), weight: 10 },
  compare.map((one) => ({ ...txn(), compare: [one] })),
  fc.constant({ kind: 'lease-expire' as const, leaseId: [...filled(1).leases.keys()][0]! }),
);

it('gives the same results and snapshots as a store without pages', async () => {
  const round = fc.record({ commands: fc.array(command, { maxLength: 25, size: 'max' }), restarts: fc.boolean() });
  await fc.assert(
    fc.property(fc.constantFrom(1, 37), fc.array(round, { minLength: 2, maxLength: 4 }), (stride, rounds) => {
      const plain = filled(stride);
      let paged = filled(stride);
      for (const { commands, restarts } of rounds) {
        const left = [...commands];
        const applyNext = (): void => {
          for (const next of left.splice(0, 1)) expect(applyCommand(paged, next)).toEqual(applyCommand(plain, next));
        };
        const { entries } = imageOfStore(plain);
        expect(takeSnapshot(paged, applyNext).flatMap(decodePage)).toEqual(entries);
        while (left.length > 0) applyNext();
        const image = imageOfStore(paged);
        expect(image).toEqual(imageOfStore(plain));
        expect(countEntries(paged)).toBe(plain.entries.size);
        if (restarts)
          paged = storeOfImage(
            { ...image, entries: [] },
            takeSnapshot(paged).map(({ bytes }) => bytes),
          );
      }
    }),
  );
});

it('keeps unchanged entries as pages despite scans and inserts between them', () => {
  const store = filled(1);
  takeSnapshot(store);
  const before = [...store.pages.values()];
  readStore(store, [{ kind: 'range', prefix: '', limit: 0 }]);
  applyCommand(store, txn(put(keyOf(101), 'light')));
  expect([...store.entries.keys()]).toEqual([keyOf(101)]);
  takeSnapshot(store);
  expect(before.filter((page) => store.pages.get(page.lastKey) !== page)).toHaveLength(1);
  expect(store.entries.size).toBe(0);
});

it.each([[['a', 'b\ufffd', 'b\ufffd']], [['a', 'b\ufffd', 'b\ue000']]])(
  'opens an old page whose lone surrogates were encoded as the keys %j',
  (keys) => {
    const store = emptyStore();
    const fields = { value: '', createRevision: 1, modRevision: 1, version: 1, leaseId: '' };
    addPage(store, pageOf(keys.map((key) => ({ key, ...fields }))));
    applyCommand(store, txn(put('a', 'new')));
    expect(store.keys.blocks.flat()).toEqual([...new Set(keys)].sort());
  },
);

it('keeps two old pages whose last keys were encoded as the same key', () => {
  const store = emptyStore();
  const fields = { value: '', createRevision: 1, modRevision: 1, version: 1, leaseId: '' };
  for (const keys of [['a', 'b\ufffd'], ['b\ufffd']]) addPage(store, pageOf(keys.map((key) => ({ key, ...fields }))));
  expect(entryOf(store, 'a')).toMatchObject({ key: 'a' });
});
