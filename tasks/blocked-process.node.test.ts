import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as wait } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { Scheduler } from './scheduler.js';

it.for(['folder', 'lease'])('a handler that blocks a sole process runs once (%s)', async (kind, { onTestFinished }) => {
  const folder = mkdtempSync(join(tmpdir(), 'orrery-blocked-'));
  const config = join(folder, 'n1.json');
  const node = { cluster: 'c', node: 'n1', listen: '127.0.0.1:0', dataDirectory: 'data' };
  writeFileSync(config, JSON.stringify({ ...node, coordinator: 'lease', stores: ['n1'] }));
  const scheduler = new Scheduler(kind === 'folder' ? { folder } : { config });
  onTestFinished(async () => {
    await scheduler.close();
    rmSync(folder, { recursive: true });
  });
  const render = scheduler.handle(
    'render',
    async (_input: null, { attempt }) => {
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 700);
      await wait(50);
      return attempt;
    },
    { leaseMs: 500, retry: { maxAttempts: 1 } },
  );
  await scheduler.start();
  expect(await (await render.submit(null)).result()).toBe(1);
});
