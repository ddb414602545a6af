import { expect, test, vi } from 'vitest';
import { SqlGuard } from './sql.js';

test.each([
  ['postgresql', 'LOCK'],
  ['sqlite', 'PRAGMA'],
] as const)('in %s, another error of %s is thrown, and the guard writes nothing', async (dialect, word) => {
  const query = vi.fn(async (text: string) => (text.startsWith(word) ? Promise.reject(new Error('disk I/O')) : []));
  await expect(new SqlGuard(dialect, query).isFirst({ idempotencyKey: 'k' })).rejects.toThrow('disk I/O');
  expect(query.mock.calls.join()).not.toContain('INSERT');
});
