import { EventEmitter } from 'node:events';
import { expect, test } from 'vitest';
import { AttemptEvents, type SchedulerEvents } from './events.js';

test('the values of cancelled attempts are released, and those of other attempts wait for their event', async () => {
  const events = new AttemptEvents(new EventEmitter<SchedulerEvents>().on('completed', () => undefined));
  const work = events.watching('mail', () => 'sent');
  const run = (executionId: string, signal: AbortSignal): unknown =>
    work('input', { executionId, attempt: 1, signal } as never);
  await run('running', new AbortController().signal);
  for (let n = 0; n < 100; n++) await run(`aborted-${n}`, AbortSignal.abort());
  const reads: string[] = [];
  for (const runId of ['running', 'aborted-0', 'aborted-99']) {
    events.stored({ runId, attempt: 1, outcome: 'succeeded' }, 'SUCCEEDED', () => {
      reads.push(runId);
      return Promise.resolve({ task: 'mail', input: 'input' });
    });
  }
  expect(reads).toEqual(['aborted-0']);
});
