import { expect, test } from 'vitest';
import { embeddedNode } from '../embedded/embedded-node.fixture.js';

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

test.each([
  { runs: 1, steps: 19, error: 'declined' },
  { runs: 8, steps: 5, error: 'declined' },
  { runs: 1, steps: 30, error: 'can never fit' },
])('$runs sagas of $steps steps fill the store, and every undo gets its result', async ({ runs, steps, error }) => {
  const { scheduler } = embeddedNode(SMALL);
  let count = 0;
  const lengths: unknown[] = [];
  const book = (): string => `${count++}`.padEnd(100_000);
  const undo = (_input: unknown, ticket?: string): void => void lengths.push(ticket?.length);
  let saga = scheduler.workflow('saga');
  // A step cannot follow a result that is too large to pass on, so a small step paces each booking.
  for (let n = 0; n < steps; n++) {
    const after = (n === 0 ? [] : [`pace${n - 1}`]) as never[];
    saga = saga.step(`book${n}`, after, book, { undo }).step(`pace${n}`, after, () => null);
  }
  const pay = (): Promise<never> => Promise.reject(new Error('declined'));
  saga = saga.step('pay', [`pace${steps - 1}` as never], pay, { retry: { maxAttempts: 1 } });
  await scheduler.start();
  const submitted = await Promise.all(Array.from({ length: runs }, () => saga.submit(null)));
  await Promise.all(submitted.map((run) => expect(run.result()).rejects.toThrow(error)));
  expect(lengths).toEqual(Array(count).fill(100_000));
});
