import { expect, test } from 'vitest';
import { runInline, type PlannedFault, type Scenario } from '../../sim/index.js';
import { noCalendar as calendar } from '../../sim/world/probe.fixture.js';
import { leaseReplicatedScenario } from '../scenarios/lease-replicated.js';
import { raftScenario } from '../scenarios/raft.js';
import { onceFoundersHaveMet } from './founders.js';

const partition = (node: string, ms: number, ending: Partial<PlannedFault>): PlannedFault => ({
  name: `partition-${node}`,
  fault: 'partition',
  at: { ms },
  target: { kind: 'node', node },
  params: {},
  ...ending,
});

/** The first founder is partitioned until `untilMs`, and the second one permanently from 8 s. */
function run(scenario: Scenario, seed: number, prefix: string, untilMs: number) {
  const faults = [
    partition(`${prefix}1`, 0, { forMs: untilMs }),
    partition(`${prefix}2`, 8_000, { outlastsHealing: true }),
  ];
  return runInline(scenario, { seed, plan: { faults } }, { calendar });
}

test.each([
  [raftScenario, 3, 'n', 'one-leads'],
  [leaseReplicatedScenario, 1, 's', 'lock-is-taken'],
])('progress is not required of founders that never met (%#)', (scenario, seed, prefix, property) => {
  const { violations, exemptions } = run(scenario, seed, prefix, 9_000);
  expect(violations).toEqual([]);
  expect(exemptions?.[`${property}: founders never met`]).toEqual({ checked: 0, excused: 1 });
});

test('progress is required of founders that met before one of them broke', () => {
  const properties = onceFoundersHaveMet({ eventually: { stalls: () => ({ end: () => 'no progress' }) } });
  expect(run({ ...raftScenario, properties }, 3, 'n', 5_000).violations).toMatchObject([{ property: 'stalls' }]);
});
