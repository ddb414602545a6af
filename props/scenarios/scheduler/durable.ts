import { raftCoordinator } from '../../../protocols/raft/coordinator/coordinator.js';
import { RUNNER_ACTOR } from '../../../scheduler/model/index.js';
import type { NodePlan, Scenario } from '../../../sim/index.js';
import { withDurableProperties } from '../../scheduler/durable/properties.js';
import { runningScripts } from '../../scheduler/durable/scripted-executor.js';
import { drawDurableWork, DURABLE_CLIENT, durableClient } from '../../scheduler/durable/workload.js';
import { simulatedProperties, simulateTaskWork } from '../../scheduler/index.js';
import { withSessionProperties } from '../../scheduler/remote/sessions.js';
import { whileHistoryKeeps } from '../../scheduler/retention/recreated-runs.js';
import { oneIn } from '../../scheduler/workloads/draws.js';
import { withOptions } from './any-coordinator.js';
import { schedulerRemoteEtcdScenario, schedulerRemoteLeaseScenario, schedulerRemoteRaftScenario } from './remote.js';

const properties = withDurableProperties(withSessionProperties(simulatedProperties(raftCoordinator.guarantees)));

/** Runs scripted durable functions on remote workers, and in most seeds also on the members. */
function durableOn(remote: Scenario): Scenario {
  const { programs, faults, faultMs } = remote;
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
      const { nodes } = withOptions(drawn, { slots: oneIn(random, 3) ? 0 : 6 });
      const members = nodes.filter(({ role }) => role === 'server').map(({ id }) => id);
      const client: NodePlan = { id: DURABLE_CLIENT, program: 'durable-client', role: 'client', params: members };
      const redeploys = drawn.workload.filter(({ message }) => message.type === 'redeploy');
      const workload = [...drawDurableWork(random, faultMs), ...redeploys].sort(
        (left, right) => left.atMs - right.atMs,
      );
      return { nodes: nodes.toSpliced(-1, 0, client), workload };
    },
    faults: {
      ...(faults === 'none' ? {} : faults),
      reactTo: ['script-step-started', 'script-appended', 'script-suspended', 'signal-accepted', 'conductor-active'],
    },
    simulateWork: simulateTaskWork,
    properties: whileHistoryKeeps(properties),
  });
}

export const schedulerDurableRaftScenario: Scenario = durableOn(schedulerRemoteRaftScenario);
export const schedulerDurableLeaseScenario: Scenario = durableOn(schedulerRemoteLeaseScenario);
export const schedulerDurableEtcdScenario: Scenario = durableOn(schedulerRemoteEtcdScenario);
