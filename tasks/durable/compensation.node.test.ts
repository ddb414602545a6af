import { once } from 'node:events';
import { describe, expect, test, vi } from 'vitest';
import { PermanentFailure, type DurableContext } from '../index.js';
import { BACKENDS, temporaryFolder, testScheduler } from '../open-schedulers.fixture.js';

describe.each(BACKENDS)('%s', (_name, settingsOf) => {
  test('a retry resumes a failed compensation once, and repeats no step', async () => {
    const { scheduler } = testScheduler(await settingsOf());
    const log: string[] = [];
    const refundKeys: string[] = [];
    const order = scheduler.durable('order', async (_input: null, run) => {
      // These results do not fit into one append, so the journal is copied in parts.
      for (let page = 0; page < 6; page++) await run.step('load', () => 'x'.repeat(60_000));
      await run.step('reserve', () => log.push('reserve'), { undo: () => log.push(`release ${run.id}`) });
      await run.step('charge', () => log.push('charge'), {
        undo(_result, { idempotencyKey }) {
          if (refundKeys.push(idempotencyKey) < 3) throw new PermanentFailure('bank down');
        },
      });
      await run.step('mail', () => 1, { undo: () => log.push('apologise') });
      throw new Error('out of stock');
    });
    await scheduler.start();
    const first = await order.submit(null, { key: 'a.b' });
    await expect(first.result()).rejects.toThrow('bank down');
    await expect(first.retry({ input: 1 })).rejects.toThrow('resumes the compensation');

    const second = await first.retry();
    await expect(second.result()).rejects.toThrow('bank down');
    await expect((await second.retry()).result()).rejects.toThrow(/failed: out of stock; step "load"/);
    expect((await first.retry()).id).toBe(second.id);
    expect(log).toEqual(['reserve', 'charge', 'apologise', `release ${first.id}`]);
    expect(refundKeys).toEqual(Array(3).fill(refundKeys[0]));
  });
});

test('a failed child is compensated, unless it has thrown PermanentFailure', async () => {
  const { scheduler } = testScheduler({ folder: temporaryFolder(), abortGraceMs: 2_000 });
  const retry = { maxAttempts: 1 };
  const slow = scheduler.handle('slow', (_input: null, { signal }) => once(signal, 'abort'), { timeoutMs: 5, retry });
  const declined = scheduler.handle('declined', (_input: null) => Promise.reject(new PermanentFailure('no')));
  const lost = scheduler.handle('lost', (_input: null) => Promise.reject(new Error('hang up')), { retry });
  const half = scheduler.durable('half', (_input: null, run) =>
    run.step('a', () => 1).then(() => Promise.reject(new Error('no'))),
  );
  const undo = vi.fn();
  const parent = scheduler.durable('parent', async (_input: null, run: DurableContext) => {
    for (const task of [slow, lost, half])
      await run.call<null, unknown>(task.name, task, null, { undo: () => undo(task.name) }).catch(() => undefined);
    await run.call('declined', declined, null, { undo: () => undo('declined') });
  });
  await scheduler.start();
  await expect((await parent.submit(null)).result()).rejects.toThrow('step "declined": no');
  expect(undo.mock.calls).toEqual([['slow'], ['lost'], ['half']]);
});
