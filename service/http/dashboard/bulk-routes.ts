import { createHash, randomUUID } from 'node:crypto';
import { z } from 'zod';
import { isIn } from '../../../scheduler/model/index.js';
import type { SchedulerRequest } from '../../../scheduler/requests/index.js';
import { mapInBatches } from '../../client/map-in-batches.js';
import type { SchedulerClient } from '../../client/scheduler-client.js';
import { outsideOf } from '../access/namespace-scope.js';
import { postRoute, type DescribedRoute } from '../api/described-route.js';
import { onceQuery } from '../api/write-routes.js';
import { jsonReply, plainText, type Reply, type RouteRequest } from '../route.js';

const MAX_RUNS = 200;
const RUN_ID = /^[!-~]{1,512}$/;

const bulkBody = z.strictObject({
  executionIds: z
    .array(z.string().refine((id) => RUN_ID.test(id), 'is not a run id'))
    .min(1)
    .max(MAX_RUNS),
});
const bulkResponse = z.strictObject({
  results: z.array(
    z.strictObject({
      executionId: z.string(),
      error: z.string().nullable().describe('Why the action failed for this run. Null if it succeeded.'),
      retriedAs: z.string().exactOptional().describe('The id of the new run.'),
    }),
  ),
});
export type BulkResponse = z.infer<typeof bulkResponse>;

export function bulkRoutes(client: () => SchedulerClient): readonly DescribedRoute[] {
  return [
    postRoute('bulk/cancel', {
      name: 'cancelTasks',
      summary: `Cancel up to ${MAX_RUNS} runs, and report the outcome for each`,
      json: bulkBody,
      response: bulkResponse,
      handle: (asked, _query, { executionIds }) =>
        bulkReply(client(), asked, executionIds, (executionId) => ({ type: 'cancel', executionId })),
    }),
    postRoute('bulk/retry', {
      name: 'retryTasks',
      summary: `Retry up to ${MAX_RUNS} finished runs as new runs, and report the outcome for each`,
      query: onceQuery,
      json: bulkBody,
      response: bulkResponse,
      handle: (asked, { submission = randomUUID() }, { executionIds }) =>
        bulkReply(client(), asked, executionIds, (executionId) => {
          // Two runs of one task need different submission ids, or they would be retried as one run.
          const hash = createHash('sha256').update(`${submission} ${executionId}`).digest('hex');
          return { type: 'retry-run', executionId, submissionId: `retry-${hash.slice(0, 24)}` };
        }),
    }),
  ];
}

async function bulkReply(
  client: SchedulerClient,
  { caller: { namespace } }: RouteRequest,
  executionIds: readonly string[],
  requestFor: (executionId: string) => SchedulerRequest,
): Promise<Reply> {
  if (!executionIds.every((id) => isIn(namespace, id))) return plainText(403, outsideOf(namespace ?? ''));
  const results = await mapInBatches([...new Set(executionIds)], async (executionId) => {
    const reply = await client.ask(requestFor(executionId));
    if (!reply.ok) {
      return {
        executionId,
        error: `${reply.error}${reply.mayHaveHappened ? '; the operation may have happened' : ''}`,
      };
    }
    const { result } = reply;
    if ('reason' in result) return { executionId, error: result.reason };
    return { executionId, error: null, ...(result.type === 'accepted' && { retriedAs: result.executionId }) };
  });
  return { ...jsonReply({ results }), about: { count: String(results.length), runs: executionIds.join() } };
}
