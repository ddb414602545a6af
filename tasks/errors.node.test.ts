import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { PermanentFailure, RetryLater, Scheduler } from './index.js';

const HOUR_MS = 3_600_000;
const folder = mkdtempSync(join(tmpdir(), 'orrery-failures-'));
const logged: string[] = [];
const scheduler = new Scheduler({
  folder,
  log: (_level, message, fields) => logged.push(`${message} ${String(fields?.['limit'])}`),
});
const idle = scheduler.handle('idle', () => null);
beforeAll(() => scheduler.start());
afterAll(async () => {
  await scheduler.close();
  rmSync(folder, { recursive: true });
});

class NoSuchCustomer extends Error {}
const reset = Object.assign(new TypeError('reset'), { code: 'ECONNRESET' });

it.each([
  ['permanent', new PermanentFailure('no'), {}, 1],
  ['heir', Object.assign(new (class extends PermanentFailure {})('no'), { name: 'CardDeclined' }), {}, 1],
  ['by-class', new NoSuchCustomer('no'), { never: ['NoSuchCustomer'] }, 1],
  ['by-another-class', new Error('no'), { never: ['NoSuchCustomer'] }, 3],
  ['code-before-name', reset, { never: ['TypeError'], later: ['ECONNRESET'] }, 3],
  ['at-once', reset, { atOnce: ['ECONNRESET'], initialMs: HOUR_MS, maxMs: HOUR_MS }, 3],
  ['no-error-at-all', null, { never: ['Error'] }, 3],
])('the class of an error decides the number of attempts: %s', async (name, thrown, retry, expected) => {
  let attempts = 0;
  const fail = (): never => {
    attempts++;
    throw thrown as Error;
  };
  const run = await scheduler.handle(name, fail, { retry: { maxAttempts: 3, initialMs: 1, ...retry } }).submit(null);
  await expect(run.result()).rejects.toMatchObject({ state: 'FAILED' });
  expect(attempts).toBe(expected);
});

it.each([
  ['empty', ''],
  ['malformed', 'a/\0\ud800'],
  ['almost too long for the store', 'x'.repeat(900)],
  ['too long for the store', 'x'.repeat(3_000)],
])('an id that is %s is reported as unknown, not as a store failure', async (_name, id) => {
  const run = scheduler.run(id);
  expect(await run.state()).toBeUndefined();
  expect(await run.heldBack()).toBeUndefined();
  expect(await run.cancel()).toBe(false);
  await expect(run.retry()).rejects.toThrow('no finished run has this id');
  const { schedules } = scheduler;
  expect(await schedules.get(id)).toBeUndefined();
  await expect(schedules.pause(id)).rejects.toThrow('there is no schedule');
  await expect(schedules.run(id)).rejects.toThrow('there is no schedule');
  await expect(schedules.backfill(id, { from: new Date(1), to: new Date(2) })).rejects.toThrow('there is no schedule');
});

/** Waits until all runs that were already due have had a chance to start. */
async function letOthersRun(): Promise<void> {
  await (await idle.submit(null, { delayMs: 300 })).result();
}

it('RetryLater delays the next attempt', async () => {
  let attempts = 0;
  const busy = (): never => {
    attempts++;
    throw new RetryLater('busy', HOUR_MS);
  };
  await scheduler.handle('busy', busy, { retry: { initialMs: 1, maxMs: 1 } }).submit(null);
  await letOthersRun();
  expect(attempts).toBe(1);
});

it('a failed run can be retried with the same or a new input, and an unfinished one cannot', async () => {
  const root = scheduler.handle('root', (n: number) => {
    if (n < 0) throw new PermanentFailure(`${n} has no root`);
    return Math.sqrt(n);
  });
  const run = await root.submit(-4, { key: 'once' });
  await expect(run.result()).rejects.toThrow('-4 has no root');
  const second = await run.retry();
  await expect(second.result()).rejects.toThrow('-4 has no root');
  await expect(second.retry({ input: 'x'.repeat(500_000) })).rejects.toThrow('input: is too large');
  expect(await (await second.retry({ input: 4 })).result()).toBe(2);
  await expect((await root.submit(1, { delayMs: HOUR_MS })).retry()).rejects.toThrow('it is still PENDING');
});

it('an open breaker preserves the attempts of waiting runs, and does not block other keys', async () => {
  let attempts = 0;
  const call = scheduler.handle('call', (isDown: boolean) => {
    if (isDown) throw new Error(`down at attempt ${++attempts}`);
    return 'up';
  });
  const behind = (key: string) => ({ limit: { key, atOnce: 1, breaker: { failures: 3, pauseMs: HOUR_MS } } });
  await call.submitMany(Array<boolean>(20).fill(true), behind('down'));
  await expect.poll(() => logged, { timeout: 60_000 }).toContain('breaker-opened down');
  expect(await (await call.submit(false, behind('up'))).result()).toBe('up');
  await letOthersRun();
  expect(attempts).toBe(3);
  // Each priority has its own queue, so this run does not wait behind the earlier runs.
  await call.submit(false, { priority: 9, limit: { key: 'down', atOnce: 1 } });
  await expect.poll(() => logged, { timeout: 60_000 }).toContain('breaker-closed down');
});
