import { expect, test, vi } from 'vitest';
import { z } from 'zod';
import { PermanentFailure, Snooze } from '../../tasks/index.js';
import type { Callable } from '../../tasks/replay/context.js';
import { delay, fail } from '../durable/trial.fixture.js';
import { deployed } from './deploys.fixture.js';
import { startedScheduler } from './test-scheduler.fixture.js';
import type { TestScheduler } from './test-scheduler.js';

test.each<[string, (signal: AbortSignal) => unknown]>([
  ['has failed', () => fail('the response is lost')],
  ['has snoozed', () => Promise.reject(new Snooze({ ms: 600_000 }))],
  ['was aborted by the shutdown', (signal) => delay(200_000, signal)],
])('a run whose plain handler %s does not go on as a durable function', async (_how, work) => {
  const [{ scheduler }, charge] = [await startedScheduler(), vi.fn()];
  const options = { retry: { initialMs: 600_000 } };
  const { id } = await scheduler.handle('order', (_input: null, { signal }) => work(signal), options).submit(null);
  await scheduler.advance('1s');
  const next = await deployed(scheduler, (one) => one.durable('order', (_input, run) => run.step('charge', charge)));
  await expect(next.run(id).result()).rejects.toThrow('was not durable');
  expect(charge).not.toHaveBeenCalled();
  await (await next.run(id).retry({ fresh: true })).result();
  expect(charge).toHaveBeenCalledOnce();
});

test('a run pauses instead of continuing with an input that its schema may transform twice', async () => {
  const { scheduler } = await startedScheduler();
  const schema = z.object({ amount: z.number().transform((euros) => 100 * euros), isLast: z.boolean() });
  const bill = (one: TestScheduler, unit: number) =>
    one.durable(
      'bill',
      ({ amount, isLast }, run) => (isLast ? amount : run.continueAsNew({ amount: amount / unit, isLast: true })),
      { schema },
    );
  const run = await bill(scheduler, 1).submit({ amount: 1, isLast: false });
  await scheduler.advance('1s');
  expect(await run.heldBack()).toContain('input.amount');
  const next = await deployed(scheduler, (one) => bill(one, 100));
  expect(await next.run(run.id).result()).toBe(100);
});

const work = (): number[] => [1];
/** Once a test has learnt its run's graph, the deployed code accepts that graph. */
const acceptedGraphs: string[] = [];
const start = (scheduler: TestScheduler) => scheduler.workflow('order', { acceptedGraphs }).step('reserve', [], work);
const inner = (scheduler: TestScheduler, ship: () => unknown) => scheduler.workflow('inner').step('send', [], ship);
type Define = (scheduler: TestScheduler, ship: () => unknown) => Pick<ReturnType<typeof start>, 'name'>;

async function deployedAccepting(old: TestScheduler, id: string, define: (next: TestScheduler) => unknown) {
  acceptedGraphs.length = 0;
  const paused = await deployed(old, define);
  await paused.advance(601_000);
  acceptedGraphs.push(.../"(\w+)" to/.exec((await paused.run(id).heldBack('reserve'))!)!.slice(1));
  return deployed(paused, define);
}

test('a step that has become a fan-out is not called without an element', async () => {
  const [{ scheduler }, ship] = [await startedScheduler(), vi.fn()];
  const { id } = await start(scheduler).step('ship', ['reserve'], ship).submit(null, { delayMs: 600_000 });
  const next = await deployedAccepting(scheduler, id, (one) => start(one).each('ship', 'reserve', ship));
  await expect(next.run(id).result()).rejects.toThrow('is now a fan-out');
  expect(ship).not.toHaveBeenCalled();
});

test.each<[string, Define, Define]>([
  [
    'a step',
    (scheduler, ship) => start(scheduler).step('ship', ['reserve'], ship),
    (scheduler, ship) => start(scheduler).step('charge', [], work).step('ship', ['charge'], ship),
  ],
  [
    'a fan-out',
    (scheduler, ship) => start(scheduler).each('ship', 'reserve', ship),
    (scheduler, ship) => start(scheduler).step('charge', [], work).each('ship', 'charge', ship),
  ],
  [
    'a sub-workflow',
    (scheduler, ship) => start(scheduler).workflow('ship', [], inner(scheduler, ship)),
    (scheduler, ship) => start(scheduler).step('charge', [], work).workflow('ship', ['charge'], inner(scheduler, ship)),
  ],
  [
    'a former join',
    (scheduler, ship) =>
      start(scheduler)
        .stepIf('charge', ['reserve'], { step: 'reserve', exists: false }, work)
        .join('ship', ['charge'], ship),
    (scheduler, ship) => start(scheduler).step('charge', [], work).step('ship', ['charge'], ship),
  ],
])('%s does not run without a step that a deploy has put before it', async (_what, before, after) => {
  const [{ scheduler }, ship] = [await startedScheduler(), vi.fn()];
  const { id } = await (before(scheduler, ship) as ReturnType<typeof start>).submit(null, { delayMs: 600_000 });
  const next = await deployedAccepting(scheduler, id, (one) => after(one, ship));
  await expect(next.run(id).result()).rejects.toThrow('comes after step charge');
  expect(ship).not.toHaveBeenCalled();
});

test('the retry of a parent does not give its durable child to a plain handler', async () => {
  const [{ scheduler }, charge] = [await startedScheduler(), vi.fn()];
  const parentOf = (one: TestScheduler, pay: Callable<null, unknown>) =>
    one.durable('order', (_input: null, run) => run.call('pay', pay, null));
  const pay = scheduler.durable('pay', (_input: null, run) => run.step('charge', () => fail('the response is lost')));
  const run = await parentOf(scheduler, pay).submit(null);
  await expect(run.result()).rejects.toThrow('lost');
  const next = await deployed(scheduler, (one) => parentOf(one, one.handle('pay', charge)));
  await next.run(run.id).retry();
  await next.advance('1m');
  expect(charge).not.toHaveBeenCalled();
});

test('a durable run that was submitted by name survives a shutdown before its first step', async () => {
  const { scheduler } = await startedScheduler();
  const define = (on: typeof scheduler) =>
    on.durable('order', (_input: null, run) => run.step('ship', () => 'shipped'));
  define(scheduler);
  const { id } = await scheduler.task('order').submit(null);
  await scheduler.close({ graceMs: 0 });
  const next = await deployed(scheduler, define);
  expect(await next.run(id).result()).toBe('shipped');
});

test('a harmless step that has gained an undo, and was compensated, runs again in the retry', async () => {
  const [{ scheduler }, charge] = [await startedScheduler(), vi.fn()];
  const ship = vi.fn().mockRejectedValueOnce(new PermanentFailure('refused'));
  const order = (one: TestScheduler, undo: 'harmless' | (() => void)) =>
    one.durable('order', async (_input: null, run) => {
      await run.step('charge', charge, { undo });
      await run.sleep('pack', { ms: 60_000 });
      await run.step('ship', ship);
    });
  const { id } = await order(scheduler, 'harmless').submit(null);
  await scheduler.advance('1s');
  const next = await deployed(scheduler, (one) => order(one, () => undefined));
  await expect(next.run(id).result()).rejects.toThrow('refused');
  await (await next.run(id).retry()).result();
  expect(new Set(charge.mock.calls.map(([step]) => step.idempotencyKey)).size).toBe(2);
});
