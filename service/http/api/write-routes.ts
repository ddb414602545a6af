import { randomUUID } from 'node:crypto';
import { z } from 'zod';
import type { SchedulerAnswer, SchedulerRequest } from '../../../scheduler/index.js';
import {
  ID_FORM,
  inNamespace,
  isFullTaskId,
  isSubmissionKey,
  KEY_FORM,
  namespaceOf,
  taskIdOf,
  traceIn,
  validateTaskNamespaces,
  type TaskDefinition,
} from '../../../scheduler/model/index.js';
import { resultOf } from '../../client/replies.js';
import type { SchedulerClient, SchedulerReply } from '../../client/scheduler-client.js';
import { commandIdOf } from '../../definitions/submission-ids.js';
import { mapInBatches } from '../../client/map-in-batches.js';
import type { DefinitionsReader } from '../definitions/definitions-reader.js';
import { jsonReply, plainText, type RouteRequest, type Reply } from '../route.js';
import { schedulerReply, failureReply } from './responses.js';
import {
  acceptedResponse,
  backfillResponse,
  cancelledResponse,
  scheduleChangedResponse,
  submittedResponse,
} from './response-schemas.js';
import { postRoute, queryCount, type DescribedRoute, type Description } from './described-route.js';
import { namespaceName } from '../../control/control-protocol.js';
import { SUBMITS_RUNS } from '../../client/roles.js';
import { findForbiddenSchedule, submitOptionsOf } from '../access/verb-access.js';

export const onceQuery = z.strictObject({
  submission: z
    .string()
    .refine(isSubmissionKey, `use ${KEY_FORM}`)
    .optional()
    .describe('An idempotency key. Requests with the same key take effect once.'),
});
export const retryQuery = z.strictObject({
  submission: onceQuery.shape.submission.describe('Not needed, because repeating a retry has no further effect.'),
  fresh: z.stringbool().default(false).describe('Starts from the top with new idempotency keys, so effects repeat.'),
  repeat: z
    .string()
    .refine((text) => stepNamesIn(text) !== undefined, 'use a JSON array of step names, such as ["notify"]')
    .optional()
    .describe('A JSON array of the steps that count as undone, and so have their effects again, with new keys.'),
  keepOthers: z
    .stringbool()
    .default(false)
    .describe('Confirms that the effects of the steps outside `repeat` still stand. They keep their results or keys.'),
  fromFailedStep: z.stringbool().default(false).describe('Refuses a retry that would start from the top.'),
});

export function stepNamesIn(text = ''): string[] | undefined {
  try {
    return z.array(z.string()).min(1).parse(JSON.parse(text));
  } catch {
    return undefined;
  }
}

const submitQuery = onceQuery.extend({
  namespace: namespaceName.optional().describe('The namespace for all the submitted tasks.'),
});

const cancelQuery = z.strictObject({
  force: z.stringbool().default(false).describe('Ends a durable run immediately, without compensating.'),
});

const pastMs = queryCount.describe('Milliseconds since the epoch.');
const spanQuery = z.strictObject({
  fromMs: pastMs,
  toMs: pastMs,
  fresh: z.stringbool().default(false).describe('Also runs the ticks that already have a run.'),
});

export function writeRoutes(client: () => SchedulerClient, definitions: DefinitionsReader): readonly DescribedRoute[] {
  return [
    postRoute('tasks', {
      name: 'submitTasks',
      summary: 'Submit task definitions',
      role: SUBMITS_RUNS,
      query: submitQuery,
      definitions: 'needed',
      response: submittedResponse,
      handle: (asked, query) => submit(client(), definitions, asked, query),
    }),
    postRoute('tasks/{id}/cancel', {
      name: 'cancelTask',
      summary: 'Cancel a run, or a workflow run with its steps',
      response: cancelledResponse,
      query: cancelQuery,
      handle: ({ named: { id = '' } }, { force }) =>
        schedulerReply(client(), { type: 'cancel', executionId: id, ...(force && { force }) }, (response) =>
          response.type === 'not-cancelled'
            ? refusalReply(client(), id, `${id} was not cancelled: ${response.reason}`)
            : jsonReply(response),
        ),
    }),
    postRoute('workflows/{id}/retry', {
      name: 'retryWorkflow',
      summary: 'Continue a failed workflow run as a new run, optionally with a corrected definition in the body',
      role: SUBMITS_RUNS,
      query: retryQuery,
      definitions: 'optional',
      response: acceptedResponse,
      handle: (asked, query) => retry(client(), definitions, asked, query),
    }),
    postRoute('tasks/{id}/retry', {
      name: 'retryTask',
      summary: 'Retry a finished run as a new run, optionally with a corrected definition in the body',
      role: SUBMITS_RUNS,
      query: retryQuery,
      definitions: 'optional',
      response: acceptedResponse,
      handle: (asked, query) => retry(client(), definitions, asked, query),
    }),
    ...scheduleRoutes(client),
  ];
}

function scheduleRoutes(client: () => SchedulerClient): readonly DescribedRoute[] {
  const ofSchedule = <Query extends z.ZodObject>(
    verb: string,
    description: Omit<Description<Query>, 'name'>,
    ask: (taskId: string, query: z.infer<Query>) => SchedulerRequest,
  ): DescribedRoute =>
    postRoute(`schedules/{task}/${verb}`, {
      name: `${verb}Schedule`,
      ...description,
      handle({ named: { task = '' } }, query) {
        if (!isFullTaskId(task)) return plainText(400, `task: ${ID_FORM}`);
        return schedulerReply(client(), ask(task, query), (response) => scheduleReply(task, response));
      },
    });
  const summaries = { pause: 'Pause a schedule', resume: 'Resume a schedule', remove: 'Remove a schedule' };
  return [
    ...(['pause', 'resume', 'remove'] as const).map((change) =>
      ofSchedule(change, { summary: summaries[change], response: scheduleChangedResponse }, (taskId) => {
        return { type: 'change-schedule', taskId, change };
      }),
    ),
    ofSchedule(
      'run',
      { summary: 'Run the task of a schedule once, now', query: onceQuery, response: acceptedResponse },
      (taskId, { submission = randomUUID() }) => ({ type: 'run-schedule', taskId, submissionId: submission }),
    ),
    ofSchedule(
      'backfill',
      { summary: 'Run the ticks of a past time range', query: spanQuery, response: backfillResponse },
      // The range includes a tick at exactly `fromMs`.
      (taskId, { fromMs, toMs, fresh }) => ({
        type: 'backfill-schedule',
        taskId,
        afterMs: fromMs - 1,
        endMs: toMs,
        ...(fresh && { fresh }),
      }),
    ),
  ];
}

async function refusalReply(client: SchedulerClient, executionId: string, text: string): Promise<Reply> {
  const shown = resultOf(await client.ask({ type: 'show', executionId }), 'shown');
  return plainText(shown?.execution === null ? 404 : 409, text);
}

export function scheduleReply(task: string, response: SchedulerAnswer): Reply {
  if (response.type === 'rejected') return plainText(409, `${task}: ${response.reason}`);
  return response.type === 'no-schedule' ? plainText(404, `there is no schedule ${task}`) : jsonReply(response);
}

/** Retries a finished run. A task definition in the request body, if present, replaces the run's original one. */
async function retry(
  client: SchedulerClient,
  definitions: DefinitionsReader,
  { named: { id = '' }, body, type }: RouteRequest,
  { submission: submissionId = randomUUID(), fresh, fromFailedStep, ...query }: z.infer<typeof retryQuery>,
): Promise<Reply> {
  const tasks = body.trim() === '' ? [] : await definitions.read({ body, type });
  if ('status' in tasks) return tasks;
  const taskId = taskIdOf(id);
  const corrected = tasks.map((task) => inNamespace(task, namespaceOf(id))).find((task) => task.id === taskId);
  if (tasks.length > 0 && corrected === undefined) {
    return plainText(400, `the definitions do not include ${taskId}, the task of the run ${id}`);
  }
  const repeat = stepNamesIn(query.repeat);
  const request = {
    type: 'retry-run',
    executionId: id,
    submissionId,
    ...(fresh && { fresh }),
    ...(repeat && { repeat }),
    ...(query.keepOthers && { keepOthers: true }),
    ...(fromFailedStep && { fromFailedStep }),
  } as const;
  return schedulerReply(client, corrected === undefined ? request : { ...request, task: corrected }, (response) =>
    'reason' in response ? refusalReply(client, id, `${id} was not retried: ${response.reason}`) : jsonReply(response),
  );
}

/** Submits the definitions file in the request body. */
async function submit(
  client: SchedulerClient,
  definitions: DefinitionsReader,
  asked: RouteRequest,
  { submission: submissionId = randomUUID(), namespace }: z.infer<typeof submitQuery>,
): Promise<Reply> {
  const read = await definitions.read(asked);
  if ('status' in read) return read;
  const conflict = validateTaskNamespaces(read, namespace);
  if (conflict !== undefined) return plainText(400, conflict);
  const forbidden = findForbiddenSchedule(read, asked.caller);
  if (forbidden !== undefined) return plainText(403, forbidden);
  const tasks = read.map((task) => inNamespace(task, namespace));
  const trace = traceIn(asked.headers);
  const options = { ...(trace && { trace }), ...submitOptionsOf(asked.caller) };
  const replies = await mapInBatches(tasks, (task) =>
    client.ask({ type: 'submit', submissionId: commandIdOf(submissionId, task), task, ...options }),
  );
  return {
    ...submittedReply(tasks, replies, submissionId),
    about: { submission: submissionId, tasks: tasks.map(({ id }) => id).join() },
  };
}

function submittedReply(tasks: readonly TaskDefinition[], replies: readonly SchedulerReply[], key: string): Reply {
  const accepted: Extract<SchedulerAnswer, { type: 'accepted' }>[] = [];
  const refused: string[] = [];
  for (const [n, reply] of replies.entries()) {
    // Even if this task was definitely not accepted, other tasks in the file may have been.
    if (!reply.ok)
      return failureReply(
        { ...reply, mayHaveHappened: replies.some((other) => other.ok || other.mayHaveHappened) },
        key,
      );
    const { result } = reply;
    if (result.type === 'rejected') refused.push(`${tasks[n]?.id}: ${result.reason}`);
    else if (result.type === 'accepted') accepted.push(result);
  }
  if (refused.length === 0) return jsonReply({ accepted });
  const others = accepted.map(({ taskId, executionId }) => executionId || taskId);
  const hint =
    others.length === 0 ? '' : `; retrying with ?submission=${key} will not duplicate them: ${others.join(', ')}`;
  return plainText(409, [...refused, `${others.length} others were accepted${hint}`].join('\n'));
}
