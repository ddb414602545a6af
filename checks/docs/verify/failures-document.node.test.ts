import { afterAll, beforeAll, expect, it } from 'vitest';
import { runHere } from '../../../cli/command-line.fixture.js';
import { DocumentNode, POLL } from './document-node.fixture.js';

const node = new DocumentNode();
beforeAll(() => node.start());
afterAll(() => node.remove());

const refuse = (path: string, status: number) =>
  node.responses.set(path, (response) => response.writeHead(status).end());

it.each([
  [404, 'FAILED'],
  [429, 'PENDING'],
])('status %i leaves the invoice %s after its first attempt', async (status, state) => {
  refuse('/invoices', status);
  const run = await node.submitShown('retries', 'send-invoice');
  await expect.poll(() => node.show(run), POLL).toMatch(new RegExp(`${state}[^]*answered ${status}`));
  expect(node.requestsOf(run)[0]).toMatchObject({ line: 'POST /invoices', body: '{"order":17}' });
  // Cancel the run, so that its retry cannot consume a response that is meant for the next test.
  expect(await run.cancel()).toBe(state === 'PENDING');
});

it('the invoice is retried immediately after a connection reset', async () => {
  node.responses.set('/invoices', (response) => {
    node.responses.delete('/invoices');
    response.destroy();
  });
  const run = await node.submitShown('retries', 'send-invoice');
  await run.result();
  const { history, notBeforeMs } = JSON.parse(await node.orrery(`task show ${run.id} --json`));
  expect(history).toMatchObject([{ outcome: 'failed', endedMs: notBeforeMs }, { outcome: 'succeeded' }]);
});

it('five failures open the breaker, and the next run waits', async () => {
  refuse('/sync', 503);
  for (let count = 0; count < 5; count++) await node.submitShown('limits', 'sync-customers');
  await expect.poll(() => node.logged, POLL).toContainEqual(expect.objectContaining({ message: 'breaker-opened' }));
  const next = await node.submitShown('limits', 'sync-customers');
  await expect.poll(() => node.show(next), POLL).toContain('crm.example.org: its circuit breaker is open');
  expect((await runHere(node.folder, 'status')).stderr).toContain('open circuit breakers: crm.example.org');
});

it('retries that exceed the budget wait, but a first attempt does not', async () => {
  refuse('/update', 503);
  // The retry budget always lets a few retries through. Submit ten failing runs, so that some retries are still held
  // back when the test looks for them.
  for (let count = 0; count < 10; count++) await node.submitShown('limits', 'update-index');
  await expect.poll(() => node.orrery('task list --task update-index'), POLL).toContain('waits for the retry budget');
  node.responses.delete('/update');
  expect(await (await node.submitShown('limits', 'update-index')).result()).toMatchObject({ status: 200 });
});

it('a duplicate submission returns the run that holds the key', async () => {
  const first = await node.submitShown('submitting', 'page-on-call');
  await first.result();
  expect((await node.submitShown('submitting', 'page-on-call')).id).toBe(first.id);
  expect(node.requests.filter(({ line }) => line === 'GET /disk-full')).toHaveLength(1);
});

it('a dead letter can be listed, and retried unchanged, with a new input or with a corrected definition', async () => {
  const keys = new Set<string>();
  node.scheduler.handle('ship', ({ order }: { order: number }, { idempotencyKey }) => {
    keys.add(idempotencyKey);
    if (order === 17) throw new Error('out of stock');
    return order;
  });
  const shipping = (order: number): string =>
    `tasks: [{ id: ship, schedule: now, retry: { maxAttempts: 1 }, run: { function: ship, input: { order: ${order} } } }]`;
  const deadLetter = async (): Promise<string> => {
    const run = await node.submit(shipping(17), 'ship');
    await expect(run.result()).rejects.toThrow('out of stock');
    return run.id;
  };
  // A run has only one retry, so each kind of retry needs its own.
  const [dead, second, third] = [await deadLetter(), await deadLetter(), await deadLetter()];
  const ids = [dead, dead, dead, second, third];
  node.write('tasks.yaml', shipping(19));

  const printed: string[] = [];
  for (const [index, id] of ids.entries())
    printed.push(await node.orrery(node.commands('runs')[index]!.replace('ID', id)));
  const [listed, shown, ...retries] = printed;
  expect(listed).toContain(`${dead}\tFAILED`);
  expect(shown).toMatch(/FAILED[^]*out of stock/);
  const ends = await Promise.all(retries.map((id) => node.scheduler.run(id.trim()).result().catch(String)));
  expect(ends).toEqual([expect.stringContaining('out of stock'), 18, 19]);
  // The unchanged retry keeps the key of its dead letter, and the other two get new keys.
  expect(keys.size).toBe(5);
});
