import type { ActorSpec } from '../runtime/actor/actor.js';
import type { Guarantees } from '../protocols/coordinator/index.js';
import { api } from './api-actor/api.js';
import { SCHEDULER_ACTOR } from './requests/messages.js';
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
import { SESSIONS_ACTOR } from './model/worker-messages.js';
import { sessions } from './remote/sessions.js';
import { runner } from './worker/assigned/runner.js';
import { REGISTRY_ACTOR } from './requests/services.js';
import { registry } from './discovery/registry.js';
import { worker } from './worker/claiming/worker.js';
import { CONDUCTOR_ACTOR, conductor } from './workflows/conductor.js';

/** The scheduler's root actors keep all their state in the store, so a restart loses nothing. */
const SUPERVISION = Object.freeze({ strategy: 'restart', maxRestarts: 10, withinMs: 60_000 } as const);

/**
 * With the gossip coordinator, workers learn of each other's claims with a delay. So they wait longer, at random,
 * before claiming a run. Two workers are then less likely to claim the same run.
 */
function optionsOver({ consistency }: Guarantees): Partial<SchedulerOptions> {
  return consistency === 'linearizable' ? {} : { claimSpreadMs: 800 };
}

/**
 * Returns the scheduler's actors for one cluster member. They send their requests to the actor named `coordinator` on
 * the same node, and work with any coordinator implementation.
 */
export function schedulerActors(
  guarantees: Guarantees,
  options: Partial<SchedulerOptions> | null = null,
): readonly ActorSpec[] {
  const given = { ...DEFAULT_SCHEDULER_OPTIONS, ...optionsOver(guarantees), ...options };
  const params = { ...given, assigns: given.assigns && guarantees.consistency === 'linearizable' };
  return [
    { name: CLOCK_ACTOR, definition: clock, params, supervision: SUPERVISION },
    { name: 'planner', definition: planner, params, supervision: SUPERVISION },
    { name: 'worker', definition: worker, params, supervision: SUPERVISION },
    { name: RETENTION_ACTOR, definition: retention, params, supervision: SUPERVISION },
    { name: 'auditor', definition: auditor, params, supervision: SUPERVISION },
    { name: SCHEDULER_ACTOR, definition: api, params, supervision: SUPERVISION },
    { name: SESSIONS_ACTOR, definition: sessions, params, supervision: SUPERVISION },
    ...(params.assigns
      ? [
          { name: 'dispatcher', definition: dispatcher, params, supervision: SUPERVISION },
          { name: 'runner', definition: runner, params, supervision: SUPERVISION },
          { name: CONDUCTOR_ACTOR, definition: conductor, params, supervision: SUPERVISION },
          { name: ROLLOUT_CONTROLLER_ACTOR, definition: rolloutController, params, supervision: SUPERVISION },
          { name: REGISTRY_ACTOR, definition: registry, params, supervision: SUPERVISION },
        ]
      : []),
  ];
}
