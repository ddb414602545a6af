import { sized } from '../../test-support/long-run.fixture.js';
import { raftMembershipScenario } from '../scenarios/raft-membership.js';
import { simulate } from '../../testing/vitest.js';

simulate("a cluster with membership changes satisfies Raft's properties under faults", raftMembershipScenario, {
  seeds: sized(8, 30),
});
