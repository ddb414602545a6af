import { expect, test } from 'vitest';
import { finishedRun } from '../archive/runs.fixture.js';
import type { JournalRecord } from './records.js';
import { keysToFree } from './retried-signals.js';

const failed = finishedRun({ task: 'order', endedMs: 1_000, error: 'x', definition: { durable: true } });
const taken = (step: string, messageId?: string): JournalRecord[] => [
  { type: 'ended', step, kind: 'signal', atMs: 1, value: true, ...(messageId !== undefined && { messageId }) },
];

test('frees all keys but those of the signals that the retry has, because the archive has no inbox', () => {
  const records = taken('paid', 'm1');
  expect(keysToFree(failed, { old: records, records }, [])).toMatchObject({ messageIds: ['m1'], others: true });
});

test('frees only the keys of repeated waits if a kept record does not name its message', () => {
  const records = taken('paid');
  const old = [...records, ...taken('approved', 'm2')];
  expect(keysToFree(failed, { old, records }, ['m3'])).toMatchObject({ messageIds: ['m2'], others: false });
});
