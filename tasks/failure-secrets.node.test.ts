import { expect, it } from 'vitest';
import { formatFailure } from '../service/executors/executor.js';
import { BACKENDS, testScheduler } from './open-schedulers.fixture.js';

const SECRET = ['hunter2', 'Xy9', 'longer'].join('');
const THROWN = [
  new Error(`cannot reach https://shop:${SECRET}@crm.example.org/a`),
  new Error('failed', { cause: new Error(`GET https://crm.example.org/a?signature=${SECRET}`) }),
  new Error(`${'a'.repeat(270)} postgres://shop:${SECRET}@db.example.org`),
  new Error(`Invalid URL: postgres://shop:${SECRET}/?x@db.example.org`),
  new Error(`Command failed: curl -H 'Authorization: Bearer ${SECRET}'`),
  new Error(`cannot connect to host=db password=${SECRET} user=shop`),
  { status: 401, headers: { authorization: SECRET, 'x-api-key': SECRET } },
  `redis://:${SECRET}@cache.example.org`,
];

it.each(BACKENDS)('neither the log nor the stored reason has the credentials of an error (%s)', async (_, settings) => {
  const { scheduler, warnings } = testScheduler(await settings());
  const sync = scheduler.handle('sync', (n: number) => Promise.reject(THROWN[n]), { retry: { maxAttempts: 1 } });
  await scheduler.start();
  const runs = await sync.submitMany(THROWN.map((_thrown, n) => n));
  const reasons = await Promise.all(runs.map((run) => run.result().catch((error: Error) => error.message)));
  expect(reasons[0]).toContain('cannot reach https://crm.example.org/a');
  expect(warnings.filter(({ event }) => event === 'attempt-failed')).toHaveLength(THROWN.length);
  expect(JSON.stringify([reasons, warnings])).not.toContain('hunter2');
});

it("removes credentials from a command's output, and keeps what only resembles them", () => {
  expect(formatFailure('exit code 1', `fatal: https://ci:${SECRET}@git.example.org/a`)).toBe(
    'exit code 1\nfatal: https://git.example.org/a',
  );
  const harmless =
    'Basic authentication failed at http://[::1]:80/@a, http://npm.example.org:81/@b/c and file:///a.js?v:1:2';
  expect(formatFailure(harmless, '')).toBe(harmless);
});
