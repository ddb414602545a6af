import { raftCoordinator } from '../../../protocols/raft/coordinator/coordinator.js';
import type { Random } from '../../../runtime/ports.js';
import { RUNNER_ACTOR } from '../../../scheduler/model/index.js';
import type { NodePlan, PlannedFault, Scenario } from '../../../sim/index.js';
import { withDurableProperties } from '../../scheduler/durable/properties.js';
import { runningScripts } from '../../scheduler/durable/scripted-executor.js';
import { drawDurableWork, DURABLE_CLIENT } from '../../scheduler/durable/workload.js';
import { simulatedProperties, simulateTaskWork } from '../../scheduler/index.js';
import { withSessionProperties } from '../../scheduler/remote/sessions.js';
import { whileHistoryKeeps } from '../../scheduler/retention/recreated-runs.js';
import { oneIn } from '../../scheduler/workloads/draws.js';
import { withOptions } from './any-coordinator.js';
import { schedulerRemoteEtcdScenario, schedulerRemoteLeaseScenario, schedulerRemoteRaftScenario } from './remote.js';
import { durableClient } from '../../scheduler/durable/client.js';
import { drawEagerCleanup } from '../../scheduler/drawn-options.js';

const FAULT_MS = 10_000;
const HEAL_MS = 20_000;

const properties = withDurableProperties(withSessionProperties(simulatedProperties(raftCoordinator.guarantees)));

/**
 * Delays a worker's messages from the start of a step for about as long as a takeover needs. Its append then arrives
 * while the next attempt is running the same step.
 */
function drawLateAppends(random: Random): readonly PlannedFault[] {
  return Array.from({ length: random.between(0, 2) }, (_, n) => ({
    name: `late-append-${n}`,
    fault: 'hold',
    at: { on: 'script-step-started', occurrence: random.between(1, 40) },
    target: { kind: 'observer' },
    forMs: random.between(1_800, 3_600),
    params: { order: 'sent' },
  }));
}

/** Runs scripted durable functions on remote workers, and in half of the seeds also on the members. */
function durableOn(remote: Scenario): Scenario {
  const { programs } = remote;
  const faults = remote.faults === 'none' ? {} : remote.faults;
  return Object.freeze<Scenario>({
    ...remote,
    name: remote.name.replace('remote', 'durable'),
    programs: {
      ...programs,
      member: (node, params) => runningScripts(programs['member']!(node, params), RUNNER_ACTOR),
      'remote-worker': (node, params) => runningScripts(programs['remote-worker']!(node, params), 'worker'),
      'durable-client': (_node, members) => [durableClient(members as readonly string[])],
    },
    setup(random) {
      const drawn = remote.setup(random, null);
      const { nodes } = withOptions(drawn, { slots: oneIn(random, 2) ? 0 : 6, ...drawEagerCleanup(random) });
      const members = nodes.filter(({ role }) => role === 'server').map(({ id }) => id);
      const client: NodePlan = { id: DURABLE_CLIENT, program: 'durable-client', role: 'client', params: members };
      const redeploys = drawn.workload.filter(({ message }) => message.type === 'redeploy');
      const workload = [...drawDurableWork(random, FAULT_MS), ...redeploys].sort(
        (left, right) => left.atMs - right.atMs,
      );
      return { nodes: nodes.toSpliced(-1, 0, client), workload };
    },
    faultMs: FAULT_MS,
    healMs: HEAL_MS,
    faults: {
      ...faults,
      scripted: (setup, random) => [
        ...faults.scripted!(setup, random).filter(({ at }) => !('ms' in at) || at.ms < FAULT_MS),
        ...drawLateAppends(random),
      ],
      reactTo: ['script-step-started', 'script-appended', 'script-suspended', 'signal-accepted', 'conductor-active'],
    },
    simulateWork: simulateTaskWork,
    properties: whileHistoryKeeps(properties),
  });
}

export const schedulerDurableRaftScenario: Scenario = durableOn(schedulerRemoteRaftScenario);
export const schedulerDurableLeaseScenario: Scenario = durableOn(schedulerRemoteLeaseScenario);
export const schedulerDurableEtcdScenario: Scenario = durableOn(schedulerRemoteEtcdScenario);
