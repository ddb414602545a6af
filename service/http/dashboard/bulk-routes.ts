import { z } from 'zod';
import { isIn, type RunState } from '../../../scheduler/model/index.js';
import { mapInBatches } from '../../client/map-in-batches.js';
import { changeMatching, validateMatching } from '../../client/matching-runs.js';
import { outcomeOf, type RunOutcome } from '../../client/replies.js';
import { MATCHING_CURSOR } from '../../client/request-table.js';
import { retryMany } from '../../client/retry-many.js';
import type { SchedulerClient } from '../../client/scheduler-client.js';
import { runsIn } from '../access/audit.js';
import { outsideOf } from '../access/namespace-scope.js';
import { postRoute, type DescribedRoute } from '../api/described-route.js';
import { attributesIn, listQuery } from '../api/list-tasks.js';
import { gapsField } from '../api/response-schemas.js';
import { failureReply } from '../api/responses.js';
import { retryQuery } from '../api/write-routes.js';
import { jsonReply, plainText, type Reply, type RouteRequest } from '../route.js';

const MAX_RUNS = 200;
const RUN_ID = /^[!-~]{1,512}$/;

const bulkBody = z.strictObject({
  executionIds: z
    .array(z.string().refine((id) => RUN_ID.test(id), { error: 'is not a run id', abort: true }))
    .min(1)
    .max(MAX_RUNS),
});
const bulkResponse = z.strictObject({
  results: z.array(
    z.strictObject({
      executionId: z.string(),
      error: z.string().nullable().describe('Why the action failed for this run. Null if it succeeded.'),
      retriedAs: z.string().exactOptional().describe('The id of the new run, or of the earlier retry.'),
      skipped: z
        .enum(['already-retried', 'with-parent'])
        .exactOptional()
        .describe('Why the run needed no retry: it has one, or the retry of its parent covers it.'),
    }),
  ),
});
export type BulkResponse = z.infer<typeof bulkResponse>;

const matchingQuery = listQuery.omit({ limit: true, before: true }).extend({
  dryRun: z.stringbool().default(false).describe('Lists the runs without changing them.'),
  cursor: z.string().regex(MATCHING_CURSOR).optional().describe('The `next` of the previous response.'),
});
const cancelMatchingQuery = matchingQuery.extend({
  fromMs: listQuery.shape.fromMs.describe('Cancels only runs that were created at or after this time.'),
  force: z.stringbool().default(false).describe('Ends durable runs immediately, without compensating.'),
});
const matchingResponse = bulkResponse.extend({
  next: z.string().nullable().describe('Repeat the request with this cursor until it is null.'),
  ...gapsField,
});
export type MatchingResponse = z.infer<typeof matchingResponse>;

export function bulkRoutes(client: () => SchedulerClient): readonly DescribedRoute[] {
  return [
    postRoute('bulk/cancel', {
      name: 'cancelTasks',
      summary: `Cancel up to ${MAX_RUNS} runs, and report the outcome for each`,
      json: bulkBody,
      response: bulkResponse,
      handle: (asked, _query, { executionIds }) =>
        bulkReply(asked, executionIds, () =>
          mapInBatches([...new Set(executionIds)], async (executionId) =>
            outcomeOf(executionId, await client().ask({ type: 'cancel', executionId })),
          ),
        ),
    }),
    postRoute('bulk/retry', {
      name: 'retryTasks',
      summary: `Retry up to ${MAX_RUNS} finished runs, each at most once, and report the outcome for each`,
      query: retryQuery.pick({ submission: true, fresh: true, fromFailedStep: true }),
      json: bulkBody,
      response: bulkResponse,
      handle: (asked, options, { executionIds }) =>
        bulkReply(asked, executionIds, () => retryMany(client(), executionIds, options)),
    }),
    postRoute('bulk/cancel-matching', {
      name: 'cancelMatchingTasks',
      summary: 'Cancel the next page of unfinished runs that match the filters',
      query: cancelMatchingQuery,
      response: matchingResponse,
      handle: (_, query) => matchingReply(client(), 'cancel', query),
    }),
    postRoute('bulk/retry-matching', {
      name: 'retryMatchingTasks',
      summary: 'Retry the next page of failed runs that match the filters, each at most once',
      query: matchingQuery.extend(retryQuery.pick({ fresh: true, fromFailedStep: true }).shape),
      response: matchingResponse,
      handle: (_, query) => matchingReply(client(), 'retry', query),
    }),
  ];
}

async function matchingReply(
  client: SchedulerClient,
  change: 'cancel' | 'retry',
  query: z.infer<typeof matchingQuery>,
): Promise<Reply> {
  const attributes = query.attributes === undefined ? undefined : attributesIn(query.attributes);
  const request = { ...query, change, attributes, state: query.state?.toUpperCase() as RunState | undefined };
  const invalid = validateMatching(request);
  if (invalid !== undefined) return plainText(400, invalid);
  const page = await changeMatching(client, request);
  return 'ok' in page ? failureReply(page) : { ...jsonReply(page), about: runsIn(page.results) };
}

async function bulkReply(
  { caller: { namespace } }: RouteRequest,
  runIds: readonly string[],
  change: () => Promise<readonly RunOutcome[]>,
): Promise<Reply> {
  if (!runIds.every((id) => isIn(namespace, id))) return plainText(403, outsideOf(namespace ?? ''));
  const results = await change();
  return { ...jsonReply({ results }), about: runsIn(results) };
}
