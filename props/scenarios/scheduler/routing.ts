import { leaseCoordinator } from '../../../protocols/lease/index.js';
import type { Scenario } from '../../../sim/index.js';
import { simulatedProperties } from '../../scheduler/index.js';
import { withRoutingProperties } from '../../scheduler/workers/routing.js';
import { withStoreFailures } from '../../scheduler/store-failures.js';
import { drawRouting } from '../../scheduler/workloads/tasks/routed-tasks.js';
import { schedulerLeaseScenario } from './basic.js';
import { withOptions } from './any-coordinator.js';

/**
 * Workers with different capabilities and few slots, sharded tasks, and a tenant with a quota, with frequent dispatcher
 * failovers.
 */
export const schedulerRoutingScenario: Scenario = Object.freeze<Scenario>({
  ...schedulerLeaseScenario,
  name: 'scheduler-routing',
  faults: withStoreFailures(schedulerLeaseScenario),
  setup(random) {
    const idle = schedulerLeaseScenario.setup(random, { tasks: [] });
    const small = withOptions(idle, () => ({ slots: random.between(3, 4) }));
    return drawRouting(random, small, schedulerLeaseScenario.faultMs);
  },
  properties: withRoutingProperties({ ...simulatedProperties(leaseCoordinator.guarantees), sometimes: {} }),
});
