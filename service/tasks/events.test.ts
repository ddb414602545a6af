import { EventEmitter } from 'node:events';
import { expect, test } from 'vitest';
import { AttemptEvents } from './events.js';

test('the values of cancelled attempts are released, and those of other attempts wait for their event', async () => {
  const events = new AttemptEvents(new EventEmitter().on('completed', () => undefined));
  const work = events.watching('mail', () => 'sent');
  await work('input', { executionId: 'running', attempt: 1, signal: new AbortController().signal });
  for (let n = 0; n < 100; n++)
    await work('input', { executionId: `aborted-${n}`, attempt: 1, signal: AbortSignal.abort() });
  const reads: string[] = [];
  for (const runId of ['running', 'aborted-0', 'aborted-99'])
    events.stored({ runId, attempt: 1, outcome: 'succeeded' }, 'SUCCEEDED', () => Promise.resolve(reads.push(runId)));
  expect(reads).toEqual(['aborted-0']);
});
