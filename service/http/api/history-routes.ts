import { z } from 'zod';
import { wallClockMs } from '../../../runtime/node/real-time.js';
import { EXECUTION_STATES, qualified } from '../../../scheduler/model/index.js';
import { MINUTES_KEPT_MS, requireArchive, TASK_ORDERS, type TimeRange } from '../../client/node-archive.js';
import { namespaceName, SEARCH_FIELDS, taskId } from '../../control/control-protocol.js';
import type { ControlVerbs } from '../../control/control-verbs.js';
import { jsonReply, plainText, type Reply } from '../route.js';
import { getRoute, queryCount, type DescribedRoute } from './described-route.js';
import { cached } from './response-cache.js';
import { gapsField } from './response-schemas.js';
import { failureReply } from './responses.js';

const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;
const DAY_MS = 24 * HOUR_MS;
const BUCKETS_MAX = 1_500;
/** By default, a series uses the smallest of these sizes that gives at most 100 buckets. */
const BUCKET_SIZES_MS = [1, 5, 15, 60, 180, 360, 720, 1_440].map((minutes) => minutes * MINUTE_MS);

const count = z.int().min(0);
const outcomes = { succeeded: count, failed: count, cancelled: count };
const milliseconds = count.nullable();

const seriesResponse = z.strictObject({
  bucketMs: count,
  buckets: z.array(
    z.strictObject({
      atMs: z.int().describe('The start of the bucket. A run belongs to the bucket in which it ended.'),
      ...outcomes,
      p50Ms: milliseconds.describe('The median duration of the last attempts. Null if no run was started.'),
      p95Ms: milliseconds,
      p99Ms: milliseconds,
      waitP95Ms: milliseconds.describe('The 95th percentile of the time from being due to being started.'),
    }),
  ),
  ...gapsField,
});
export type Series = z.infer<typeof seriesResponse>;

const ended = { executionId: z.string(), endedMs: z.int() };
const taskStatsResponse = z.strictObject({
  tasks: z.array(
    z.strictObject({
      task: z.string(),
      ...outcomes,
      typicalMs: milliseconds.describe('The geometric mean of the durations of the successful runs.'),
      previousTypicalMs: milliseconds.describe('The same for the range of equal length before fromMs.'),
      recent: z
        .array(z.strictObject({ ...ended, state: z.enum(EXECUTION_STATES), durationMs: milliseconds }))
        .describe('The last 20 runs in the range, newest first.'),
      lastFailure: z.strictObject({ ...ended, reason: z.string() }).nullable(),
    }),
  ),
  total: count.describe('The number of tasks on all pages.'),
  ...gapsField,
});
export type TaskStatsList = z.infer<typeof taskStatsResponse>;

const rangeQuery = z.strictObject({
  namespace: namespaceName.optional(),
  fromMs: queryCount.optional().describe('The start of the range. Default: 24 hours before toMs.'),
  toMs: queryCount.optional().describe('The end of the range. Default: now.'),
});
const seriesQuery = rangeQuery.extend({
  task: taskId.optional(),
  bucketMs: queryCount.min(MINUTE_MS).multipleOf(MINUTE_MS).optional(),
});
const taskStatsQuery = rangeQuery.extend({
  name: SEARCH_FIELDS.name,
  sort: z.enum(TASK_ORDERS).default('failures'),
  limit: queryCount.min(1).max(200).default(50),
  offset: queryCount.default(0),
});

/** Statistics of finished runs, which come from the node's archive. */
export function historyRoutes(verbs: () => ControlVerbs): readonly DescribedRoute[] {
  const routes = [
    getRoute('history/series', {
      name: 'showSeries',
      summary: 'Show the number, outcomes and durations of finished runs over time',
      query: seriesQuery,
      response: seriesResponse,
      handle: (_, query) => inRange(query, (range) => seriesReply(verbs(), { ...query, ...range })),
    }),
    getRoute('history/tasks', {
      name: 'listTaskStats',
      summary: 'List the tasks with their recent results and typical durations',
      query: taskStatsQuery,
      response: taskStatsResponse,
      handle: (_, query) =>
        inRange(query, async (range) => {
          const reply = await verbs().ask({ verb: 'task-stats', ...query, ...range });
          if (!reply.ok) return failureReply(reply);
          const { type: _type, ...page } = reply.result;
          return jsonReply(page);
        }),
    }),
  ];
  return routes.map((route) => cached(route));
}

function inRange(
  query: z.infer<typeof rangeQuery>,
  reply: (range: TimeRange) => Promise<Reply>,
): Reply | Promise<Reply> {
  const { toMs = wallClockMs(), fromMs = Math.max(0, toMs - DAY_MS) } = query;
  return fromMs < toMs
    ? reply({ fromMs, toMs })
    : plainText(400, `fromMs: ${fromMs} must be earlier than toMs, ${toMs}`);
}

async function seriesReply({ node }: ControlVerbs, query: z.infer<typeof seriesQuery> & TimeRange): Promise<Reply> {
  const { fromMs, toMs, namespace = '', task } = query;
  const hasMinutes = fromMs >= wallClockMs() - MINUTES_KEPT_MS;
  const isKept = (sizeMs: number): boolean => hasMinutes || sizeMs % HOUR_MS === 0;
  const leastMs = (toMs - fromMs) / 100;
  const fitting = BUCKET_SIZES_MS.find((sizeMs) => sizeMs >= leastMs && isKept(sizeMs));
  const { bucketMs = fitting ?? Math.ceil(leastMs / DAY_MS) * DAY_MS } = query;
  if (!isKept(bucketMs)) return plainText(400, 'bucketMs: must be whole hours if fromMs is more than 48 hours ago');
  if ((toMs - fromMs) / bucketMs > BUCKETS_MAX) {
    return plainText(400, `bucketMs: ${bucketMs} gives more than ${BUCKETS_MAX} buckets; use larger ones`);
  }
  try {
    const scope = { namespace, task: task && qualified(namespace, task) };
    return jsonReply({ bucketMs, ...(await requireArchive(node).series({ fromMs, toMs, bucketMs, ...scope })) });
  } catch (error) {
    return plainText(503, (error as Error).message);
  }
}
