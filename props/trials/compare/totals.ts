import { etcdCoordinator } from '../../../protocols/etcd/index.js';
import { gossipCoordinator } from '../../../protocols/gossip/index.js';
import { leaseCoordinator } from '../../../protocols/lease/index.js';
import { raftCoordinator } from '../../../protocols/raft/coordinator/coordinator.js';
import { total, type CoordinatorFigures } from '../../../web/report/comparison.js';
import type { ComparedCoordinator } from '../cluster/coordinators.js';
import type { SimulatedRun } from './simulated-run.js';

const COORDINATORS = Object.freeze({
  raft: raftCoordinator,
  lease: leaseCoordinator,
  etcd: etcdCoordinator,
  gossip: gossipCoordinator,
});
const EFFECT_ONCE = Object.freeze({ always: 'always', 'while-connected': 'while the members reach each other' });

/** Adds up a coordinator's runs. */
export function totalsOf(
  coordinator: ComparedCoordinator,
  scenario: string,
  runs: readonly SimulatedRun[],
  failedSeeds: readonly number[],
): CoordinatorFigures {
  const { consistency, effectOnce } = COORDINATORS[coordinator].guarantees;
  const samples = runs.map(({ sample }) => sample);
  return {
    coordinator,
    scenario,
    consistency,
    effectOnce: EFFECT_ONCE[effectOnce],
    seeds: new Set([...samples.map(({ seed }) => seed), ...failedSeeds]).size,
    failedSeeds,
    simulatedMs: runs.reduce((sum, { simulatedMs }) => sum + simulatedMs, 0),
    wallMs: runs.reduce((sum, { wallMs }) => sum + wallMs, 0),
    tasksAccepted: total(samples, 'tasksAccepted'),
    tasksRefused: total(samples, 'tasksRefused'),
    tasksLost: total(samples, 'tasksLost'),
    executedTwice: total(samples, 'executedTwice'),
    effectsTwice: total(samples, 'effectsTwice'),
    effectsRefused: total(samples, 'effectsRefused'),
    splitBrainMs: total(samples, 'splitBrainMs'),
  };
}
