import { expect, test } from 'vitest';
import type { RunRecord } from '../model/run/records.js';
import { accountOf, afterMessages } from './runs.js';

test.each([
  ['little data', { input: 'x' }, 100, 'signalled'],
  ['a large journal', { input: 'x' }, 20_000, 'signalled-large'],
  ['a large input', { input: 'x'.repeat(20_000) }, 100, 'signalled-large'],
  ['a detached input', { input: 20_000, inputTypes: ['detached'] }, 100, 'signalled-large'],
])('a signalled run with %s waits with the runs that free as much', (_, input, bytes, account) => {
  const run = {
    task: { durable: true, executor: { kind: 'function', name: 'review', ...input } },
    attempt: 1,
    history: [{ outcome: 'failed' }],
    room: { awaits: 'started', bytes },
  } as unknown as RunRecord;
  expect(accountOf(afterMessages(run, false, true))).toBe(account);
});
