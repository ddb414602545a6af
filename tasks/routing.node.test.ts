import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { compileFunction } from 'node:vm';
import { afterAll, expect, onTestFinished, test, vi } from 'vitest';
import { Scheduler } from './index.js';

const POLLING = { timeout: 20_000 };
const folder = mkdtempSync(join(tmpdir(), 'orrery-routing-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

test('the routing example in the manual runs, with a handler registered after its task', async () => {
  const [, program] = /from 'orrery\/tasks';\n([^]*?)```/.exec(readFileSync('docs/scheduler/routing.md', 'utf8')) ?? [];
  const log = vi.fn();
  await compileFunction(`return (async () => {${program!.replace("'data'", 'folder')}})()`, [
    'Scheduler',
    'folder',
    'console',
  ])(Scheduler, folder, {
    log,
  });
  expect(log.mock.calls).toEqual([['intro.mov.mp4']]);
});

test('of many concurrent submissions, exactly as many are accepted as the quota allows', async () => {
  const scheduler = new Scheduler({ folder });
  onTestFinished(() => scheduler.close({ graceMs: 0 }));
  const echo = scheduler.handle('echo', (text: string) => text);
  await scheduler.start();
  await scheduler.setQuota('acme', { open: 130, atOnce: 0 });
  const submit = (namespace: string, key: number) => echo.submit(namespace, { namespace, key: `k${key}` });
  // Keys 0 and 1 are submitted twice.
  const ends = await Promise.allSettled([0, 1, ...Array(200).keys()].map((key) => submit('acme', key)));
  expect(new Set(ends.flatMap((end) => (end.status === 'fulfilled' ? end.value.id : []))).size).toBe(130);
  await expect(submit('acme', 200)).rejects.toThrow('namespace acme has 130 unfinished runs, and its quota allows 130');
  expect(await (await submit('zeta', 0)).result()).toBe('zeta');
  await (await submit('acme', 0)).cancel();
  const last = await submit('acme', 200);
  await scheduler.setQuota('acme', {});
  expect(await last.result()).toBe('acme');

  await expect(scheduler.setQuota('acme', { starts: 5 })).rejects.toThrow('both starts and perMs');
  await expect(submit('', 1)).rejects.toThrow('namespace: use');
});

test('a run reports what holds it back, for as long as something does', async () => {
  const scheduler = new Scheduler({ folder });
  onTestFinished(() => scheduler.close({ graceMs: 0 }));
  const echo = scheduler.handle('echo', (text: string) => text);
  const film = scheduler.workflow('film').step('render', [], () => null, { route: { labels: ['gpu'] } });
  await scheduler.start();
  await scheduler.setQuota('paused', { atOnce: 0 });
  const paused = await echo.submit('', { namespace: 'paused' });
  await expect.poll(() => paused.heldBack(), POLLING).toBe('held back by the quota of paused: 0 of 0 running');
  const filming = await film.submit(null);
  await expect.poll(() => filming.heldBack('render'), POLLING).toMatch(/^no worker fits: .*gpu/);
  expect(await (await echo.submit('', { namespace: 'paused', delayMs: 3_600_000 })).heldBack()).toBeUndefined();
  expect(await scheduler.run('unknown').heldBack()).toBeUndefined();

  await scheduler.setQuota('paused', {});
  await paused.result();
  expect(await paused.heldBack()).toBeUndefined();
  await scheduler.close();
  await expect(filming.heldBack('render')).rejects.toThrow('the scheduler is closed');
});

test('rejects an invalid label', async () => {
  await expect(new Scheduler({ folder, labels: ['a b'] }).start()).rejects.toThrow('labels.0: a label must be');
});
