import { expect, test } from 'vitest';
import { etcdCoordinator } from '../../protocols/etcd/index.js';
import { leaseCoordinator } from '../../protocols/lease/index.js';
import { raftCoordinator } from '../../protocols/raft/coordinator/coordinator.js';
import { createCalendar } from '../../runtime/node/calendar.js';
import { runInline, type PlannedFault } from '../../sim/index.js';
import { sized } from '../../test-support/long-run.fixture.js';
import { simulate } from '../../testing/vitest.js';
import { oldStoreScenario } from './old-store.fixture.js';
import { OLDEST_VERSION } from '../../scheduler/model/index.js';

const calendar = createCalendar();
const SCENARIOS = [
  oldStoreScenario(raftCoordinator, []),
  // A cluster that stays at the last release's version waits for the claims to expire.
  oldStoreScenario(leaseCoordinator, ['s1'], OLDEST_VERSION),
  oldStoreScenario(etcdCoordinator, ['s1']),
];

for (const scenario of SCENARIOS)
  simulate(`${scenario.name}: the migrations finish under random faults`, scenario, { seeds: sized(12, 200) });

test.each(SCENARIOS)('$name: the migrations survive a crash of all nodes at any step', (scenario) => {
  const brief = { ...scenario, faultMs: 12_000, healMs: 10_000 };
  let occurrence = 0;
  let hasCrashed = true;
  while (hasCrashed && ++occurrence < 500) {
    const at = { on: 'upgrade-step', occurrence };
    const crash: PlannedFault = { name: 'crash', fault: 'crash', at, forMs: 100, target: { kind: 'all' }, params: {} };
    const { violations, faults } = runInline(brief, { seed: 1, plan: { faults: [crash] } }, { calendar });
    expect(violations, `step ${occurrence}`).toEqual([]);
    hasCrashed = (faults['crash'] ?? 0) > 0;
  }
  // The loop has passed the last step, and there are several steps for each migration and member.
  expect([hasCrashed, occurrence > 27]).toEqual([false, true]);
});
