import {
  dedupedRunId,
  firstRunIdOf,
  hasReusableKey,
  isTerminal,
  stepRetryId,
  type RunRecord,
} from '../../scheduler/model/index.js';
import type { PlaceInList } from '../../scheduler/requests/index.js';
import {
  freshRetryId,
  isLaterWork,
  rejectedSignalReason,
  resumedCompensationId,
  signalledIdsOf,
  supersededReason,
} from '../../scheduler/retries/index.js';
import { resultOrThrow, runFinder, type AskScheduler } from './replies.js';
import type { Listed } from './run-search.js';

/* The id of a retry is derived from the run that it retries. So nothing is stored to link them. */

export const NO_RUN_TO_RETRY = 'there is no such run, or its history has been deleted';

/** Resolves with null if neither the store nor the archive has the run. */
export type FindRun = (runId: string) => Promise<RunRecord | null>;

/** The run that continues `run`, or the one that repeats it afresh. Null if it was not retried. */
export async function findRetry(find: FindRun, run: RunRecord): Promise<RunRecord | null> {
  if (!isTerminal(run.state) || run.stepsBefore !== undefined) return null;
  const continued = run.state === 'SUCCEEDED' ? null : await find(resumedCompensationId(run) ?? stepRetryId(run));
  return continued ?? find(freshRetryId(run));
}

/** Resolves with a reason to doubt the retry if the run, or one of its children or steps, has rejected a signal. */
export async function whyRejected(ask: AskScheduler, run: RunRecord): Promise<string[]> {
  for (const executionId of resumedCompensationId(run) === undefined ? signalledIdsOf(run) : []) {
    const inbox = resultOrThrow(await ask({ type: 'read-inbox', executionId }));
    if ('hasRejected' in inbox) return [rejectedSignalReason(executionId)];
  }
  return [];
}

const PAGE_RUNS = 100;

/**
 * A later run with the same key was submitted for the same work, and has its own idempotency keys. So it takes the place
 * of a retry. Resolves with the reason to doubt a retry. Call this inside `orFailure`.
 */
export async function whySuperseded(ask: AskScheduler, run: RunRecord): Promise<string | undefined> {
  const { task, executionId, createdMs, resumes } = run;
  if (task.dedupeKey === '' || resumedCompensationId(run) !== undefined) return undefined;
  const find = runFinder(ask);
  const first = firstRunIdOf(run) === executionId ? run : await find(firstRunIdOf(run));
  // A compensation can be resumed after the later run has ended.
  const firstMs = Math.min(createdMs, resumes?.createdMs ?? Infinity, first?.createdMs || Infinity);
  const supersedes = (other: RunRecord): boolean =>
    other.state === 'SUCCEEDED' ? other.createdMs >= firstMs : isLaterWork(other, run);
  const reasonAmong = (runs: readonly RunRecord[]): string | undefined => {
    const later = runs.find(supersedes);
    return later && supersededReason(later.executionId);
  };
  if (!hasReusableKey(task)) {
    const holder = await find(dedupedRunId(task.id, task.dedupeKey));
    return reasonAmong(holder === null ? [] : [holder]);
  }
  const query = { type: 'list', task: task.id, key: task.dedupeKey, fromMs: firstMs, limit: PAGE_RUNS } as const;
  let before: PlaceInList | undefined;
  do {
    const { open, done, next, gaps } = resultOrThrow(await ask({ ...query, ...(before && { before }) })) as Listed;
    const reason = reasonAmong([...open, ...done]);
    if (reason !== undefined) return reason;
    if (gaps !== undefined) return 'the archive lacks some later runs, and one may have had the same key';
    before = next;
  } while (before !== undefined);
  return undefined;
}
