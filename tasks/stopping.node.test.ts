import { setTimeout as wait } from 'node:timers/promises';
import { describe, expect, it, vi } from 'vitest';
import { BACKENDS, testScheduler } from './open-schedulers.fixture.js';

const ONCE = { retry: { maxAttempts: 1 } };
const POLLING = { timeout: 20_000 };

/** Returns 200 ms after its signal was aborted. */
async function slowToStop(signal: AbortSignal): Promise<void> {
  if (!signal.aborted) await new Promise((resolve) => signal.addEventListener('abort', resolve));
  await wait(200);
}

describe.each(BACKENDS)('%s', (_, cluster) => {
  it.each([
    { end: 'timeout', options: { timeoutMs: 20 } },
    { end: 'missed heartbeat', options: { heartbeatMs: 100 } },
    { end: 'cancellation', options: {} },
  ])('a handler keeps its limit after a $end, until it has stopped', async ({ end, options }) => {
    const { scheduler, warnings } = testScheduler(await cluster());
    const calls: string[] = [];
    const limit = { key: 'database', atOnce: 1 };
    const first = scheduler.handle(
      'first',
      async (_input: null, { signal }) => {
        calls.push('first starts');
        await slowToStop(signal);
        calls.push('first ends');
      },
      { ...ONCE, ...options, limit },
    );
    const second = scheduler.handle('second', () => void calls.push('second'), { limit });
    await scheduler.start();
    const run = await first.submit(null);
    await vi.waitUntil(() => calls.length > 0, POLLING);
    const next = await second.submit(null);
    if (end === 'cancellation') await run.cancel();
    await next.result();
    expect(calls).toEqual(['first starts', 'first ends', 'second']);
    await expect(run.result()).rejects.toThrow(/(cancelled|ms)$/);
    expect(warnings.filter(({ event }) => event === 'attempt-failed')).toHaveLength(end === 'cancellation' ? 0 : 1);
  });

  it.each(['timeout', 'cancellation'])('a saga names a step that outlasts the grace period after a %s', async (end) => {
    const { scheduler } = testScheduler({ ...(await cluster()), abortGraceMs: 20 });
    const book = vi.fn(() => new Promise<void>(() => undefined));
    const undo = vi.fn(() => undefined);
    const timeoutMs = end === 'timeout' ? 20 : 60_000;
    const trip = scheduler.workflow('trip').step('book', [], book, { ...ONCE, timeoutMs, leaseMs: 500, undo });
    await scheduler.start();
    const run = await trip.submit(null);
    await vi.waitUntil(() => book.mock.calls.length > 0, POLLING);
    if (end === 'cancellation') await run.cancel();
    await expect(run.result()).rejects.toThrow('step book had not stopped within `abortGraceMs`');
    expect(undo).toHaveBeenCalledOnce();
  });

  it('a cancelled saga lets the work of its descendants finish', async () => {
    const { scheduler } = testScheduler(await cluster());
    const calls: string[] = [];
    const cancelled = Promise.withResolvers<void>();
    const work = async (signal: AbortSignal): Promise<void> => {
      calls.push('starts');
      await cancelled.promise.then(() => wait(500));
      calls.push(signal.aborted ? 'aborted' : 'ends');
    };
    const card = scheduler.handle('card', (_input: null, { signal }) => work(signal));
    const pay = scheduler.durable('pay', (_input: null, run) =>
      Promise.all([run.call('card', card, null), run.step('voucher', ({ signal }) => work(signal))]),
    );
    const undo = (): number => calls.push('undo');
    const order = scheduler.durable('order', (_input: null, run) => run.call('pay', pay, null, { undo }));
    await scheduler.start();
    const run = await order.submit(null);
    await vi.waitUntil(() => calls.length === 2, POLLING);
    await run.cancel().then(() => cancelled.resolve());
    await expect(run.result()).rejects.toMatchObject({ state: 'CANCELLED' });
    expect(calls).toEqual(['starts', 'starts', 'ends', 'ends', 'undo']);
  });

  it.each([-1, 1.5, '30s'])('rejects an abortGraceMs of %j', async (abortGraceMs) => {
    const start = async (): Promise<void> => testScheduler({ ...(await cluster()), abortGraceMs }).scheduler.start();
    await expect(start()).rejects.toThrow(/^abortGraceMs: /);
  });
});
