import type { ActorSpec, AnyActorDefinition } from '../runtime/actor/actor.js';
import type { Guarantees } from '../protocols/coordinator/index.js';
import { api } from './api-actor/api.js';
import { SCHEDULER_ACTOR, schedulerRequests } from './requests/messages.js';
import { auditor } from './schedules/auditor/auditor.js';
import { clock } from './clock/clock.js';
import { CLOCK_ACTOR } from './clock/cluster-time-user.js';
import { DEFAULT_SCHEDULER_OPTIONS, type SchedulerOptions } from './options.js';
import { dispatcher } from './dispatcher/dispatcher.js';
import { planner } from './schedules/planner/planner.js';
import { RETENTION_ACTOR } from './retention/requests.js';
import { retention } from './retention/retention.js';
import { rolloutController } from './rollouts/controller.js';
import { ROLLOUT_CONTROLLER_ACTOR } from './requests/rollouts.js';
import { CONDUCTOR_ACTOR, RUNNER_ACTOR, SESSIONS_ACTOR, WORKER_ACTOR } from './model/worker-messages.js';
import { sessions } from './remote/sessions.js';
import { runner } from './worker/assigned/runner.js';
import { REGISTRY_ACTOR } from './requests/services.js';
import { registry } from './discovery/registry.js';
import { worker } from './worker/claiming/worker.js';
import { conductor } from './workflows/conductor.js';
import { NEWEST_VERSION } from './model/cluster-versions.js';
import { refuse } from './remote/state.js';
import { askToRetry, callerOf } from './requests/responses.js';
import { afterUpgrade, UPGRADER_ACTOR, type EarlyRequests } from './upgrade/after-upgrade.js';
import { upgrader, type ClusterNodes, type UpgraderParams } from './upgrade/upgrader.js';

/** The scheduler's root actors keep all their state in the store, so a restart loses nothing. */
const SUPERVISION = Object.freeze({ strategy: 'restart', maxRestarts: 10, withinMs: 60_000 } as const);

/**
 * With the gossip coordinator, workers learn of each other's claims with a delay. So they wait longer, at random,
 * before claiming a run. Two workers are then less likely to claim the same run.
 */
function optionsOver({ consistency }: Guarantees): Partial<SchedulerOptions> {
  return consistency === 'linearizable' ? {} : { claimSpreadMs: 800 };
}

const EARLY_API_REQUESTS: EarlyRequests = Object.freeze<EarlyRequests>({
  types: schedulerRequests.types,
  refuse: (context) => askToRetry(context, callerOf(context)),
});

const EARLY_WORKER_REQUESTS: EarlyRequests = Object.freeze<EarlyRequests>({
  types: ['worker-request'],
  refuse: (context) =>
    refuse(context, context.replyTo(), 'unavailable', `${context.node} is waiting for the cluster's store`),
});

const NO_OTHER_NODES: ClusterNodes = Object.freeze({ newest: NEWEST_VERSION, members: [], stores: [] });

/**
 * Returns the scheduler's actors for one cluster member. They send their requests to the actor named `coordinator` on
 * the same node, and work with any coordinator implementation.
 * @param nodes The nodes that must support a cluster version before it is raised. By default, this node raises it alone.
 */
export function schedulerActors(
  guarantees: Guarantees,
  options: Partial<SchedulerOptions> | null = null,
  nodes: ClusterNodes = NO_OTHER_NODES,
): readonly ActorSpec[] {
  const isLinearizable = guarantees.consistency === 'linearizable';
  const given = { ...DEFAULT_SCHEDULER_OPTIONS, ...optionsOver(guarantees), ...options };
  const params = { ...given, assigns: given.assigns && isLinearizable };
  const spec = (name: string, definition: AnyActorDefinition, early?: EarlyRequests): ActorSpec =>
    afterUpgrade({ name, definition, params, supervision: SUPERVISION }, early);
  const actors = [
    spec(CLOCK_ACTOR, clock),
    spec('planner', planner),
    spec(RETENTION_ACTOR, retention),
    spec('auditor', auditor),
    spec(SCHEDULER_ACTOR, api, EARLY_API_REQUESTS),
    spec(SESSIONS_ACTOR, sessions, EARLY_WORKER_REQUESTS),
    ...(params.assigns
      ? [
          spec('dispatcher', dispatcher),
          spec(RUNNER_ACTOR, runner),
          spec(CONDUCTOR_ACTOR, conductor),
          spec(ROLLOUT_CONTROLLER_ACTOR, rolloutController),
          spec(REGISTRY_ACTOR, registry),
        ]
      : [spec(WORKER_ACTOR, worker)]),
  ];
  const upgraderParams: UpgraderParams = {
    ...nodes,
    actors: actors.map(({ name }) => name),
    hasDispatcher: params.assigns,
    isReplica: !isLinearizable,
  };
  return [...actors, { name: UPGRADER_ACTOR, definition: upgrader, params: upgraderParams, supervision: SUPERVISION }];
}
