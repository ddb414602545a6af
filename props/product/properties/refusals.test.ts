import { expect, test } from 'vitest';
import { History } from './history.js';
import { onlyEndedRunsRefuse } from './refusals.js';

test.each([
  [true, 'FAILED', 0],
  [true, 'CANCELLED', 0],
  [true, 'SUCCEEDED', 1],
  [false, 'FAILED', 1],
])(
  'an open workflow (saga: %s) that refuses a cancellation and ends as %s has %i violations',
  (hasUndo, state, count) => {
    const calls = Object.entries({ cancel: false, state: 'RUNNING', result: { state } }).map(([call, value], atMs) => ({
      call,
      value,
      atMs,
      tookMs: 0,
      path: 'j0',
      failure: '',
    }));
    const setup = {
      nodes: [{ params: JSON.stringify({ tasks: [{ name: 'order', steps: [{ hasUndo }] }] }) }],
      workload: [{ message: { value: JSON.stringify({ kind: 'job', id: 'j0', program: { task: 'order' } }) } }],
    };
    const history = new History(new Map([['called', calls]]), { setup } as never);
    expect([...onlyEndedRunsRefuse(history, (_name, isExcused) => isExcused)]).toHaveLength(count);
  },
);
