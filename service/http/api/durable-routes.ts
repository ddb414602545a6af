import { randomUUID } from 'node:crypto';
import { z } from 'zod';
import { findNotPlain, type Plain } from '../../../runtime/schema/data.js';
import {
  dedupedRunId,
  inNamespace,
  isFullTaskId,
  namespaceOf,
  storedKey,
  traceIn,
  USER_KEY_BYTES,
  waitOf,
} from '../../../scheduler/model/index.js';
import type { SchedulerAnswer, SchedulerRequest, Signal } from '../../../scheduler/requests/index.js';
import type { RequestFailure, SchedulerClient } from '../../client/scheduler-client.js';
import { findRetry } from '../../client/find-retry.js';
import { orFailure, runFinder } from '../../client/replies.js';
import { RETRY_ACTIONS } from '../../client/retry-preview.js';
import { FOLLOWS_RUNS, SUBMITS_RUNS } from '../../client/roles.js';
import { readSteps } from '../../journal/read-steps.js';
import type { DefinitionsReader } from '../definitions/definitions-reader.js';
import { jsonReply, plainText, type Reply, type RouteRequest } from '../route.js';
import { briefQuery, briefReply, omittedField } from './brief-reply.js';
import { getRoute, postRoute, queryCount, type DescribedRoute } from './described-route.js';
import { cached } from './response-cache.js';
import { failureReply, schedulerReply } from './responses.js';
import { onceQuery, retryQuery, stepNamesIn } from './write-routes.js';

const ms = z.int().describe('Milliseconds since the epoch.');
const stepKind = z.enum(['step', 'sleep', 'signal', 'call', 'undo']);

const stepListResponse = z.strictObject({
  wait: z
    .strictObject({ kind: z.enum(['suspended', 'paused']), reason: z.string(), untilMs: ms.nullable() })
    .nullable()
    .describe('Why the run is pending. A paused run waits for code that matches its journal.'),
  steps: z.array(
    z.strictObject({
      name: z.string().describe('From the second use of a name, a count follows it, as in poll#2.'),
      kind: stepKind,
      state: z.enum(['WAITING', 'RETRYING', 'SUCCEEDED', 'FAILED', 'TIMED_OUT', 'ABANDONED']),
      startedMs: ms,
      endedMs: ms.exactOptional(),
      untilMs: ms.exactOptional().describe('The end of a sleep, the timeout of a wait, or the next attempt.'),
      attempts: z.int().exactOptional(),
      result: z.unknown().exactOptional().describe('The result, or the payload of a received signal.'),
      error: z.string().exactOptional(),
      childRunId: z.string().exactOptional(),
    }),
  ),
  total: z.int().describe('The number of steps on all pages.'),
  next: z.int().nullable().describe('The "after" of the next page. Null on the last page.'),
  signals: z
    .array(z.strictObject({ name: z.string(), payload: z.unknown(), sentMs: ms }))
    .describe('The oldest signals that the run has not received yet.'),
  hasMoreSignals: z.boolean(),
  ...omittedField,
  retriedAs: z.string().exactOptional().describe('The id of the run that retries this one.'),
});
export type StepList = z.infer<typeof stepListResponse>;

const retryPreviewResponse = z.strictObject({
  refusal: z.string().nullable().describe('Why the retry would be refused.'),
  steps: z.array(
    z.strictObject({
      path: z.array(z.string()).describe("The calls that lead to the step's run, and then the step's name."),
      kind: stepKind,
      action: z.enum(RETRY_ACTIONS),
    }),
  ),
  omitted: z.int().describe('The number of steps beyond the 1,000 that are listed. Kept steps are left out first.'),
});

const signalledResponse = z.strictObject({
  executionId: z.string(),
  isDuplicate: z.boolean().describe('The signal was already stored. With "submit": the run already existed.'),
});
export type Signalled = z.infer<typeof signalledResponse>;

const stepsQuery = briefQuery.extend({
  after: queryCount.optional().describe('The number of steps to skip.'),
  limit: queryCount.min(1).max(1000).optional().describe('Default 100.'),
});

const signalBody = z.strictObject({
  name: z.string(),
  payload: z.unknown().optional(),
  key: z.string().optional().describe('A dedupe key. The run ignores further signals with this key.'),
  runKey: z
    .string()
    .min(1)
    .max(USER_KEY_BYTES)
    .optional()
    .describe('The dedupe key of the run. The id in the path is then a task id.'),
  submit: z
    .looseObject({})
    .optional()
    .describe('A task definition. Starts the run unless its key exists. The id in the path is then the task id.'),
});

const REFUSAL_STATUSES = {
  'unknown-run': 404,
  ended: 409,
  succeeded: 409,
  uncompensated: 409,
  taken: 409,
  'not-durable': 409,
  'inbox-full': 429,
};

export function durableRoutes(
  client: () => SchedulerClient,
  definitions: DefinitionsReader,
): readonly DescribedRoute[] {
  return [
    cached(
      getRoute('tasks/{id}/steps', {
        name: 'listSteps',
        summary: 'List the steps, the current wait and the buffered signals of a durable run',
        role: FOLLOWS_RUNS,
        query: stepsQuery,
        response: stepListResponse,
        handle: ({ named: { id = '' } }, query) => stepsReply(client(), id, query),
      }),
    ),
    cached(
      getRoute('tasks/{id}/retry-preview', {
        name: 'previewRetry',
        summary: 'List what a retry would keep, and what would run again',
        role: FOLLOWS_RUNS,
        query: retryQuery.pick({ repeat: true, keepOthers: true }),
        response: retryPreviewResponse,
        async handle({ named: { id = '' } }, { repeat, keepOthers }) {
          const names = stepNamesIn(repeat);
          const preview = await client().previewRetry(id, {
            ...(names && { repeat: names }),
            ...(keepOthers && { keepOthers }),
          });
          return 'ok' in preview ? failureReply(preview) : jsonReply(preview);
        },
      }),
    ),
    postRoute('tasks/{id}/signal', {
      name: 'signalTask',
      summary: 'Send a signal to a durable run, and optionally start the run',
      role: SUBMITS_RUNS,
      query: onceQuery,
      json: signalBody,
      response: signalledResponse,
      async handle(asked, { submission = randomUUID() }, body) {
        const request = await signalRequest(definitions, asked, submission, body);
        if ('status' in request) return request;
        const reply = await client().ask(request);
        return reply.ok ? signalReply(reply.result) : failureReply(reply, submission);
      },
    }),
  ];
}

function stepsReply(
  client: SchedulerClient,
  executionId: string,
  { after = 0, limit = 100, brief }: z.infer<typeof stepsQuery>,
): Promise<Reply> {
  return schedulerReply(client, { type: 'show', executionId }, async (shown) => {
    if (shown.type !== 'shown' || shown.execution === null) return plainText(404, `there is no run ${executionId}`);
    let failure: RequestFailure | undefined;
    const read = await readSteps(async (request) => {
      const reply = await client.ask(request);
      if (reply.ok) return reply.result;
      failure = reply;
      return shown;
    }, executionId);
    if (typeof read === 'string') return failure === undefined ? plainText(409, read) : failureReply(failure);
    const { execution: run } = shown;
    const retry = await orFailure(() =>
      findRetry(
        runFinder((request) => client.ask(request)),
        run,
      ),
    );
    if (retry !== null && 'ok' in retry) return failureReply(retry);
    const wait = waitOf(run);
    const total = read.steps.length;
    return (brief ? briefReply : jsonReply)({
      wait: wait === undefined ? null : { untilMs: null, ...wait },
      steps: read.steps.slice(after, after + limit).map(({ resultTypes: _types, ...step }) => step),
      total,
      next: after + limit < total ? after + limit : null,
      signals: [...read.signals],
      hasMoreSignals: read.hasMoreSignals,
      ...(retry && { retriedAs: retry.executionId }),
    } satisfies StepList);
  });
}

async function signalRequest(
  definitions: DefinitionsReader,
  { named: { id = '' }, headers }: RouteRequest,
  submissionId: string,
  { name, payload = null, key, runKey, submit }: z.infer<typeof signalBody>,
): Promise<SchedulerRequest | Reply> {
  const error = findNotPlain(payload, 'payload');
  if (error !== undefined) return plainText(400, error);
  if ((runKey ?? submit) !== undefined && !isFullTaskId(id))
    return plainText(400, `${id} is not a task id; with "runKey" or "submit", put the task id in the path`);
  const signal: Signal = { id: submissionId, name, value: payload as Plain, ...(key !== undefined && { key }) };
  const dedupeKey = runKey && storedKey(runKey);
  if (submit === undefined)
    return { type: 'signal', executionId: dedupeKey === undefined ? id : dedupedRunId(id, dedupeKey), signal };
  const body = JSON.stringify({ tasks: [{ id, ...submit }] });
  const read = await definitions.read({ body, type: 'application/json' });
  if ('status' in read) return read;
  // The namespace of a token is checked against the path, so the definition must not name another task.
  const task = inNamespace(read[0]!, namespaceOf(id));
  if (task.id !== id) return plainText(400, `submit.id: is ${read[0]!.id}, but the path names ${id}; omit it`);
  const trace = traceIn(headers);
  const keyed = dedupeKey === undefined ? task : { ...task, dedupeKey };
  return { type: 'submit', submissionId, task: keyed, signal, keepsSchedule: true, ...(trace && { trace }) };
}

function signalReply(answer: SchedulerAnswer): Reply {
  if (answer.type === 'signalled' || answer.type === 'accepted')
    return jsonReply({ executionId: answer.executionId, isDuplicate: answer.isDuplicate } satisfies Signalled);
  if (answer.type === 'not-signalled') {
    const { executionId, code, reason } = answer;
    const reply = plainText(REFUSAL_STATUSES[code], `${executionId} was not signalled (${code}): ${reason}`);
    // Several codes share a status, and only `ended` asks the sender for a refund.
    return { ...reply, headers: { 'orrery-error-code': code } };
  }
  return plainText(409, 'reason' in answer ? answer.reason : `unexpected response: ${answer.type}`);
}
