import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { copyPlain, type Plain } from '../../runtime/schema/data.js';
import type { KeyValue, Operation } from '../coordinator/index.js';
import {
  applyCommand,
  emptyStore,
  eventsOutOf,
  imageOfStore,
  operationsInto,
  packEntry,
  packOutcome,
  packTransaction,
  readStore,
  resultsOutOf,
  stateHash,
  storeOfImage,
  transactionInto,
  unpackOutcome,
  unpackTransaction,
  type Outcome,
  type Store,
  type StoreCommand,
} from './index.js';
import { NaiveStore } from './naive-store.fixture.js';
import { readOperations, transactions } from './operations.fixture.js';
import { keysWithin } from './data/sorted-keys.js';
import { versionBefore } from './history/versions.js';

const leaseId = fc.constantFrom('', 'lease-1', 'lease-2', 'lease-3', 'mine');
const value: fc.Arbitrary<Plain> = fc.oneof(fc.integer({ min: 0, max: 3 }), fc.constantFrom('x', 'y'));
const revision = fc.nat(30);
const requestId = fc.oneof(
  fc.constant(''),
  fc.nat(40).map((n) => `c#${n}`),
  fc.nat(40).map((n) => `other-${n}`),
);
const choices = { requestId, leaseId, value, revision };
const readOperation = readOperations(choices);

const command: fc.Arbitrary<StoreCommand> = fc.oneof(
  { weight: 8, arbitrary: transactions(choices) },
  {
    weight: 2,
    arbitrary: fc.record({ kind: fc.constant('lease-grant' as const), requestId, ttlMs: fc.constant(1000), leaseId }),
  },
  fc.record({ kind: fc.constant('lease-revoke' as const), requestId, leaseId }),
  fc.record({ kind: fc.constant('lease-expire' as const), leaseId }),
  fc.record({ kind: fc.constant('compact' as const), requestId, revision: fc.nat(20) }),
);

function withoutDetail(outcome: Outcome): Outcome {
  return outcome.kind === 'failed' ? { ...outcome, detail: '' } : outcome;
}

function entriesOf(store: Store): readonly KeyValue[] {
  const [result] = readStore(store, [{ kind: 'range', prefix: '', limit: 0 }]);
  return result?.kind === 'range' ? result.found : [];
}

describe('the store compared with a naive model', () => {
  it('behaves like a list of all versions', async () => {
    await fc.assert(
      fc.property(
        fc.array(command, { maxLength: 60 }),
        fc.array(readOperation, { maxLength: 8 }),
        (commands, reads) => {
          const store = emptyStore();
          const model = new NaiveStore();
          for (const next of commands) {
            const applied = applyCommand(store, next);
            const expected = model.apply(next);
            expect(withoutDetail(applied.outcome)).toEqual(withoutDetail(expected.outcome));
            expect(applied.events).toEqual(expected.events);
            expect(store.revision).toBe(model.revision);
          }
          expect(entriesOf(store)).toEqual(model.stateAt());
          expect(store.compactedRevision).toBe(model.compacted);
          const kept = model.versions.filter(({ main }) => main >= model.compacted);
          expect(store.history.flatMap((change) => change.events.map((event) => event.entry))).toEqual(
            kept.map(({ entry }) => entry),
          );
          expect([...store.leases.keys()]).toEqual(model.leases.map((lease) => lease.leaseId));
          for (const [id, lease] of store.leases) {
            const attached = model.stateAt().filter((entry) => entry.leaseId === id);
            expect([...lease.keys].sort()).toEqual(attached.map((entry) => entry.key));
          }
          const results = readStore(store, reads).map((result) =>
            result.kind === 'refused' ? { ...result, detail: '' } : result,
          );
          expect(results).toEqual(reads.map((read) => model.read(read)));
        },
      ),
      { numRuns: 500 },
    );
  });

  it('keeps exactly the past versions that can still be read', async () => {
    await fc.assert(
      fc.property(fc.array(command, { maxLength: 60 }), (commands) => {
        const store = emptyStore();
        const model = new NaiveStore();
        for (const next of commands) {
          applyCommand(store, next);
          model.apply(next);
        }
        for (let revision = Math.max(1, store.compactedRevision); revision <= store.revision; revision++) {
          const read: Operation = { kind: 'range', prefix: '', limit: 0, revision };
          expect(readStore(store, [read])).toEqual([{ kind: 'range', found: model.stateAt(revision), more: false }]);
        }
        for (const versions of store.past.values()) {
          expect(versions.length).toBeGreaterThan(0);
          for (const { until } of versions) expect(until).toBeGreaterThan(store.compactedRevision);
        }
        for (const { revision, events } of store.history) {
          for (const event of events) {
            const before = model.before(event.entry.key, revision);
            const isGone = revision <= store.compactedRevision && before !== null;
            expect(versionBefore(store, event)).toEqual(isGone ? undefined : before);
          }
        }
        const past = [...store.past.keys()].filter((key) => !store.entries.has(key)).sort();
        expect(keysWithin(store.pastKeys, { prefix: '' })).toEqual(past);
      }),
      { numRuns: 300 },
    );
  });

  it('behaves the same after being restored from an image', async () => {
    await fc.assert(
      fc.property(fc.array(command, { maxLength: 40 }), fc.nat(40), (commands, cut) => {
        const limits = { historyEvents: 12, resultsPerClient: 4, unnumberedResults: 6, maxClients: 2 };
        const straight = emptyStore(limits);
        let resumed = emptyStore(limits);
        commands.forEach((next, index) => {
          if (index === cut) resumed = storeOfImage(structuredClone(imageOfStore(resumed)));
          expect(applyCommand(resumed, next)).toEqual(applyCommand(straight, next));
        });
        expect(stateHash(resumed)).toBe(stateHash(straight));
        expect(imageOfStore(resumed)).toEqual(imageOfStore(straight));
      }),
      { numRuns: 300 },
    );
  });

  it('has namespaces that each behave like a separate store', async () => {
    await fc.assert(
      fc.property(
        fc.array(command, { maxLength: 40 }),
        fc.array(readOperation, { maxLength: 6 }),
        (commands, reads) => {
          const namespace = 'tenant/';
          const alone = emptyStore();
          const shared = emptyStore();
          for (const next of commands) {
            const placed = next.kind === 'txn' ? transactionInto(namespace, next) : next;
            const { outcome, events } = applyCommand(shared, placed);
            const expected = applyCommand(alone, next);
            const actual = withoutDetail(outcome);
            expect(
              actual.kind === 'txn-done' ? { ...actual, results: resultsOutOf(namespace, actual.results) } : actual,
            ).toEqual(withoutDetail(expected.outcome));
            expect(eventsOutOf(namespace, events)).toEqual(expected.events);
          }
          expect(entriesOf(shared).every((entry) => entry.key.startsWith(namespace))).toBe(true);
          expect(resultsOutOf(namespace, readStore(shared, operationsInto(namespace, reads)))).toEqual(
            readStore(alone, reads),
          );
        },
      ),
      { numRuns: 200 },
    );
  });
});

it('packing round-trips every transaction, outcome and store image', async () => {
  await fc.assert(
    fc.property(fc.array(command.map(copyPlain), { maxLength: 40, size: 'max' }), (commands) => {
      const store = emptyStore();
      for (const next of commands) {
        const { outcome } = applyCommand(store, next);
        expect(typeof packOutcome(outcome)).toBe(outcome.kind === 'txn-done' ? 'string' : 'object');
        expect(unpackOutcome(packOutcome(outcome))).toEqual(outcome);
        if (next.kind === 'txn') expect(unpackTransaction(packTransaction(next)!)).toEqual({ ...next, requestId: '' });
      }
      const image = imageOfStore(store);
      expect(imageOfStore(storeOfImage({ ...image, entries: image.entries.map(packEntry) as never }))).toEqual(image);
    }),
  );
});
