import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { plainText, type RouteRequest, type Reply, type Route } from '../route.js';
import { cached } from './response-cache.js';

const caller = { name: 'ann', role: 'reader' } as const;

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

it('identical requests reach the route once per second', async () => {
  let responses = 0;
  const route = cached<Route>({ path: '/', purpose: 'read', respond: () => plainText(200, String(++responses)) });
  const ask = async (query: string): Promise<Reply['body']> => {
    const asked: RouteRequest = {
      named: {},
      query: new URLSearchParams(query),
      body: '',
      type: '',
      headers: {},
      peer: '',
      caller,
    };
    return (await route.respond(asked)).body;
  };
  expect([await ask('a=1'), await ask('a=1'), await ask('a=2')]).toEqual(['1\n', '1\n', '2\n']);
  vi.advanceTimersByTime(1_000);
  expect(await ask('a=1')).toBe('3\n');
});

it('keeps only as many large responses as fit', async () => {
  const respond = vi.fn(() => plainText(200, 'x'.repeat(3_000_000)));
  const route = cached<Route>({ path: '/', purpose: 'read', respond });
  for (const id of 'abcabc') await route.respond({ named: { id }, caller } as never);
  expect(respond).toHaveBeenCalledTimes(4);
});
