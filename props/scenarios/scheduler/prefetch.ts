import type { Random } from '../../../runtime/ports.js';
import { builtInScenario } from '../../../sim/define-scenario.js';
import type { Scenario } from '../../../sim/index.js';
import { withPrefetchProperties } from '../../scheduler/workers/prefetch.js';
import { drawStream } from '../../scheduler/workloads/stream.js';
import { arbitrarySubmissions } from '../../scheduler/workloads/tasks/arbitrary-tasks.js';
import { schedulerLeaseScenario, schedulerRaftScenario } from './basic.js';
import { withOptions } from './any-coordinator.js';
import { withItems } from '../../scheduler/workloads/operator.js';

function drawPrefetch(random: Random): number {
  return random.between(0, 2) === 0 ? 0 : random.between(1, 8);
}

/** Workers have few slots and most of them prefetch. A stream of short tasks is added to the default workload. */
function prefetchOn(world: Scenario, name: string): Scenario {
  return Object.freeze<Scenario>({
    ...world,
    name,
    setup(random) {
      const usual = world.setup(random, null);
      const members = usual.nodes.filter(({ role }) => role === 'server').length;
      const slots = members === 1 ? 8 : 3;
      const tuned = withOptions(usual, () => ({ slots, prefetch: drawPrefetch(random) }));
      return withItems(tuned, drawStream(random, 'c1', world.faultMs));
    },
    properties: withPrefetchProperties(world.properties),
  });
}

/** Prefetching on the lease coordinator, where dispatcher failovers are most frequent. */
export const schedulerPrefetchScenario: Scenario = prefetchOn(schedulerLeaseScenario, 'scheduler-prefetch');

function withArbitraryTasks(usual: Scenario): Scenario {
  return builtInScenario({
    ...usual,
    setup(random, params) {
      const setup = usual.setup(random, params);
      const clients = setup.nodes.filter(({ role }) => role === 'client').map(({ id }) => id);
      const workload = arbitrarySubmissions(clients, usual.faultMs).map((items) => [...setup.workload, ...items]);
      return { ...setup, workload };
    },
  });
}

/** Prefetching on Raft, where each node failure takes down both a worker and a store replica. */
export const schedulerPrefetchRaftScenario: Scenario = withArbitraryTasks(
  prefetchOn(schedulerRaftScenario, 'scheduler-prefetch-raft'),
);
