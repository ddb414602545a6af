import type { Random } from '../../../runtime/ports.js';
import {
  DEFAULT_SCHEDULER_OPTIONS,
  LIMITS,
  type SchedulerOptions,
  type TaskDefinition,
} from '../../../scheduler/index.js';
import { submittedRunId } from '../../../scheduler/model/index.js';
import type { Setup, WorkItem } from '../../../sim/setup.js';
import { task } from './tasks/default-tasks.js';
import { withItems } from './operator.js';
import { withSchedulerOptions } from './tasks/routed-tasks.js';

/** The prefix of the submission ids in a backlog. It is followed by a number. */
export const BACKLOG = 'backlog-';

const BRIEF = Object.freeze({ minDurationMs: 1, maxDurationMs: 30 });
const FAR_MS = LIMITS.delayMs;
/**
 * The dispatcher keeps only the head of each queue in memory, ordered by due time. With mixed delays, some new runs go
 * into the in-memory part and others do not.
 */
const DELAYS_MS = Object.freeze([0, 400, 2_000, 5_000]);
const QUEUES: readonly Partial<TaskDefinition>[] = Object.freeze([
  {},
  { priority: 2 },
  { limit: { key: 'backlog', atOnce: 4 } },
]);
const WAVE_MEAN = 30;

interface Size {
  /**
   * `soon` counts the tasks that become due during the simulation, and is small enough for the smallest cluster to
   * finish them. `far` counts the tasks that stay queued until the end.
   */
  readonly soon: number;
  readonly far: number;
}

/**
 * In a fifth of the seeds, adds a backlog that exceeds both the dispatcher's in-memory queue (`dueInMemory`) and the
 * history limits. Usually `dueInMemory` is lowered, so that about a hundred tasks are enough. One backlog in eight
 * keeps the default and is much larger. Call this last, so that it does not change earlier random choices.
 * @param isDispatched False if the cluster has no dispatcher. Workers then claim runs themselves, which is much slower
 * and does not support priorities or limits.
 */
export function drawBacklog(
  random: Random,
  setup: Setup,
  { faultMs, isDispatched }: { readonly faultMs: number; readonly isDispatched: boolean },
): Setup {
  if (random.between(0, 4) !== 0) return setup;
  const isLarge = random.between(0, 7) === 0;
  const clients = setup.nodes.filter(({ role }) => role === 'client').map(({ id }) => `${id}/client`);
  const tasks = drawTasks(random, drawSize(random, isLarge, isDispatched), isDispatched ? QUEUES : [{}]);
  const backlog = drawWaves(random, tasks, clients, random.between(0, faultMs / 2));
  const bounds = { ...drawHistoryBounds(random), ...(!isLarge && { dueInMemory: random.between(8, 24) }) };
  const nodes = setup.nodes.map((node) => (node.role === 'server' ? withSchedulerOptions(node, bounds) : node));
  return withItems({ ...setup, nodes }, backlog);
}

function drawSize(random: Random, isLarge: boolean, isDispatched: boolean): Size {
  if (!isDispatched) return { soon: random.between(5, 25), far: random.between(10, isLarge ? 400 : 60) };
  if (!isLarge) return { soon: random.between(30, 120), far: random.between(0, 60) };
  return { soon: random.between(150, 300), far: 2 * DEFAULT_SCHEDULER_OPTIONS.dueInMemory + random.between(0, 100) };
}

/** Returns the tasks in random order. Half of the seeds put all tasks in one queue, to make that queue longer. */
function drawTasks(random: Random, size: Size, queues: readonly Partial<TaskDefinition>[]): readonly TaskDefinition[] {
  const only = random.between(0, 1) === 0 ? random.between(0, queues.length - 1) : undefined;
  let { soon, far } = size;
  return Array.from({ length: soon + far }, () => {
    const isFar = random.between(1, soon + far) <= far;
    if (isFar) far--;
    else soon--;
    const delayMs = isFar ? FAR_MS : DELAYS_MS[random.between(0, DELAYS_MS.length - 1)]!;
    const queue = only ?? random.between(0, queues.length - 1);
    const schedule = delayMs === 0 ? ({ kind: 'now' } as const) : ({ kind: 'delay', delayMs } as const);
    return {
      ...task(`waits-${isFar ? 'long' : delayMs}-in-${queue}`, { schedule, simulate: BRIEF }),
      ...queues[queue],
    };
  });
}

/** Submits the tasks in bursts. Either a few of the tasks or nearly all are cancelled shortly afterwards. */
function drawWaves(
  random: Random,
  tasks: readonly TaskDefinition[],
  clients: readonly string[],
  fromMs: number,
): readonly WorkItem[] {
  let atMs = fromMs;
  const cancelledPercent = random.between(0, 3) === 0 ? 85 : 6;
  return tasks.flatMap((task, index) => {
    if (random.between(1, WAVE_MEAN) === 1) atMs += random.between(1, 150);
    const to = clients[random.between(0, clients.length - 1)]!;
    const submissionId = `${BACKLOG}${index}`;
    const submission = { atMs, to, message: { type: 'submit-task', submissionId, task } };
    if (random.between(1, 100) > cancelledPercent) return [submission];
    const message = { type: 'cancel-execution', executionId: submittedRunId(task.id, submissionId) };
    return [submission, { atMs: atMs + random.between(1, 3_000), to, message }];
  });
}

function drawHistoryBounds(random: Random): Partial<SchedulerOptions> {
  const byCount = { retentionCount: random.between(1, 100) };
  const bySize = { retentionBytes: random.between(1_000, 100_000) };
  return {
    ...(random.between(0, 1) === 0 ? byCount : bySize),
    // Keep finished runs for 40 s, so that a retried submission is still recognised as a duplicate, and a restarted
    // node can still report the run to the checks.
    retentionLeastMs: 40_000,
    pruneEveryMs: 2_000,
  };
}
