import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { z } from 'zod';
import { runHere } from '../../cli/command-line.fixture.js';
import { Scheduler } from '../index.js';

/* A producer without the schema has submitted a workflow. Its finished runs do not keep what the schema strips. */

const password = 'correct-horse';
const schema = z.object({ id: z.string(), at: z.date().optional() });
const folder = mkdtempSync(join(tmpdir(), 'orrery-stripped-'));
const scheduler = new Scheduler({ folder, http: { listen: '127.0.0.1:0' }, log: () => undefined });
beforeAll(() => scheduler.start());
afterAll(async () => {
  await scheduler.close({ graceMs: 0 });
  rmSync(folder, { recursive: true, force: true });
});

async function record(runId: string): Promise<string> {
  const { stdout } = await runHere(folder, 'task', 'show', runId, '--json', '--folder', folder);
  expect(stdout).toContain('order-17');
  return stdout;
}

test.each(['SUCCEEDED', 'FAILED', 'CANCELLED'])('a workflow that ends as %s', async (state) => {
  const [started, go] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  const second = async (): Promise<void> => {
    started.resolve();
    await go.promise;
    if (state === 'FAILED') throw new Error('down');
  };
  const flow = scheduler
    .workflow(state, { schema })
    .step(
      'a',
      [],
      () => 1,
      state === 'FAILED' ? { undo: () => Promise.reject(new Error('down')), retry: { maxAttempts: 1 } } : {},
    )
    .step('b', ['a'], second, { retry: { maxAttempts: 1 } })
    .step('c', ['b'], () => 3);
  const input = { id: 'order-17', at: new Date(0), password, card: { expires: new Date(1) } };
  // The producer has defined the same steps, but no schema.
  Object.assign(flow, { schema: undefined });
  const run = await flow.submit(input);
  await started.promise;
  // A later step may have a newer schema that needs the field.
  expect(await record(run.id)).toContain(password);
  if (state === 'CANCELLED') await run.cancel();
  go.resolve();
  await run.result().catch(() => undefined);
  expect(await run.state()).toBe(state);
  const stripped = /correct-horse|expires/;
  expect(await record(`${run.id}+a`)).not.toMatch(stripped);
  expect(await record(run.id)).not.toMatch(stripped);
  if (state === 'FAILED') expect(await record(`${run.id}+b`)).not.toMatch(stripped);
});

test('a sharded task', async () => {
  scheduler.handle('pay', (given) => given.id, { schema });
  const run = await scheduler.task('pay').sharded(2).submit({ id: 'order-17', password });
  expect(await run.result()).toEqual(['order-17', 'order-17']);
  for (const id of [run.id, `${run.id}+shard+1`]) expect(await record(id)).not.toContain(password);
});
