import { z } from 'zod';
import { placeInList } from '../../../scheduler/api/lists/order.js';
import type { ListWishes, PlaceInList, SchedulerAnswer } from '../../../scheduler/api/messages.js';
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
type Client = Pick<SchedulerClient, 'ask'>;
type Listed = Extract<SchedulerAnswer, { type: 'listed' }>;
type Failure = Extract<SchedulerReply, { ok: false }>;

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
  client: Client,
  query: ListQuery & { readonly workflows?: true },
): Promise<Found | Failure> {
  const state = query.state?.toUpperCase() as ExecutionState | undefined;
  if (state === undefined && query.before === undefined) return inAllStates(client, query);
  return state === undefined || isTerminal(state) ? ended(client, query, state) : open(client, query, state);
}

type Page = ReturnType<typeof findExecutions>;
type Query = Parameters<typeof findExecutions>[1];

/**
 * One list of the scheduler misses nothing that changes its state, but has one limit for what runs and what waits. Where that
 * is too few, and for workflows, the states are read one by one, in the order in which executions go through them.
 */
async function inAllStates(client: Client, query: Query): Page {
  const waiting = await open(client, query, 'PENDING');
  if ('ok' in waiting) return waiting;
  if (waiting.next === null && query.workflows === undefined) {
    const all = await list(client, query, {});
    if ('ok' in all) return all;
    if (all.open.length < query.limit) return { found: [...all.open, ...all.done], next: textOf(all.next) };
  }
  const running = await open(client, query, 'RUNNING');
  if ('ok' in running) return running;
  const done = await ended(client, query, undefined);
  if ('ok' in done) return done;
  // What has moved on between two of the readings is met twice.
  const latest = new Map([...waiting.found, ...running.found, ...done.found].map((one) => [one.executionId, one]));
  return {
    found: [...running.found, ...waiting.found, ...done.found].filter((one) => latest.get(one.executionId) === one),
    next: done.next,
    ...(running.next === null ? {} : { nextRunning: running.next }),
    ...(waiting.next === null ? {} : { nextPending: waiting.next }),
  };
}

async function list(
  client: Client,
  { task, limit, namespace }: Query,
  wishes: Partial<ListWishes>,
): Promise<Listed | Failure> {
  const reply = await client.ask({
    type: 'list',
    limit,
    ...(namespace === undefined ? {} : { namespace }),
    ...(task === undefined ? {} : { task }),
    ...wishes,
  });
  return reply.ok ? (reply.result as Listed) : reply;
}

async function open(client: Client, query: Query, state: ExecutionState): Page {
  const { before, workflows } = query;
  const listed = await list(client, query, {
    state,
    ...(workflows === undefined ? {} : { workflows }),
    ...(before === undefined ? {} : { before: placeIn(before) }),
  });
  return 'ok' in listed ? listed : { found: listed.open, next: textOf(listed.next) };
}

async function ended(client: Client, query: Query, state: ExecutionState | undefined): Page {
  const { limit, before, workflows } = query;
  const listed = await list(client, query, {
    limit: state === undefined && workflows === undefined ? limit : LOOKED_THROUGH,
    before: before === undefined ? NEWEST : placeIn(before),
  });
  if ('ok' in listed) return listed;
  const { done, next } = listed;
  const found = done
    .filter((execution) => state === undefined || execution.state === state)
    .filter((execution) => workflows === undefined || execution.task.executor.kind === 'workflow');
  const last: Execution | undefined = found.length > limit ? found[limit - 1] : undefined;
  const rest = last === undefined ? next : placeInList(last);
  return { found: found.slice(0, limit), next: textOf(rest) };
}

function textOf(place: PlaceInList | undefined): string | null {
  return place === undefined ? null : `${place.atMs},${place.executionId}`;
}

/** No id has a space, but those of steps have a `+`, which a query turns into one. */
function placeIn(text: string): PlaceInList {
  const comma = text.indexOf(',');
  return { atMs: Number(text.slice(0, comma)), executionId: text.slice(comma + 1).replaceAll(' ', '+') };
}
