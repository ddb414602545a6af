import { isDeepStrictEqual } from 'node:util';
import { describe, expect, test, vi } from 'vitest';
import { BACKENDS, testScheduler } from '../open-schedulers.fixture.js';

/** Each is within 100 bytes of the limit, and much longer as JSON. */
const LARGEST: Record<string, unknown> = {
  bytes: Buffer.alloc(899_950, 7),
  'escaped characters': { text: '"\u0001'.repeat(224_980) },
};

describe.each(BACKENDS)('%s', (_, cluster) => {
  test.each(Object.keys(LARGEST))('children and steps take and return the largest value: %s', async (kind) => {
    const { scheduler } = testScheduler(await cluster());
    const echo = scheduler.handle('echo', (input: unknown) => input, { leaseMs: 60_000 });
    const rollout = { versions: [{ name: 'v2', run: echo, weight: 100 }] };
    const versioned = scheduler.handle('versioned', (_input: unknown): unknown => null, { rollout });
    const parent = scheduler.durable('parent', async (input: unknown, run) => {
      const all = [run.step('step', () => input), run.call('a', echo, input), run.call('b', versioned, input)];
      return (await Promise.all(all)).every((result) => isDeepStrictEqual(result, input)) && input;
    });
    await scheduler.start();
    const run = await parent.submit(LARGEST[kind]);
    expect(isDeepStrictEqual(await run.result(), LARGEST[kind])).toBe(true);
  });

  test('a tick takes and returns the largest value', async () => {
    const { scheduler } = testScheduler(await cluster());
    const runIds: string[] = [];
    const echo = scheduler.handle('echo', (input: unknown, { idempotencyKey }) => (runIds.push(idempotencyKey), input));
    await scheduler.start();
    await echo.schedule('often', { cron: '* * * * * *' }, LARGEST.bytes);
    await vi.waitUntil(() => runIds.length > 0, 30_000);
    expect(isDeepStrictEqual(await scheduler.run(runIds[0]!).result(), LARGEST.bytes)).toBe(true);
  });
});
