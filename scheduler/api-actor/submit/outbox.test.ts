import { expect, test } from 'vitest';
import type { SchedulerRequest } from '../../requests/messages.js';
import { taskOf } from '../../single-node.fixture.js';
import { WholeNode } from '../../whole-node.fixture.js';

const ROW = { type: 'submit-row', submissionId: 'r', task: taskOf('a'), outbox: 'o', epoch: 0 } as const;
const REQUESTS: readonly SchedulerRequest[] = [
  ROW,
  { type: 'outbox-rows', outbox: 'o' },
  { type: 'forget-rows', outbox: 'o', rows: ['r'] },
];

const rejection = (reason: string) => ({ type: 'rejected', reason: expect.stringContaining(reason) });

test('an outbox needs a dispatcher', () => {
  const node = new WholeNode({ assigns: false });
  for (const request of REQUESTS) expect(node.request(request)).toMatchObject(rejection('needs a dispatcher'));
});

test('invalid requests are rejected', () => {
  const node = new WholeNode();
  for (const request of REQUESTS)
    expect(node.request({ ...request, outbox: 'o/r' } as SchedulerRequest)).toMatchObject(rejection('outbox: use'));
  const cron = taskOf('a', {
    kind: 'cron',
    expression: '@daily',
    timeZone: 'UTC',
    misfire: 'run-once',
    misfireGraceMs: 5_000,
    overlap: 'skip',
  });
  for (const task of [cron, { ...taskOf('a'), dedupeKey: 'k', dedupeWhileOpen: true }])
    expect(node.request({ ...ROW, task })).toMatchObject(rejection('use submit instead'));
  for (const rows of [['a/b'], Array.from({ length: 101 }, (_, n) => `${n}`)])
    expect(node.request({ type: 'forget-rows', outbox: 'o', rows })).toMatchObject(rejection('rows: give at most'));
});

test('outboxes have separate markers and epochs', () => {
  const node = new WholeNode();
  node.request({ type: 'forget-rows', outbox: 'o2', rows: [] });
  expect(node.request({ ...ROW, outbox: 'o2' })).toEqual({ type: 'epoch-outdated' });
  expect(node.request(ROW)).toMatchObject({ type: 'accepted', isDuplicate: false });
  node.request({ type: 'forget-rows', outbox: 'o2', rows: ['r'] });
  expect(node.request({ type: 'outbox-rows', outbox: 'o' })).toEqual({ type: 'outbox-rows', epoch: 0, rows: ['r'] });
});

test('rows with an outdated epoch do not count as in flight after their response', () => {
  const node = new WholeNode();
  node.request({ type: 'forget-rows', outbox: 'o', rows: [] });
  const task = { ...taskOf('a'), executor: { kind: 'function', name: 'a', input: 'x'.repeat(400_000) } } as const;
  // Together they exceed the limit on the bytes in flight.
  for (let count = 0; count < 100; count++) expect(node.request({ ...ROW, task })).toEqual({ type: 'epoch-outdated' });
  expect(node.request({ type: 'submit', submissionId: 's', task })).toMatchObject({ type: 'accepted' });
});
