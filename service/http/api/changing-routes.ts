import { randomUUID } from 'node:crypto';
import { z } from 'zod';
import {
  ID_FORM,
  isSubmissionKey,
  KEY_FORM,
  type SchedulerAnswer,
  type SchedulerRequest,
  type TaskDefinition,
} from '../../../scheduler/index.js';
import { taskIdOf } from '../../../scheduler/store/keys.js';
import { traceIn } from '../../../scheduler/store/trace.js';
import type { SchedulerClient, SchedulerReply } from '../../scheduler/scheduler-client.js';
import { submitTogether } from '../../scheduler/submit-together.js';
import type { DefinitionsReader } from '../definitions/definitions-reader.js';
import { jsonPage, plainText, type Asked, type Page } from '../route.js';
import { answerPage, failurePage } from './answer-page.js';
import {
  acceptedAnswer,
  backfillAnswer,
  cancelledAnswer,
  scheduleChangedAnswer,
  submittedAnswer,
} from './answer-schemas.js';
import { describedRoute, queryCount, type DescribedRoute, type Description } from './described-route.js';
import { inNamespace, isFullTaskId, namespaceOf } from '../../../scheduler/namespaces/names.js';
import { namespaceName } from '../../scheduler/control/control-protocol.js';

const submission = z.string().refine(isSubmissionKey, `use ${KEY_FORM}`).optional();
const submitQuery = z.strictObject({
  submission: submission.describe('the same one counts once'),
  namespace: namespaceName.optional().describe('of all these tasks'),
});

const pastMs = queryCount.describe('milliseconds since 1970');
const spanQuery = z.strictObject({ fromMs: pastMs, toMs: pastMs });

/** What can be changed through a node: submissions, cancellations, schedules, and runs of workflows. */
export function changingRoutes(
  client: () => SchedulerClient,
  definitions: DefinitionsReader,
): readonly DescribedRoute[] {
  return [
    describedRoute(
      'change',
      'tasks',
      {
        name: 'submitTasks',
        summary: 'Submit definitions',
        query: submitQuery,
        definitions: 'needed',
        answer: submittedAnswer,
      },
      (asked, query) => submit(client(), definitions, asked, query),
    ),
    describedRoute(
      'change',
      'tasks/{id}/cancel',
      {
        name: 'cancelTask',
        summary: 'Cancel an execution, or a run of a workflow with its steps',
        answer: cancelledAnswer,
      },
      ({ named: { id = '' } }) =>
        answerPage(client(), { type: 'cancel', executionId: id }, (answer) =>
          answer.type === 'not-cancelled'
            ? plainText(409, `${id} was not cancelled: ${answer.reason}`)
            : jsonPage(answer),
        ),
    ),
    describedRoute(
      'change',
      'workflows/{id}/retry',
      {
        name: 'retryWorkflow',
        summary:
          'Let a run that has failed go on from there, as a run of its own; of the workflow as it is mended, where that is sent',
        definitions: 'optional',
        answer: acceptedAnswer,
      },
      (asked) => retry(client(), definitions, asked),
    ),
    describedRoute(
      'change',
      'tasks/{id}/retry',
      {
        name: 'retryTask',
        summary: 'Run again what has ended, as a new execution; by its mended definition, where that is sent',
        definitions: 'optional',
        answer: acceptedAnswer,
      },
      (asked) => retry(client(), definitions, asked),
    ),
    ...scheduleRoutes(client),
  ];
}

function scheduleRoutes(client: () => SchedulerClient): readonly DescribedRoute[] {
  const ofSchedule = <Query extends z.ZodObject>(
    verb: string,
    description: Omit<Description<Query>, 'name'>,
    ask: (taskId: string, query: z.infer<Query>) => SchedulerRequest,
  ): DescribedRoute =>
    describedRoute(
      'change',
      `schedules/{task}/${verb}`,
      { name: `${verb}Schedule`, ...description },
      ({ named: { task = '' } }, query) => {
        if (!isFullTaskId(task)) return plainText(400, `task: ${ID_FORM}`);
        return answerPage(client(), ask(task, query), (answer) => schedulePage(task, answer));
      },
    );
  const summaries = { pause: 'Pause a schedule', resume: 'Resume a schedule', remove: 'Remove a schedule' };
  return [
    ...(['pause', 'resume', 'remove'] as const).map((change) =>
      ofSchedule(change, { summary: summaries[change], answer: scheduleChangedAnswer }, (taskId) => {
        return { type: 'change-schedule', taskId, change };
      }),
    ),
    ofSchedule('run', { summary: 'Run the task of a schedule once, now', answer: acceptedAnswer }, (taskId) => {
      return { type: 'run-schedule', taskId, submissionId: randomUUID() };
    }),
    ofSchedule(
      'backfill',
      { summary: 'Let the ticks of a past span run', query: spanQuery, answer: backfillAnswer },
      // A tick at the very beginning belongs to the span.
      (taskId, { fromMs, toMs }) => ({ type: 'backfill-schedule', taskId, afterMs: fromMs - 1, endMs: toMs }),
    ),
  ];
}

function schedulePage(task: string, answer: SchedulerAnswer): Page {
  if (answer.type === 'rejected') return plainText(409, `${task}: ${answer.reason}`);
  return answer.type === 'no-schedule' ? plainText(404, `there is no schedule ${task}`) : jsonPage(answer);
}

/** Runs again what has ended, by the same definition or by that which the definitions in the request have under its name. */
async function retry(
  client: SchedulerClient,
  definitions: DefinitionsReader,
  { named: { id = '' }, body, type }: Asked,
): Promise<Page> {
  const tasks = body.trim() === '' ? [] : await definitions.read({ body, type });
  if ('status' in tasks) return tasks;
  const taskId = taskIdOf(id);
  const mended = tasks.map((task) => inNamespace(task, namespaceOf(id))).find((task) => task.id === taskId);
  if (tasks.length > 0 && mended === undefined) {
    return plainText(400, `the definitions have no task ${taskId}, of which ${id} is a run`);
  }
  const request = { type: 'retry-run', executionId: id, submissionId: `retry-${randomUUID()}` } as const;
  return answerPage(client, mended === undefined ? request : { ...request, task: mended }, (answer) =>
    'reason' in answer ? plainText(409, `${id} does not go on: ${answer.reason}`) : jsonPage(answer),
  );
}

/** Submits what a definitions file would hold. */
async function submit(
  client: SchedulerClient,
  definitions: DefinitionsReader,
  asked: Asked,
  { submission: submissionId = randomUUID(), namespace }: z.infer<typeof submitQuery>,
): Promise<Page> {
  const read = await definitions.read(asked);
  if ('status' in read) return read;
  const tasks = read.map((task) => inNamespace(task, namespace));
  const trace = traceIn(asked.headers);
  const traced = trace === undefined ? {} : { trace };
  const replies = await submitTogether(tasks, (task) => client.ask({ type: 'submit', submissionId, task, ...traced }));
  return {
    ...submittedPage(tasks, replies),
    about: { submission: submissionId, tasks: tasks.map(({ id }) => id).join() },
  };
}

function submittedPage(tasks: readonly TaskDefinition[], replies: readonly SchedulerReply[]): Page {
  const accepted: SchedulerAnswer[] = [];
  const refused: string[] = [];
  for (const [n, reply] of replies.entries()) {
    // One task that was certainly not taken says nothing of the others.
    if (!reply.ok)
      return failurePage({ ...reply, mayHaveHappened: replies.some((other) => other.ok || other.mayHaveHappened) });
    const { result } = reply;
    if (result.type === 'rejected') refused.push(`${tasks[n]?.id}: ${result.reason}`);
    else accepted.push(result);
  }
  if (refused.length === 0) return jsonPage({ accepted });
  return plainText(409, [...refused, `${accepted.length} others were accepted`].join('\n'));
}
