import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Scheduler } from './index.js';

/** Applications pass `undefined` when they forward an option that was not set. */
const none = undefined as never;
const limit = { key: 'a', atOnce: 1, starts: none };
const folder = mkdtempSync(join(tmpdir(), 'orrery-options-'));
const scheduler = new Scheduler({ folder, config: none, log: () => undefined });
const work = (): string => 'done';
const plain = scheduler.handle('plain', work);
beforeAll(() => scheduler.start());
afterAll(async () => {
  await scheduler.close({ graceMs: 0 });
  rmSync(folder, { recursive: true });
});

test.each(
  Object.entries({
    retry: { maxAttempts: none, never: none },
    limit,
    route: { queue: none },
    rollout: { name: none, stable: none, versions: [{ name: 'next', run: plain, weight: 50, when: none }] },
  }),
)('an undefined field in the %s option of a task is ignored', async (name, value) => {
  expect(await (await scheduler.handle(name, work, { [name]: value }).submit(null)).result()).toBe('done');
});

test('undefined fields are ignored in a submission, a workflow, a step, a condition and progress', async () => {
  const options = { limit, route: { labels: none }, attributes: { region: none } };
  expect(await (await plain.submit(null, options)).result()).toBe('done');
  const isDone = { step: 'only', equals: 'done', above: none } as const;
  const workflow = scheduler
    .workflow('steps', { limit })
    .step('only', [], work, { retry: { initialMs: none }, route: { queue: none } })
    .stepIf('then', ['only'], isDone, (_input, _results, context) => {
      context.progress({ cursor: none });
      return 'too';
    });
  expect(await (await workflow.submit(null, options)).result()).toEqual({ only: 'done', then: 'too' });
});

test('an undefined field of a quota is ignored', async () => {
  await scheduler.setQuota('acme', { atOnce: 2, open: none });
  expect((await scheduler.quotas().next()).value).toStrictEqual({
    namespace: 'acme',
    quota: { atOnce: 2 },
    openNow: 0,
  });
});

test('rejects an undefined version condition, which would otherwise match every run', () => {
  const versions = [{ name: 'next', run: plain, weight: 100, when: { tenant: none } }];
  expect(() => scheduler.handle('wide', work, { rollout: { versions } })).toThrow('when.tenant: is undefined');
});
