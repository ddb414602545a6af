import { leaseCoordinator } from '../../../protocols/lease/index.js';
import type { TaskDefinition } from '../../../scheduler/index.js';
import type { Scenario } from '../../../sim/index.js';
import { simulatedProperties } from '../../scheduler/index.js';
import { withNotificationProperties } from '../../scheduler/workers/notifications.js';
import { failing } from '../../scheduler/workloads/tasks/failing-tasks.js';
import { schedulerLeaseScenario } from './basic.js';

function notifying(task: TaskDefinition, maxAttempts: number): TaskDefinition {
  const { retry, timeoutMs, leaseMs, simulate } = failing('', {});
  const executor = { kind: 'function', name: 'simulated', input: null } as const;
  const onFailure = { executor, retry, timeoutMs, leaseMs, simulate };
  return { ...task, retry: { ...task.retry, maxAttempts }, onFailure };
}

const TASKS: readonly TaskDefinition[] = [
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
  setup: (random) => schedulerLeaseScenario.setup(random, { tasks: TASKS, copies: 6 }),
  properties: withNotificationProperties(simulatedProperties(leaseCoordinator.guarantees)),
});
