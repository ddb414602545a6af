import { z } from 'zod';
import { createCalendar } from '../../../runtime/node/calendar.js';
import type { SchedulerAnswer } from '../../../scheduler/index.js';
import { LAST_TICKS_MAX } from '../../../scheduler/requests/index.js';
import {
  ID_FORM,
  inNamespace,
  isFullTaskId,
  validateTaskNamespaces,
  type RunRecord,
} from '../../../scheduler/model/index.js';
import { resultOf } from '../../client/replies.js';
import { namespaceName, taskId } from '../../control/control-protocol.js';
import type { ControlVerbs } from '../../control/control-verbs.js';
import { readChanges } from '../../definitions/declared-schedules.js';
import { upcomingTicks, withRunStates } from '../../client/ticks.js';
import type { DefinitionsReader } from '../definitions/definitions-reader.js';
import { jsonReply, plainText, type RouteRequest, type Reply } from '../route.js';
import { schedulerReply, failureReply } from './responses.js';
import { scheduleResponse, scheduleDiffResponse, scheduleListResponse } from './response-schemas.js';
import { getRoute, postRoute, type DescribedRoute } from './described-route.js';
import { listQuery } from './list-tasks.js';
import { scheduleRow } from './rows.js';
import { cached } from './response-cache.js';

const schedulesQuery = z.strictObject({
  limit: listQuery.shape.limit,
  after: taskId.optional(),
  namespace: namespaceName.exactOptional(),
});
const scheduleQuery = z.strictObject({
  count: z.coerce
    .number<string>()
    .int()
    .min(1)
    .max(LAST_TICKS_MAX)
    .default(10)
    .describe('How many past and upcoming ticks to return.'),
});

export function scheduleReadRoutes(
  verbs: () => ControlVerbs,
  definitions: DefinitionsReader,
): readonly DescribedRoute[] {
  const list = getRoute('schedules', {
    name: 'listSchedules',
    summary: 'List schedules with their next and last ticks',
    query: schedulesQuery,
    response: scheduleListResponse,
    handle(_, { limit, after, ...within }) {
      const request = { type: 'schedules', limit, ...within, ...(after === undefined ? {} : { after }) } as const;
      return schedulerReply(verbs().scheduler, request, (response) => {
        const { schedules, next = null } = response as Extract<SchedulerAnswer, { type: 'schedules' }>;
        return jsonReply({ schedules: schedules.map(scheduleRow), next });
      });
    },
  });
  const show = getRoute('schedules/{task}', {
    name: 'showSchedule',
    summary: 'Show a schedule with its definition and ticks',
    query: scheduleQuery,
    response: scheduleResponse,
    handle: ({ named: { task = '' } }, { count }) => showSchedule(verbs(), task, count),
  });
  // This route changes nothing, but it is a POST because it needs a body.
  const diff = postRoute('schedules/diff', {
    name: 'diffSchedules',
    summary: 'Preview the changes that a definitions file would make',
    role: 'reader',
    query: z.strictObject({ namespace: namespaceName.optional() }),
    definitions: 'needed',
    response: scheduleDiffResponse,
    handle: (asked, { namespace }) => diffSchedules(verbs(), definitions, asked, namespace),
  });
  return [cached(list), cached(show), diff];
}

async function showSchedule({ scheduler }: ControlVerbs, task: string, count: number): Promise<Reply> {
  if (!isFullTaskId(task)) return plainText(400, `task: ${ID_FORM}`);
  const reply = await scheduler.ask({ type: 'schedules', limit: 1, task });
  if (!reply.ok) return failureReply(reply);
  const known = resultOf(reply, 'schedules')?.schedules[0];
  if (known?.task.schedule.kind !== 'cron') return plainText(404, `there is no schedule ${task}`);
  const { nextMs } = known;
  const past = resultOf(await scheduler.ask({ type: 'ticks', taskId: task, limit: count }), 'ticks')?.ticks;
  const findRun = async (executionId: string): Promise<RunRecord | null | undefined> =>
    resultOf(await scheduler.ask({ type: 'show', executionId }), 'shown')?.execution;
  return jsonReply({
    ...scheduleRow(known),
    definition: known.task,
    backfill: known.backfill ?? null,
    upcomingMs: nextMs === null ? [] : upcomingTicks(createCalendar(), known.task.schedule, nextMs - 1, count),
    ticks: past === undefined ? null : await withRunStates(past, findRun),
  });
}

async function diffSchedules(
  { scheduler, status }: ControlVerbs,
  definitions: DefinitionsReader,
  asked: RouteRequest,
  namespace: string | undefined,
): Promise<Reply> {
  const defined = await definitions.read({ ...asked, mayBeEmpty: true });
  if ('status' in defined) return defined;
  const conflict = validateTaskNamespaces(defined, namespace);
  if (conflict !== undefined) return plainText(400, conflict);
  const tasks = defined.map((task) => inNamespace(task, namespace));
  const { coordinator } = status();
  const changes = await readChanges((request) => scheduler.ask(request), tasks, { namespace, coordinator });
  if (changes === undefined) return plainText(503, 'the cluster did not respond; see /api/v1/status for the cause');
  return jsonReply({ changes });
}
