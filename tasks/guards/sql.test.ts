import { expect, test, vi } from 'vitest';
import { SqlGuard } from './sql.js';

test.each([
  ['postgresql', 'LOCK', undefined],
  ['postgresql', 'LOCK', '58030'],
  ['sqlite', 'PRAGMA', undefined],
  ['sqlite', 'PRAGMA', 'SQLITE_IOERR'],
] as const)('in %s, another error of %s (code %s) is thrown, and nothing is written', async (dialect, word, code) => {
  const error = Object.assign(new Error('disk I/O'), { code });
  const query = vi.fn(async (text: string) => (text.startsWith(word) ? Promise.reject(error) : []));
  await expect(new SqlGuard(dialect, query).isFirst({ idempotencyKey: 'k' })).rejects.toBe(error);
  expect(query.mock.calls.join()).not.toContain('INSERT');
});

test('in SQLite, a transaction is recognised although a query builder wraps the error', async () => {
  const wrapped = new Error('Failed query', { cause: new Error('database table is locked') });
  const query = async (text: string) => (text.startsWith('PRAGMA') ? Promise.reject(wrapped) : [1]);
  expect(await new SqlGuard('sqlite', query).isFirst({ idempotencyKey: 'k' })).toBe(true);
});
