import { createContext } from 'preact';
import { useContext } from 'preact/hooks';
import type { RunRecord, RunState } from '../../../../scheduler/model/index.js';
import type { Series, TaskStatsList } from '../../../../service/http/api/history-routes.js';
import type { NodeOverview } from '../../../../service/http/api/node-overview.js';
import type { TaskList } from '../../../../service/http/api/response-schemas.js';
import type { QueueDepthResponse } from '../../../../service/http/dashboard/queue-depth.js';
import type { CallerResponse } from '../../../../service/http/dashboard/status-routes.js';
import type { Query } from '../location.js';
import { get, path, useApi, type ApiQuery } from './client.js';
import { getReusingValues } from './large-values.js';
import type { Range } from './ranges.js';

/** Statistics cost the node more than lists do, and change slowly. */
const STATISTICS_EVERY_MS = 10_000;

export const CallerContext = createContext<CallerResponse | undefined>(undefined);

/** False while the node that serves the page does not respond. The shell then shows one warning for all data. */
export const NodeRespondsContext = createContext(true);

/** The token's role and namespace. Views are rendered only once these are known. */
export function useCaller(): CallerResponse {
  return useContext(CallerContext)!;
}

/** The status of the cluster. It is not requested with a namespace token, which may not read it. */
export function useStatus(): ApiQuery<NodeOverview> {
  return useApi('status', {}, { everyMs: 5_000, enabled: useCaller().namespace === null });
}

/** Lists runs. A time range selects unfinished runs by their creation, as cancelling by filter does. */
export function useRuns(query: Query, lastMs?: number): ApiQuery<TaskList> {
  const load = (route: string, asked: Query): Promise<TaskList> =>
    get(route, { ...asked, openFromMs: asked['fromMs'] });
  return useApi('tasks', query, { lastMs, load });
}

export function isOpen(state: RunState): boolean {
  return state === 'PENDING' || state === 'RUNNING';
}

export type ShownRun = RunRecord & { readonly retriedBy?: string };

export function useRun(runId: string, enabled = true): ApiQuery<ShownRun> {
  return useApi<ShownRun>(
    path`tasks/${runId}`,
    {},
    // A finished run can still be retried, or replaced by a newer run with the same key.
    { enabled, load: getReusingValues, everyMs: (run) => (run !== undefined && isOpen(run.state) ? 1_000 : 3_000) },
  );
}

export function useSeries({ lastMs, bucketMs }: Range, task?: string): ApiQuery<Series> {
  return useApi('history/series', { bucketMs, task }, { lastMs, everyMs: STATISTICS_EVERY_MS });
}

export function useTaskStats({ lastMs }: Range, query: Query): ApiQuery<TaskStatsList> {
  return useApi('history/tasks', query, { lastMs, everyMs: STATISTICS_EVERY_MS });
}

export function useQueueDepth({ lastMs, bucketMs }: Range): ApiQuery<QueueDepthResponse> {
  return useApi('queue-depth', { bucketMs }, { lastMs, everyMs: 5_000 });
}

export function useOpenBreakers(): ApiQuery<{ readonly open: readonly string[] }> {
  return useApi('breakers', {}, { everyMs: 5_000 });
}

export function usePausedTasks(
  query: Query = {},
): ApiQuery<{ readonly names: readonly string[]; readonly next?: string }> {
  return useApi('paused-tasks', query, { everyMs: 5_000 });
}
