import type { RaftObservation } from '../protocols/raft/index.js';
import type { Declared, ObservedRecord } from '../runtime/actor/observation.js';
import type { SchedulerObservation } from '../scheduler/index.js';
import type { LifecycleObservation } from '../sim/world/host/node-recorder.js';
import type { WorkObservation } from './scheduler/workloads/instrumented.js';
import type { AdminObservation } from './scheduler/workloads/node-admin.js';
import type { OperatorObservation } from './scheduler/workloads/operator.js';
import type { SubmitterObservation } from './scheduler/workloads/submitter.js';
import type { ForecastObservation } from './scheduler/workloads/forecaster.js';
import type { GuardObservation } from './scheduler/workloads/guarded-resource.js';
import type { SessionDeleted } from './scheduler/remote/session-watcher.js';
import type { LeaseObservation } from './scheduler/remote/remote-worker.js';
import type { SubmissionObservation } from './scheduler/flow/observing-submissions.js';
import type { IntruderObservation } from './scheduler/workloads/intruder.js';
import type { ScriptObservation } from './scheduler/durable/scripted-executor.js';
import type { GossipObservation } from '../protocols/gossip/index.js';
import type { EndOfRun, Lookout, Monitor } from '../sim/properties/property.js';
import { firstViolation } from '../sim/protocol-checks/watching.js';
import type { ReplicaUserObservation } from './gossip/workloads/replica-user.js';
import type { RangeObservation } from './lease/workloads/range-watcher.js';
import type { TreeObservation } from './lease/workloads/tree-client.js';
import type { LockObservation } from './recipes/workloads/lock-user.js';
import type { ViewObservation } from './recipes/workloads/view-user.js';

/**
 * Emitted when a node starts, if the scenario mixes different builds of the software. `newest` is the highest cluster
 * version supported by this node's build.
 */
export type BuildObservation = { readonly type: 'build-started'; readonly newest: number };

/** The first observation that a node emits after each start or restart. */
export type NodeStarted = { readonly type: 'node-started' };

type Watched =
  | NodeStarted
  | RaftObservation
  | GossipObservation
  | ReplicaUserObservation
  | RangeObservation
  | TreeObservation
  | LockObservation
  | ViewObservation
  | SchedulerObservation
  | SubmitterObservation
  | LifecycleObservation
  | BuildObservation
  | WorkObservation
  | AdminObservation
  | ForecastObservation
  | GuardObservation
  | IntruderObservation
  | SessionDeleted
  | LeaseObservation
  | SubmissionObservation
  | ScriptObservation
  | OperatorObservation;

/** Observations that a correct run never emits. */
const ALARMS: readonly Watched['type'][] = Object.freeze(['record-damaged', 'tick-unknown', 'tick-unaccounted']);

/**
 * Creates a property checker (a `Monitor` or `Lookout`) that receives only observations of the given types. Accessing
 * any other type is a compile error. Filtering saves time, because most properties ignore about three quarters of all
 * observations.
 */
export function watching<const Type extends Watched['type'], Result>(
  types: readonly Type[],
  observe: (observation: Declared<Watched, Type>, record: ObservedRecord) => Result,
): { readonly watches: readonly Type[]; readonly isTripwire: boolean; observe(record: ObservedRecord): Result } {
  return {
    watches: types,
    isTripwire: types.every((type) => ALARMS.includes(type)),
    observe: (record) => observe(record.observation as unknown as Declared<Watched, Type>, record),
  };
}

/** Like `watching`, for a property that only collects observations, and checks them at the end of the run. */
export function collecting<const Type extends Watched['type']>(
  types: readonly Type[],
  collect: (observation: Declared<Watched, Type>, record: ObservedRecord) => void,
): Monitor {
  return watching(types, (observation, record) => void collect(observation, record));
}

/** A `sometimes` property that any observation of this type reaches. */
export function reachedBy(type: string): () => Lookout {
  return () => ({ watches: [type], observe: () => true });
}

export { firstViolation };

/** A property that needs no observations, and only checks the state at the end of the run. */
export function checkedAtEnd(check: (end: EndOfRun) => string | undefined): () => Monitor {
  return () => ({ end: check });
}

/** Like `checkedAtEnd`, but checks each healed node in turn. */
export function checkedOnHealedNodes(check: (node: string, end: EndOfRun) => string | undefined): () => Monitor {
  return checkedAtEnd((end) => firstViolation(end.core, (node) => check(node, end)));
}
