import { expect, it } from 'vitest';
import { serverWarnings } from './made-by.js';

const on = (server: string) => ({ recordings: { db: { server } } }) as never;

it('warns about another database server, and offers the recorded replies only for the recorded run', () => {
  expect(serverWarnings(on('Redis 7'), on('Redis 7'), true)).toEqual([]);
  expect(serverWarnings(on('Redis 7'), on('Redis 8'), true)).toEqual([
    expect.stringMatching(/db ran Redis 7 and now runs Redis 8.*ORRERY_DATABASES=recorded/),
  ]);
  expect(serverWarnings(on('Redis 7'), on('Redis 8'), false)).toEqual([
    'warning: db ran Redis 7 and now runs Redis 8, so the run may differ',
  ]);
});
