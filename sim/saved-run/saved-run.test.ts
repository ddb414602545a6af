import { expect, it } from 'vitest';
import { SavedRun } from './saved-run.js';

const on = (server: string) => ({ recordings: { db: { server } } }) as never;
const saved = new SavedRun('a.json', on('Redis 7'), () => Promise.reject(new Error('not needed')));

it('warns about another database server, and offers the recorded replies only for the recorded run', () => {
  expect(saved.serverWarnings(on('Redis 7'), true)).toEqual([]);
  expect(saved.serverWarnings(on('Redis 8'), true)).toEqual([
    expect.stringMatching(/db ran Redis 7 and now runs Redis 8.*ORRERY_DATABASES=recorded/),
  ]);
  expect(saved.serverWarnings(on('Redis 8'), false)).toEqual([
    'warning: db ran Redis 7 and now runs Redis 8, so the run may differ',
  ]);
});
