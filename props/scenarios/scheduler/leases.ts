import type { Random } from '../../../runtime/ports.js';
import { DEFAULT_LEASE_MS, LIMITS } from '../../../scheduler/index.js';
import { pickOne } from '../../../sim/faults/draws.js';
import type { Monitor, PlannedFault, Scenario, Setup } from '../../../sim/index.js';
import { simulatedProperties, SINK_NODE } from '../../scheduler/index.js';
import { runReaped } from '../../scheduler/reachability.js';
import { requester, type Cluster } from '../../scheduler/workloads/client-workload.js';
import { task } from '../../scheduler/workloads/tasks/default-tasks.js';
import { oneIn, pickSome } from '../../scheduler/workloads/draws.js';
import { withItems } from '../../scheduler/workloads/operator.js';
import { tasksOf } from '../../scheduler/workloads/workload.js';
import { watching } from '../../watching.js';
import { onAnyCoordinator, withOptions } from './any-coordinator.js';

const LEASES_MS = Object.freeze([LIMITS.leaseMsMin, 1_500, DEFAULT_LEASE_MS, DEFAULT_LEASE_MS + 1, 6_000, 9_000]);

function setup(random: Random, idle: Setup, cluster: Cluster): Setup {
  const ask = requester(random, cluster);
  // A worker holds one lease for all its attempts, with the shortest `leaseMs` among them. Half of the seeds therefore
  // make sure that both short and default leases occur.
  const mixed = oneIn(random, 2) ? [LIMITS.leaseMsMin, DEFAULT_LEASE_MS] : [];
  const leasesMs = [...pickSome(random, LEASES_MS, random.between(1, 3)), ...mixed];
  const items = Array.from({ length: 12 }, (_, n) => {
    const durationMs = random.between(8_000, 12_000);
    const simulate = { minDurationMs: durationMs, maxDurationMs: durationMs };
    const definition = task(`long-${n}`, {
      schedule: { kind: 'now' },
      simulate,
      timeoutMs: 20_000,
      leaseMs: pickOne(random, leasesMs),
    });
    return ask(random.between(2_000, 8_000), { type: 'submit', submissionId: 's0', task: definition });
  });
  const busy = withItems(withOptions(idle, { slots: 8 }), items);
  return oneIn(random, 5) ? withOptions(busy, { assigns: false }) : busy;
}

/**
 * Partitions one member from the rest of the cluster while that member is running attempts, and restarts the node that
 * receives side effects (the sink).
 */
function drawCut({ nodes }: Setup, random: Random): readonly PlannedFault[] {
  const member = `n${random.between(1, 3)}`;
  const others = nodes.filter(({ id, role }) => id !== member && role !== 'sink').map(({ id }) => id);
  const at = (): PlannedFault['at'] => ({ ms: random.between(7_000, 9_000) });
  return [
    {
      name: 'cut',
      fault: 'partition',
      at: at(),
      target: { kind: 'links', from: [member], to: others },
      forMs: random.between(4_000, 9_000),
      params: {},
    },
    {
      name: 'sink-restarts',
      fault: 'crash',
      at: at(),
      target: { kind: 'node', node: SINK_NODE },
      forMs: 100,
      params: {},
    },
  ];
}

/**
 * A worker holds one lease for all its attempts. That lease can be shorter than a task's `leaseMs`. Checks that failed
 * renewals do not abort an attempt too early. The task's own `leaseMs` must have passed since the last renewal.
 */
function longLeasesAreHonoured(drawn: Setup): Monitor {
  const tasks = tasksOf(drawn);
  const troubledMs = new Map<string, number>();
  return watching(['worker-lease', 'attempt-preempted'], (fact, { node, incarnation, actor, atUs }) => {
    const worker = `${node}/${actor} ${incarnation}`;
    if (fact.type === 'worker-lease') {
      if (fact.stage !== 'held' && !troubledMs.has(worker)) troubledMs.set(worker, atUs / 1000);
      return undefined;
    }
    const leaseMs = tasks.get(fact.executionId.split('=')[0]!)?.leaseMs ?? 0;
    // `silentMs` is an upper bound on the time since the last renewal. Renewals are not observed, but the worker's
    // first lease warning comes at most `DEFAULT_LEASE_MS` after one.
    const silentMs = atUs / 1000 - (troubledMs.get(worker) ?? -Infinity) + DEFAULT_LEASE_MS;
    return fact.isLeaseLost === true && silentMs < leaseMs
      ? `${node} aborted ${fact.executionId} after at most ${Math.round(silentMs)} ms without a renewal, but its lease is ${leaseMs} ms`
      : undefined;
  });
}

/** Long-running attempts with various lease lengths, on workers that are partitioned but never stall. */
export const schedulerLeasesScenario: Scenario = onAnyCoordinator({
  name: 'scheduler-leases',
  coordinators: ['lease', 'etcd', 'raft'],
  setup,
  faults: {
    faults: ['partition', 'partition-one-way', 'hold', 'crash', 'fault-point'],
    maxFaults: 4,
    scripted: drawCut,
  },
  properties(guarantees) {
    const { always, eventually } = simulatedProperties(guarantees);
    return {
      always: { ...always, 'long-leases-are-honoured': longLeasesAreHonoured },
      eventually,
      sometimes: { 'execution-reaped': runReaped },
    };
  },
});
