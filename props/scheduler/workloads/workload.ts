import type { Random } from '../../../runtime/ports.js';
import type { Setup, WorkItem } from '../../../sim/setup.js';
import type { CronSchedule, TaskDefinition } from '../../../scheduler/index.js';
import { submittedRunId } from '../../../scheduler/model/index.js';

export interface WorkloadShape {
  readonly tasks: readonly TaskDefinition[];
  readonly clients: readonly string[];
  readonly faultMs: number;
  /** How many times each task is submitted, except for cron tasks. */
  readonly copies: number;
  readonly operations: SchedulerOperations;
}

/** The client operations that are enabled in a simulation, in addition to submitting. */
export interface SchedulerOperations {
  /**
   * The share of the tasks to include, in thousandths. The first schedule and the first one-off task are always
   * included.
   */
  readonly tasksPermille: number;
  readonly cancels: boolean;
  /** If true, two clients sometimes send the same submission. */
  readonly doubles: boolean;
  /** If true, schedules are redefined while they are active. */
  readonly changes: boolean;
}

export const ALL_OPERATIONS: SchedulerOperations = Object.freeze({
  tasksPermille: 1000,
  cancels: true,
  doubles: true,
  changes: true,
});

/**
 * Half of the seeds use all operations and the rest use a random subset, because one operation can mask a bug in
 * another.
 */
export function drawOperations(random: Random): SchedulerOperations {
  const isThere = (): boolean => random.between(0, 1) === 0;
  if (isThere()) return ALL_OPERATIONS;
  const tasksPermille = random.between(0, 1) === 0 ? 1000 : random.between(100, 800);
  return { tasksPermille, cancels: isThere(), doubles: isThere(), changes: isThere() };
}

/**
 * In half of the seeds, makes every schedule tick on the same even seconds. The planner then has several transactions
 * in flight at once, so that after a failover they can interleave with those of the new planner.
 */
export function drawRhythm(random: Random, tasks: readonly TaskDefinition[]): readonly TaskDefinition[] {
  if (random.between(0, 1) === 0) return tasks;
  return tasks.map((task) => {
    const { schedule } = task;
    return schedule.kind === 'cron' ? { ...task, schedule: { ...schedule, expression: '*/2 * * * * *' } } : task;
  });
}

/** Overlap policies that skip, delay or cancel a run because of another tick. */
const QUEUEING = Object.freeze(['skip', 'queue-one', 'replace', 'cancel-running'] as const);

/**
 * In half of the seeds, picks a random overlap policy for each schedule that forbids overlap. Call this last, so that
 * it does not change earlier random choices.
 */
export function drawOverlaps(random: Random, items: readonly WorkItem[]): readonly WorkItem[] {
  if (random.between(0, 1) === 0) return items;
  const drawn = new Map<string, CronSchedule['overlap']>();
  return items.map((item) => {
    const { task } = item.message as { readonly task?: TaskDefinition };
    if (task?.schedule.kind !== 'cron' || task.schedule.overlap === 'allow') return item;
    const overlap = drawn.get(task.id) ?? QUEUEING[random.between(0, QUEUEING.length - 1)]!;
    drawn.set(task.id, overlap);
    return { ...item, message: { ...item.message, task: { ...task, schedule: { ...task.schedule, overlap } } } };
  });
}

const EARLIEST_MS = 500;

/**
 * Registers the schedules at the start, and submits the other tasks repeatedly during the fault phase. Occasionally two
 * clients send the same submission, like a caller that is unsure whether its first request arrived. Some runs are
 * cancelled.
 */
export function drawWorkload(random: Random, shape: WorkloadShape): WorkItem[] {
  const items: WorkItem[] = [];
  for (const task of drawTasks(random, shape)) {
    if (task.schedule.kind === 'cron') {
      items.push(...registrations(random, shape, task));
      continue;
    }
    for (let copy = 1; copy <= shape.copies; copy++) {
      const atMs = random.between(EARLIEST_MS, shape.faultMs - 1);
      const submissionId = `s${copy}`;
      items.push(...submissions(random, shape, task, submissionId, atMs));
      const isCancelled = random.between(0, 3) === 0 && task.dedupeKey === '' && shape.operations.cancels;
      if (isCancelled) items.push(cancellation(random, shape, submittedRunId(task.id, submissionId), atMs));
    }
  }
  return items.sort((a, b) => a.atMs - b.atMs || (a.to < b.to ? -1 : 1));
}

function drawTasks(random: Random, { tasks, operations }: WorkloadShape): readonly TaskDefinition[] {
  const isCron = ({ schedule }: TaskDefinition): boolean => schedule.kind === 'cron';
  const kept = new Set([tasks.find(isCron), tasks.find((task) => !isCron(task))]);
  return tasks.filter((task) => kept.has(task) || random.between(0, 999) < operations.tasksPermille);
}

/** The id of the submission of a one-off task under the id of a schedule that is being removed. */
export function endOf(taskId: string): string {
  return `end-${taskId}`;
}

/**
 * Registers a schedule. In half of the seeds the schedule is later redefined, once or repeatedly, and keeps ticking
 * under the new definition.
 */
function registrations(random: Random, shape: WorkloadShape, task: TaskDefinition): WorkItem[] {
  const changes = shape.operations.changes ? random.between(0, 3) : 0;
  if (changes === 3) return changesAtTicks(random, shape, dueOften(task));
  const atMs = EARLIEST_MS + random.between(0, 2_000);
  const first = submissions(random, shape, task, `schedule-${task.id}`, atMs);
  const isEnded = shape.operations.changes && random.between(0, 7) === 0;
  if (isEnded) {
    const once: TaskDefinition = { ...task, schedule: { kind: 'now' } };
    const onceMs = random.between(5_000, shape.faultMs);
    const message = { type: 'remove-schedule', taskId: task.id };
    // The one-off task races with the removal, and is rejected unless the removal wins.
    const removal = { atMs: onceMs + random.between(-1_000, 500), to: `${shape.clients[0] ?? ''}/client`, message };
    return [...first, removal, ...submissions(random, shape, once, endOf(task.id), onceMs)];
  }
  if (changes < 2) return first;
  const changed = edition(task, 2);
  return [...first, ...submissions(random, shape, changed, `change-${task.id}`, random.between(5_000, shape.faultMs))];
}

/**
 * Returns revision `number` of a schedule's definition. Every second revision switches the time zone between `UTC` and
 * `Etc/UTC`. The scheduler treats that as a change of timing, although the ticks stay the same.
 */
function edition(task: TaskDefinition, number: number): TaskDefinition {
  const { schedule } = task;
  const isRenamed = schedule.kind === 'cron' && schedule.timeZone === 'UTC' && number % 4 >= 2;
  return {
    ...task,
    description: `${task.description.slice(0, 900)} edition ${number}`,
    schedule: isRenamed ? { ...schedule, timeZone: 'Etc/UTC' } : schedule,
  };
}

const CHANGES_AT_TICKS = 12;
/**
 * A schedule change takes roughly this long to reach the scheduler and read the stored schedule. Requests are sent up
 * to this long before a tick, so that they race with it.
 */
const UNTIL_CHANGED_MS = 15;

/**
 * Makes a schedule tick every second if its overlap policy is `skip`. Most of the extra ticks are skipped, so the
 * number of runs stays about the same.
 */
function dueOften(task: TaskDefinition): TaskDefinition {
  const { schedule } = task;
  if (schedule.kind !== 'cron' || schedule.overlap !== 'skip') return task;
  return { ...task, schedule: { ...schedule, expression: '* * * * * *' } };
}

/** Changes a schedule repeatedly, close to the time of a tick and sometimes in the same millisecond. */
function changesAtTicks(random: Random, shape: WorkloadShape, task: TaskDefinition): WorkItem[] {
  const everyMs = Math.floor((shape.faultMs - EARLIEST_MS) / (CHANGES_AT_TICKS + 1));
  return Array.from({ length: CHANGES_AT_TICKS + 1 }, (_, n) => {
    const atMs = EARLIEST_MS + n * everyMs;
    const [item] = submissions(random, shape, edition(task, n + 1), `change-${task.id}-${n + 1}`, atMs);
    const { message, ...rest } = item!;
    return { ...rest, message: { ...message, beforeSecondMs: random.between(0, UNTIL_CHANGED_MS) } };
  });
}

function submissions(
  random: Random,
  { clients, faultMs, operations }: WorkloadShape,
  task: TaskDefinition,
  submissionId: string,
  atMs: number,
): WorkItem[] {
  const isDoubled = random.between(0, 4) === 0 && operations.doubles;
  const first = random.between(0, clients.length - 1);
  const senders = isDoubled ? [first, first + 1] : [first];
  return senders.map((sender, index) => ({
    atMs: Math.min(faultMs, atMs + (index === 0 ? 0 : random.between(0, 500))),
    to: `${clients[sender % clients.length] ?? ''}/client`,
    message: { type: 'submit-task', submissionId, task: task },
  }));
}

function cancellation(random: Random, { clients }: WorkloadShape, executionId: string, atMs: number): WorkItem {
  const client = clients[random.between(0, clients.length - 1)] ?? '';
  const message = { type: 'cancel-execution', executionId };
  return { atMs: atMs + random.between(0, 3_000), to: `${client}/client`, message };
}

export interface PlannedSubmission {
  readonly atMs: number;
  readonly submissionId: string;
  readonly task: TaskDefinition;
}

/** Returns the submissions of all clients and operators in the workload. */
export function submissionsOf({ workload }: Setup): readonly PlannedSubmission[] {
  return workload.flatMap(({ atMs, message }) => {
    const { type, submissionId, task } = (message['request'] ?? message) as unknown as PlannedSubmission & {
      type: string;
    };
    return type === 'submit' || type === 'submit-task' ? [{ atMs, submissionId, task }] : [];
  });
}

/**
 * Returns the tasks that the workload submits, by id. Definitions with the same id differ only in fields that the
 * properties ignore.
 */
export function tasksOf(setup: Setup): ReadonlyMap<string, TaskDefinition> {
  return new Map(submissionsOf(setup).map(({ task }) => [task.id, task]));
}
