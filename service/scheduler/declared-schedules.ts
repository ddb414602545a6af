import type { KnownSchedule, SchedulerAnswer, SchedulerRequest } from '../../scheduler/api/messages.js';
import { isSameTask } from '../../scheduler/definitions/same-task.js';
import type { Step } from '../../scheduler/definitions/task.js';
import type { TaskDefinition } from '../../scheduler/index.js';
import type { SchedulerReply } from './scheduler-client.js';

type SchedulesRequest = Extract<SchedulerRequest, { type: 'schedules' }>;

const PAGE = 500;

/** All schedules of the cluster, page by page; undefined where it does not answer. */
export async function allSchedules(
  ask: (request: SchedulesRequest) => Promise<SchedulerReply>,
): Promise<readonly KnownSchedule[] | undefined> {
  const found: KnownSchedule[] = [];
  for (let after: string | undefined; ;) {
    const page = resultOf(
      await ask({ type: 'schedules', limit: PAGE, ...(after === undefined ? {} : { after }) }),
      'schedules',
    );
    if (page === undefined) return undefined;
    found.push(...page.schedules);
    after = page.next;
    if (after === undefined) return found;
  }
}

export function resultOf(reply: SchedulerReply): SchedulerAnswer | undefined;
export function resultOf<K extends SchedulerAnswer['type']>(
  reply: SchedulerReply,
  type: K,
): Extract<SchedulerAnswer, { type: K }> | undefined;
export function resultOf(reply: SchedulerReply, type?: string): SchedulerAnswer | undefined {
  return reply.ok && (type === undefined || reply.result.type === type) ? reply.result : undefined;
}

/**
 * Schedules that stood in a file of definitions, and do not stand in this one. Those that were submitted by a command
 * are nobody's to prune.
 */
export function orphans(
  schedules: readonly KnownSchedule[],
  tasks: readonly TaskDefinition[],
): readonly KnownSchedule[] {
  const defined = new Set(tasks.map(({ id }) => id));
  return schedules.filter(({ task, isFromFile }) => isFromFile && !defined.has(task.id));
}

/** What a file of definitions would change in a cluster. */
export interface DeclaredChange {
  readonly taskId: string;
  readonly change: 'add' | 'change' | 'run' | 'remove';
  /** The fields that differ, such as `schedule.expression`. */
  readonly fields: readonly string[];
}

/**
 * The schedules that a file adds, changes and, where it is pruned, removes; and its tasks that run once and are
 * schedules so far.
 */
export function changesOf(
  schedules: readonly KnownSchedule[],
  tasks: readonly TaskDefinition[],
): readonly DeclaredChange[] {
  const known = new Map(schedules.map(({ task }) => [task.id, task]));
  const changes = tasks.flatMap((task): readonly DeclaredChange[] => {
    const before = known.get(task.id);
    const taskId = task.id;
    if (task.schedule.kind !== 'cron') return before === undefined ? [] : [{ taskId, change: 'run', fields: [] }];
    if (before === undefined) return [{ taskId, change: 'add', fields: [] }];
    return isSameTask(before, task) ? [] : [{ taskId, change: 'change', fields: differences(before, task, '') }];
  });
  const removed = orphans(schedules, tasks).map(
    ({ task }) => ({ taskId: task.id, change: 'remove', fields: [] }) as const,
  );
  return [...changes, ...removed];
}

function differences(before: unknown, after: unknown, path: string): readonly string[] {
  if (JSON.stringify(before) === JSON.stringify(after)) return [];
  if (areSteps(before, path) && areSteps(after, path)) return differences(byId(before), byId(after), path);
  if (!isRecord(before) || !isRecord(after)) return [path];
  const names = new Set([...Object.keys(before), ...Object.keys(after)]);
  return [...names].flatMap((name) => differences(before[name], after[name], path === '' ? name : `${path}.${name}`));
}

function areSteps(value: unknown, path: string): value is readonly Step[] {
  return Array.isArray(value) && path.endsWith('executor.steps') && value.every(isRecord);
}

function byId(steps: readonly Step[]): object {
  return Object.fromEntries(steps.map((step) => [step.id, step]));
}

function isRecord(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}
