import type { ExperimentFault, Sample, SituationName } from '../../../web/report/comparison.js';
import { required } from '../../required.js';
import { DUE_BEFORE_END_MS } from '../../scheduler/progress.js';
import { LeaderTerms } from '../../scheduler/leader-terms.js';
import { FAULTS } from '../chaos/faults.js';
import { nodesOf, startCheckedCluster } from '../cluster/checked-cluster.js';
import type { Cluster } from '../cluster/cluster.js';
import type { ComparedCoordinator } from '../cluster/coordinators.js';
import type { TrialTask } from '../cluster/tasks.js';
import type { Trial } from '../cluster/trial.js';
import { nowMs, WAIT_TIMEOUT_MS, sleep, until } from '../cluster/waiting.js';
import { EXPERIMENT, leadInMs, PROBES, type Probe } from './experiment.js';
import { experimentGauge } from './gauge.js';
import { sampleOf } from './sample.js';
import { faultsOf, rolesOf } from './situations.js';

/** The situations whose faults can be injected into real processes on every coordinator. */
export const REAL_SITUATIONS: readonly SituationName[] = Object.freeze([
  'leader-dies',
  'leader-cut-off',
  'leader-pauses',
  'worker-dies',
  'majority-lost',
]);

/** Runs the experiment on real processes. They use loopback, unless a partition needs network namespaces. */
export async function realRun(
  trial: Trial,
  coordinator: ComparedCoordinator,
  situation: SituationName,
  seed: number,
): Promise<Sample> {
  const { members, faultMs, afterwardsMs } = EXPERIMENT;
  const [submitted, scheduled] = [trialTaskOf(PROBES.submitted), trialTaskOf(PROBES.scheduled)];
  const [planners, dispatchers] = [new LeaderTerms('planner'), new LeaderTerms('dispatcher')];
  const { cluster, checker } = await startCheckedCluster(trial, {
    coordinator,
    members,
    tasks: [submitted, scheduled],
    hasNamespaces: situation === 'leader-cut-off',
    gauge(setup) {
      const gauge = experimentGauge(setup);
      return { ...gauge, observe: (record) => [gauge, planners, dispatchers].forEach((one) => one.observe(record)) };
    },
  });
  await cluster.submit({ submissionId: 'schedule', task: scheduled });
  const perSecond = 1000 / PROBES.submitted.everyMs;
  const load = trial.startLoad({ perSecond, tasks: [submitted], submit: (submission) => cluster.submit(submission) });
  await sleep(leadInMs(seed), trial.signal);
  const leader = await until('a leader is elected', WAIT_TIMEOUT_MS, () => planners.newest);
  const faults = faultsOf(situation, seed, rolesOf(leader, dispatchers.newest));
  const undos = await Promise.all(faults.map((fault) => inject(fault, cluster, nodesOf({ coordinator, members }))));
  const zeroMs = Math.round(nowMs());
  await sleep(faultMs, trial.signal);
  for (const undo of undos) await undo();
  await sleep(afterwardsMs, trial.signal);
  // Gossip does not promise to keep a task that only a dead member has seen.
  const mayLose = coordinator === 'gossip' && faults.some(({ forMs }) => forMs === undefined);
  await (mayLose ? load.settle(DUE_BEFORE_END_MS) : trial.settle());
  await sleep(afterwardsMs, trial.signal);
  cluster.observations.deliver();
  // Skip the liveness properties, which would need a long wait. The ledger counts the lost tasks instead.
  return sampleOf(seed, { ...checker.end(false), tasksLost: [trial.ledger.lost.length] }, faults, zeroMs);
}

/** The probes are submitted through the control socket, which needs no JSON. */
function trialTaskOf({ definition }: Probe): TrialTask {
  return { definition, json: '' };
}

/** Returns the function that ends the fault. */
async function inject(
  { kind, node, forMs }: ExperimentFault,
  cluster: Cluster,
  nodes: readonly string[],
): Promise<() => void | Promise<void>> {
  const kinds: Partial<Record<typeof kind, keyof typeof FAULTS>> = {
    crash: 'kill',
    pause: 'pause',
    partition: 'partition',
  };
  const others = nodes.filter((other) => other !== node);
  const injected = await FAULTS[required(kinds[kind], `the real fault ${kind}`)]({ cluster, node, others, variant: 0 });
  // A paused process cannot record its pause, and would still count as a leader.
  if (kind === 'pause') cluster.observations.add(node, { type: 'node-paused' });
  return () => {
    if (kind === 'pause') cluster.observations.add(node, { type: 'node-resumed' });
    return forMs === undefined ? undefined : injected.undo();
  };
}
