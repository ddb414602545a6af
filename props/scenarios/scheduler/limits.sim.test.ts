import { expect, test } from 'vitest';
import { createCalendar } from '../../../runtime/node/calendar.js';
import { runInline } from '../../../sim/index.js';
import { schedulerFlowEtcdScenario, schedulerFlowLeaseScenario, schedulerFlowRaftScenario } from './limits.js';

test.each([
  [schedulerFlowRaftScenario, 1],
  [schedulerFlowLeaseScenario, 2],
  [schedulerFlowEtcdScenario, 3],
])('order keys, debounce and fairness hold under faults in $name', (scenario, seed) => {
  expect(runInline(scenario, { seed }, { calendar: createCalendar() }).violations).toEqual([]);
});
