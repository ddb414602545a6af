import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { findDuplicateKey } from './duplicate-keys.js';

const key = fc.string({ unit: fc.constantFrom('a', 'b', '/'), minLength: 1, maxLength: 3 });
const write = fc.oneof(
  key.map((key) => ({ kind: 'put', key, value: 1, leaseId: '' })),
  key.map((key) => ({ kind: 'delete', key })),
  fc.record(
    { kind: fc.constant('delete-prefix'), prefix: key, from: key, end: key },
    { requiredKeys: ['kind', 'prefix'] },
  ),
);
const writes = fc.array(write, { maxLength: 2 });
const nested = fc.record({ kind: fc.constant('txn'), compare: fc.constant([]), then: writes, else: writes });

const changes = ({ kind, key, prefix, from = '', end = '~' }, put) =>
  kind === 'delete-prefix' ? put.startsWith(prefix) && put >= from && put < end : key === put;

/** The writes of each combination of branches. */
const pathsOf = (operations) =>
  operations.reduce(
    (paths, one) =>
      paths.flatMap((path) => (one.kind === 'txn' ? [one.then, one.else] : [[one]]).map((more) => [...path, ...more])),
    [[]],
  );

it('refuses exactly the transactions in which a put and another write can change the same key', async () => {
  await fc.assert(
    fc.property(fc.array(fc.oneof(write, nested), { maxLength: 4 }), (operations) => {
      const hasDuplicate = pathsOf(operations).some((path) =>
        path.some((put, at) => put.kind === 'put' && path.toSpliced(at, 1).some((other) => changes(other, put.key))),
      );
      expect(findDuplicateKey('then', operations) !== undefined).toBe(hasDuplicate);
    }),
    { numRuns: 2_000 },
  );
});
