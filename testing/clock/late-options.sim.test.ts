import { describe, expect, test } from 'vitest';
import type { TaskOptions } from '../../tasks/index.js';
import { delay } from '../durable/trial.fixture.js';
import { startedScheduler } from './test-scheduler.fixture.js';

/* Runs that are created without the options that act on a submission. Each option is applied, or the run is refused. */

const ORDERED: readonly [string, TaskOptions][] = [
  ['orderKey', { orderKey: 'account' }],
  ['debounceMs', { debounceMs: 100 }],
];

/** A handler that takes 10 s, and notes how many of its calls overlap. */
function counting() {
  const seen = { calls: 0, running: 0, most: 0 };
  const work = async (): Promise<void> => {
    seen.calls++;
    seen.most = Math.max(seen.most, ++seen.running);
    await delay(10_000);
    seen.running--;
  };
  return { seen, work };
}

describe.each(ORDERED)('%s', (option, options) => {
  test('makes the runs from before its declaration run one at a time', async () => {
    const { scheduler } = await startedScheduler();
    const { seen, work } = counting();
    await scheduler.task('sync').submitMany([1, 2, 3]);
    await scheduler.handle('sync', work, options).submit(null);
    await scheduler.advance('1m');
    expect(seen).toMatchObject({ calls: 4, most: 1 });
  });

  test('rejects a schedule that only names the task', async () => {
    const { scheduler } = await startedScheduler();
    const byName = scheduler.task('sync');
    scheduler.handle('sync', () => 1, options);
    await scheduler.advance(0);
    await expect(byName.schedule('often', { cron: '* * * * *' }, null)).rejects.toThrow(option);
  });

  test('fails the ticks of an earlier schedule before the first call', async () => {
    const { scheduler, warnings } = await startedScheduler();
    const { seen, work } = counting();
    await scheduler.task('sync').schedule('often', { cron: '* * * * *' }, null);
    scheduler.handle('sync', work, options);
    const errors: string[] = [];
    scheduler.on('failed', ({ error }) => void errors.push(error!.message));
    await scheduler.advance('90s');
    expect([seen.calls, errors]).toEqual([0, [expect.stringContaining(option)]]);
    expect(warnings).toEqual(['attempt-failed']);
  });

  test('fails a child that lacks it before the first call', async () => {
    const { scheduler } = await startedScheduler();
    const { seen, work } = counting();
    const byName = scheduler.task('sync');
    const parent = scheduler.durable('parent', (_input: null, run) => run.call('sync', byName, null));
    const run = await parent.submit(null);
    await scheduler.advance('1s');
    scheduler.handle('sync', work, options);
    await expect(run.result()).rejects.toThrow(option);
    expect(seen.calls).toBe(0);
  });

  test('applies to a sharded task as a whole', async () => {
    const { scheduler } = await startedScheduler();
    const { seen, work } = counting();
    const byName = scheduler.task('sync').sharded(2);
    const shared = scheduler.handle('sync', work, options).sharded(2);
    await scheduler.advance(0);
    for (const task of [byName, shared, byName]) await task.submit(null).then(() => scheduler.advance('15s'));
    await Promise.all([byName.submit(null), scheduler.advance('1s').then(() => byName.submit(null))]);
    await scheduler.advance('1m');
    expect(seen).toMatchObject({ calls: 10, most: 2 });
  });
});

test('a run with a limit of its own gets the limit of its handler too', async () => {
  const { scheduler } = await startedScheduler();
  const { seen, work } = counting();
  await scheduler.task('sync').submitMany([1, 2, 3], { limit: { key: 'customer', concurrency: 3 } });
  scheduler.handle('sync', work, { limit: { concurrency: 1 } });
  await scheduler.advance('1m');
  expect(seen).toMatchObject({ calls: 3, most: 1 });
});

test.each([undefined, 'acme'])(
  'in namespace %s, a third limit fails a run before the first call',
  async (namespace) => {
    const { scheduler, warnings } = await startedScheduler();
    const { seen, work } = counting();
    const submit = (key: string) =>
      scheduler
        .task('sync', { limit: { key, concurrency: 5 } })
        .submit(null, { limit: { key: 'customer', concurrency: 3 }, ...(namespace && { namespace }) });
    scheduler.handle('sync', work, { limit: { key: 'database', concurrency: 1 } });
    await expect((await submit('api')).result()).rejects.toThrow(/at most two limits.*database/);
    expect([seen.calls, warnings]).toEqual([0, ['attempt-failed']]);
    await (await submit('database')).result();
  },
);

describe('a run from before the declaration holds its key', () => {
  async function declaredLate(options: TaskOptions) {
    const { scheduler } = await startedScheduler();
    const first = await scheduler.task('sync').submit(1, { key: 'k' });
    const sync = scheduler.handle('sync', (_input: number) => delay(10_000), options);
    const isHeldAfter = async (duration: string): Promise<boolean> => {
      await scheduler.advance(duration);
      return (await sync.submit(2, { key: 'k' })).id === first.id;
    };
    return isHeldAfter;
  }

  test('while it is open', async () => {
    const isHeldAfter = await declaredLate({ dedupeWhileOpen: true });
    expect([await isHeldAfter('1s'), await isHeldAfter('20s')]).toEqual([true, false]);
  });

  test('for dedupeForMs', async () => {
    const isHeldAfter = await declaredLate({ dedupeForMs: 60_000 });
    expect([await isHeldAfter('1s'), await isHeldAfter('20s'), await isHeldAfter('1m')]).toEqual([true, true, false]);
  });

  test('after it has left the history', async () => {
    const isHeldAfter = await declaredLate({ dedupeForMs: 5 * 86_400_000 });
    expect([await isHeldAfter('72h'), await isHeldAfter('72h')]).toEqual([true, false]);
  });
});

test('a run that holds a key with an option also holds it against a submission without one', async () => {
  const { scheduler } = await startedScheduler();
  const sync = scheduler.handle('sync', (_input: number) => delay(10_000));
  const first = await scheduler.task('sync', { dedupeWhileOpen: true }).submit(1, { key: 'k' });
  expect((await sync.submit(2, { key: 'k' })).id).toBe(first.id);
  await scheduler.advance('20s');
  expect((await sync.submit(3, { key: 'k' })).id).toBe('sync~k');
});

test.each([
  ['a new key', false, {}],
  ['an expired key', true, {}],
  ['a key in a namespace', false, { namespace: 'shop' }],
])('%s that is submitted with and without an option at once starts one run', async (_, isExpired, options) => {
  const { scheduler } = await startedScheduler();
  const plain = scheduler.handle('sync', (_input: number) => delay(10_000));
  const held = scheduler.task('sync', { dedupeForMs: 20_000 });
  for (const [first, second] of [
    [plain, held],
    [held, plain],
  ] as const) {
    for (let turns = 0; turns < 8; turns++) {
      const keyed = { ...options, key: `${first === plain}-${turns}` };
      if (isExpired) await held.submit(1, keyed).then(() => scheduler.advance('30s'));
      const submitting = first.submit(2, keyed);
      for (let turn = 0; turn < turns; turn++) await new Promise(setImmediate);
      const [one, other] = await Promise.all([submitting, second.submit(3, keyed)]);
      expect(other.id).toBe(one.id);
    }
  }
});
