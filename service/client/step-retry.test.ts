import { expect, test } from 'vitest';
import { type RunRecord } from '../../scheduler/model/index.js';
import type { SchedulerAnswer, SchedulerRequest } from '../../scheduler/requests/index.js';
import { resumedCompensationId } from '../../scheduler/retries/index.js';
import { finishedRun } from '../archive/runs.fixture.js';
import type { JournalRecord } from '../journal/records.js';
import type { AskScheduler } from './replies.js';
import { retryOnce } from './retries.js';

/* These runs and journals are as release 0.5.0 stores them. It does not record which steps have an undo. */

const failed = (task: string, definition = {}): RunRecord =>
  finishedRun({ task, endedMs: 1_000, error: 'x', definition: { durable: true, ...definition } });
const UNDO_FAILED = { state: 'UNDO_FAILED', outcome: 'failed', detail: '' } as const;

/** Retries the first run, and returns the reason for a refusal, or `accepted`. */
async function retried(
  runs: readonly RunRecord[],
  records: readonly JournalRecord[],
  repeat?: string[],
  task?: RunRecord['task'],
) {
  const run = runs[0]!;
  const answer = (request: SchedulerRequest): SchedulerAnswer => {
    const found = runs.find(({ executionId }) => 'executionId' in request && executionId === request.executionId);
    if (request.type === 'show') return { type: 'shown', execution: found ?? null };
    if (request.type === 'read-journal') return { type: 'journal', records: found === run ? records : [] };
    if (request.type === 'read-inbox') return { type: 'inbox', messages: [], hasMore: false };
    if (request.type !== 'retry-run') return { type: 'journal-copied' };
    if (run.task.durable === true && request.hasJournal !== true) return { type: 'journal-needed', run, retryId: 'r' };
    return { type: 'accepted', submissionId: '', taskId: '', executionId: 'r', generation: 0, isDuplicate: false };
  };
  const ask: AskScheduler = (request) => Promise.resolve({ ok: true, result: answer(request) });
  const request = { type: 'retry-run', executionId: run.executionId, submissionId: 's' } as const;
  const reply = await retryOnce(ask, ask, { ...request, ...(repeat && { repeat }), ...(task && { task }) });
  return reply.ok && ('reason' in reply.result ? reply.result.reason : reply.result.type);
}

test.each([
  ['cancelled through n1', 'its effects are unknown'],
  ['cancelled by its parent', 'accepted'],
])('a run that was %s after a step: %s', async (reason, expected) => {
  const run = failed('order');
  const history = run.history.map((attempt) => ({ ...attempt, outcome: 'cancelled', detail: reason }) as const);
  const records: JournalRecord[] = [
    { type: 'ended', step: 'charge', kind: 'step', atMs: 1, value: 1 },
    { type: 'stopped', atMs: 2, cause: 'cancelled', reason },
  ];
  expect(await retried([{ ...run, state: 'CANCELLED', history }], records)).toContain(expected);
});

test('a compensated call is not repeated while the compensation of its child has failed', async () => {
  const child = { ...failed('child'), undo: UNDO_FAILED };
  const parent: RunRecord = { ...failed('parent'), undo: { ...UNDO_FAILED, state: 'UNDONE' } };
  const error = { name: 'TaskFailed', message: 'x' };
  const records: JournalRecord[] = [
    { type: 'started', step: 'c', kind: 'call', atMs: 1, runId: child.executionId, taskId: 'child' },
    { type: 'ended', step: 'c', kind: 'call', atMs: 2, error, mayHaveHappened: true },
    { type: 'stopped', atMs: 3, cause: 'failed', reason: 'x', handled: [] },
    { type: 'ended', step: 'c', kind: 'undo', atMs: 4 },
  ];
  expect(await retried([parent, child], records)).toContain('retry that child first');
  expect(await retried([parent, child], records, ['c'])).toBe('accepted');
});

test("a run's compensation is resumed only after that of its child", async () => {
  const child: RunRecord = { ...failed('child'), undo: UNDO_FAILED };
  const next = { ...failed('child'), executionId: resumedCompensationId(child)! };
  const parent: RunRecord = { ...failed('parent'), undo: UNDO_FAILED };
  const records: JournalRecord[] = [
    { type: 'started', step: 'c', kind: 'call', atMs: 1, runId: child.executionId, taskId: 'child' },
    {
      type: 'ended',
      step: 'c',
      kind: 'call',
      atMs: 2,
      error: { name: 'TaskFailed', message: 'x' },
      isUndoFailed: true,
    },
  ];
  expect(await retried([parent, child, next], records)).toBe('accepted');
  expect(await retried([parent, child], records)).toContain('retry that child first');
});

test('a compensated workflow step is not repeated if it is a durable function whose compensation has failed', async () => {
  const { executor, retry, timeoutMs, leaseMs, simulate } = failed('pay', {
    executor: { kind: 'function', name: 'pay', input: null },
  }).task;
  const work = { executor, retry, timeoutMs, leaseMs, simulate };
  const steps = [{ id: 'pay', after: [], when: 'succeeded', ...work, undo: work }];
  const saga = failed('saga', { durable: undefined, executor: { kind: 'workflow', steps } });
  const executionId = `${saga.executionId}+pay`;
  const undo = { executionId: '', state: 'SUCCEEDED', reason: '' } as const;
  const pay = { id: 'pay', executionId, startedMs: 1, endedMs: 2, state: 'FAILED', result: null, reason: 'x' } as const;
  const runs = [
    { ...saga, steps: [{ ...pay, undo }] },
    { ...failed('pay'), executionId, undo: UNDO_FAILED },
  ];
  expect(await retried(runs, [])).toContain('"pay" would start a durable function');
  expect(await retried(runs, [], ['pay'])).toBe('accepted');
});

test.each([
  [{ kind: 'function', name: 'pay', input: { cents: 5 } }, { input: null }],
  [{ kind: 'http', url: 'http://bank.test', method: 'POST', headers: {}, done: [], body: '5' }, { body: '' }],
  [{ kind: 'script', source: 'pay', args: ['5'] }, { args: [] }],
])('a definition without the input of %j does not start afresh', async (executor, empty) => {
  const run = failed('pay', { durable: undefined, executor });
  const task = { ...run.task, executor: { ...run.task.executor, ...empty } } as RunRecord['task'];
  expect(await retried([run], [], undefined, task)).toContain('the definition has no input');
});
