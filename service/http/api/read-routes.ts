import type { RunRecord } from '../../../scheduler/model/index.js';
import { stepsOf, withoutPlaceholders } from '../../client/run-facts.js';
import { findRetry } from '../../client/find-retry.js';
import { orFailure, runFinder } from '../../client/replies.js';
import type { SchedulerClient } from '../../client/scheduler-client.js';
import { FOLLOWS_RUNS, includesRole } from '../../client/roles.js';
import type { ControlVerbs } from '../../control/control-verbs.js';
import { explainRun } from '../../control/held-back.js';
import { readsAllRuns } from '../access/namespace-scope.js';
import { jsonReply, plainText, type Reply } from '../route.js';
import { failureReply, schedulerReply } from './responses.js';
import {
  heldBackResponse,
  overviewResponse,
  runRecordResponse,
  runResponse,
  taskListResponse,
  workflowListResponse,
} from './response-schemas.js';
import { briefQuery, briefReply } from './brief-reply.js';
import { getRoute, type DescribedRoute } from './described-route.js';
import { findRuns, runsQuery, type Query } from './list-tasks.js';
import type { NodeOverview } from './node-overview.js';
import { cached } from './response-cache.js';
import { taskRow, workflowRow } from './rows.js';

export function readRoutes(
  client: () => SchedulerClient,
  overview: (namesRuns: boolean) => Promise<NodeOverview>,
): readonly DescribedRoute[] {
  const routes: readonly DescribedRoute[] = [
    getRoute('status', {
      name: 'showStatus',
      summary: 'Show the status of the node and any problems',
      role: 'monitor',
      response: overviewResponse,
      handle: async ({ caller }) =>
        jsonReply({ ...(await overview(readsAllRuns(caller))), mayChange: includesRole(caller.role, 'operator') }),
    }),
    getRoute('tasks', {
      name: 'listTasks',
      summary: 'List running, pending and finished runs',
      query: runsQuery,
      response: taskListResponse,
      handle: (_, query) => listReply(client(), query, (found) => ({ tasks: found.map(taskRow) })),
    }),
    getRoute('tasks/{id}', {
      name: 'showTask',
      summary: 'Show a run with all its attempts',
      role: FOLLOWS_RUNS,
      query: briefQuery,
      response: runRecordResponse,
      handle: ({ named: { id = '' } }, { brief }) => shownRun(client(), id, () => true, brief),
    }),
    getRoute('workflows', {
      name: 'listWorkflows',
      summary: 'List workflow runs',
      query: runsQuery,
      response: workflowListResponse,
      handle: (_, query) =>
        listReply(client(), { ...query, workflows: true }, (found) => ({ workflows: found.map(workflowRow) })),
    }),
    getRoute('workflows/{id}', {
      name: 'showWorkflow',
      summary: 'Show a workflow run with its steps',
      role: FOLLOWS_RUNS,
      response: runResponse,
      handle: ({ named: { id = '' } }) => shownRun(client(), id, ({ task }) => task.executor.kind === 'workflow'),
    }),
  ];
  return routes.map((route) => cached(route));
}

async function listReply(
  client: SchedulerClient,
  query: Query,
  rowsOf: (found: readonly RunRecord[]) => object,
): Promise<Reply> {
  const list = await findRuns(client, query);
  if ('ok' in list) return failureReply(list);
  const { found, ...cursors } = list;
  return jsonReply({ ...rowsOf(found), ...cursors });
}

function shownRun(
  client: SchedulerClient,
  id: string,
  isMeant: (found: RunRecord) => boolean,
  isBrief = false,
): Promise<Reply> {
  return schedulerReply(client, { type: 'show', executionId: id }, async (response) => {
    const run = response.type === 'shown' ? response.execution : null;
    if (run === null) return plainText(404, `there is no run ${id}`);
    if (!isMeant(run)) return plainText(404, `${id} is not a workflow run; see /api/v1/tasks/${id}`);
    const retry = await orFailure(() =>
      findRetry(
        runFinder((request) => client.ask(request)),
        run,
      ),
    );
    if (retry !== null && 'ok' in retry) return failureReply(retry);
    return (isBrief ? briefReply : jsonReply)({
      ...withoutPlaceholders(run.task.executor.kind === 'workflow' ? { ...run, steps: stepsOf(run) } : run),
      ...(retry && { retriedBy: retry.executionId }),
    });
  });
}

/** This route explains why a run has not started. It may read every run in progress, so clients should not poll it. */
export function heldBackRoute(verbs: () => ControlVerbs): DescribedRoute {
  return cached(
    getRoute('tasks/{id}/held-back', {
      name: 'showHeldBack',
      summary: 'Explain why a due run has not started',
      role: FOLLOWS_RUNS,
      response: heldBackResponse,
      handle: ({ named: { id = '' } }) => heldBackReply(verbs(), id),
    }),
  );
}

async function heldBackReply(verbs: ControlVerbs, runId: string): Promise<Reply> {
  const reply = await explainRun((request) => verbs.ask(request), runId);
  if (!reply.ok) return failureReply(reply);
  const { reason } = reply;
  return reason === undefined ? plainText(404, `there is no run ${runId}`) : jsonReply({ reason });
}
