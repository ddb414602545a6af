import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { freePort } from '../test-support/free-port.js';
import { TaskRejected } from './index.js';
import { BACKENDS, temporaryFolder, testScheduler } from './open-schedulers.fixture.js';

const CAPACITY_BYTES = 1_000_000;

async function smallStore(settings: object = {}) {
  const config = join(temporaryFolder(), 'n1.json');
  const node = { node: 'n1', cluster: 'small', listen: `127.0.0.1:${await freePort()}`, coordinator: 'raft' };
  const coordinatorOptions = { maxStateBytes: CAPACITY_BYTES };
  writeFileSync(config, JSON.stringify({ ...node, dataDirectory: 'data', coordinatorOptions, ...settings }));
  return testScheduler({ config }).scheduler;
}

const page = (n: number, length = 50_000) => ({ n, text: '語"\n'.padEnd(length, 'x') });

async function all<T>(items: AsyncIterable<T>): Promise<T[]> {
  const found: T[] = [];
  for await (const item of items) found.push(item);
  return found;
}

test.each(BACKENDS)(
  '%s: values of every size and form reach handlers, callers, lists and retries',
  async (_, settings) => {
    const { scheduler } = testScheduler(await settings());
    const echo = scheduler.handle(
      'echo',
      (input: unknown, { attempt }) => (attempt === 1 ? Promise.reject(new Error('once')) : input),
      { retry: { initialMs: 1 } },
    );
    await scheduler.start();
    const inputs = [
      page(1, 500),
      page(2),
      { ...page(3), at: new Date(5) },
      '語'.repeat(449_000),
      { file: Buffer.alloc(800_000, 7) },
      Array(30_000).fill(Math.PI),
    ];
    for (const input of inputs) {
      const run = await echo.submit(input);
      expect(await run.result()).toEqual(input);
      expect(await (await run.retry({ fresh: true })).result()).toEqual(input);
    }
    const listed = await all(scheduler.runs({ state: 'SUCCEEDED' }));
    expect(listed.map(({ input }) => input).reverse()).toEqual(inputs.flatMap((input) => [input, input]));
  },
);

test('finished tasks, results, workflows and journals make room, and the archive keeps them whole', async () => {
  const scheduler = await smallStore();
  const echo = scheduler.handle('echo', (input: unknown) => input);
  const render = scheduler.handle('render', (n: number) => page(n));
  const flow = scheduler.workflow<{ n: number }>('flow').step('only', [], ({ n }) => n);
  const steps = scheduler.durable('steps', async (n: number, run) => (await run.step('fetch', () => page(n))).n);
  await scheduler.start();
  const kinds = [
    (n: number) => echo.submit(page(n), { key: `k${n}` }),
    (n: number) => render.submit(n),
    (n: number) => flow.submit(page(n)),
    (n: number) => steps.submit(n),
  ];
  const results = new Map<string, unknown>();
  for (const submit of kinds) {
    for (let n = 0; n < 25; n++) {
      const run = await submit(n);
      results.set(run.id, await run.result());
    }
  }
  for (const [id, result] of results) expect(await scheduler.run(id).result()).toEqual(result);
  expect((await echo.submit(null, { key: 'k0' })).isDuplicate).toBe(true);
  expect(await (await scheduler.run('echo~k0').retry({ fresh: true })).result()).toEqual(page(0));
});

test.each([
  ['off', async () => ({ enabled: false })],
  ['down', async () => ({ url: `postgresql://nobody@127.0.0.1:${await freePort()}/none` })],
])('with the archive %s, new work wins', async (state, archive) => {
  const scheduler = await smallStore({ archive: await archive() });
  const echo = scheduler.handle('echo', (input: { n: number }) => (input.n === 0 ? 'small' : input));
  await scheduler.start();
  for (let n = 0; n < 30; n++) await (await echo.submit(page(n), { key: `k${n}` })).result();
  expect((await echo.submit(page(0), { key: 'k0' })).isDuplicate).toBe(true);
  if (state === 'down') return;
  expect(await scheduler.run('echo~k0').result()).toBe('small');
  await expect(scheduler.run('echo~k1').result()).rejects.toMatchObject({ name: 'ResultNotKept' });
});

test.each([3_000, 50_000])(
  'one burst of inputs of %i bytes cannot overfill the store, and cancelling makes room',
  async (length) => {
    const scheduler = await smallStore();
    await scheduler.start();
    const submit = (n: number) =>
      scheduler.task('waiting').submit(page(n, length), { key: `k${n}`, delayMs: 3_600_000 });
    const outcomes = await Promise.allSettled(
      Array.from({ length: (3 * CAPACITY_BYTES) / length }, (_, n) => submit(n)),
    );
    const runs = outcomes.flatMap((outcome) => (outcome.status === 'fulfilled' ? outcome.value : []));
    expect(runs.length * length).toBeGreaterThan(0.8 * CAPACITY_BYTES);
    expect(runs.length * length).toBeLessThanOrEqual(CAPACITY_BYTES + length);
    await expect(submit(-1)).rejects.toThrow(TaskRejected);
    expect((await submit(0)).isDuplicate).toBe(true);
    await Promise.all(runs.slice(0, 10).map((run) => run.cancel()));
    expect((await submit(-1)).isDuplicate).toBe(false);
  },
);

test.each(BACKENDS)(
  '%s: large values pass through steps, children, signals, continuations and retries',
  async (_, settings) => {
    const { scheduler } = testScheduler(await settings());
    const large = '語'.repeat(449_000);
    let calls = 0;
    const echo = scheduler.handle('echo', (input: string) => input);
    const relay = scheduler.durable('relay', async (input: string | null, run): Promise<string> => {
      if (input !== null) return input;
      const signalled = await run.waitFor<string>('text');
      const echoed = await run.call('echo', echo, await run.step('copy', () => signalled));
      await run.step('flaky', () => (calls++ === 0 ? large + large : 1));
      return run.continueAsNew(echoed);
    });
    await scheduler.start();
    const run = await relay.submit(null);
    await run.signal('text', large);
    await expect(run.result()).rejects.toThrow('step "flaky"');
    expect(calls).toBe(1);
    expect((await (await run.retry({ fromFailedStep: true })).result()) === large).toBe(true);
  },
);

test('a failed compensation and a failed step are retried after their journals have left the store', async () => {
  const scheduler = await smallStore();
  const calls: string[] = [];
  const flaky = (name: string) =>
    calls.includes(name) ? calls.push(name) : Promise.reject(new Error(`down ${calls.push(name)}`));
  const order = scheduler.durable(
    'order',
    async (_input: null, run) => {
      await run.step('charge', () => page(calls.push('charge')));
      await run.step('reserve', () => calls.push('reserve'), { undo: () => flaky('release') });
      await run.step('ship', () => flaky('ship'), { undo: () => undefined });
    },
    { retry: { maxAttempts: 1 } },
  );
  const echo = scheduler.handle('echo', (input: unknown) => input);
  const displace = async (run: { result(): Promise<unknown> }) => {
    await expect(run.result()).rejects.toThrow('down');
    for (let n = 0; n < 15; n++) await (await echo.submit(page(n))).result();
  };
  await scheduler.start();
  const first = await order.submit(null);
  await displace(first);
  // A retry is refused while the archive is behind.
  const compensated = await vi.waitFor(() => first.retry(), 60_000);
  await displace(compensated);
  await (await vi.waitFor(() => compensated.retry({ fromFailedStep: true }), 60_000)).result();
  expect(calls).toEqual(['charge', 'reserve', 'ship', 'release', 'release', 'reserve', 'ship']);
});

test('a full store refuses large signals until the run has made room', async () => {
  const scheduler = await smallStore();
  const hoard = scheduler.durable('hoard', async (isDrained: boolean, run): Promise<unknown> => {
    await run.waitFor(isDrained ? 'last' : 'drain');
    while (await run.waitFor('page', { timeoutMs: 0 }));
    return isDrained || run.continueAsNew(true);
  });
  await scheduler.start();
  const run = await hoard.submit(false);
  const fill = async () => {
    for (let n = 0; n < 30; n++) await run.signal('page', page(n));
  };
  await expect(fill()).rejects.toThrow('accepts no large signals');
  await run.signal('drain');
  await expect.poll(() => run.heldBack(), { timeout: 60_000 }).toContain('"last"');
  await run.signal('last', page(0));
  expect(await run.result()).toBe(true);
});

test.each([
  ['before', false],
  ['after', true],
])('concurrent steps that return four times the capacity %s the run stops are compensated', async (_, isLate) => {
  const scheduler = await smallStore();
  const numbers = Array.from({ length: 20 }, (_unused, n) => n);
  const undone: (number | undefined)[] = [];
  const undo = (result?: { n: number }): void => void undone.push(result?.n);
  const errors: string[] = [];
  scheduler.on('stepFailed', ({ error }) => errors.push(error!.message));
  const render = async (n: number, signal: AbortSignal) => {
    if (isLate && n >= 7) await once(signal, 'abort');
    return { n, text: 'x'.repeat(CAPACITY_BYTES / 5) };
  };
  const book = scheduler.durable('book', async (_input: null, run) => {
    await Promise.all(numbers.map((n) => run.step('page', ({ signal }) => render(n, signal), { undo })));
  });
  await scheduler.start();
  const run = await book.submit(null);
  await expect(run.result()).rejects.toThrow('can never fit');
  expect(undone.toSorted((a, b) => a! - b!)).toEqual(numbers);
  expect(await run.state()).toBe('FAILED');
  expect(errors).toEqual([]);
});

test('small schedules cannot overfill the store, and existing ones can still be declared', async () => {
  const scheduler = await smallStore();
  await scheduler.start();
  const declare = (n: number, length = 7_000, cron = '0 0 29 2 *') =>
    scheduler.task('report').schedule(`s${n}`, { cron }, 'x'.repeat(length));
  await declare(0, 10);
  const outcomes = await Promise.allSettled(Array.from({ length: 200 }, (_, n) => declare(n + 1)));
  expect(7_000 * outcomes.filter(({ status }) => status === 'fulfilled').length).toBeLessThan(CAPACITY_BYTES);
  await expect(declare(201, 10)).rejects.toThrow('store is full');
  await expect(declare(0)).rejects.toThrow('store is full');
  await declare(1);
  await declare(0, 10, '15,45 0 29 2 *');
});
