import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import type { Operation } from '../coordinator/index.js';
import { applyCommand, emptyStore, readStore } from '../store/index.js';
import { recoveryReads, recoveredResults } from './result-recovery.js';

const key = fc.constantFrom('a', 'ab', 'b', 'ba');
const prefix = fc.constantFrom('', 'a', 'b', 'ab');
const flag = fc.boolean();
const operation: fc.Arbitrary<Operation> = fc.oneof(
  fc.record({ kind: fc.constant('put' as const), key, value: fc.nat(9), leaseId: fc.constant(''), previous: flag }),
  fc.record({ kind: fc.constant('delete' as const), key, previous: flag }),
  fc.record({ kind: fc.constant('delete-prefix' as const), prefix, previous: flag }),
  fc.record({ kind: fc.constant('get' as const), key }),
  fc.record({ kind: fc.constant('range' as const), prefix, limit: fc.nat(2), count: flag }),
);

it('the results of a transaction are recovered after a lost response, or reported as unavailable', async () => {
  let recalled = 0;
  const branch = fc.array(operation, { minLength: 1, maxLength: 4 });
  await fc.assert(
    fc.property(fc.array(branch, { minLength: 2, maxLength: 5 }), (branches) => {
      const store = emptyStore();
      for (const then of branches) {
        const before = store.revision;
        const { outcome } = applyCommand(store, { kind: 'txn', requestId: '', compare: [], then, else: [] });
        // Skip transactions that were rejected or changed nothing. They write no marker key, so their results are never
        // recovered.
        if (outcome.kind !== 'txn-done' || outcome.revision === before) continue;
        const reads = recoveryReads(then, outcome.revision);
        if (reads === undefined) continue;
        recalled += 1;
        expect(recoveredResults(then, readStore(store, reads))).toEqual(outcome.results);
      }
    }),
    { numRuns: 1000, seed: 1 },
  );
  expect(recalled).toBeGreaterThan(300);
});

it('results at a compacted revision are reported as unavailable', () => {
  const store = emptyStore();
  const then: Operation[] = [
    { kind: 'get', key: 'a' },
    { kind: 'put', key: 'a', value: 1, leaseId: '' },
  ];
  for (let n = 1; n <= 3; n++) applyCommand(store, { kind: 'txn', requestId: '', compare: [], then, else: [] });
  applyCommand(store, { kind: 'compact', requestId: '', revision: 3 });
  expect(recoveredResults(then, readStore(store, recoveryReads(then, 2) ?? []))).toBeUndefined();
});
