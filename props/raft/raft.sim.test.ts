import { sized } from '../../test-support/long-run.fixture.js';
import { simulate } from '../../testing/vitest.js';
import { raftScenario } from '../scenarios/raft.js';

simulate("clusters of three or five members satisfy Raft's properties under faults", raftScenario, {
  seeds: sized(8, 50),
});
