import { RETRY_ACTION_LABELS, type RetryPreview } from '../../../service/client/retry-preview.js';
import { EXIT, type ExitCode } from '../../../terminal/exit-code.js';
import { formatCount, renderTable, type Output } from '../../../terminal/output.js';
import { UsageError } from '../../../terminal/usage-error.js';
import { stripControls } from '../../client/format.js';
import { REFUSED, withNode, type NodeClient, type Result } from '../../client/with-node.js';
import type { RetryFlags } from './retry-run.js';

export function previewRetry(runId: string, flags: RetryFlags): Promise<ExitCode> {
  if ((flags.fresh ?? flags.with ?? flags.input) !== undefined) {
    throw new UsageError(
      'with a run id, --dry-run lists the steps that a retry keeps, so it takes no --fresh, --with or --input',
    );
  }
  return withNode(flags, async (client, output) => {
    const preview = await fetchPreview(client, runId, flags);
    if (flags.json === true) output.print(JSON.stringify(preview, null, 2));
    else if (preview.refusal === null) output.print(renderPreview(output, preview));
    else output.note(`${runId} would not be retried: ${stripControls(preview.refusal)}`);
    return preview.refusal === null ? EXIT.fine : REFUSED;
  });
}

async function fetchPreview(client: NodeClient, executionId: string, flags?: RetryFlags): Promise<RetryPreview> {
  const result = await client.ask({
    verb: 'preview-retry',
    executionId,
    repeat: flags?.repeat,
    keepOthers: flags?.keepOthers,
  });
  const { type: _type, ...preview } = result as Result<'retry-preview'>;
  return preview;
}

/** A retry by filter lists the steps only of durable runs, because the lists of the others would be noise. */
export async function previewIfDurable(client: NodeClient, executionId: string): Promise<RetryPreview | undefined> {
  const { execution } = (await client.ask({ verb: 'show', executionId })) as Result<'shown'>;
  return execution?.task.durable === true ? fetchPreview(client, executionId) : undefined;
}

export function renderPreview(output: Output, { steps, omitted }: RetryPreview): string {
  if (steps.length === 0) return 'no step was recorded, so the run starts from the top';
  const rows = steps.map(({ path, kind, action }) => [
    stripControls(path.join(' > ')),
    kind,
    RETRY_ACTION_LABELS[action],
  ]);
  const table = renderTable(output, ['STEP', 'KIND', 'IN THE RETRY'], rows);
  return omitted === 0 ? table : `${table}\n${formatCount(omitted, 'step')} not shown; kept steps are left out first`;
}
