import { rootRunIdOf, type RunRecord } from '../../scheduler/model/index.js';
import { findRetry, NO_RUN_TO_RETRY, type FindRun } from './find-retry.js';
import { mapInBatches } from './map-in-batches.js';
import { orFailure, outcomeOf, resultOf, runFinder, type RunOutcome } from './replies.js';
import type { SchedulerClient } from './scheduler-client.js';

type Client = Pick<SchedulerClient, 'ask' | 'previewRetry'>;

export interface RetryOptions {
  /** Starts each run from the top, with new idempotency keys. */
  readonly fresh?: boolean | undefined;
  readonly fromFailedStep?: boolean | undefined;
  readonly dryRun?: boolean | undefined;
}

/** Retries the runs, except those that were already retried, and those that the retry of an ancestor covers. */
export function retryMany(
  client: Client,
  runIds: readonly string[],
  options: RetryOptions,
): Promise<readonly RunOutcome[]> {
  const [find, selected] = [runFinder(client.ask.bind(client)), new Set(runIds)];
  return mapInBatches([...selected], (executionId) =>
    outcomeOrFailure(executionId, async () => {
      const run = await find(executionId);
      if (run === null) return { executionId, error: NO_RUN_TO_RETRY };
      if (await hasRetriedAncestor(find, run, selected)) return { executionId, error: null, skipped: 'with-parent' };
      return retryUnlessRetried(client, run, options);
    }),
  );
}

/** A retried run stays failed, so it is selected again. Skipping it makes an interrupted bulk retry safe to repeat. */
export function retryUnlessRetried(client: Client, run: RunRecord, options: RetryOptions): Promise<RunOutcome> {
  const { executionId, createdMs, task } = run;
  const { fresh, fromFailedStep, dryRun } = options;
  const given = { ...(fresh && { fresh }), ...(fromFailedStep && { fromFailedStep }) };
  const find = runFinder(client.ask.bind(client));
  return outcomeOrFailure(executionId, async () => {
    const earlier = await findRetry(find, run);
    if (earlier !== null)
      return { executionId, error: null, retriedAs: earlier.executionId, skipped: 'already-retried' };
    // The id of a run with a key can be used again, and a retry would then take the newer run.
    const newest = task.dedupeKey === '' ? run : await find(executionId);
    if (newest !== null && newest.createdMs !== createdMs) return { executionId, error: 'a newer run has the same id' };
    if (dryRun === true) {
      const preview = await client.previewRetry(executionId, given);
      return 'ok' in preview ? outcomeOf(executionId, preview) : { executionId, error: preview.refusal };
    }
    const reply = await client.ask({ type: 'retry-run', executionId, submissionId: 'bulk', ...given });
    const isDuplicate = resultOf(reply, 'accepted')?.isDuplicate === true;
    return { ...outcomeOf(executionId, reply), ...(isDuplicate && { skipped: 'already-retried' }) };
  });
}

async function hasRetriedAncestor(find: FindRun, run: RunRecord, selected: ReadonlySet<string>): Promise<boolean> {
  const parentId = run.stepsBefore === undefined ? run.parent?.executionId : rootRunIdOf(run.executionId);
  if (parentId === undefined) return false;
  if (selected.has(parentId)) return true;
  const parent = await find(parentId);
  return parent !== null && ((await findRetry(find, parent)) !== null || hasRetriedAncestor(find, parent, selected));
}

async function outcomeOrFailure(executionId: string, work: () => Promise<RunOutcome>): Promise<RunOutcome> {
  const outcome = await orFailure(work);
  return 'ok' in outcome ? outcomeOf(executionId, outcome) : outcome;
}
