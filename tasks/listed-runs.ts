import type { Plain } from '../runtime/schema/data.js';
import { NEWEST } from '../scheduler/requests/index.js';
import { EXECUTION_STATES, isTerminal, rootRunIdOf, type RunRecord, type RunState } from '../scheduler/model/index.js';
import type { SearchQuery } from '../service/client/node-archive.js';
import type { Listed } from '../service/client/run-search.js';
import { withoutUndefined } from '../service/client/without-undefined.js';
import { unwrapReply, type SubmittingClient } from './requests.js';
import { TaskRejected } from './errors.js';
import { whyFailed, type Run, type Runs } from './runs.js';
import { requireKnown } from './task-options.js';
import { decodeValue } from '../service/values/decode.js';
import { tunableCount } from '../runtime/node/requests/tunable.js';

/** Selects the runs that `Scheduler.runs` lists. */
export interface RunFilter {
  /** Use `FAILED` to list dead letters. Default: running, then pending, then finished runs. */
  readonly state?: RunState;
  /** The name of a task or workflow, or the id of a schedule. */
  readonly task?: string;
  readonly namespace?: string;
  /** Part of the task's name, in any case. */
  readonly name?: string;
  /** The `key` that the run was submitted with. */
  readonly key?: string;
  /** Part of the last attempt's error, in any case. */
  readonly error?: string;
  /** The run must have all of these attributes. */
  readonly attributes?: Readonly<Record<string, string>>;
  /** Selects runs that ended at or after this time, or have not ended. */
  readonly since?: Date;
  /** Selects runs that ended before this time, and unfinished runs that were created before it. */
  readonly until?: Date;
  /** Called if runs that ended in this range may be missing, for example after an outage of the archive. */
  readonly onGap?: (gap: { readonly from: Date; readonly to: Date; readonly reason: string }) => void;
}

/** A run, with a snapshot of its details at the time it was listed. */
export interface ListedRun<Input = Plain> extends Run<unknown> {
  readonly task: string;
  /** The run's input. Undefined for a workflow, and for a task that does not call a function. */
  readonly input: Input | undefined;
  /** The number of attempts that were assigned to a worker. */
  readonly attempts: number;
  /** Why the run failed, if it did. */
  readonly reason: string | undefined;
  readonly endedAt: Date | undefined;
}

const PAGE = tunableCount(200);

/** Implements `Scheduler.runs`. Without a state, it reads three lists in turn: running, pending and finished runs. */
export async function* listRuns(
  client: () => SubmittingClient,
  runs: Runs,
  filter: RunFilter,
): AsyncGenerator<ListedRun, void> {
  const query = queryOf(filter);
  // `before` is a cursor into the finished runs, and `NEWEST` starts it at the latest one.
  const lists: readonly Partial<SearchQuery>[] =
    filter.state === undefined ? [{ state: 'RUNNING' }, { state: 'PENDING' }, { before: NEWEST }] : [{}];
  // A run can change its state between two lists, so remember the open runs and yield each only once.
  const listedOpen = new Set<string>();
  let hasReportedGaps = false;
  for (const list of lists) {
    let { before } = list;
    do {
      const request = { type: 'list', ...query, ...list, ...(before && { before }) } as const;
      const { open, done, next, gaps = [] } = unwrapReply(await client().ask(request)) as Listed;
      // Several pages can list the gaps, but they are reported once.
      if (!hasReportedGaps && gaps.length > 0) {
        hasReportedGaps = true;
        for (const { fromMs, toMs, reason } of gaps)
          filter.onGap?.({ from: new Date(fromMs), to: new Date(toMs), reason });
      }
      for (const run of [...open, ...done]) {
        const { executionId, state } = run;
        const isWorkflowStep = rootRunIdOf(executionId) !== executionId;
        if (isWorkflowStep || listedOpen.has(executionId)) continue;
        if (lists.length > 1 && !isTerminal(state)) listedOpen.add(executionId);
        yield { ...runs.of(executionId), ...detailsOf(run) };
      }
      before = next;
    } while (before !== undefined);
  }
}

/** Converts a filter to the query for one page. Throws TaskRejected if the filter is invalid. */
function queryOf(filter: RunFilter): SearchQuery {
  const searched = { name: true, key: true, error: true, attributes: true, since: true, until: true } as const;
  requireKnown(filter, { state: true, task: true, namespace: true, ...searched, onGap: true });
  const { since: _since, until: _until, onGap, ...fields } = filter;
  // Every field is optional, so an undefined one always passes.
  const expect = (isValid: boolean, field: keyof RunFilter, form: string): void => {
    if (!isValid && filter[field] !== undefined) throw new TaskRejected(`${field}: expected ${form}`);
  };
  expect(
    EXECUTION_STATES.some((state) => state === filter.state),
    'state',
    `one of ${EXECUTION_STATES.join(', ')}`,
  );
  for (const field of ['task', 'namespace', 'name', 'key', 'error'] as const) {
    const mayBeEmpty = field === 'task' || field === 'namespace';
    expect(
      typeof filter[field] === 'string' && (mayBeEmpty || filter[field] !== ''),
      field,
      'a string that is not empty',
    );
  }
  const { attributes = {} } = filter;
  const isRecord = Object(attributes) === attributes && !Array.isArray(attributes);
  expect(
    isRecord && Object.values(attributes).every((value) => typeof value === 'string'),
    'attributes',
    'an object of strings',
  );
  expect(typeof onGap === 'function', 'onGap', 'a function');
  const [fromMs, toMs] = (['since', 'until'] as const).map((field) => {
    const atMs = filter[field]?.getTime?.();
    expect(Number.isInteger(atMs), field, 'a valid Date');
    return atMs && Math.max(0, atMs);
  });
  return withoutUndefined({ ...fields, fromMs, toMs, limit: PAGE }) as SearchQuery;
}

function detailsOf(run: RunRecord): Omit<ListedRun, keyof Run<unknown>> {
  const { task, state, attempt, finishedMs } = run;
  return {
    task: task.id,
    input:
      task.executor.kind === 'function'
        ? (decodeValue(task.executor.input, task.executor.inputTypes) as Plain)
        : undefined,
    attempts: attempt,
    reason: state === 'FAILED' ? whyFailed(run) : undefined,
    endedAt: isTerminal(state) ? new Date(finishedMs) : undefined,
  };
}
