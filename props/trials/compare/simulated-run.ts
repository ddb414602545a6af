import { SCHEDULER_SCENARIOS } from '../../scenarios/scheduler/basic.js';
import { assert } from '../../../runtime/assert.js';
import { createCalendar } from '../../../runtime/node/index.js';
import { randomStream } from '../../../runtime/random.js';
import { runInline, type PlannedFault, type RunResult, type RunSpec } from '../../../sim/index.js';
import { required } from '../../required.js';
import { nodesOf } from '../cluster/checked-cluster.js';
import type { ComparedCoordinator } from '../cluster/coordinators.js';
import { EXPERIMENT, leadInMs, PartitionGauge } from './experiment.js';

/** By this time a simulated cluster is serving and has reached its newest cluster version. */
const START_MS = 8000;
const calendar = createCalendar();

/** Runs the experiment of `experiment.ts` in the simulator. */
export function simulatedRun(coordinator: ComparedCoordinator, seed: number): RunResult {
  const { members, task, perSecond, partitionMs, afterwardsMs } = EXPERIMENT;
  const scenario = SCHEDULER_SCENARIOS[coordinator];
  const partitionAtMs = START_MS + leadInMs(seed);
  const faultMs = partitionAtMs + partitionMs + afterwardsMs;
  const { nodes } = scenario.setup(randomStream(String(seed)), { tasks: [task.definition] });
  const client = required(
    nodes.find(({ role }) => role === 'client'),
    'the client',
  );
  const workload = Array.from({ length: Math.floor(((faultMs - START_MS) * perSecond) / 1000) }, (_, index) => ({
    atMs: START_MS + ((index + 1) * 1000) / perSecond,
    to: `${client.id}/client`,
    message: { type: 'submit-task', submissionId: `s${index + 1}`, task: task.definition },
  }));
  const spec = { seed, setup: { nodes, workload, storage: {} }, phases: { faultMs, healMs: scenario.healMs } };
  const node = leaderAt(coordinator, spec, partitionAtMs);
  const partition: PlannedFault = {
    name: 'partition-1',
    fault: 'partition',
    at: { ms: partitionAtMs },
    target: { kind: 'links', from: [node], to: nodesOf({ coordinator, members }).filter((other) => other !== node) },
    forMs: partitionMs,
    params: {},
  };
  const measured = new PartitionGauge(coordinator);
  measured.cut = { node, atMs: partitionAtMs };
  return runInline({ ...scenario, gauge: measured.gauge }, { ...spec, plan: { faults: [partition] } }, { calendar });
}

/**
 * Finds out which node will be the leader at `cutAtMs`. It does so by simulating the same seed without faults. The
 * simulation is deterministic, so adding the partition changes nothing before that time.
 */
function leaderAt(coordinator: ComparedCoordinator, spec: RunSpec, cutAtMs: number): string {
  const measured = new PartitionGauge(coordinator);
  runInline(
    { ...SCHEDULER_SCENARIOS[coordinator], gauge: measured.gauge },
    { ...spec, plan: { faults: [] }, cutAtMs },
    { calendar },
  );
  assert(measured.leader !== undefined, 'a cluster without faults must have a leader');
  return measured.leader;
}
