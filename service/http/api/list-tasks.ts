import { z } from 'zod';
import { placeInList } from '../../../scheduler/api/listing.js';
import type { PlaceInList } from '../../../scheduler/api/messages.js';
import { isTerminal, type Execution, type ExecutionState } from '../../../scheduler/index.js';
import { EXECUTION_STATES } from '../../../scheduler/store/records.js';
import type { SchedulerClient, SchedulerReply } from '../../scheduler/scheduler-client.js';
import type { TaskRow, WorkflowRow } from './task-rows.js';
import { namespaceName, taskId } from '../../scheduler/control/control-protocol.js';

const STATES = EXECUTION_STATES.map((state) => state.toLowerCase() as Lowercase<ExecutionState>);

export const listQuery = z.strictObject({
  state: z.enum(STATES).optional(),
  task: taskId.optional(),
  namespace: namespaceName.optional(),
  limit: z.coerce.number<string>().int().min(1).max(200).default(50),
  /** The `next` of the page before. */
  before: z
    .string()
    .max(330)
    .regex(/^\d{1,15},/)
    .optional(),
});
export type ListQuery = z.infer<typeof listQuery>;

/** Where a list goes on; null where it is at its end. */
type Rest = {
  readonly next: string | null;
  /** Of a list of all states, whose `next` leads through what has ended: `before` for more in these two. */
  readonly nextRunning?: string;
  readonly nextPending?: string;
};
export type TaskList = Rest & { readonly tasks: readonly TaskRow[] };
export type WorkflowList = Rest & { readonly workflows: readonly WorkflowRow[] };
type Found = Rest & { readonly found: readonly Execution[] };

/**
 * So many that have ended are looked through for those in one state, or for workflows: whoever looks for the few that failed must not
 * make the node read its whole history. The list goes on from there.
 */
const LOOKED_THROUGH = 500;
/** Before all that has ended. */
const NEWEST: PlaceInList = Object.freeze({ atMs: Number.MAX_SAFE_INTEGER, executionId: '' });

/**
 * Finds executions in one state or, without one, what runs, what waits and what has ended; of workflows alone, or of all tasks. Resolves with the failure
 * where there is one.
 */
export async function findExecutions(
  client: SchedulerClient,
  query: ListQuery & { readonly workflows?: true },
): Promise<Found | Extract<SchedulerReply, { ok: false }>> {
  const { state, before } = query;
  const wanted = state?.toUpperCase() as ExecutionState | undefined;
  const states: readonly (ExecutionState | undefined)[] =
    wanted === undefined && before === undefined ? ['RUNNING', 'PENDING', undefined] : [wanted];
  const pages: Found[] = [];
  for (const part of states) {
    const page =
      part === undefined || isTerminal(part) ? await ended(client, query, part) : await open(client, query, part);
    if ('ok' in page) return page;
    pages.push(page);
  }
  // What has moved on between two of the readings is met twice.
  const found = new Map(pages.flatMap((page) => page.found).map((one) => [one.executionId, one]));
  const [nextRunning = null, nextPending = null] = pages.slice(0, -1).map(({ next }) => next);
  return {
    found: [...found.values()],
    next: pages.at(-1)?.next ?? null,
    ...(nextRunning === null ? {} : { nextRunning }),
    ...(nextPending === null ? {} : { nextPending }),
  };
}

type Page = ReturnType<typeof findExecutions>;
type Query = Parameters<typeof findExecutions>[1];

async function open(
  client: SchedulerClient,
  { task, limit, before, workflows, namespace }: Query,
  state: ExecutionState,
): Page {
  const reply = await client.ask({
    type: 'list',
    limit,
    state,
    ...(namespace === undefined ? {} : { namespace }),
    ...(workflows === undefined ? {} : { workflows }),
    ...(task === undefined ? {} : { task }),
    ...(before === undefined ? {} : { before: placeIn(before) }),
  });
  if (!reply.ok) return reply;
  const { open: found, next } = reply.result as Extract<typeof reply.result, { type: 'listed' }>;
  return { found, next: next === undefined ? null : textOf(next) };
}

async function ended(
  client: SchedulerClient,
  { task, limit, before, workflows, namespace }: Query,
  state: ExecutionState | undefined,
): Page {
  const reply = await client.ask({
    type: 'list',
    limit: state === undefined && workflows === undefined ? limit : LOOKED_THROUGH,
    before: before === undefined ? NEWEST : placeIn(before),
    ...(namespace === undefined ? {} : { namespace }),
    ...(task === undefined ? {} : { task }),
  });
  if (!reply.ok) return reply;
  const { done, next } = reply.result as Extract<typeof reply.result, { type: 'listed' }>;
  const found = done
    .filter((execution) => state === undefined || execution.state === state)
    .filter((execution) => workflows === undefined || execution.task.executor.kind === 'workflow');
  const last: Execution | undefined = found.length > limit ? found[limit - 1] : undefined;
  const rest = last === undefined ? next : placeInList(last);
  return { found: found.slice(0, limit), next: rest === undefined ? null : textOf(rest) };
}

function textOf({ atMs, executionId }: PlaceInList): string {
  return `${atMs},${executionId}`;
}

/** No id has a space, but those of steps have a `+`, which a query turns into one. */
function placeIn(text: string): PlaceInList {
  const comma = text.indexOf(',');
  return { atMs: Number(text.slice(0, comma)), executionId: text.slice(comma + 1).replaceAll(' ', '+') };
}
