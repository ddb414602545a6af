import type { Random } from '../../../runtime/ports.js';
import type { TaskDefinition } from '../../../scheduler/model/index.js';
import type { PlannedFault, Scenario, Setup } from '../../../sim/index.js';
import { drawPause, pausedTasksDoNotStart, taskResumed } from '../../scheduler/limits/paused-tasks.js';
import { pacedByTwoDispatchers } from '../../scheduler/limits/rates.js';
import { dispatcherChanged } from '../../scheduler/reachability.js';
import { DEFAULT_TASKS, task } from '../../scheduler/workloads/tasks/default-tasks.js';
import { withItems, withOperator } from '../../scheduler/workloads/operator.js';
import { schedulerRaftScenario, DISPATCHED_WORLDS, inWorld, ofWorld } from './basic.js';
import { pickOne } from '../../../sim/faults/draws.js';

const NOW = Object.freeze({ kind: 'now' } as const);
const PAUSED = Object.freeze(['report', 'urgent']);
/** The time ranges in which the first and the second outage start. */
const OUTAGE_SPANS_MS = Object.freeze([
  [6_000, 10_000],
  [18_000, 21_000],
] as const);

function drawTasks(random: Random): readonly TaskDefinition[] {
  const delayed = { kind: 'delay', delayMs: random.between(1_500, 4_000) } as const;
  return [
    ...DEFAULT_TASKS.filter(({ schedule }) => schedule.kind === 'cron').slice(0, 2),
    task('prompt', { schedule: NOW, maxAttempts: 1 }),
    task('report', { schedule: NOW }),
    task('delayed', { schedule: delayed, maxAttempts: 1 }),
    { ...task('urgent', { schedule: delayed }), priority: 8 },
    { ...task('paced', { schedule: NOW }), limit: { key: 'paced', starts: 1, perMs: random.between(600, 1_200) } },
  ];
}

function setup(random: Random): Setup {
  const world = pickOne(random, DISPATCHED_WORLDS);
  const submissions = world.setup(random, { tasks: drawTasks(random), copies: 12 });
  const pauses = PAUSED.flatMap((name) => drawPause(random, name, world.faultMs));
  return withItems({ ...submissions, nodes: inWorld(world, submissions.nodes) }, pauses);
}

/** All members and stores lose power together. One member comes back later than the others. */
function drawOutages({ nodes }: Setup, random: Random): readonly PlannedFault[] {
  const members = nodes.filter(({ role }) => role === 'server');
  const crashing = [...members, ...nodes.filter(({ role }) => role === 'store')];
  return OUTAGE_SPANS_MS.flatMap(([earliestMs, latestMs], outage) => {
    const at = { ms: random.between(earliestMs, latestMs) };
    const downMs = random.between(200, 3_500);
    const late = pickOne(random, members);
    return crashing.map((node): PlannedFault => ({
      name: `outage-${outage + 1}-of-${node.id}`,
      fault: 'crash',
      at,
      target: { kind: 'node', node: node.id },
      forMs: downMs + (node === late ? random.between(1_000, 4_500) : random.between(0, 200)),
      params: { loss: 'power' },
    }));
  });
}

/**
 * The whole cluster crashes twice. Meanwhile, runs become due and tasks are paused. The scenario uses any coordinator
 * that has a dispatcher.
 */
export const schedulerOutagesScenario: Scenario = Object.freeze<Scenario>({
  ...schedulerRaftScenario,
  name: 'scheduler-outages',
  programs: { ...withOperator(schedulerRaftScenario), member: ofWorld('member'), store: ofWorld('store') },
  setup,
  faults: {
    faults: ['partition', 'hold', 'drop', 'duplicate', 'slow-disk', 'clock-jump'],
    maxDown: 3,
    scripted: drawOutages,
  },
  properties: {
    ...schedulerRaftScenario.properties,
    always: { ...schedulerRaftScenario.properties.always, 'paused-tasks-do-not-start': pausedTasksDoNotStart },
    sometimes: {
      'dispatcher-changed': dispatcherChanged,
      'paced-by-two-dispatchers': pacedByTwoDispatchers,
      'task-resumed': taskResumed,
    },
  },
});
