import type { Scenario } from '../../sim/index.js';
import { withPrefetchProperties } from '../scheduler/prefetch.js';
import { withSchedulerOptions } from '../scheduler/users/routed-tasks.js';
import { drawStream } from '../scheduler/users/stream.js';
import { schedulerLeaseScenario } from './scheduler.js';

/** Workers with few slots, most of which prefetch, and a stream of brief tasks beside the usual ones. */
export const schedulerPrefetchScenario: Scenario = Object.freeze<Scenario>({
  ...schedulerLeaseScenario,
  name: 'scheduler-prefetch',
  setup(random) {
    const usual = schedulerLeaseScenario.setup(random, null);
    const members = usual.nodes.filter(({ role }) => role === 'server').length;
    const slots = members === 1 ? 8 : 3;
    const nodes = usual.nodes.map((node) =>
      node.role === 'server' ? withSchedulerOptions(node, { slots, prefetch: random.between(0, 8) }) : node,
    );
    const client = nodes.find(({ role }) => role === 'client')!;
    const workload = [...usual.workload, ...drawStream(random, client.id, schedulerLeaseScenario.faultMs)];
    return { ...usual, nodes, workload: workload.sort((left, right) => left.atMs - right.atMs) };
  },
  properties: withPrefetchProperties(schedulerLeaseScenario.properties),
});
