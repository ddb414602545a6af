import { EventEmitter } from 'node:events';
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
  { status: 401, headers: { authorization: SECRET, 'x-api-key': SECRET, 'set-cookie': [SECRET] } },
  { status: 401, config: { method: 'get', headers: { 'x-shop': SECRET }, params: { key: SECRET } } },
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

const request = { method: 'post', url: `https://crm.example.org/a?key=${SECRET}`, headers: { 'x-shop': SECRET } };
const sent = { method: 'post', url: 'https://crm.example.org/a' };
/** Shaped like an error of axios, and like a response of superagent. */
const clientError = Object.assign(new Error(`status 500 from ${request.url}`), { config: request, status: 500 });
const response = Object.assign(new EventEmitter(), { status: 200, toJSON: () => ({ req: request, status: 200 }) });

it('a returned error or response is stored without the credentials of its request', async () => {
  const { scheduler } = testScheduler();
  const results = () => ({ clientError, response, own: { request, status: 200 } });
  const plain = scheduler.handle('plain', results);
  const durable = scheduler.durable('durable', (_input: null, run) => run.step('call', results));
  await scheduler.start();
  for (const task of [plain, durable])
    expect(await (await task.submit(null)).result()).toEqual({
      clientError: { name: 'Error', message: `status 500 from ${sent.url}`, config: sent, status: 500 },
      response: { req: sent, status: 200 },
      own: { request, status: 200 },
    });
});

it("a run's log has no credentials of a logged error or response", async () => {
  const { scheduler } = testScheduler();
  const logs = scheduler.handle('logs', (_input: null, { log }) => {
    log.error('failed', clientError, { error: clientError }, new Error('wrapped', { cause: clientError }));
    log.info({ status: 200, config: request }, THROWN[0], new AggregateError([clientError]));
    const socket = Object.assign(new EventEmitter(), { _header: `x-shop: ${SECRET}` });
    log.error(Object.assign(new Error('reset'), { request: socket }));
    log.info(Object.assign(new EventEmitter(), { statusCode: 402, requestUrl: request.url, socket }));
    log.info(Object.defineProperty(new Response(null, { status: 204 }), 'url', { value: request.url }));
    log.info(new Proxy({}, { get: () => expect.unreachable() }));
    log.info('%s', 'https://example.org/?page=2', new Map([['a', 1]]));
  });
  await scheduler.start();
  const run = await logs.submit(null);
  await run.result();
  const text = (await Array.fromAsync(run.logs())).map((line) => line.text).join('\n');
  expect(text).not.toContain('hunter2');
  for (const kept of [
    'failed Error: status 500',
    '[cause]',
    'statusCode: 402',
    'status: 204',
    sent.url,
    "?page=2 Map(1) { 'a' => 1 }",
  ])
    expect(text).toContain(kept);
});
