import type { Plain } from '../../runtime/schema/data.js';
import type { NodePlan, Scenario, WorkItem } from '../../sim/index.js';
import { SCHEDULER_SCENARIOS } from '../scenarios/scheduler/basic.js';
import { SINK_NODE } from '../scheduler/index.js';
import { INCIDENT_CLIENT } from './incident-workload.js';

/** The configuration and workload of a real cluster, as written by `orrery recording scenario`. */
export interface Incident {
  readonly version: 1;
  readonly coordinator: 'raft' | 'lease' | 'etcd' | 'gossip';
  readonly members: readonly string[];
  readonly options: { readonly scheduler: Plain; readonly coordinator: Plain };
  /** The highest cluster version that the members support. */
  readonly newestVersion: number;
  /** How long faults are injected. All requests of the workload are sent within this time. */
  readonly faultMs: number;
  readonly workload: readonly WorkItem[];
}

/** The node that runs the `lease` store, or the simulated etcd, in the scheduler scenarios. */
export const STORE_NODE = 'store';

/**
 * Builds a scheduler scenario with the cluster and workload of an incident. The seed varies latencies, durations and
 * the order in which actors handle messages. The seed also varies the faults, unless a fault plan is given.
 * @throws RangeError if the incident has an unsupported format version.
 */
export function incidentScenario(incident: Incident): Scenario {
  const { version, coordinator, members, options, newestVersion, faultMs, workload } = incident;
  if (version !== 1)
    throw new RangeError(`unsupported incident version ${version}; regenerate the incident with this build`);
  const usual = SCHEDULER_SCENARIOS[coordinator];
  const params = { members, options, newestVersion };
  const stores = coordinator === 'lease' || coordinator === 'etcd' ? [STORE_NODE] : [];
  const nodes: readonly NodePlan[] = [
    ...members.map((id): NodePlan => ({ id, program: 'member', params, role: 'server' })),
    ...stores.map((id): NodePlan => ({ id, program: 'store', params, role: 'store' })),
    { id: INCIDENT_CLIENT, program: 'client', params, role: 'client' },
    { id: SINK_NODE, program: 'sink', params: null, role: 'sink' },
  ];
  // Drop the coverage checks (`sometimes` properties). They expect many random workloads, and an incident has only one.
  const properties = { ...usual.properties, sometimes: {} };
  return { ...usual, name: 'incident', setup: () => ({ nodes, workload }), faultMs, properties };
}
