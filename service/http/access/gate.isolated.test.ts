import { beforeEach, expect, it, vi } from 'vitest';
import { UNREADY_HEADER } from '../../control/member-headers.js';
import { plainText } from '../route.js';
import { Gate } from './gate.js';
import { RECHECK_MS } from './revocations.js';

beforeEach(() => void vi.useFakeTimers());

const CONTENT = { named: {}, query: new URLSearchParams(), body: '', type: '' };

function gateWith(rules: object = {}) {
  const gate = new Gate({ host: '127.0.0.1', changes: true, ...rules }, vi.fn());
  return (route: object, headers: object = {}, content: object = {}) =>
    gate.serve(
      { path: '/api/v1/worker', purpose: 'read', role: 'worker', ...route },
      { headers: { host: '127.0.0.1', ...headers }, peer: '', read: async () => ({ ...CONTENT, ...content }) },
    );
}

it.each([
  ['read', true],
  ['change', false],
])('during an outage, a failed %s may be resent to another member: %s', async (purpose, isUnready) => {
  const serve = gateWith({ findOutage: () => 'no majority' });
  const { status, headers } = await serve({ purpose, respond: () => plainText(503, 'no response') });
  expect([status, headers?.[UNREADY_HEADER] !== undefined]).toEqual([503, isUnready]);
});

it('a request whose remote client has gone is not executed', async () => {
  const respond = vi.fn();
  const { status } = await gateWith()({ remote: 'json', respond }, {}, { exchange: { destroyed: true } });
  expect([status, respond.mock.calls]).toEqual([408, []]);
});

it('requests that are refused for their bytes leave no trace in the limits', async () => {
  const serve = gateWith({ maxSessions: 25 });
  const held = Promise.withResolvers();
  const route = { remote: 'json', respond: () => held.promise };
  const large = Array.from({ length: 300 }, () => serve(route, { 'transfer-encoding': 'chunked' }));
  held.resolve(plainText(200, ''));
  await vi.advanceTimersByTimeAsync(500);
  expect((await large.at(-1)!).status).toBe(503);
  const small = Array.from({ length: 100 }, () => serve(route));
  await vi.advanceTimersByTimeAsync(500);
  expect((await small.at(-1)!).status).toBe(200);
});

it('a long poll delivers nothing to a token that was revoked while it waited', async () => {
  const callerOf = vi.fn().mockReturnValue({ name: 'app', role: 'worker' });
  const held = Promise.withResolvers();
  const serve = gateWith({ tokens: { callerOf } });
  const reply = serve({ remote: 'json', respond: () => held.promise }, { authorization: 'Bearer app' });
  await vi.advanceTimersByTimeAsync(RECHECK_MS);
  callerOf.mockReturnValue(undefined);
  held.resolve(plainText(200, 'an assignment'));
  expect((await reply).status).toBe(401);
});
