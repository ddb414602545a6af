import type { Coordinator } from '../../../protocols/coordinator/index.js';
import type { Scenario } from '../../../sim/index.js';
import { lastInputRuns, maxWaitKept } from '../../scheduler/flow/debounce.js';
import { sharesFair } from '../../scheduler/flow/fair-shares.js';
import { drawDebounced, drawOrdered, drawTenants, RECOVERY_MS } from '../../scheduler/flow/flow-workload.js';
import { orderPerKey } from '../../scheduler/flow/order.js';
import { simulatedProperties } from '../../scheduler/index.js';
import * as reachability from '../../scheduler/reachability.js';
import { pick } from '../../scheduler/workloads/draws.js';
import { withItems } from '../../scheduler/workloads/operator.js';
import { simulateSnoozes } from '../../scheduler/workloads/tasks/stubborn-tasks.js';
import { onAnyCoordinator, withOptions } from './any-coordinator.js';

const FAULT_MS = 8_000;
const HEAL_MS = 21_000;

/** Tests order keys, debounce and fairness on workers with few slots. */
function flowScenario(coordinator: Coordinator['name']): Scenario {
  const scenario = onAnyCoordinator({
    name: `scheduler-flow-${coordinator}`,
    coordinators: [coordinator],
    setup(random, idle) {
      const workload = [drawOrdered, drawDebounced, drawTenants].flatMap((draw) => draw(random, FAULT_MS));
      return withItems(withOptions(idle, { slots: pick(random, [1, 2]) }), workload);
    },
    properties(guarantees) {
      const { always, eventually } = simulatedProperties(guarantees);
      return {
        always: {
          ...always,
          'order-per-key': orderPerKey,
          'last-input-runs': lastInputRuns,
          'max-wait-kept': maxWaitKept,
          'shares-fair': (setup) => sharesFair(setup, FAULT_MS + RECOVERY_MS),
        },
        eventually,
        sometimes: {
          'attempt-retried': reachability.attemptRetried,
          'dispatcher-changed': reachability.dispatcherChanged,
          'execution-cancelled': reachability.executionCancelled,
          'submission-deduplicated': reachability.submissionDeduplicated,
          'worker-died-holding-task': reachability.workerDiedHoldingTask,
        },
      };
    },
    simulateWork: simulateSnoozes,
  });
  return Object.freeze<Scenario>({ ...scenario, faultMs: FAULT_MS, healMs: HEAL_MS });
}

export const schedulerFlowRaftScenario: Scenario = flowScenario('raft');
export const schedulerFlowLeaseScenario: Scenario = flowScenario('lease');
export const schedulerFlowEtcdScenario: Scenario = flowScenario('etcd');
