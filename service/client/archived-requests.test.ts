import { expect, it } from 'vitest';
import type { RunRecord } from '../../scheduler/model/index.js';
import type { SchedulerRequest } from '../../scheduler/requests/index.js';
import { resumedCompensationId } from '../../scheduler/retries/index.js';
import { finishedRun } from '../archive/runs.fixture.js';
import { readInbox, readJournal, retry, show } from './archived-requests.js';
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
  if (request.type === 'read-journal') return { ok: true, result: { type: 'journal', records: [] } };
  if (request.type === 'read-inbox') return { ok: true, result: { type: 'inbox', messages: [], hasMore: false } };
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
  { ids: [executionId], expected: { type: 'accepted', isDuplicate: false } },
  { ids: [executionId, resumedCompensationId(saga)], expected: { isDuplicate: true } },
])('an archived compensation is resumed at most once: $expected', async ({ ids, expected }) => {
  const archive = {
    find: async (id: string) => (ids.includes(id) ? { ...saga, executionId: id } : undefined),
    search: async () => ({ runs: [], isCurrent: true }),
  } as unknown as NodeArchive;
  const read = (request: SchedulerRequest) => (request.type === 'show' ? show(ask, archive, request) : ask(request));
  expect(await retryOnce(read, (sent) => retry(ask, archive, sent), RETRY)).toMatchObject({ result: expected });
});

const gaps = [{ fromMs: 0, toMs: 2_000, reason: 'the archive is catching up' }];
const TRY_AGAIN = { ok: false, error: expect.stringContaining('try again') };

it.each([
  { found: saga, page: { isCurrent: false }, expected: TRY_AGAIN },
  { found: undefined, page: { isCurrent: false, gaps }, expected: TRY_AGAIN },
  { found: undefined, page: { isCurrent: false }, expected: { result: { type: 'not-retried' } } },
  { found: saga, page: { isCurrent: true, gaps }, expected: { result: { reason: expect.stringContaining('fresh') } } },
])('a refusal is final only if the archive has caught up (%#)', async ({ found, page, expected }) => {
  const archive = {
    find: async (id: string) => (id === executionId ? found : undefined),
    search: async () => ({ runs: [], ...page }),
  } as unknown as NodeArchive;
  expect(await retry(ask, archive, RETRY)).toMatchObject(expected);
});

it('an earlier retry counts if the archive gets it only while it catches up', async () => {
  const ids = [executionId];
  const archive = {
    find: async (id: string) => (ids.includes(id) ? { ...saga, executionId: id } : undefined),
    search: async () => (ids.push(resumedCompensationId(saga)!), { runs: [], isCurrent: true }),
  } as unknown as NodeArchive;
  const reason = expect.stringContaining('already retried');
  expect(await retry(ask, archive, RETRY)).toMatchObject({ result: { reason } });
});

it('a plain run is not retried if the archive may have lost its retry', async () => {
  const plain = finishedRun({ task: 'saga', id: executionId, endedMs: 1_000, error: 'x' });
  const archive = {
    find: async (id: string) => (id === executionId ? plain : undefined),
    search: async () => ({ runs: [], isCurrent: true, gaps }),
  } as unknown as NodeArchive;
  for (const request of [RETRY, { ...RETRY, input: 1 }])
    expect(await retry(ask, archive, request)).toMatchObject({ result: { reason: expect.stringContaining('fresh') } });
});

it('a journal is not reported as empty while the archive cannot read it', async () => {
  const archive = { find: async () => saga, readJournal: () => Promise.reject(new Error('busy')) };
  const reply = await readJournal(ask, archive as unknown as NodeArchive, { type: 'read-journal', executionId });
  expect(reply).toMatchObject({ ok: false, error: expect.stringContaining('busy') });
});

it.each([
  [0, [1, 3]],
  [1, [3]],
])('the inbox of an archived run has its whole unread signals after sequence %i', async (after, sequences) => {
  const unread = (sequence: number, marks = {}) => ({ type: 'unread', message: { sequence }, ...marks });
  const journal = [null, { type: 'ended' }, unread(1), unread(2, { isOmitted: true }), unread(3)];
  const archive = {
    find: async () => saga,
    readJournal: async (_id: string, from: number) => ({ records: journal.slice(from, from + 3), hasMore: from === 0 }),
  };
  const reply = await readInbox(ask, archive as unknown as NodeArchive, { type: 'read-inbox', executionId, after });
  expect(reply).toMatchObject({ result: { messages: sequences.map((sequence) => ({ sequence })), hasMore: false } });
});
