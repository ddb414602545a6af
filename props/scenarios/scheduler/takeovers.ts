import type { Random } from '../../../runtime/ports.js';
import type { Step, TaskDefinition } from '../../../scheduler/model/index.js';
import type { PlannedFault, Scenario, Setup } from '../../../sim/index.js';
import { lateRequests } from '../../scheduler/clients/late-requests.js';
import { pacedByTwoDispatchers } from '../../scheduler/limits/rates.js';
import { sagaUndone } from '../../scheduler/workflows/sagas.js';
import { DEFAULT_TASKS, task } from '../../scheduler/workloads/tasks/default-tasks.js';
import { everywhere } from '../../scheduler/store-failures.js';
import { schedulerLeaseScenario } from './basic.js';

const NOW = Object.freeze({ kind: 'now' } as const);
/** By this time the cluster has reached the version that has a dispatcher. */
const EARLIEST_MS = 2_000;

function drawTasks(random: Random): readonly TaskDefinition[] {
  // A newly elected dispatcher waits `perMs` before it assigns rate-limited runs. During that wait, nothing else
  // modifies the runs, so only the leadership check can reject a delayed transaction from the old dispatcher.
  const limit = { key: 'paced', starts: 1, perMs: random.between(1_000, 1_500) };
  const steps = [stepOf('reserve', []), stepOf('charge', ['reserve']), stepOf('ship', ['charge'])];
  return [
    ...DEFAULT_TASKS.filter(({ schedule }) => schedule.kind === 'cron'),
    { ...task('paced', { schedule: NOW }), limit },
    // This task takes the fast path. The API actor reserves a worker slot from the dispatcher. It then creates and
    // assigns the run in one transaction. The dispatcher may lose leadership before the transaction reaches the store.
    task('prompt', { schedule: NOW }),
    { ...task('order', { schedule: NOW, maxAttempts: 1, timeoutMs: 60_000 }), executor: { kind: 'workflow', steps } },
  ];
}

/** A step with a single attempt. If its worker is lost, the scheduler cannot know whether the step had an effect. */
function stepOf(id: string, after: readonly string[]): Step {
  const executor = { kind: 'function', name: 'simulated', input: null } as const;
  const { retry, timeoutMs, leaseMs, simulate } = task(id, { schedule: NOW });
  const undo = { executor, retry, timeoutMs, leaseMs, simulate };
  return { ...undo, id, after, when: 'succeeded', retry: { ...retry, maxAttempts: 1 }, undo };
}

function drawTakeovers(setup: Setup, random: Random): readonly PlannedFault[] {
  const crashing = ['server', 'store'].flatMap((role) => setup.nodes.filter((node) => node.role === role));
  const late = { ppm: random.between(50_000, 250_000), extraMs: random.between(100, 600) };
  const crashes = crashing.map(({ id: node }): PlannedFault => ({
    name: `crash-of-${node}`,
    fault: 'crash',
    at: { on: 'effect-applied', occurrence: random.between(1, 30) },
    target: { kind: 'node', node },
    forMs: random.between(100, 2_500),
    params: {},
  }));
  return [
    everywhere('dispatcher.resign-early', 500_000, EARLIEST_MS),
    everywhere('planner.resign-early', 300_000, EARLIEST_MS),
    everywhere('lease.snapshot-early', 50_000, EARLIEST_MS),
    lateRequests(setup, EARLIEST_MS, late),
    ...crashes,
  ];
}

/**
 * Forces a rare combination of faults. Random fault plans produce it only once in hundreds of seeds. Dispatchers and
 * planners resign while their requests are delayed. Workers crash after applying a side effect but before reporting it.
 * The store restarts from a snapshot that it took in the background.
 */
export const schedulerTakeoversScenario: Scenario = Object.freeze<Scenario>({
  ...schedulerLeaseScenario,
  name: 'scheduler-takeovers',
  setup: (random) => schedulerLeaseScenario.setup(random, { tasks: drawTasks(random), copies: 8 }),
  faults: { faults: ['pause', 'slow-disk', 'duplicate'], scripted: drawTakeovers },
  properties: {
    ...schedulerLeaseScenario.properties,
    sometimes: { 'paced-by-two-dispatchers': pacedByTwoDispatchers, 'saga-undone': sagaUndone },
  },
});
