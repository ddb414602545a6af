import { sized } from '../../test-support/long-run.fixture.js';
import { simulate } from '../../testing/vitest.js';
import { leaseReplicatedScenario } from '../scenarios/lease-replicated.js';

simulate("a replicated lease store satisfies the single store's properties under faults", leaseReplicatedScenario, {
  seeds: sized(3, 15),
});
