import { required } from '../../required.js';
import { nodesOf, startCheckedCluster } from '../cluster/checked-cluster.js';
import type { Trial } from '../cluster/trial.js';
import { nowMs, WAIT_TIMEOUT_MS, sleep, until } from '../cluster/waiting.js';
import type { ComparedCoordinator } from '../cluster/coordinators.js';
import { EXPERIMENT, leadInMs, PartitionGauge, type Figures } from './experiment.js';

/** Runs the experiment on real processes in network namespaces. */
export async function realRun(trial: Trial, coordinator: ComparedCoordinator, seed: number): Promise<Figures> {
  const { members, task, perSecond, partitionMs, afterwardsMs } = EXPERIMENT;
  const tasks = [task];
  const measured = new PartitionGauge(coordinator);
  const { cluster, checker } = await startCheckedCluster(trial, {
    coordinator,
    members,
    tasks,
    hasNamespaces: true,
    gauge: measured.gauge,
  });
  trial.startLoad({ perSecond, tasks, submit: (submission) => cluster.submit(submission) });
  await sleep(leadInMs(seed), trial.signal);
  const leader = await until('a leader is elected', WAIT_TIMEOUT_MS, () => measured.leader);
  const others = nodesOf({ coordinator, members }).filter((node) => node !== leader);
  const heal = await required(cluster.network, 'the network').partition(leader, others);
  measured.cut = { node: leader, atMs: nowMs() };
  await sleep(partitionMs, trial.signal);
  await heal();
  await sleep(afterwardsMs, trial.signal);
  await trial.settle();
  await cluster.untilServing();
  await sleep(afterwardsMs, trial.signal);
  cluster.observations.deliver();
  // Skip the liveness properties, which would need a long wait. `trial.ledger` has already checked that no accepted
  // task was lost.
  return { ...checker.end(false), tasksLost: [trial.ledger.lost.length] };
}
