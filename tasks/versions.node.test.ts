import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { Scheduler } from './index.js';

test('tasks whose rollouts share a name roll back together, and others do not', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'orrery-versions-'));
  const scheduler = new Scheduler({ folder, log: () => undefined });
  onTestFinished(async () => {
    await scheduler.close({ graceMs: 0 });
    rmSync(folder, { recursive: true });
  });
  const versions = [{ name: 'next', run: scheduler.handle('next', () => 'next'), weight: 100 }];
  const mail = scheduler.handle('mail', () => 'stable', { rollout: { name: 'templates', versions } });
  const letter = scheduler.handle('letter', () => 'stable', { rollout: { name: 'templates', versions } });
  const invoice = scheduler.handle('invoice', () => 'stable', { rollout: { versions } });
  await scheduler.start();
  const results = () => Promise.all([mail, letter, invoice].map(async (task) => (await task.submit(null)).result()));

  expect(await results()).toEqual(['next', 'next', 'next']);
  await mail.versions.rollBack('next', { force: true });
  expect(await results()).toEqual(['stable', 'stable', 'next']);
  await letter.versions.resume('next');
  expect(await results()).toEqual(['next', 'next', 'next']);
});
