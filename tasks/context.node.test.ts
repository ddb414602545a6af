import { AsyncLocalStorage } from 'node:async_hooks';
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { expect, test } from 'vitest';
import { temporaryFolder, testScheduler } from './open-schedulers.fixture.js';

test('nothing that the scheduler calls runs in the async context of a caller or of another handler', async () => {
  const tenant = new AsyncLocalStorage<string>();
  const seen = new Map<string, Set<string | undefined>>();
  const note = (place: string) => void seen.set(place, (seen.get(place) ?? new Set()).add(tenant.getStore()));
  const { scheduler } = testScheduler({ folder: temporaryFolder(), log: () => note('log') });
  const task = scheduler.handle('task', () => {
    note('handler');
    tenant.enterWith('an earlier handler');
  });
  const aborted = async (_: null, { signal, progress }: { signal: AbortSignal; progress(value: 1): void }) => {
    signal.addEventListener('abort', () => note('abort listener'));
    progress(1);
    await once(signal, 'abort');
  };
  const stuck = scheduler.handle('stuck', aborted);
  const saga = scheduler
    .workflow('saga')
    .step('book', [], () => note('step'), { undo: () => note('compensation') })
    .step('pay', ['book'], () => Promise.reject(new Error('no')), { retry: { maxAttempts: 1 } });
  for (const event of ['completed', 'failed'] as const) {
    scheduler.on(event, () => {
      note(event);
      tenant.enterWith('an earlier listener');
    });
  }
  await tenant.run('the starter', () => scheduler.start());

  const request = (name: string) =>
    tenant.run(name, async () => {
      await (await task.submit(null)).result();
      await (await saga.submit(null)).result().catch(() => undefined);
      const run = await stuck.submit(null);
      await expect.poll(() => run.progress()).toBeDefined();
      await run.cancel();
      const load = () => (note('load'), 0);
      await scheduler.services.register({ service: 's', instance: name, url: 'http://127.0.0.1:1', load });
      return tenant.getStore();
    });
  const names = ['a', 'b', 'c', 'd', 'e'];
  expect(await Promise.all(names.map(request))).toEqual(names);
  await tenant.run('the closer', () => scheduler.close());
  const places = ['abort listener', 'compensation', 'completed', 'failed', 'handler', 'load', 'log', 'step'];
  expect(Object.fromEntries(seen)).toEqual(Object.fromEntries(places.map((place) => [place, new Set([undefined])])));
});

test('the context is clean even if the library is first loaded during a request', () => {
  const module = JSON.stringify(`${import.meta.dirname}/../dist/service/process/async-context.js`);
  const program = `
    const tenant = new (require('node:async_hooks').AsyncLocalStorage)();
    tenant.run('first', () => console.log(require(${module}).inCleanContext(() => tenant.getStore()), tenant.getStore()));`;
  expect(execFileSync(process.execPath, ['--no-warnings', '-e', program], { encoding: 'utf8' })).toBe(
    'undefined first\n',
  );
});
