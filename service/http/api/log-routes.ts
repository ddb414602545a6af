import { Readable } from 'node:stream';
import { z } from 'zod';
import { sleep } from '../../../runtime/node/real-time.js';
import { isIn } from '../../../scheduler/model/index.js';
import { LOG_FIELDS } from '../../control/control-protocol.js';
import type { ControlVerbs } from '../../control/control-verbs.js';
import { mapInBatches } from '../../client/map-in-batches.js';
import { FOLLOWS_RUNS } from '../../client/roles.js';
import { lengthOfChunk, LOG_LIMITS, LOG_STREAMS, type LogPage, type LogQuery } from '../../run-logs/lines.js';
import { logsOf } from '../../run-logs/node-logs.js';
import { logPages } from '../../run-logs/pages.js';
import { outsideOf } from '../access/namespace-scope.js';
import type { AttemptOwners } from '../remote/attempt-owners.js';
import { EVENTS_TYPE, jsonReply, plainText, retryLater, type Reply, type RouteRequest } from '../route.js';
import { getRoute, postRoute, type DescribedRoute } from './described-route.js';
import { failureReply } from './responses.js';

/** An idle stream sends an empty page this often, because proxies close idle connections. */
const KEEP_ALIVE_POLLS = 20;

const lineFields = {
  atMs: z.int().min(0).max(8.64e15),
  stream: z.enum(LOG_STREAMS),
  isPartial: z.literal(true).exactOptional().describe('The next line of the same stream continues this one.'),
};

const logPageResponse = z.strictObject({
  lines: z.array(
    z.strictObject({
      executionId: z.string().describe('The run, or the step of a workflow, that wrote the line.'),
      attempt: z.int(),
      ...lineFields,
      text: z.string().describe('The line without its newline. It may contain control characters.'),
      omittedBefore: z.int().optional().describe('The number of lines that were dropped just before this one.'),
    }),
  ),
  next: z.string().describe('Pass it as `after` to get the following lines, including those not yet written.'),
  hasMore: z.boolean(),
  isFinished: z.boolean().describe('Whether the run has finished.'),
  unreachable: z.array(z.string()).describe('The members whose logs could not be read. Lines may be missing.'),
});

const count = z.coerce.number<string>().int().min(1);
const logQuery = z.strictObject({
  after: LOG_FIELDS.after,
  attempt: count.optional().describe('Include only the attempt with this number.'),
  limit: count.max(LOG_LIMITS.pageLines).optional().describe('The most lines in a page. Default 1000.'),
  tail: count.max(LOG_LIMITS.pageLines).optional().describe('Skip all but this many of the last lines.'),
});

const workerLogs = z.strictObject({
  chunks: z.array(
    z.strictObject({
      executionId: z.string().regex(/^[!-~]{1,300}$/, 'is not a run id'),
      attempt: z.int().min(1),
      fencingToken: z.int().min(1),
      firstLine: z.int().min(0).max(1e15),
      lines: z.array(z.strictObject({ ...lineFields, text: z.string().max(LOG_LIMITS.lineLength) })).min(1),
    }),
  ),
});

export function logRoutes(verbs: () => ControlVerbs): readonly DescribedRoute[] {
  const common = { role: FOLLOWS_RUNS, query: logQuery, response: logPageResponse };
  return [
    getRoute('tasks/{id}/logs', {
      name: 'readLogs',
      summary: 'Read a page of the log of a run and its steps',
      ...common,
      handle: ({ named: { id = '' } }, query) => withFirstPage(verbs(), { ...query, executionId: id }, jsonReply),
    }),
    getRoute('tasks/{id}/log-stream', {
      name: 'followLogs',
      summary: 'Stream the pages of a log until its run has finished',
      ...common,
      isEndless: true,
      handle({ named: { id = '' } }, given) {
        const query = { ...given, executionId: id };
        return withFirstPage(verbs(), query, (first) => {
          const stream = Readable.from(
            followedPages(verbs(), query, first, () => stream.destroyed),
            { highWaterMark: 1 },
          );
          return { status: 200, type: EVENTS_TYPE, body: '', stream };
        });
      },
    }),
  ];
}

async function withFirstPage(verbs: ControlVerbs, query: LogQuery, show: (page: LogPage) => Reply): Promise<Reply> {
  const reply = await verbs.readLogs(query);
  if (!reply.ok) return failureReply(reply);
  const { page } = reply.result;
  return page === null ? plainText(404, `there is no run ${query.executionId}`) : show(page);
}

/** Ends early if the cluster does not respond. The client can tell, because the last page is not finished. */
async function* followedPages(
  verbs: ControlVerbs,
  query: LogQuery,
  first: LogPage,
  isClosed: () => boolean,
): AsyncGenerator<LogPage, void> {
  const unread = [first];
  const read = async (next: LogQuery): Promise<LogPage | null> => {
    if (unread.length > 0 || isClosed()) return unread.pop() ?? null;
    const reply = await verbs.readLogs(next);
    return reply.ok ? reply.result.page : null;
  };
  let emptyPages = 0;
  for await (const page of logPages(read, query, sleep)) {
    if (page.lines.length > 0 || page.isFinished || emptyPages++ % KEEP_ALIVE_POLLS === 0) yield page;
  }
}

export function workerLogsRoute(verbs: () => ControlVerbs, owners: AttemptOwners): DescribedRoute {
  return postRoute('worker/logs', {
    name: 'sendWorkerLogs',
    summary: "Add lines to the logs of a worker's attempts",
    role: 'worker',
    remote: 'json',
    json: workerLogs,
    response: z.strictObject({}),
    handle: (asked, _query, body) => appendWorkerLogs(verbs(), owners, asked, body),
  });
}

async function appendWorkerLogs(
  { node, scheduler }: ControlVerbs,
  owners: AttemptOwners,
  { caller: { name, namespace } }: RouteRequest,
  { chunks }: z.infer<typeof workerLogs>,
): Promise<Reply> {
  if (!chunks.every(({ executionId }) => isIn(namespace, executionId))) return plainText(403, outsideOf(namespace!));
  const length = chunks.reduce((sum, chunk) => sum + lengthOfChunk(chunk), 0);
  if (length > LOG_LIMITS.batchLength) {
    const counted = `counting ${LOG_LIMITS.lineOverhead} for each line`;
    const limit = `the limit is ${LOG_LIMITS.batchLength}`;
    return plainText(413, `chunks: have ${length} characters, ${counted}, and ${limit}; send fewer lines at a time`);
  }
  const logs = await logsOf(node);
  if (logs === undefined) return retryLater(503, 'this node only holds the store; use a member');
  const given = await mapInBatches(chunks, (chunk) => owners.wasGiven(scheduler, chunk, name));
  const failure = given.find((one) => typeof one === 'object');
  if (failure !== undefined) return retryLater(503, failure.error);
  // A worker drops a refused request, so its other lines must not be lost with it.
  const own = chunks.filter((_, index) => given[index]);
  if (own.length > 0) await logs.append(own);
  const other = chunks[given.indexOf(false)];
  if (other === undefined) return jsonReply({});
  return plainText(
    403,
    `attempt ${other.attempt} of ${other.executionId} was not given to the token ${name}, so its lines were dropped`,
  );
}
