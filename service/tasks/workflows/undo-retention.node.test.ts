import { expect, test } from 'vitest';
import { embeddedNode } from '../../status/embedded-node.fixture.js';

const SMALL = { coordinator: 'raft', coordinatorOptions: { maxStateBytes: 2_000_000 }, archive: { enabled: false } };
const large = (): string => 'x'.repeat(100_000);

test('undo gets a large result although later runs have needed the space', async () => {
  const { scheduler, logged } = embeddedNode(SMALL);
  const other = scheduler.handle('other', large);
  const lengths: unknown[] = [];
  const pay = async (): Promise<never> => {
    for (let n = 0; n < 25; n++) await (await other.submit(null)).result();
    throw new Error('declined');
  };
  const saga = scheduler
    .workflow('saga')
    .step('book', [], large, { undo: (_input, ticket) => void lengths.push(ticket?.length) })
    .step('pay', [], pay, { retry: { maxAttempts: 1 } });
  await scheduler.start();
  await expect((await saga.submit(null)).result()).rejects.toThrow('declined');
  expect(logged).toContain('history-dropped');
  expect(lengths).toEqual([100_000]);
});

test('a saga whose results exceed the store still runs all its steps', async () => {
  const { scheduler } = embeddedNode(SMALL);
  let count = 0;
  const book = (): string => `${count++}${large()}`;
  let saga = scheduler.workflow('saga');
  for (let n = 0; n < 30; n++) saga = saga.step(`s${n}`, [], book, { undo: () => undefined });
  await scheduler.start();
  await saga.submit(null);
  await expect.poll(() => count).toBe(30);
});
