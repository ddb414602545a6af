import { expect, it } from 'vitest';
import { SavedRun } from './saved-run.js';
import { describeVerdict } from './verdict.js';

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

it.each([
  ['balance-is-kept', 'no-longer-fails', /^no longer fails/],
  ['matches-a-serial-order', 'diverged', /inconclusive.*[Rr]un the test again/],
])('a replay in which %s holds is %s', (property, kind, text) => {
  const artifact = { violations: [{ property, step: 'n1:1' }], faults: {} } as never;
  const run = new SavedRun('a.json', artifact, () => Promise.reject(new Error('not needed')));
  const verdict = run.compare({ violations: [], faults: {} } as never)!;
  expect(verdict.kind).toBe(kind);
  expect(describeVerdict(verdict)).toMatch(text);
});
