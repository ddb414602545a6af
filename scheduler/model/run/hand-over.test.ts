import { expect, it } from 'vitest';
import { randomStream } from '../../../runtime/random.js';
import type { Retry } from '../task.js';
import { exampleRun } from '../../single-node.fixture.js';
import { attemptFailed, claimed } from './run.js';

it.each<[Partial<Retry>, number]>([
  [{ maxAttempts: 2 }, 102],
  [{ maxAttempts: 1 }, 1],
  [{ never: ['handed-over'] }, 1],
])('with %j, a run that is handed over every time fails at attempt %i', (retry, attempt) => {
  let current = exampleRun('a=1', 'PENDING', 1);
  current = { ...current, task: { ...current.task, retry: { ...current.task.retry, ...retry } } };
  while (current.state === 'PENDING' && current.attempt < 200) {
    const running = claimed(current, { worker: 'n1', session: 's', leaseId: '', claimedMs: 1 });
    current = attemptFailed(running, 'handed-over', 2, '', randomStream('jitter'), { classes: ['handed-over'] });
  }
  expect(current).toMatchObject({ state: 'FAILED', attempt });
});
