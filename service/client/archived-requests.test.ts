import { expect, it } from 'vitest';
import type { RunRecord } from '../../scheduler/model/index.js';
import type { SchedulerRequest } from '../../scheduler/requests/index.js';
import { resumedCompensationId } from '../../scheduler/retries/index.js';
import { finishedRun } from '../archive/runs.fixture.js';
import { retry, show } from './archived-requests.js';
import type { NodeArchive } from './node-archive.js';
import type { SchedulerReply } from './replies.js';
import { retryOnce } from './retries.js';

const saga: RunRecord = {
  ...finishedRun({
    task: 'saga',
    endedMs: 1_000,
    error: 'x',
    definition: { executor: { kind: 'workflow', steps: [] } },
  }),
  undo: { state: 'UNDO_FAILED', outcome: 'failed', detail: '' },
};
const { executionId } = saga;
const RETRY = { type: 'retry-run', executionId, submissionId: 's' } as const;

/** An API actor whose store has no runs. */
async function ask(request: SchedulerRequest): Promise<SchedulerReply> {
  if (request.type === 'show') return { ok: true, result: { type: 'shown', execution: null } };
  if (!('archived' in request)) return { ok: true, result: { type: 'not-retried', executionId, reason: '' } };
  const ids = { submissionId: 's', taskId: 'saga', executionId: 'new' };
  return { ok: true, result: { type: 'accepted', ...ids, generation: 0, isDuplicate: false } };
}

it('a run is not reported as missing while the archive is down', async () => {
  const archive = { find: () => Promise.reject(new Error('connection refused')) } as unknown as NodeArchive;
  const replies = [await show(ask, archive, { type: 'show', executionId }), await retry(ask, archive, RETRY)];
  const failure = { ok: false, error: expect.stringContaining('connection refused') };
  expect(replies).toMatchObject([failure, failure]);
});

it.each([
  { ids: [executionId], isCurrent: true, expected: { type: 'accepted', isDuplicate: false } },
  { ids: [executionId, resumedCompensationId(saga)], isCurrent: true, expected: { isDuplicate: true } },
  { ids: [executionId], isCurrent: false, expected: { type: 'not-retried' } },
])('an archived compensation is resumed at most once: $expected', async ({ ids, isCurrent, expected }) => {
  const archive = {
    find: async (id: string) => (ids.includes(id) ? { ...saga, executionId: id } : undefined),
    search: async () => ({ runs: [], isCurrent }),
  } as unknown as NodeArchive;
  const read = (request: SchedulerRequest) => (request.type === 'show' ? show(ask, archive, request) : ask(request));
  expect(await retryOnce(read, (sent) => retry(ask, archive, sent), RETRY)).toMatchObject({ result: expected });
});
