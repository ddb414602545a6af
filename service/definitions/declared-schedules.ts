import { plainEqual } from '../../protocols/store/index.js';
import type { KnownSchedule, SchedulerRequest } from '../../scheduler/requests/index.js';
import type { TaskDefinition } from '../../scheduler/index.js';
import { resultOf } from '../client/replies.js';
import type { SchedulerReply } from '../client/scheduler-client.js';
import { submissionIdOf } from './submission-ids.js';
import { runIdOfSubmission } from '../../scheduler/model/index.js';
import { changedFields, findFieldNeedingDispatcher } from '../../scheduler/definitions/index.js';
import { mapInBatches } from '../client/map-in-batches.js';
import { tunableCount } from '../../runtime/node/requests/tunable.js';

type SchedulesRequest = Extract<SchedulerRequest, { type: 'schedules' }>;

const PAGE = tunableCount(500);

/** Reads all schedules, page by page. Undefined if the cluster does not respond. */
export async function allSchedules(
  ask: (request: SchedulesRequest) => Promise<SchedulerReply>,
  namespace?: string,
): Promise<readonly KnownSchedule[] | undefined> {
  const found: KnownSchedule[] = [];
  for (let after: string | undefined; ;) {
    const filter = { ...(namespace !== undefined && { namespace }), ...(after !== undefined && { after }) };
    const page = resultOf(await ask({ type: 'schedules', limit: PAGE, ...filter }), 'schedules');
    if (page === undefined) return undefined;
    found.push(...page.schedules);
    after = page.next;
    if (after === undefined) return found;
  }
}

/** Schedules that came from a definitions file but are not among `tasks`. Other schedules are never pruned. */
export function orphans(
  schedules: readonly KnownSchedule[],
  tasks: readonly TaskDefinition[],
): readonly KnownSchedule[] {
  const defined = new Set(tasks.map(({ id }) => id));
  return schedules.filter(({ task, isFromFile }) => isFromFile && !defined.has(task.id));
}

/** One change that would result from applying a definitions file. */
export interface DeclaredChange {
  readonly taskId: string;
  /**
   * `add`, `change` and `remove` apply to schedules, and `remove` happens only with pruning. `once` runs a one-off
   * task. `conflict` marks a one-off task with the id of a schedule. `reject` marks a task that uses a feature which the
   * gossip coordinator does not support.
   */
  readonly change: 'add' | 'change' | 'conflict' | 'once' | 'remove' | 'reject';
  /** The changed or rejected fields, named as in the file, such as `schedule.cron` or `steps.load.timeout`. */
  readonly fields: readonly string[];
}

/** Previews the effect of submitting `tasks`, which are already in `namespace`. Undefined if there is no response. */
export async function readChanges(
  ask: (request: Extract<SchedulerRequest, { type: 'schedules' | 'show' }>) => Promise<SchedulerReply>,
  tasks: readonly TaskDefinition[],
  { namespace, coordinator }: { readonly namespace?: string | undefined; readonly coordinator: string },
): Promise<readonly DeclaredChange[] | undefined> {
  const schedules = await allSchedules(ask, namespace);
  if (schedules === undefined) return undefined;
  const once = tasks.filter(({ schedule }) => schedule.kind !== 'cron');
  const shown = await mapInBatches(once, async (task) =>
    resultOf(await ask({ type: 'show', executionId: runIdOfSubmission(task, submissionIdOf(task)) }), 'shown'),
  );
  if (shown.includes(undefined)) return undefined;
  return changesOf(schedules, tasks, new Set(once.filter((_, n) => shown[n]?.execution === null)), coordinator);
}

function changesOf(
  schedules: readonly KnownSchedule[],
  tasks: readonly TaskDefinition[],
  toRun: ReadonlySet<TaskDefinition>,
  coordinator: string,
): readonly DeclaredChange[] {
  const known = new Map(schedules.map(({ task }) => [task.id, task]));
  const changes = tasks.flatMap((task): readonly DeclaredChange[] => {
    const before = known.get(task.id);
    const taskId = task.id;
    const rejected = coordinator === 'gossip' ? findFieldNeedingDispatcher(task) : undefined;
    if (rejected !== undefined) return [{ taskId, change: 'reject', fields: [rejected] }];
    if (task.schedule.kind !== 'cron') {
      if (before !== undefined) return [{ taskId, change: 'conflict', fields: [] }];
      return toRun.has(task) ? [{ taskId, change: 'once', fields: [] }] : [];
    }
    if (before === undefined) return [{ taskId, change: 'add', fields: [] }];
    return plainEqual(before, task) ? [] : [{ taskId, change: 'change', fields: changedFields(before, task) }];
  });
  const removed = orphans(schedules, tasks).map(
    ({ task }) => ({ taskId: task.id, change: 'remove', fields: [] }) as const,
  );
  return [...changes, ...removed];
}
