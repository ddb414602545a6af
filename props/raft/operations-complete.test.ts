import { expect, test } from 'vitest';
import { verdictOn } from '../planted/made-up-run.fixture.js';
import type { Observed } from '../scheduler/observations.fixture.js';
import { operationsComplete } from './clients.js';

const QUEUED = { kind: 'append', attempts: 80, overQuotaAttempt: 79, proposal: undefined };
const REGISTER = { ...QUEUED, kind: 'register' };
const WITHOUT_SESSION = { ...QUEUED, attempts: 0, overQuotaAttempt: 0 };

/** The verdict on a run that ends while its client has these operations open. */
function verdictWith(open: Record<string, object>, change: Record<string, number> = {}) {
  const { maxUncommittedBytes = 100, everyMs = 10, fromMs = 50_000, untilMs = 60_000, sessionIdleEntries = 0 } = change;
  const ids = Object.keys(open).filter((id) => id !== 'register');
  const seen = ids.map((id): Observed => ['c1', 0, 'client-invoked', { id }]);
  for (let atMs = fromMs; atMs < untilMs; atMs += everyMs) seen.push(['c1', atMs, 'client-completed', { id: atMs }]);
  const states = { 'c1/client': { open: new Map(Object.entries(open)), sessionIdleEntries } };
  const run = { seen, states, params: { maxUncommittedBytes } as never };
  const { violation, exemptions } = verdictOn({ eventually: { operationsComplete } }, 'operationsComplete', run);
  return { violation, excused: exemptions?.['backlog']?.excused ?? 0 };
}

test.each([
  ['still commits one request per round trip', true, {}],
  ['may batch its requests', false, { maxUncommittedBytes: 10_000 }],
  ['is slower than its limit explains', false, { everyMs: 25 }],
  ['has stalled in the last second', false, { untilMs: 59_200 }],
  ['has recovered late', false, { fromMs: 56_000 }],
])('an operation is still open at the end, in a group that %s', (_title, isExcused, change) => {
  const { violation, excused } = verdictWith({ open: QUEUED }, change);
  expect(violation === undefined).toBe(isExcused);
  expect(excused).toBe(Number(isExcused));
});

test.each([
  ['an append that was never refused for the quota', { ...QUEUED, attempts: 4, overQuotaAttempt: 0 }],
  ['an append that has failed for other reasons since', { ...QUEUED, overQuotaAttempt: 76 }],
  ['an append that the client no longer retries', { ...QUEUED, attempts: 501, overQuotaAttempt: 500 }],
  ['an append that was never sent', WITHOUT_SESSION],
  ['a read that keeps failing', { ...QUEUED, kind: 'count', overQuotaAttempt: 0 }],
])('a draining backlog does not excuse %s', (_title, stuck) => {
  expect(verdictWith({ first: QUEUED, stuck, last: QUEUED })).toEqual({
    violation: 'stuck and 0 other operations were never completed',
    excused: 2,
  });
});

test.each([
  ['waits for the quota', true, { register: REGISTER }],
  ['is stuck', false, { register: { ...REGISTER, overQuotaAttempt: 0 } }],
  ['was never requested', false, {}],
])('an append in a draining backlog needs a session whose registration %s', (_title, isExcused, others) => {
  const { violation } = verdictWith({ open: WITHOUT_SESSION, ...others }, { sessionIdleEntries: 10 });
  expect(violation === undefined).toBe(isExcused);
});
