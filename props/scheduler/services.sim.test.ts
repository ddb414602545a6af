import { expect, test } from 'vitest';
import { createCalendar } from '../../runtime/node/calendar.js';
import { runInline, type PlannedFault, type Scenario } from '../../sim/index.js';
import { schedulerServicesScenario as services } from '../scenarios/scheduler/rollouts.js';

const lastingCrash: PlannedFault = {
  name: 'crash',
  fault: 'crash',
  at: { ms: 15_000 },
  target: { kind: 'node', node: 'n3' },
  params: {},
  outlastsHealing: true,
};

function violated(scenario: Scenario, faults: readonly PlannedFault[]) {
  const { violations } = runInline(scenario, { seed: 1, plan: { faults } }, { calendar: createCalendar() });
  return violations.map(({ property }) => property);
}

test('the registry is required even if a member dies', () => {
  const failingChecks: Scenario = {
    ...services,
    simulateWork: () => ({ durationMs: 1, result: { ok: false, error: 'answered 503', mayHaveHappened: true } }),
  };
  expect(violated(failingChecks, [lastingCrash])).toEqual(['registry-settles']);
});
