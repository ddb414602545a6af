import type { RunRecord } from '../../scheduler/model/index.js';
import { findRetry } from '../../service/client/find-retry.js';
import type { NodeClient, Result } from './with-node.js';

/** The run that retries `run`, or null. */
export function fetchRetry(client: NodeClient, run: RunRecord): Promise<RunRecord | null> {
  return findRetry(
    async (executionId) => ((await client.ask({ verb: 'show', executionId })) as Result<'shown'>).execution,
    run,
  );
}
