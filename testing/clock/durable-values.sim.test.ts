import { describe, expect, test, vi } from 'vitest';
import { z } from 'zod';
import type { AttemptEvent, DurableContext } from '../../tasks/index.js';
import { DAY_MS, delay, fail } from '../durable/trial.fixture.js';
import { deployed } from './deploys.fixture.js';
import { elapsedMs, startedScheduler } from './test-scheduler.fixture.js';

class Money {
  constructor(readonly cents: number) {}
}

describe('the input', () => {
  const id = z.string().default(() => crypto.randomUUID());

  test.each<[string, z.ZodType, unknown]>([
    ['a random default', z.object({ id }), {}],
    ['a random default for all of it', id, undefined],
    ['the time as a default', z.object({ at: z.date().default(() => new Date()) }), {}],
    [
      'a class instance and a function',
      z.object({ id, price: z.number().transform((n) => new Money(n)), round: z.null().transform(() => Math.round) }),
      { price: 5, round: null },
    ],
    [
      'more data than one append holds',
      z.array(z.object({ id, text: z.string() })),
      Array(40).fill({ text: '"😀'.repeat(2_000) }),
    ],
    ['a rule that stops holding', z.date().refine((date) => +date > Date.now()), new Date('2030-01-01T12:00Z')],
  ])('is the same in every replay with %s', async (_name, schema, input) => {
    const { scheduler } = await startedScheduler();
    const seen: unknown[] = [];
    scheduler.durable('order', (parsed, run) => (seen.push(parsed), run.sleep('a', { ms: DAY_MS })), { schema });
    await (await scheduler.task('order').submit(input)).result();
    expect(seen).toStrictEqual([seen[0], seen[0]]);
  });

  test('keeps its old defaults after a deploy, and gets the new fields once', async () => {
    const { scheduler } = await startedScheduler();
    const seen: unknown[] = [];
    const order = async (input: unknown, run: DurableContext) => {
      seen.push(input);
      for (const name of 'ab') await run.sleep(name, { ms: DAY_MS });
    };
    const run = await scheduler.durable('order', order, { schema: z.object({ days: z.int().default(30) }) }).submit({});
    await scheduler.advance('1h');
    const schema = z.object({ days: z.int().default(60), id });
    await (await deployed(scheduler, (next) => next.durable('order', order, { schema }))).run(run.id).result();
    expect(seen).toEqual([{ days: 30 }, { days: 30, id: expect.any(String) }, seen[1]]);
  });

  test('fails the run before its first step if a replay could not restore it', async () => {
    const { scheduler } = await startedScheduler();
    const order = vi.fn();
    const schema = z.null().transform(() => ({ price: new Money(Math.random()) }));
    const run = await scheduler.durable('order', order, { schema }).submit(null);
    await expect(run.result()).rejects.toThrow('input.price: the schema creates a different class instance');
    expect(order).not.toHaveBeenCalled();
  });

  test('gets the default of its schema if it is absent, but not if it is null', async () => {
    const { scheduler } = await startedScheduler();
    const schema = z.coerce.number().default(30);
    const purge = scheduler.handle('purge', (days) => days, { schema });
    const again = scheduler.durable('again', (days, run) => (days === 1 ? run.continueAsNew(undefined) : days), {
      schema,
    });
    scheduler.handle('echo', (input: unknown) => String(input));
    await purge.schedule('manual', { cron: '@manual' }, undefined);
    const runs = await Promise.all([
      purge.submit(undefined),
      scheduler.task('purge').submit(undefined),
      scheduler.schedules.run('manual'),
      scheduler.durable('parent', (_input: null, run) => run.call('a', purge, undefined)).submit(null),
      again.submit(1),
      scheduler
        .workflow('flow', { schema })
        .step('a', [], (days) => days)
        .submit(undefined),
      purge.submit(null),
      scheduler.task('echo').submit(undefined),
    ]);
    expect(await Promise.all(runs.map((run) => run.result()))).toEqual([30, 30, 30, 30, 30, { a: 30 }, 0, 'null']);
  });
});

describe('a deploy during a step', () => {
  const start = async (hasEarlierStep: boolean) => {
    const { scheduler, warnings } = await startedScheduler();
    const keys = new Set<string>();
    const order = (nameOf: (run: DurableContext) => string) => async (_input: null, run: DurableContext) => {
      run.allowUnread('unread');
      if (hasEarlierStep) await run.step('reserve', () => 1);
      await run.step(nameOf(run), ({ idempotencyKey }) => (keys.add(idempotencyKey), delay(20_000)));
    };
    const { id } = await scheduler
      .durable(
        'order',
        order(() => 'charge'),
      )
      .submit(null);
    await scheduler.advance('1s');
    return { scheduler, warnings, keys, order, id };
  };

  test.each([true, false])('keeps the run on the old branch of a patch (earlier step: %s)', async (hasEarlierStep) => {
    const { scheduler, keys, order, id } = await start(hasEarlierStep);
    const patched = order((run) => (run.patched('provider') ? 'pay' : 'charge'));
    await (await deployed(scheduler, (next) => next.durable('order', patched))).run(id).result();
    expect(keys.size).toBe(1);
  });

  test('pauses the run if the step was renamed', async () => {
    const { scheduler, order, id } = await start(false);
    const next = await deployed(scheduler, (one) =>
      one.durable(
        'order',
        order(() => 'pay'),
      ),
    );
    await expect(next.run(id).result()).rejects.toThrow('the journal has step "charge" next');
  });

  test('pauses the run while a plain handler has its name, even if it has a signal', async () => {
    const { scheduler, keys, order, id } = await start(true);
    await scheduler.run(id).signal('unread');
    const plain = vi.fn();
    const rolledBack = await deployed(scheduler, (next) => next.handle('order', plain));
    await rolledBack.advance('10m');
    expect(await rolledBack.run(id).heldBack()).toContain('"order" is a plain handler');
    await (
      await deployed(rolledBack, (next) =>
        next.durable(
          'order',
          order(() => 'charge'),
        ),
      )
    )
      .run(id)
      .result();
    expect([keys.size, plain.mock.calls]).toEqual([1, []]);
  });
});

test('a patch applies to a run that was submitted by name, and after it has continued as new', async () => {
  const { scheduler } = await startedScheduler();
  scheduler.durable('loop', (before: boolean[], run) => {
    const seen = [...before, run.patched('p')];
    return seen.length < 2 ? run.continueAsNew(seen) : seen;
  });
  expect(await (await scheduler.task('loop').submit([])).result()).toEqual([true, true]);
});

test('a step reports progress, and each failed attempt is emitted once', async () => {
  const { scheduler } = await startedScheduler();
  const events: AttemptEvent[] = [];
  scheduler.on('stepFailed', (event) => events.push(event));
  const task = scheduler.durable('copy', async (_input: string, run) => {
    const options = { timeoutMs: 5_000, retry: { maxAttempts: 2, initialMs: 60_000, jitterPercent: 0 } };
    await run
      .step(
        'rows',
        ({ attempt, progress, signal }) =>
          attempt === 1 ? (progress({ rows: 7n }), delay(DAY_MS, signal)) : fail('down'),
        options,
      )
      .catch(() => undefined);
    await run.sleep('replay', { ms: DAY_MS });
  });
  const run = await task.submit('a');
  await scheduler.advance('2s');
  expect(await run.progress()).toMatchObject({ value: { rows: 7n } });
  await run.result();
  expect(events).toMatchObject([
    { runId: run.id, task: 'copy', input: 'a', step: 'rows', attempt: 1, outcome: 'timed-out' },
    { attempt: 2, outcome: 'failed', error: { message: 'down' } },
  ]);
  expect(events.map(({ retryAt }) => retryAt && elapsedMs(retryAt))).toEqual([65_000, undefined]);
});

test('a rejected promise that the function never awaits fails the run', async () => {
  const { scheduler, warnings } = await startedScheduler();
  const task = scheduler.durable('forgetful', async (_input: null, run) => {
    void run.step('a', () => 1).then(() => fail('forgotten'));
    await run.sleep('b', { ms: 1_000 });
  });
  await expect((await task.submit(null)).result()).rejects.toThrow(/without awaiting.*forgotten/);
  expect(warnings).toEqual(['durable-function-misused', 'attempt-failed']);
});

test('a workflow gives no placeholder for a result that is too large to pass on', async () => {
  const { scheduler } = await startedScheduler();
  const large = () => 'x'.repeat(40_000);
  const report = scheduler.workflow('report').step('rows', [], large);
  await expect((await report.submit(null)).result()).rejects.toMatchObject({ name: 'ResultNotKept' });
  const seen: unknown[] = [];
  const failing = scheduler
    .workflow('failing')
    .step('rows', [], large)
    .step('send', [], () => fail('down'), { retry: { maxAttempts: 1 } })
    .onFailure('alert', ['rows', 'send'], (_input, { rows }) => {
      seen.push({ ...rows });
      expect(() => 'result' in rows && rows.result).toThrow('step rows');
      seen.push('threw');
    });
  await expect((await failing.submit(null)).result()).rejects.toMatchObject({ name: 'TaskFailed' });
  expect(seen).toEqual([{ state: 'SUCCEEDED' }, 'threw']);
});
