import { expect, test } from 'vitest';
import { withoutQueueState } from './bull-queues.js';

const row = (name: string, value: object) => ({ kind: 'key', name, value });
const job = { name: 'send', data: '{}' };
const rowsOf = (queue: string) => [
  row(`${queue}:7`, { ...job, opts: '{}', timestamp: '1' }),
  row(`${queue}:events`, { event: 'added', jobId: '7' }),
  row(`${queue}:id`, { value: '7' }),
  row(`${queue}:credits`, { value: '9' }),
];

test.each([
  ['BullMQ', { namedKeys: [], fieldsOf: (hash) => (hash === 'app:mail:meta' ? ['opts.maxLenEvents'] : []) }],
  ['Bull', { namedKeys: ['app:mail:meta-paused'], fieldsOf: () => [] }],
])('reduces only the own keys of a queue of %s', (_name, evidence) => {
  expect(withoutQueueState([...rowsOf('app:mail'), ...rowsOf('bull:other')], evidence)).toEqual([
    row('app:mail:job', job),
    row('app:mail:credits', { value: '9' }),
    ...rowsOf('bull:other'),
  ]);
});
