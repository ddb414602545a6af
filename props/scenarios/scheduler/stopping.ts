import { leaseCoordinator } from '../../../protocols/lease/index.js';
import type { Scenario } from '../../../sim/index.js';
import { simulatedProperties } from '../../scheduler/index.js';
import { withStoppingProperties } from '../../scheduler/workers/stopping.js';
import {
  drawStubbornWork,
  simulateSnoozes,
  SNOOZING,
  STUBBORN_GRACE_MS,
} from '../../scheduler/workloads/tasks/stubborn-tasks.js';
import { schedulerLeaseScenario } from './basic.js';
import type { TaskDefinition } from '../../../scheduler/index.js';
import { withNotificationProperties } from '../../scheduler/workers/notifications.js';
import { failing } from '../../scheduler/workloads/tasks/failing-tasks.js';
import { withOptions } from './any-coordinator.js';
import { withItems } from '../../scheduler/workloads/operator.js';

/** Attempts that keep running after a timeout or cancellation, and attempts that snooze (ask to run again later). */
export const schedulerStoppingScenario: Scenario = Object.freeze<Scenario>({
  ...schedulerLeaseScenario,
  name: 'scheduler-stopping',
  setup(random) {
    const usual = schedulerLeaseScenario.setup(random, { tasks: [SNOOZING], copies: 6 });
    const tuned = withOptions(usual, { abortGraceMs: STUBBORN_GRACE_MS });
    return withItems(tuned, drawStubbornWork(random, 'c1', schedulerLeaseScenario.faultMs));
  },
  simulateWork: simulateSnoozes,
  properties: withStoppingProperties(simulatedProperties(leaseCoordinator.guarantees)),
});

function notifying(task: TaskDefinition, maxAttempts: number): TaskDefinition {
  const executor = { kind: 'function', name: 'simulated', input: null } as const;
  const { retry, timeoutMs, leaseMs, simulate } = failing('', {});
  const onFailure = { executor, retry, timeoutMs, leaseMs, simulate };
  return { ...task, retry: { ...task.retry, maxAttempts }, onFailure };
}

const NOTIFYING_TASKS: readonly TaskDefinition[] = [
  notifying(failing('broken', { exitCode: 1 }), 2),
  notifying(failing('recovering', { failFirst: 1 }), 3),
  notifying({ ...failing('overdue', { minDurationMs: 2_000, maxDurationMs: 2_000 }), timeoutMs: 300 }, 1),
  // This task runs long enough to lose its worker, and has no attempt left then.
  notifying(failing('fragile', { minDurationMs: 2_000, maxDurationMs: 4_000 }), 1),
];

/** Tasks with `onFailure` that fail, time out or lose their worker. */
export const schedulerNotificationsScenario: Scenario = Object.freeze<Scenario>({
  ...schedulerLeaseScenario,
  name: 'scheduler-notifications',
  setup: (random) => schedulerLeaseScenario.setup(random, { tasks: NOTIFYING_TASKS, copies: 6 }),
  properties: withNotificationProperties(simulatedProperties(leaseCoordinator.guarantees)),
});
