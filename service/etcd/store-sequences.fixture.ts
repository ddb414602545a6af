import * as fc from 'fast-check';
import type { Plain } from '../../runtime/schema/data.js';
import type { Operation } from '../../protocols/coordinator/index.js';
import type { StoreCommand } from '../../protocols/store/index.js';
import { readOperations, transactions } from '../../protocols/store/operations.fixture.js';

export type Step = { readonly command: StoreCommand } | { readonly read: readonly Operation[] };

/** Lease ids. The test adds a prefix to these digits, so that each generated command sequence has its own ids. */
export const LEASES = ['1', '2', '3'] as const;

const leaseId = fc.constantFrom('', ...LEASES);
const value: fc.Arbitrary<Plain> = fc.constantFrom<Plain[]>(
  0,
  -1,
  2,
  'x',
  'y',
  '',
  null,
  true,
  { x: [1] },
  new Uint8Array([7]),
);
const revision = fc.nat(12);
const requestId = fc.constant('');
const choices = { requestId, leaseId, value, revision };
const readOperation = readOperations(choices);

const command: fc.Arbitrary<StoreCommand> = fc.oneof(
  { weight: 8, arbitrary: transactions(choices) },
  {
    weight: 2,
    arbitrary: fc.record({
      kind: fc.constant('lease-grant' as const),
      requestId,
      // An hour, so that no lease expires during the test.
      ttlMs: fc.constant(3_600_000),
      leaseId: fc.constantFrom(...LEASES),
    }),
  },
  fc.record({ kind: fc.constant('lease-revoke' as const), requestId, leaseId: fc.constantFrom(...LEASES) }),
  fc.record({ kind: fc.constant('compact' as const), requestId, revision: fc.integer({ min: 1, max: 12 }) }),
);

export const sequence: fc.Arbitrary<readonly Step[]> = fc.array(
  fc.oneof(
    { weight: 4, arbitrary: fc.record({ command }) },
    fc.record({ read: fc.array(readOperation, { minLength: 1, maxLength: 3 }) }),
  ),
  { minLength: 3, maxLength: 14 },
);
