import { z } from 'zod';
import { NEWEST, placeInList, type ListQuery, type PlaceInList } from '../../../scheduler/requests/index.js';
import { EXECUTION_STATES, isTerminal, type RunRecord, type RunState } from '../../../scheduler/model/index.js';
import type { SchedulerClient, SchedulerReply } from '../../client/scheduler-client.js';
import type { TaskList } from './response-schemas.js';
import type { Listed } from '../../client/run-search.js';
import { withoutUndefined } from '../../client/without-undefined.js';
import { namespaceName, SEARCH_FIELDS, searchedAttributes, taskId } from '../../control/control-protocol.js';
import { queryCount } from './described-route.js';

const STATES = EXECUTION_STATES.map((state) => state.toLowerCase() as Lowercase<RunState>);

export const listQuery = z.strictObject({
  state: z.enum(STATES).optional(),
  task: taskId.optional(),
  namespace: namespaceName.optional(),
  ...SEARCH_FIELDS,
  attributes: z
    .string()
    .refine((text) => attributesIn(text) !== undefined, 'expected up to 16 pairs such as region=eu,tier=gold')
    .optional()
    .describe('Pairs such as region=eu,tier=gold. Write a comma in a value as two commas.'),
  fromMs: queryCount.optional().describe('Lists runs that ended at or after this time, or are still open.'),
  toMs: queryCount.optional().describe('Lists runs that ended before this time, or are open and older.'),
  limit: z.coerce.number<string>().int().min(1).max(200).default(50),
  /** The `next` cursor from the previous page. */
  before: z
    .string()
    .max(330)
    .regex(/^\d{1,15},/)
    .optional(),
});
export const runsQuery = listQuery.extend({
  openFromMs: queryCount.optional().describe('Leaves out the open runs that were created before this time.'),
});
export type Query = z.infer<typeof runsQuery> & { readonly workflows?: true };

type Found = Omit<TaskList, 'tasks'> & { readonly found: readonly RunRecord[] };
type Client = Pick<SchedulerClient, 'ask'>;
type Failure = Extract<SchedulerReply, { ok: false }>;

/** Lists the runs in the given state, or in all states if none is given. If a read fails, resolves with the failure. */
export async function findRuns(client: Client, query: Query): Promise<Found | Failure> {
  const state = query.state?.toUpperCase() as RunState | undefined;
  if (state === undefined && query.before === undefined) {
    return query.workflows === true ? workflowsInAllStates(client, query) : tasksInAllStates(client, query);
  }
  return state === undefined || isTerminal(state) ? ended(client, query, state) : open(client, query, state);
}

type Reply = ReturnType<typeof findRuns>;

/**
 * Lists runs in all states. It uses one request, because a run could change state between two requests and be missed.
 * RUNNING and PENDING runs share that request's limit. If RUNNING runs fill the limit, a second request fetches the
 * PENDING runs.
 */
async function tasksInAllStates(client: Client, query: Query): Reply {
  const { limit } = query;
  const limitOfBoth = 2 * limit + 1;
  const all = await list(client, query, { limit: limitOfBoth });
  if ('ok' in all) return all;
  const inState = (wanted: RunState): Found =>
    firstOf(
      all.open.filter(({ state }) => state === wanted),
      limit,
    );
  const isCrowdedOut = all.open.length === limitOfBoth && inState('PENDING').next === null;
  const waiting = isCrowdedOut ? await open(client, query, 'PENDING') : inState('PENDING');
  return 'ok' in waiting
    ? waiting
    : joined(inState('RUNNING'), waiting, { ...firstOf(all.done, limit, all.next), ...gapsOf(all) });
}

/** Lists pending, running and finished workflows in that order. States only advance, so no workflow is missed. */
async function workflowsInAllStates(client: Client, query: Query): Reply {
  const waiting = await open(client, query, 'PENDING');
  if ('ok' in waiting) return waiting;
  const running = await open(client, query, 'RUNNING');
  if ('ok' in running) return running;
  const done = await ended(client, query, undefined);
  return 'ok' in done ? done : joined(running, waiting, done);
}

/** Joins the lists. If a run changed state between requests and appears twice, only its later state is kept. */
function joined(running: Found, waiting: Found, done: Found): Found {
  const furthest = new Map([...waiting.found, ...running.found, ...done.found].map((one) => [one.executionId, one]));
  return {
    found: [...running.found, ...waiting.found, ...done.found].filter((one) => furthest.get(one.executionId) === one),
    next: done.next,
    ...gapsOf(done),
    ...(running.next === null ? {} : { nextRunning: running.next }),
    ...(waiting.next === null ? {} : { nextPending: waiting.next }),
  };
}

/** Cuts `found` down to `limit` runs. The cursor points to the last run kept, or is `next` if nothing was cut. */
function firstOf(found: readonly RunRecord[], limit: number, next?: PlaceInList): Found {
  const last = found.length > limit ? found[limit - 1] : undefined;
  return { found: found.slice(0, limit), next: textOf(last === undefined ? next : placeInList(last)) };
}

async function list(
  client: Client,
  { state: _state, before: _before, attributes, ...filters }: Query,
  options: Partial<ListQuery>,
): Promise<Listed | Failure> {
  const search = withoutUndefined({ ...filters, attributes: attributes && attributesIn(attributes) });
  const reply = await client.ask({ type: 'list', ...(search as ListQuery), ...options });
  return reply.ok ? (reply.result as Listed) : reply;
}

async function open(client: Client, query: Query, state: RunState): Reply {
  const { before } = query;
  const listed = await list(client, query, { state, ...(before === undefined ? {} : { before: placeIn(before) }) });
  return 'ok' in listed ? listed : { found: listed.open, next: textOf(listed.next) };
}

async function ended(client: Client, query: Query, state: RunState | undefined): Reply {
  const before = query.before === undefined ? NEWEST : placeIn(query.before);
  const listed = await list(client, query, { ...(state && { state }), before });
  return 'ok' in listed ? listed : { found: listed.done, next: textOf(listed.next), ...gapsOf(listed) };
}

function gapsOf({ gaps }: Pick<Listed, 'gaps'>): Pick<Found, 'gaps'> {
  return gaps === undefined ? {} : { gaps: [...gaps] };
}

/** Undefined if the string is malformed. */
export function attributesIn(text: string): Readonly<Record<string, string>> | undefined {
  const pairs = (text.match(/(?:[^,]|,,)+/g) ?? ['']).map((pair) => /^([^=]+)=(.*)$/s.exec(pair.replaceAll(',,', ',')));
  if (pairs.includes(null)) return undefined;
  return searchedAttributes.safeParse(Object.fromEntries(pairs.map((pair) => [pair![1], pair![2]]))).data;
}

function textOf(place: PlaceInList | undefined): string | null {
  return place === undefined ? null : `${place.atMs},${place.executionId}`;
}

/** Parses a cursor. An unescaped `+` in a step id arrives as a space, so spaces are turned back into `+`. */
function placeIn(text: string): PlaceInList {
  const comma = text.indexOf(',');
  return { atMs: Number(text.slice(0, comma)), executionId: text.slice(comma + 1).replaceAll(' ', '+') };
}
