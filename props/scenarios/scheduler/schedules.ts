import { leaseCoordinator } from '../../../protocols/lease/index.js';
import type { Scenario } from '../../../sim/index.js';
import { simulatedProperties } from '../../scheduler/index.js';
import { withScheduleProperties } from '../../scheduler/schedules/managed-schedules.js';
import { withStoreFailures } from '../../scheduler/store-failures.js';
import {
  drawClockSetback,
  drawManagedSchedules,
  drawShortPauses,
} from '../../scheduler/workloads/managed-schedules.js';
import { withItems, withOperator } from '../../scheduler/workloads/operator.js';
import { schedulerLeaseScenario } from './basic.js';

const MEMBERS = 3;
const usualFaults = withStoreFailures(schedulerLeaseScenario);

/** Schedules are paused, resumed, removed, re-registered and backfilled, with frequent planner failovers. */
export const schedulerSchedulesScenario: Scenario = Object.freeze<Scenario>({
  ...schedulerLeaseScenario,
  name: 'scheduler-schedules',
  faults: {
    ...usualFaults,
    scripted: (setup, random) => [
      ...usualFaults.scripted(setup, random),
      ...drawClockSetback(setup, random, schedulerLeaseScenario.faultMs),
    ],
  },
  programs: withOperator(schedulerLeaseScenario),
  setup: (random) =>
    withItems(
      schedulerLeaseScenario.setup(random, { tasks: [] }),
      [drawManagedSchedules, drawShortPauses].flatMap((draw) => draw(random, MEMBERS, schedulerLeaseScenario.faultMs)),
    ),
  properties: withScheduleProperties(simulatedProperties(leaseCoordinator.guarantees)),
});
