import { SingleBar } from 'cli-progress';
import { validateMatching, type MatchingChange } from '../../../service/client/matching-runs.js';
import type { Gap } from '../../../service/client/node-archive.js';
import type { RunOutcome } from '../../../service/client/replies.js';
import type { RetryPreview } from '../../../service/client/retry-preview.js';
import { EXIT, type ExitCode } from '../../../terminal/exit-code.js';
import { formatCount } from '../../../terminal/output.js';
import { UsageError } from '../../../terminal/usage-error.js';
import { stripControls } from '../../client/format.js';
import { noteGaps } from '../../client/missing-history.js';
import { filterOf, type MatchingFlags } from '../../client/search-options.js';
import { REFUSED, withNode, type NodeClient, type Result } from '../../client/with-node.js';
import { previewIfDurable, renderPreview } from './preview-retry.js';

type Outcome = RunOutcome & { readonly preview?: RetryPreview };

const PLAIN_PROGRESS_MS = 10_000;

export async function changeMatchingRuns(
  change: MatchingChange['change'],
  flags: MatchingFlags & Pick<MatchingChange, 'force' | 'fresh' | 'fromFailedStep'>,
): Promise<ExitCode> {
  const { dryRun, force, fresh, fromFailedStep, json } = flags;
  const request = { change, dryRun, force, fresh, fromFailedStep, ...filterOf(flags) };
  const invalid = validateMatching(request);
  if (invalid !== undefined) throw new UsageError(invalid);
  const done = dryRun ? `would ${change}` : { cancel: 'cancelled', retry: 'retried' }[change];
  return withNode(flags, async (client, output) => {
    const outcomes = new Map<string, Outcome>();
    const gaps = await changeAll(client, request, outcomes).catch((error: unknown) => {
      if (outcomes.size > 0)
        output.note(`stopped after ${formatCount(outcomes.size, 'run')}; repeat the command to go on`);
      throw error;
    });
    const results = [...outcomes.values()];
    const changed = results.filter(({ error }) => error === null).length;
    if (json) output.print(JSON.stringify({ results, gaps }, null, 2));
    for (const { executionId, error, retriedAs, preview } of json ? [] : results) {
      if (error !== null) output.note(`cannot ${change} ${executionId}: ${stripControls(error)}`);
      else output.print(retriedAs ?? executionId);
      // Standard output has only the ids, for scripts.
      if (preview?.refusal === null) output.note(renderPreview(output, preview));
    }
    noteGaps(output, gaps);
    const hint =
      change === 'retry' && results.length === 0
        ? `; no ${flags.state ?? 'failed'} run matches, or all were already retried (--state selects another state)`
        : '';
    output.note(`${done} ${formatCount(changed, 'run')}${hint}`);
    return changed === results.length ? EXIT.fine : REFUSED;
  });
}

/** Adds to `outcomes` page by page. The total is unknown until the last page, so the progress is only a count. */
async function changeAll(
  client: NodeClient,
  request: MatchingChange,
  outcomes: Map<string, Outcome>,
): Promise<readonly Gap[] | undefined> {
  const format = '{value} runs so far';
  const progress = new SingleBar({ format, clearOnComplete: true });
  const printPlain = (): void => void process.stderr.write(`${outcomes.size} runs so far\n`);
  const plain = process.stderr.isTTY ? undefined : setInterval(printPlain, PLAIN_PROGRESS_MS);
  progress.start(Infinity, 0);
  try {
    for (let cursor: string | undefined; ;) {
      const { results, next, gaps } = (await client.ask({
        verb: 'change-matching',
        ...request,
        cursor,
      })) as Result<'matching-changed'>;
      for (const outcome of results) {
        const { executionId, error } = outcome;
        if (outcomes.get(executionId)?.error === null) continue;
        const preview =
          request.dryRun &&
          request.change === 'retry' &&
          !request.fresh &&
          error === null &&
          (await previewIfDurable(client, executionId));
        outcomes.set(executionId, preview ? { executionId, error: preview.refusal, preview } : outcome);
      }
      progress.update(outcomes.size);
      if (next === null) return gaps;
      cursor = next;
    }
  } finally {
    clearInterval(plain);
    progress.stop();
  }
}
