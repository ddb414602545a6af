import { expect, it, vi } from 'vitest';
import { stepRetryId, type RunRecord } from '../../scheduler/model/index.js';
import { finishedRun } from '../archive/runs.fixture.js';
import type { AskScheduler } from './replies.js';
import { retryMany } from './retry-many.js';

function failed(executionId: string, parentId?: string): RunRecord {
  const parent = parentId === undefined ? {} : { parent: { executionId: parentId, step: 's' } };
  return { ...finishedRun({ task: 'a', endedMs: 1_000, error: 'x' }), executionId, ...parent };
}

const FAMILY = [failed('a=parent'), failed('a=child', 'a=parent'), failed('a=grandchild', 'a=child')];

it.each([
  { ids: ['a=grandchild', 'a=parent'], stored: FAMILY, expected: ['with-parent', 'a=new'] },
  { ids: ['a=child', 'a=grandchild'], stored: FAMILY, expected: ['a=new', 'with-parent'] },
  {
    ids: ['a=parent', 'a=child'],
    stored: [...FAMILY, failed(stepRetryId(FAMILY[0]!))],
    expected: ['already-retried', 'with-parent'],
  },
  { ids: ['a=grandchild'], stored: [...FAMILY, failed(stepRetryId(FAMILY[0]!))], expected: ['with-parent'] },
])('a bulk retry of $ids runs no work twice: $expected', async ({ ids, stored, expected }) => {
  const ask: AskScheduler = async (request) => {
    const execution = stored.find((run) => request.type === 'show' && run.executionId === request.executionId) ?? null;
    if (request.type === 'show') return { ok: true, result: { type: 'shown', execution } };
    const run = { submissionId: '', taskId: 'a', executionId: 'a=new', generation: 0 };
    return { ok: true, result: { type: 'accepted', ...run, isDuplicate: false } };
  };
  const outcomes = await retryMany({ ask, previewRetry: vi.fn() }, ids, {});
  expect(outcomes.map(({ skipped, retriedAs }) => skipped ?? retriedAs)).toEqual(expected);
});
