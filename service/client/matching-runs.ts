import { isTerminal, type RunRecord, type RunState } from '../../scheduler/model/index.js';
import type { PlaceInList } from '../../scheduler/requests/index.js';
import { mapInBatches } from './map-in-batches.js';
import type { SearchQuery, WithGaps } from './node-archive.js';
import { failure, outcomeOf, resultOf, type RunOutcome } from './replies.js';
import { retryUnlessRetried, type RetryOptions } from './retry-many.js';
import type { Listed } from './run-search.js';
import type { RequestFailure, SchedulerClient } from './scheduler-client.js';
import { withoutUndefined } from './without-undefined.js';
import { tunableCount } from '../../runtime/node/requests/tunable.js';

const PAGE_RUNS = tunableCount(200);

type Client = Pick<SchedulerClient, 'ask' | 'previewRetry'>;
type Filter = Omit<SearchQuery, 'limit' | 'before' | 'workflows'>;

/** Cancels or retries the runs that match the filters of a list. */
export type MatchingChange = { readonly [Name in keyof Filter]: Filter[Name] | undefined } & RetryOptions & {
    readonly change: 'cancel' | 'retry';
    readonly force?: boolean | undefined;
    /** The `next` of the previous page: a pass over one state, and a place in that state's list. */
    readonly cursor?: string | undefined;
  };

/** A page can be empty and still have a `next`. A run that changes its state meanwhile can be on several pages. */
export type MatchingPage = WithGaps<{ readonly results: readonly RunOutcome[]; readonly next: string | null }>;

/** Returns a message if the request is probably a mistake. */
export function validateMatching(request: MatchingChange): string | undefined {
  const { change, state, task, name, key, error, attributes = {}, fromMs, toMs } = request;
  if ((state ?? task ?? name ?? key ?? error ?? Object.keys(attributes)[0] ?? fromMs ?? toMs) === undefined)
    return `to ${change} several runs, give a filter other than the namespace, such as a state or a task`;
  const [empty] = Object.entries({ task, name, key, error }).find(([, value]) => value === '') ?? [];
  if (empty !== undefined) return `${empty}: is empty; give a value, or leave the filter out`;
  if (state === undefined || isTerminal(state) === (change === 'retry')) return undefined;
  const states = change === 'retry' ? 'failed, cancelled or succeeded' : 'pending or running';
  return `state: cannot ${change} a ${state.toLowerCase()} run; use ${states}`;
}

/** Handles one page, so that a request is short and its caller can show progress or stop. */
export async function changeMatching(client: Client, request: MatchingChange): Promise<MatchingPage | RequestFailure> {
  const invalid = validateMatching(request);
  if (invalid !== undefined) return failure(invalid);
  const { change, dryRun = false, force = false, cursor = '0', fresh: _, fromFailedStep: __, ...filter } = request;
  const states = statesFor(request);
  const { pass, ...place } = parseCursor(cursor);
  const state = states[pass];
  if (state === undefined) return { results: [], next: null };
  const reply = await client.ask({
    ...(withoutUndefined(filter) as Filter),
    ...place,
    type: 'list',
    state,
    limit: PAGE_RUNS,
  });
  if (!reply.ok) return reply;
  const { open, done, next, gaps } = reply.result as Listed;
  // A list has all open runs, whatever the start of its range. Cancelling all of them would be a surprise.
  const runs = [...open.filter(({ createdMs }) => createdMs >= (filter.fromMs ?? 0)), ...done];
  const outcomes = await mapInBatches(
    // A step is cancelled or retried with its workflow. Retrying a child as well as its parent would run it twice.
    runs.filter(
      ({ stepsBefore, parent }) => stepsBefore === undefined && (change === 'cancel' || parent === undefined),
    ),
    (run) => (change === 'retry' ? retry(client, run, request) : cancel(client, run, dryRun, force)),
  );
  const nextPass = pass + 1 < states.length ? String(pass + 1) : null;
  return {
    results: outcomes.filter((outcome) => outcome !== undefined),
    next: next === undefined ? nextPass : `${pass},${next.atMs},${next.executionId}`,
    ...(gaps && { gaps }),
  };
}

function statesFor({ change, state, dryRun }: MatchingChange): readonly RunState[] {
  if (state !== undefined || change === 'retry') return [state ?? 'FAILED'];
  // Waiting runs go first, or they would take the freed slots. A running one may fail and wait again meanwhile.
  return dryRun === true ? ['PENDING', 'RUNNING'] : ['PENDING', 'RUNNING', 'PENDING'];
}

function parseCursor(cursor: string): { readonly pass: number; readonly before?: PlaceInList } {
  const [pass, atMs, ...id] = cursor.split(',');
  // An unescaped `+` in a query arrives as a space.
  const executionId = id.join().replaceAll(' ', '+');
  return { pass: Number(pass), ...(atMs !== undefined && { before: { atMs: Number(atMs), executionId } }) };
}

/** Resolves with undefined if the run has finished meanwhile. */
async function cancel(
  client: Client,
  { executionId }: RunRecord,
  dryRun: boolean,
  force: boolean,
): Promise<RunOutcome | undefined> {
  if (dryRun) return { executionId, error: null };
  const reply = await client.ask({ type: 'cancel', executionId, ...(force && { force }) });
  const isRefused = reply.ok && reply.result.type === 'not-cancelled';
  const run = isRefused && resultOf(await client.ask({ type: 'show', executionId }), 'shown')?.execution;
  return run && isTerminal(run.state) ? undefined : outcomeOf(executionId, reply);
}

async function retry(client: Client, run: RunRecord, options: RetryOptions): Promise<RunOutcome | undefined> {
  const outcome = await retryUnlessRetried(client, run, options);
  return outcome.skipped === undefined ? outcome : undefined;
}
