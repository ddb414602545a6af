import { expect, test } from 'vitest';
import { finishedRun } from '../archive/runs.fixture.js';
import type { JournalRecord } from './records.js';
import { signalKeysOf } from './retried-signals.js';

const failed = finishedRun({ task: 'order', endedMs: 1_000, error: 'x', definition: { durable: true } });
const taken = (step: string, messageId?: string): JournalRecord[] => [
  { type: 'ended', step, kind: 'signal', atMs: 1, value: true, ...(messageId !== undefined && { messageId }) },
];

const [PAID, APPROVED, UNREAD] = ['a', 'b', 'c'].map((digit) => digit.repeat(32)) as [string, string, string];

test('a retry gets the keys of its signals from their messages, which the archive has too', () => {
  const records = [...taken('paid', `1-0${PAID}`), ...taken('ping', '1-0no-key')];
  const unread = {
    id: `2-0${UNREAD}`,
    sequence: 1,
    atMs: 1,
    body: { kind: 'signal', name: 'paid', payload: true },
  } as const;
  expect(signalKeysOf({ failed, nextId: 'r', old: records, records, messages: [unread] })).toEqual([
    { signalKeys: [PAID, UNREAD] },
  ]);
});

test('if a kept record does not name its message, the keys in the store are copied, except for repeated waits', () => {
  const records = taken('paid');
  const old = [...records, ...taken('approved', `1-0${APPROVED}`)];
  const copy = { signalKeysOf: { runId: failed.executionId, except: [APPROVED] } };
  expect(signalKeysOf({ failed, nextId: 'r', old, records, messages: [] })).toEqual([copy]);
});
