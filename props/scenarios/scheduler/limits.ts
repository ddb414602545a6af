import type { Random } from '../../../runtime/ports.js';
import type { TaskDefinition } from '../../../scheduler/model/index.js';
import type { PlannedFault, Scenario, Setup } from '../../../sim/index.js';
import { lateRequests } from '../../scheduler/clients/late-requests.js';
import { slotsRevoked } from '../../scheduler/reachability.js';
import { task } from '../../scheduler/workloads/tasks/default-tasks.js';
import { schedulerLeaseScenario } from './basic.js';
import type { Coordinator } from '../../../protocols/coordinator/index.js';
import { pickOne } from '../../../sim/faults/draws.js';
import { debounceDelayKept, waitingRunsAreReused, lastInputRuns, maxWaitKept } from '../../scheduler/flow/debounce.js';
import { sharesFair } from '../../scheduler/flow/fair-shares.js';
import { drawDebounced, drawOrdered, drawTenants, RECOVERY_MS } from '../../scheduler/flow/flow-workload.js';
import { orderPerKey } from '../../scheduler/flow/order.js';
import { simulatedProperties } from '../../scheduler/index.js';
import * as reachability from '../../scheduler/reachability.js';
import { withItems } from '../../scheduler/workloads/operator.js';
import { simulateSnoozes } from '../../scheduler/workloads/tasks/stubborn-tasks.js';
import { onAnyCoordinator, withOptions } from './any-coordinator.js';
import { observingSubmissions } from '../../scheduler/flow/observing-submissions.js';
import { drawEagerCleanup } from '../../scheduler/drawn-options.js';
import { nothingIsLeftBehind } from '../../scheduler/retention/leftovers.js';

/** By this time the cluster has upgraded. API actors can then reserve slots for tasks with a concurrency limit. */
const EARLIEST_MS = 2_000;

/**
 * Generates tasks that share a concurrency limit. Their durations are chosen so that the limit is reached about half of
 * the time.
 */
function drawTasks(random: Random): readonly TaskDefinition[] {
  const limit = { key: 'shared', atOnce: random.between(2, 3) };
  const simulate = { minDurationMs: 100, maxDurationMs: 400 * limit.atOnce };
  return [3, 5, 8].map((priority) => ({
    ...task(`limited-${priority}`, { schedule: { kind: 'now' }, simulate }),
    priority,
    limit,
  }));
}

function drawLateRequests(setup: Setup, random: Random): readonly PlannedFault[] {
  const params = { ppm: random.between(10_000, 80_000), extraMs: random.between(500, 4_000) };
  return [lateRequests(setup, EARLIEST_MS, params)];
}

/**
 * Tests concurrency limits under delayed store requests. To start a run immediately, an API actor reserves capacity
 * from the dispatcher and then writes the run to the store. In this scenario, the write often arrives after the
 * reservation has expired. Little capacity is left at that point.
 */
export const schedulerLimitsScenario: Scenario = Object.freeze<Scenario>({
  ...schedulerLeaseScenario,
  name: 'scheduler-limits',
  setup: (random) => schedulerLeaseScenario.setup(random, { tasks: drawTasks(random), copies: 20 }),
  faults: { faults: ['pause', 'crash', 'hold', 'drop', 'duplicate'], scripted: drawLateRequests },
  properties: {
    ...schedulerLeaseScenario.properties,
    sometimes: { 'slots-revoked': slotsRevoked },
  },
});

const FAULT_MS = 8_000;
const HEAL_MS = 21_000;

/** Tests order keys, debounce and fairness on workers with few slots. */
function flowScenario(coordinator: Coordinator['name']): Scenario {
  const scenario = onAnyCoordinator({
    name: `scheduler-flow-${coordinator}`,
    coordinators: [coordinator],
    setup(random, idle) {
      const workload = [drawOrdered, drawDebounced, drawTenants].flatMap((draw) => draw(random, FAULT_MS));
      return withItems(withOptions(idle, { slots: pickOne(random, [1, 2]), ...drawEagerCleanup(random) }), workload);
    },
    properties(guarantees) {
      const { always, eventually } = simulatedProperties(guarantees);
      return {
        always: {
          ...always,
          'order-per-key': orderPerKey,
          'last-input-runs': lastInputRuns,
          'max-wait-kept': maxWaitKept,
          'debounce-delay-kept': debounceDelayKept,
          'waiting-runs-are-reused': waitingRunsAreReused,
          'shares-fair': (setup) => sharesFair(setup, FAULT_MS + RECOVERY_MS),
        },
        eventually: { ...eventually, 'nothing-is-left-behind': nothingIsLeftBehind },
        sometimes: {
          'attempt-retried': reachability.attemptRetried,
          'dispatcher-changed': reachability.dispatcherChanged,
          'execution-cancelled': reachability.runCancelled,
          'submission-deduplicated': reachability.submissionDeduplicated,
          'worker-died-holding-task': reachability.workerDiedHoldingTask,
        },
      };
    },
    member: observingSubmissions,
    simulateWork: simulateSnoozes,
  });
  return Object.freeze<Scenario>({ ...scenario, faultMs: FAULT_MS, healMs: HEAL_MS });
}

export const schedulerFlowRaftScenario: Scenario = flowScenario('raft');
export const schedulerFlowLeaseScenario: Scenario = flowScenario('lease');
export const schedulerFlowEtcdScenario: Scenario = flowScenario('etcd');
