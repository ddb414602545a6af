import type { Random } from '../../../runtime/ports.js';
import type { Scenario, Setup } from '../../../sim/index.js';
import { simulatedProperties } from '../../scheduler/index.js';
import { withListProperties } from '../../scheduler/clients/listings.js';
import { withResponseProperties } from '../../scheduler/clients/responses.js';
import { runCancelled, submissionDeduplicated } from '../../scheduler/reachability.js';
import { drawCommands, drawQueries, type Cluster } from '../../scheduler/workloads/client-workload.js';
import { oneIn, sometimes } from '../../scheduler/workloads/draws.js';
import { drawAdministration, RESTART_AFTER_SHUTDOWN, withNodeAdmin } from '../../scheduler/workloads/node-admin.js';
import { withItems } from '../../scheduler/workloads/operator.js';
import { submissionsOf } from '../../scheduler/workloads/workload.js';
import { withWorkerProperties } from '../../scheduler/workers/worker-duties.js';
import { alone, onAnyCoordinator, withOptions, withParams } from './any-coordinator.js';
import { guardsKeepTheirGuarantees } from '../../scheduler/effects.js';
import { withGuardedEffects } from '../../scheduler/workloads/guarded-resource.js';
import { simulateScriptedWork } from '../../scheduler/workloads/tasks/scripted-work.js';

/**
 * Faults that disconnect a node but do not slow its process down. A disconnected worker's timers still fire on time, so
 * the checks can require it to abort its attempts before its lease expires.
 */
const DISCONNECTING_FAULTS = Object.freeze(['partition', 'hold', 'crash', 'drop']);

/**
 * Sets up a single-node cluster (`isSole`). In that mode the worker leaves timeouts to the executor that runs the task.
 * The simulated executor does not enforce timeouts, so tasks that could exceed `timeoutMs` are filtered out.
 */
function setupSole(random: Random, idle: Setup, cluster: Cluster): Setup {
  const commands = drawCommands(random, cluster).filter((item) =>
    submissionsOf({ nodes: [], workload: [item] }).every(({ task }) => task.simulate.maxDurationMs < task.timeoutMs),
  );
  // Reset the random options to their defaults. They may include `abortGraceMs`, which the simulated executor does not
  // enforce either.
  const sole = withOptions(withParams(alone(idle), { options: { scheduler: null, coordinator: null } }), {
    isSole: true,
    slots: 12,
  });
  return withItems(sole, [...commands, ...drawQueries(random, cluster, commands)]);
}

function setup(random: Random, idle: Setup, given: Cluster): Setup {
  const hasOwnStore = given.canDispatch && idle.nodes.every(({ role }) => role !== 'store');
  if (hasOwnStore && oneIn(random, 3)) return setupSole(random, idle, { ...given, members: 1 });
  const isClaiming = oneIn(random, 4);
  const cluster = { ...given, canDispatch: given.canDispatch && !isClaiming };
  const tuned = withOptions(idle, {
    ...(isClaiming && { assigns: false }),
    ...sometimes(random, 3, { prefetch: random.between(1, 8) }),
    ...sometimes(random, 2, { dueInMemory: random.between(8, 24) }),
  });
  const commands = drawCommands(random, cluster);
  return withItems(tuned, [
    ...commands,
    ...drawQueries(random, cluster, commands),
    ...drawAdministration(random, cluster),
  ]);
}

/**
 * Clients send every kind of API request for tasks with random options, while nodes are
 * reconfigured and drained. The responses are compared with the work that actually ran.
 */
export const schedulerClientsScenario: Scenario = onAnyCoordinator({
  name: 'scheduler-clients',
  coordinators: ['lease', 'lease', 'etcd', 'raft', 'gossip'],
  setup,
  member: withNodeAdmin,
  simulateWork: (work) => withGuardedEffects(simulateScriptedWork(work)),
  faults: { oftenOnly: DISCONNECTING_FAULTS, scripted: () => [RESTART_AFTER_SHUTDOWN] },
  properties(guarantees) {
    const isLinearizable = guarantees.consistency === 'linearizable';
    const usual = simulatedProperties(guarantees);
    const always = { ...usual.always, 'guards-keep-their-guarantees': guardsKeepTheirGuarantees };
    const ofWork = withWorkerProperties({ ...usual, always }, isLinearizable);
    return {
      ...withListProperties(withResponseProperties(ofWork, isLinearizable), isLinearizable),
      sometimes: { 'execution-cancelled': runCancelled, 'submission-deduplicated': submissionDeduplicated },
    };
  },
});
