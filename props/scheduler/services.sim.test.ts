import { expect, test } from 'vitest';
import { createCalendar } from '../../runtime/node/calendar.js';
import { UPGRADER_ACTOR } from '../../scheduler/upgrade/upgrader.js';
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
const earlyHold: PlannedFault = {
  name: 'hold',
  fault: 'hold',
  at: { on: 'raft-became-leader', occurrence: 1 },
  forMs: 16_000,
  target: { kind: 'links', from: ['n2'], to: ['n1'] },
  params: { order: 'drawn' },
};

function violated(scenario: Scenario, faults: readonly PlannedFault[]) {
  const { violations } = runInline(scenario, { seed: 1, plan: { faults } }, { calendar: createCalendar() });
  return violations.map(({ property }) => property);
}

test('the registry is not required if a dead member keeps the cluster at version 1', () => {
  expect(violated(services, [earlyHold, lastingCrash])).toEqual([]);
});

test('the registry is required if the cluster stays at version 1 with all members up', () => {
  const member: Scenario['programs'][string] = (node, params) =>
    services.programs['member']!(node, params).filter(({ name }) => node !== 'n2' || name !== UPGRADER_ACTOR);
  const stuck = { ...services, programs: { ...services.programs, member } };
  expect(violated(stuck, [])).toEqual(['registry-settles']);
});

test('the registry is required if a member dies after the version was raised', () => {
  const failingChecks: Scenario = {
    ...services,
    simulateWork: () => ({ durationMs: 1, result: { ok: false, error: 'answered 503', mayHaveHappened: true } }),
  };
  expect(violated(failingChecks, [lastingCrash])).toEqual(['registry-settles']);
});
