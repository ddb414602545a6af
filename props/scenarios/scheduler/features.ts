import { raftCoordinator } from '../../../protocols/raft/coordinator/coordinator.js';
import type { Random } from '../../../runtime/ports.js';
import type { Scenario, Setup } from '../../../sim/index.js';
import { withNestingProperties } from '../../scheduler/workflows/children.js';
import { withFailureProperties } from '../../scheduler/failures.js';
import { whileHistoryKeeps } from '../../scheduler/retention/recreated-runs.js';
import { simulatedProperties } from '../../scheduler/index.js';
import { withLongWorkProperties } from '../../scheduler/workers/long-work.js';
import { withScheduleProperties } from '../../scheduler/schedules/managed-schedules.js';
import { withRolloutProperties } from '../../scheduler/rollouts.js';
import { withRoutingProperties } from '../../scheduler/workers/routing.js';
import { dispatcherChanged } from '../../scheduler/reachability.js';
import { withStoreFailures } from '../../scheduler/store-failures.js';
import { drawBacklog } from '../../scheduler/workloads/backlog.js';
import { drawFailingTasks } from '../../scheduler/workloads/tasks/failing-tasks.js';
import { drawLongTasks, PROGRESS_REPORTER, simulateLongWork } from '../../scheduler/workloads/tasks/long-tasks.js';
import { drawManagedSchedules } from '../../scheduler/workloads/managed-schedules.js';
import { drawNestedWorkflows } from '../../scheduler/workloads/workflows/nested-workflows.js';
import { withOperator, withItems } from '../../scheduler/workloads/operator.js';
import { drawRolloutTasks } from '../../scheduler/workloads/tasks/rollout-tasks.js';
import { drawRouting } from '../../scheduler/workloads/tasks/routed-tasks.js';
import { schedulerRaftScenario, DISPATCHED_WORLDS, inWorld, ofWorld } from './basic.js';
import { pickOne } from '../../../sim/faults/draws.js';

const WITH_PROPERTIES = Object.freeze([
  withFailureProperties,
  withLongWorkProperties,
  withNestingProperties,
  withRolloutProperties,
  withRoutingProperties,
  withScheduleProperties,
]);

function setup(random: Random, worlds: readonly Scenario[]): Setup {
  const isDrawn = (): boolean => random.between(0, 1) === 0;
  const world = pickOne(random, worlds);
  const tasks = [drawFailingTasks, drawLongTasks, drawRolloutTasks].filter(isDrawn).flatMap((draw) => draw(random));
  const { nodes, workload } = world.setup(random, { tasks });
  const clients = nodes.filter(({ role }) => role === 'client').map(({ id }) => id);
  const nested = isDrawn() || tasks.length === 0 ? drawNestedWorkflows(random, clients, world.faultMs) : [];
  const members = nodes.filter(({ role }) => role === 'server').length;
  const managed = isDrawn() ? drawManagedSchedules(random, members, world.faultMs) : [];
  const drawn = withItems({ nodes: inWorld(world, nodes), workload }, [...nested, ...managed]);
  const routed = isDrawn() ? drawRouting(random, drawn, world.faultMs) : drawn;
  return drawBacklog(random, routed, { faultMs: world.faultMs, isDispatched: true });
}

/**
 * Tests several features together: circuit breakers, long-running tasks, nested workflows, rollouts, routing and
 * schedule commands. They can interfere because they share the dispatcher's queues and the workers' slots. Their
 * coverage checks (`sometimes` properties) are left to each feature's own scenario.
 */
export const schedulerFeaturesScenario: Scenario = Object.freeze<Scenario>({
  ...schedulerRaftScenario,
  name: 'scheduler-features',
  faults: withStoreFailures(schedulerRaftScenario),
  programs: {
    ...withOperator(schedulerRaftScenario),
    member: (node, params) => [...ofWorld('member')(node, params), PROGRESS_REPORTER],
    store: ofWorld('store'),
  },
  setup: (random) => setup(random, DISPATCHED_WORLDS),
  simulateWork: simulateLongWork,
  properties: {
    ...whileHistoryKeeps(
      WITH_PROPERTIES.reduce((properties, add) => add(properties), simulatedProperties(raftCoordinator.guarantees)),
    ),
    sometimes: { 'dispatcher-changed': dispatcherChanged },
  },
});

/** `schedulerFeaturesScenario`, restricted to the coordinator of the given scenario. */
export function featuresOn(world: Scenario): Scenario {
  return { ...schedulerFeaturesScenario, name: `${world.name}-features`, setup: (random) => setup(random, [world]) };
}
